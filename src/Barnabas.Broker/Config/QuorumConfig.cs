namespace Barnabas.Broker.Config;

/// <summary>
/// The settings of the controller quorum, the metadata log and broker heartbeats. <c>controller.quorum.append.linger.ms</c> is not read,
/// because records appended while the disk is busy are batched anyway. Immutable and thread-safe.
/// </summary>
public sealed class QuorumConfig
{
    internal QuorumConfig(BrokerConfig config)
    {
        ElectionTimeoutMs = config.Int("controller.quorum.election.timeout.ms");
        MaxElectionBackoffMs = config.Int("controller.quorum.election.backoff.max.ms");
        FetchTimeoutMs = config.Int("controller.quorum.fetch.timeout.ms");
        RequestTimeoutMs = config.Int("controller.quorum.request.timeout.ms");
        RetryBackoffMs = config.Int("controller.quorum.retry.backoff.ms");
        AutoJoin = config.Boolean("controller.quorum.auto.join.enable");
        RegistrationTimeoutMs = config.Int("initial.broker.registration.timeout.ms");
        BrokerHeartbeatIntervalMs = config.Int("broker.heartbeat.interval.ms");
        BrokerSessionTimeoutMs = config.Int("broker.session.timeout.ms");
        SegmentBytes = config.Int("metadata.log.segment.bytes");
        SegmentMs = config.Long("metadata.log.segment.ms");
        RetentionBytes = config.Long("metadata.max.retention.bytes");
        RetentionMs = config.Long("metadata.max.retention.ms");
        SnapshotAfterBytes = config.Long("metadata.log.max.record.bytes.between.snapshots");
        SnapshotAfterMs = config.Long("metadata.log.max.snapshot.interval.ms");
    }

    /// <summary>How long a candidate waits for votes.</summary>
    public int ElectionTimeoutMs { get; }

    /// <summary>The maximum backoff after a lost election.</summary>
    public int MaxElectionBackoffMs { get; }

    /// <summary>The time without a successful fetch after which a voter starts an election.</summary>
    public int FetchTimeoutMs { get; }

    /// <summary>The timeout for requests within the quorum.</summary>
    public int RequestTimeoutMs { get; }

    /// <summary>The backoff before a request within the quorum is retried.</summary>
    public int RetryBackoffMs { get; }

    /// <summary>Whether a controller automatically adds itself to the voters.</summary>
    public bool AutoJoin { get; }

    /// <summary>How long a starting broker waits for the session of another broker with the same ID to expire.</summary>
    public int RegistrationTimeoutMs { get; }

    /// <summary>The interval between a broker's heartbeats to the controller.</summary>
    public int BrokerHeartbeatIntervalMs { get; }

    /// <summary>The time without a heartbeat after which a broker is fenced.</summary>
    public int BrokerSessionTimeoutMs { get; }

    /// <summary>The size at which a metadata log segment is rolled.</summary>
    public int SegmentBytes { get; }

    /// <summary>The age at which a metadata log segment is rolled.</summary>
    public long SegmentMs { get; }

    /// <summary>The total size above which old snapshots and segments are deleted; -1 means no limit.</summary>
    public long RetentionBytes { get; }

    /// <summary>The age after which old snapshots and segments are deleted; -1 means no limit.</summary>
    public long RetentionMs { get; }

    /// <summary>The size of new records that triggers a snapshot.</summary>
    public long SnapshotAfterBytes { get; }

    /// <summary>The maximum time between snapshots; 0 disables time-based snapshots.</summary>
    public long SnapshotAfterMs { get; }
}
