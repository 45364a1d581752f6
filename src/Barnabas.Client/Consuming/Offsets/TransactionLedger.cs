namespace Barnabas.Client.Consuming.Offsets;

/// <summary>
/// Tracks whether the offsets of a consumer still cover all records that it delivered since its last transaction ended. If they do not, a
/// commit would write output whose input is read again. Owned by the client's loop.
/// </summary>
internal sealed class TransactionLedger
{
    private readonly List<PartitionRun> _unassigned = [];

    /// <summary>True from the start of a transaction until its commit or abort.</summary>
    public bool IsOpen { get; set; }

    /// <summary>
    /// True after an abort until the application reads or seeks: the records that it still holds will be delivered again.
    /// </summary>
    public bool AwaitsReread { get; set; }

    /// <summary>The offsets of a transaction whose outcome is unknown.</summary>
    public List<ProcessedOffset>? InDoubt { get; set; }

    /// <summary>A partition that was revoked or lost with uncommitted records, or null.</summary>
    public TopicPartition? Unassigned => _unassigned.Find(run => run.HasUncommittedRecords)?.TopicPartition;

    /// <summary>Records a run whose partition was revoked or lost.</summary>
    /// <param name="run">The run.</param>
    /// <param name="currentRun">The run of the read loop, which may deliver one more record concurrently.</param>
    public void Add(PartitionRun run, PartitionRun? currentRun)
    {
        // One uncommitted run for each partition is enough to fail a commit, and bounds the list.
        _unassigned.RemoveAll(other => !other.HasUncommittedRecords && !ReferenceEquals(other, currentRun));
        if (!_unassigned.Exists(other => other.TopicPartition == run.TopicPartition && other.HasUncommittedRecords && !IsInDoubt(other)))
        {
            _unassigned.Add(run);
        }
    }

    /// <summary>Resets the ledger after an abort, when all input is read again.</summary>
    public void Clear() => _unassigned.Clear();

    private bool IsInDoubt(PartitionRun run) => InDoubt?.Exists(sent => ReferenceEquals(sent.Run, run)) == true;
}
