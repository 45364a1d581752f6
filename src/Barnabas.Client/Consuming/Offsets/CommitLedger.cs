using Barnabas.Base;

namespace Barnabas.Client.Consuming.Offsets;

/// <summary>An offset to commit. All records before it are processed.</summary>
internal readonly record struct ProcessedOffset(PartitionRun Run, long Offset, int LeaderEpoch)
{
    /// <summary>The topic to which the offset belongs. Read it on the client's loop.</summary>
    public (string Name, Uuid Id) Topic => (Run.TopicPartition.Topic, Run.TopicId);
}

/// <summary>
/// Tracks the committed offset of each assigned partition. An offset counts as committed only when the coordinator confirms it, so the next
/// commit includes the offsets of a failed one. Owned by the client's loop.
/// </summary>
internal sealed class CommitLedger
{
    private readonly Dictionary<TopicPartition, (PartitionRun Run, long Committed)> _runs = [];
    private readonly ReachedOffsets _reached = new();

    /// <summary>Starts tracking a run, replacing any earlier run of its partition.</summary>
    /// <param name="run">The new run.</param>
    /// <param name="committed">The committed offset if the run starts at that offset; otherwise -1.</param>
    public void Begin(PartitionRun run, long committed)
    {
        End(run.TopicPartition);
        _runs[run.TopicPartition] = (run, committed);
    }

    /// <summary>Stops tracking a partition.</summary>
    public void End(TopicPartition partition)
    {
        if (_runs.Remove(partition, out var ended))
        {
            _reached.Add(ended.Run);
        }
    }

    /// <summary>
    /// Attributes an offset from the application to a run. If the consumer has reached that offset only in a deleted topic of the same
    /// name, it belongs to that topic, so that committing it cannot skip the records of the new one.
    /// </summary>
    public ProcessedOffset Attribute(TopicPartition partition, long offset)
    {
        var run = _runs.GetValueOrDefault(partition).Run;
        if (run is not null)
        {
            _reached.Add(run);
        }

        var topicId = _reached.FindTopicId(partition, offset) ?? run?.TopicId ?? Uuid.Zero;
        return run?.TopicId == topicId
            ? new(run, offset, offset == run.ProcessedTo ? run.ProcessedEpoch : -1)
            : new(new PartitionRun(partition, offset, -1) { TopicId = topicId }, offset, -1);
    }

    /// <summary>Returns the processed offsets that are not confirmed yet, for some or all partitions.</summary>
    public List<ProcessedOffset> GetUncommitted(IReadOnlyCollection<TopicPartition>? partitions = null)
    {
        var uncommitted = new List<ProcessedOffset>();
        foreach (var (partition, (run, committed)) in _runs)
        {
            var offset = run.ProcessedTo;
            if (offset != committed && !run.IsInvalid && (partitions is null || partitions.Contains(partition)))
            {
                uncommitted.Add(new ProcessedOffset(run, offset, run.ProcessedEpoch));
            }
        }

        return uncommitted;
    }

    /// <summary>Whether this is the current run of its partition.</summary>
    public bool Has(PartitionRun run) => _runs.TryGetValue(run.TopicPartition, out var known) && ReferenceEquals(known.Run, run);

    /// <summary>Records that the coordinator has stored an offset.</summary>
    public void Confirm(in ProcessedOffset processed)
    {
        processed.Run.SettledTo = processed.Offset;
        processed.Run.HasInheritedRecords = false;
        if (Has(processed.Run))
        {
            _runs[processed.Run.TopicPartition] = (processed.Run, processed.Offset);
        }
    }
}
