namespace Barnabas.Client.Consuming.Offsets;

/// <summary>An offset to be committed: everything before it is done.</summary>
internal readonly record struct DoneOffset(PartitionRun Run, long Offset, int LeaderEpoch);

/// <summary>
/// What the group's coordinator knows to be done, of the partitions that this member has. An offset that was sent counts only once the answer
/// says so: a commit that fails loses nothing. Owned by the client's loop.
/// </summary>
internal sealed class CommitLedger
{
    private readonly Dictionary<TopicPartition, (PartitionRun Run, long Committed)> _runs = [];

    /// <summary>A run begins; what is known of an earlier one of the partition is void.</summary>
    /// <param name="run">The new one.</param>
    /// <param name="committed">What the coordinator has, or -1 when its offset is not that of the run's start.</param>
    public void Begin(PartitionRun run, long committed) => _runs[run.At] = (run, committed);

    /// <summary>The partition is somebody else's.</summary>
    public void End(TopicPartition at) => _runs.Remove(at);

    /// <summary>What is done and not known to be committed, of some partitions or of all.</summary>
    public List<DoneOffset> Open(IReadOnlyCollection<TopicPartition>? of = null)
    {
        var open = new List<DoneOffset>();
        foreach (var (at, (run, committed)) in _runs)
        {
            var offset = run.DoneTo;
            if (offset != committed && !run.IsVoid && (of is null || of.Contains(at)))
            {
                open.Add(new DoneOffset(run, offset, run.DoneEpoch));
            }
        }

        return open;
    }

    /// <summary>True for the current run of its partition.</summary>
    public bool Has(PartitionRun run) => _runs.TryGetValue(run.At, out var known) && ReferenceEquals(known.Run, run);

    /// <summary>The coordinator has it.</summary>
    public void Confirm(in DoneOffset done)
    {
        (done.Run.SettledTo, done.Run.HasInheritedRecords) = (done.Offset, false);
        if (Has(done.Run))
        {
            _runs[done.Run.At] = (done.Run, done.Offset);
        }
    }
}
