namespace Barnabas.Client.Consuming.Offsets;

/// <summary>
/// Tracks whether a transaction can still commit the offsets of all records that the consumer delivered since the last transaction ended.
/// If not, committing would duplicate output, because those records are read again. Owned by the client's loop.
/// </summary>
internal sealed class TransactionLedger
{
    private readonly List<PartitionRun> _unassigned = [];

    /// <summary>True from the start of a transaction until its commit or abort.</summary>
    public bool IsOpen { get; set; }

    /// <summary>
    /// True after an abort, until the application reads or seeks. Records that the application still holds will be delivered again, so no
    /// transaction may commit in the meantime.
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
