namespace Barnabas.Client.Consuming.Offsets;

/// <summary>An offset to commit. All records before it are processed.</summary>
internal readonly record struct DoneOffset(PartitionRun Run, long Offset, int LeaderEpoch);

/// <summary>
/// Tracks the committed offset of each assigned partition. An offset counts only when the coordinator confirms it, so a failed commit is
/// repeated. Owned by the client's loop.
/// </summary>
internal sealed class CommitLedger
{
    private readonly Dictionary<TopicPartition, (PartitionRun Run, long Committed)> _runs = [];

    /// <summary>Starts tracking a run, replacing any earlier run of its partition.</summary>
    /// <param name="run">The new run.</param>
    /// <param name="committed">The committed offset, or -1 if the run does not start there.</param>
    public void Begin(PartitionRun run, long committed) => _runs[run.At] = (run, committed);

    /// <summary>Stops tracking a partition.</summary>
    public void End(TopicPartition at) => _runs.Remove(at);

    /// <summary>Returns the processed offsets that are not confirmed yet, for some or all partitions.</summary>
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

    /// <summary>Whether this is the current run of its partition.</summary>
    public bool Has(PartitionRun run) => _runs.TryGetValue(run.At, out var known) && ReferenceEquals(known.Run, run);

    /// <summary>Records that the coordinator has stored an offset.</summary>
    public void Confirm(in DoneOffset done)
    {
        (done.Run.SettledTo, done.Run.HasInheritedRecords) = (done.Offset, false);
        if (Has(done.Run))
        {
            _runs[done.Run.At] = (done.Run, done.Offset);
        }
    }
}
