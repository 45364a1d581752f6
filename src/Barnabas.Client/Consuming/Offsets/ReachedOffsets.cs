using Barnabas.Base;

namespace Barnabas.Client.Consuming.Offsets;

/// <summary>
/// How far a consumer has read each partition of a topic and of its deleted predecessor, across seeks and rebalances. It has one entry for
/// each partition that was ever assigned. Owned by the client's loop.
/// </summary>
internal sealed class ReachedOffsets
{
    private readonly Dictionary<TopicPartition, (Reach Latest, Reach Earlier)> _reached = [];

    /// <summary>Records the progress of a run.</summary>
    public void Add(PartitionRun run)
    {
        if (run.TopicId == Uuid.Zero)
        {
            return;
        }

        var (latest, earlier) = _reached.GetValueOrDefault(run.TopicPartition);
        if (latest.TopicId != run.TopicId)
        {
            // A broker with stale metadata can report the earlier ID again.
            (latest, earlier) = (earlier.TopicId == run.TopicId ? earlier : new(run.TopicId, 0), latest);
        }

        latest = latest with { Offset = Math.Max(latest.Offset, Math.Max(run.DeliveredTo, run.ProcessedTo)) };
        _reached[run.TopicPartition] = (latest, earlier);
    }

    /// <summary>Returns the ID of the latest topic in which the consumer has reached an offset, or null.</summary>
    public Uuid? FindTopicId(TopicPartition partition, long offset)
    {
        var (latest, earlier) = _reached.GetValueOrDefault(partition);
        var reach = offset <= latest.Offset ? latest : earlier;
        return offset != 0 && offset <= reach.Offset ? reach.TopicId : null;
    }

    private readonly record struct Reach(Uuid TopicId, long Offset);
}
