using Barnabas.Client;

namespace Barnabas.Operations.Offsets;

/// <summary>The offsets of a partition that are needed to resolve an <see cref="OffsetTarget"/>. Immutable.</summary>
/// <param name="Start">The log start offset.</param>
/// <param name="End">The high watermark.</param>
/// <param name="AtTime">The first offset at or after the target's time. Null if the target has no time, or all records are older.</param>
internal readonly record struct LogOffsets(long Start, long End, long? AtTime = null);

/// <summary>The position to which a group moves, or before which records are deleted. Immutable.</summary>
internal abstract record OffsetTarget
{
    private OffsetTarget() { }

    /// <summary>Reads the offsets that <see cref="Resolve"/> needs, in the order of the partitions.</summary>
    public async Task<OrderedDictionary<TopicPartition, LogOffsets>> ReadLogsAsync(
        Admin admin,
        TopicPartition[] partitions,
        CancellationToken cancellationToken
    )
    {
        if (partitions.Length == 0)
        {
            return [];
        }

        var starts = await admin.Topics.GetBeginningOffsetsAsync(partitions, cancellationToken).ConfigureAwait(false);

        // The end is read before the time: a record that arrives between the two requests must not be skipped.
        var ends = await admin.Topics.GetEndOffsetsAsync(partitions, cancellationToken).ConfigureAwait(false);
        var found = this is Time time
            ? await admin.Topics.GetOffsetsForTimeAsync(partitions, time.Value, cancellationToken).ConfigureAwait(false)
            : null;
        OrderedDictionary<TopicPartition, LogOffsets> logs = [];
        foreach (var partition in partitions)
        {
            logs[partition] = new(
                starts[partition],
                ends[partition],
                found?.TryGetValue(partition, out var offset) == true ? offset : null
            );
        }

        return logs;
    }

    /// <summary>Returns the offset in a partition, clamped to its log. Returns null only for a shift without a committed offset.</summary>
    public long? Resolve(TopicPartition partition, LogOffsets log, long? committed = null)
    {
        Int128? wanted = this switch
        {
            Start => log.Start,
            Offset offset => offset.Value,
            Time => log.AtTime ?? log.End,
            Shift shift => (Int128?)committed + shift.Distance,
            Committed => committed ?? log.End,
            Listed listed => listed.Offsets[partition],
            _ => log.End,
        };

        // The start wins, because a new leader can briefly report an end before it.
        return wanted is { } value ? (long)Int128.Max(log.Start, Int128.Min(value, log.End)) : null;
    }

    /// <summary>The log start offset.</summary>
    public sealed record Start : OffsetTarget;

    /// <summary>The high watermark.</summary>
    public sealed record End : OffsetTarget;

    /// <summary>The same offset in every partition.</summary>
    public sealed record Offset(long Value) : OffsetTarget;

    /// <summary>The first record at or after a time, or the end if there is none.</summary>
    public sealed record Time(DateTimeOffset Value) : OffsetTarget;

    /// <summary>The committed offset plus a distance, which may be negative.</summary>
    public sealed record Shift(long Distance) : OffsetTarget;

    /// <summary>The committed offset, or the end if there is none.</summary>
    public sealed record Committed : OffsetTarget;

    /// <summary>A separate offset for each partition.</summary>
    public sealed record Listed(IReadOnlyDictionary<TopicPartition, long> Offsets) : OffsetTarget;
}
