namespace Barnabas.Cluster.Partitions;

/// <summary>
/// The sequence numbers with which transactional producers must start on a log that does not know them. Such a log accepts any sequence
/// number. If the verification of a batch failed, the next batch would overtake it, and the log would reject its retry forever. Owned by
/// the partition's shard.
/// </summary>
internal sealed class FirstSequences
{
    // Producers that never pass verification leave their entries behind.
    private const int MaxRemembered = 10_000;

    // Under another leader, the producer may have advanced, so an entry applies only in its leader epoch.
    private readonly Dictionary<(long ProducerId, short ProducerEpoch, int LeaderEpoch), int> _lowest = [];

    /// <summary>Records a batch that waits for verification.</summary>
    public void OnHeld(PartitionAppend part)
    {
        if (_lowest.Count == MaxRemembered)
        {
            _lowest.Clear();
        }

        var sequence = part.Check == TransactionCheck.RequiredFromZero ? 0 : part.Header.BaseSequence;
        _lowest[GetKey(part)] = Math.Min(sequence, _lowest.GetValueOrDefault(GetKey(part), sequence));
    }

    /// <summary>Returns whether a verified batch has no missing predecessor. If so, the log tracks its producer from then on.</summary>
    public bool TryStart(PartitionAppend part)
    {
        if (_lowest.TryGetValue(GetKey(part), out var lowest) && part.Header.BaseSequence > lowest)
        {
            return false;
        }

        _lowest.Remove(GetKey(part));
        return true;
    }

    private static (long, short, int) GetKey(PartitionAppend part) => (part.Header.ProducerId, part.Header.ProducerEpoch, part.LeaderEpoch);
}
