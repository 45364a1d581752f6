namespace Barnabas.Cluster.Raft.Elections;

/// <summary>The quorum timeouts, from Kafka's <c>controller.quorum.*.ms</c> keys. Immutable.</summary>
/// <param name="ElectionMs">election.timeout: an election lasts between one and two times this value.</param>
/// <param name="MaxBackoffMs">election.backoff.max: the maximum backoff after a lost election.</param>
/// <param name="FetchMs">fetch.timeout: a voter starts an election after this long without a fetch response.</param>
public sealed record RaftTimeouts(long ElectionMs = 1000, long MaxBackoffMs = 1000, long FetchMs = 2000)
{
    /// <summary>
    /// The check-quorum timeout. A leader steps down after this long without fetches from a majority, because another leader may exist.
    /// </summary>
    public long CheckQuorumMs => FetchMs * 3 / 2;

    /// <summary>The time without a fetch after which a leader resends BeginQuorumEpoch to a voter.</summary>
    public long AnnouncementIntervalMs => FetchMs / 2;
}
