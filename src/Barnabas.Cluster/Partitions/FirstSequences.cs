using Barnabas.Log;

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

    /// <summary>Returns whether a verified batch has no missing predecessor.</summary>
    public bool CanStart(PartitionAppend part) => part.Header.BaseSequence <= _lowest.GetValueOrDefault(GetKey(part), int.MaxValue);

    /// <summary>Forgets a producer that the log now tracks. Its entry would otherwise block it after the log has expired it.</summary>
    public void OnAppended(PartitionAppend part)
    {
        if (_lowest.Count > 0 && part.Origin == AppendOrigin.Client)
        {
            _lowest.Remove(GetKey(part));
        }
    }

    private static (long, short, int) GetKey(PartitionAppend part) => (part.Header.ProducerId, part.Header.ProducerEpoch, part.LeaderEpoch);
}
