using System.Diagnostics;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults.Load;

/// <summary>The retention limits of a partition.</summary>
/// <param name="RetentionBytes">The minimum size retained, or 0 for no size limit.</param>
/// <param name="RetentionMs">The minimum time retained, or 0 for no time limit.</param>
internal sealed record RetentionLimits(long RetentionBytes = 0, long RetentionMs = 0);

/// <summary>
/// Models the expected contents of a partition that several writers share. Owned by the test between rounds. The writers only read its
/// name.
/// </summary>
internal sealed class PartitionModel(string topic, int number, RetentionLimits retention)
{
    private static readonly TimeSpan VisibilityTimeout = TimeSpan.FromSeconds(10);

    // Ranges of unflushed offsets that were lost in power failures.
    private readonly List<(long From, long To)> _holes = [];
    private long _seenEnd;

    public string Topic => topic;

    public int Number => number;

    public List<RecordWriter> Writers { get; } = [];

    /// <summary>The highest offset requested in DeleteRecords.</summary>
    public long MaxDeletedOffset { get; set; }

    /// <summary>The log start offset at the last verification.</summary>
    public long Start { get; private set; }

    /// <summary>Whether the partition has a retention limit.</summary>
    public bool HasRetention => retention.RetentionBytes > 0 || retention.RetentionMs > 0;

    /// <summary>The number of acknowledged batches whose loss was permitted.</summary>
    public int LostBatchCount { get; private set; }

    /// <summary>
    /// Reads the records added since the last verification, or all records if <paramref name="readAll"/> is set. Checks that each
    /// acknowledged record is at its offset, and that each writer's records appear once and in order.
    /// </summary>
    public void Verify(WireClient connection, DurabilityGuarantee promise, bool readAll)
    {
        var durableEndOffset = promise.GetDurableEndOffset(
            topic,
            number,
            Math.Max(_seenEnd, Writers.Max(writer => writer.AcknowledgedEnd))
        );
        var (start, from, end, seen) = Read(
            connection,
            (durableEndOffset, promise.MayLose ? durableEndOffset : long.MaxValue),
            readAll || promise.MayLose
        );
        DataLossException.ThrowUnless(
            end >= durableEndOffset,
            $"{this}: the log ends at {end}, but offsets below {durableEndOffset} were durable"
        );
        if (end < _seenEnd || promise.MayLose)
        {
            LostBatchCount += Writers.Sum(writer => writer.DiscardLostBatches(end, _holes));
        }

        if (from == start)
        {
            Writers.ForEach(writer => writer.ResetReadPosition());
        }

        var first = new HashSet<int>();
        foreach (var record in seen)
        {
            var writer = Writers.Find(w => w.Id == record.Writer);
            DataLossException.ThrowUnless(
                writer is not null,
                $"{this}: record {record.Number} at {record.Offset} is from unknown writer {record.Writer}"
            );
            writer!.OnRecordFetched(record.Number, record.Offset, from == start && first.Add(record.Writer));
        }

        var bytes = seen.Length == 0 ? 0 : seen.Sum(record => record.Number % 97) + (seen.Length * 10L);
        Writers.ForEach(writer => VerifyAcknowledged(writer, seen, (start, from, end), bytes));
        (Start, _seenEnd) = (start, end);
    }

    /// <inheritdoc/>
    public override string ToString() => $"{topic}-{number}";

    private (long Start, long From, long End, FetchedLoadRecord[] Seen) Read(
        WireClient connection,
        (long SafeEnd, long HolesFrom) promised,
        bool readAll
    )
    {
        while (true)
        {
            var (start, end) = WaitForBounds(connection, promised.SafeEnd);
            var from = readAll || end < _seenEnd ? start : Math.Max(start, _seenEnd);
            try
            {
                var seen = LogReader.Read(connection, topic, number, (from, end), (position, to) =>
                    RecordGap(position, to, promised.HolesFrom)
                );
                return (start, from, end, seen.ToArray());
            }
            catch (RecordsDeletedException) when (HasRetention)
            {
                // Retention deleted records during the read, so start again.
            }
        }
    }

    /// <summary>Records a gap in the offsets. Fails unless the gap is already known or covers only offsets that were not durable.</summary>
    private void RecordGap(long from, long to, long safeFrom)
    {
        var position = from;
        while (_holes.Find(hole => hole.From <= position && position < hole.To) is { To: > 0 } known)
        {
            position = known.To;
        }

        DataLossException.ThrowUnless(
            position >= Math.Min(to, safeFrom),
            $"{this}: gap from {from} to {to}, but offsets below {safeFrom} were durable"
        );
        if (position < to)
        {
            _holes.Add((from, to));
        }
    }

    // With flush on acknowledgement, a restarted broker exposes recovered records only after it has flushed them.
    private (long Start, long End) WaitForBounds(WireClient connection, long durableEndOffset)
    {
        var watch = Stopwatch.StartNew();
        while (true)
        {
            var bounds = LogReader.GetBounds(connection, topic, number);
            if (bounds.End >= Math.Max(0, durableEndOffset) || watch.Elapsed > VisibilityTimeout)
            {
                return bounds;
            }
        }
    }

    private void VerifyAcknowledged(RecordWriter writer, FetchedLoadRecord[] seen, (long Start, long From, long End) read, long bytes)
    {
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        foreach (var batch in writer.Acknowledged)
        {
            DataLossException.ThrowUnless(
                batch.Offset + batch.Count <= read.End,
                $"{writer.Name}: record {batch.First} was acknowledged at {batch.Offset}, beyond the log end {read.End}"
            );
            for (var i = 0; i < batch.Count; i++)
            {
                var offset = batch.Offset + i;
                if (offset < read.Start)
                {
                    AssertDeletionAllowed(writer, batch, offset, nowMs, read, bytes);
                }
                else if (offset >= read.From)
                {
                    var position = Array.BinarySearch(seen, new FetchedLoadRecord(offset, 0, 0), ByOffset.Instance);
                    DataLossException.ThrowUnless(
                        position >= 0 && seen[position].Writer == writer.Id && seen[position].Number == batch.First + i,
                        $"{writer.Name}: record {batch.First + i} was acknowledged at {offset}, "
                            + $"but found {(position < 0 ? "nothing" : seen[position])}"
                    );
                }
            }
        }

        writer.Acknowledged.RemoveAll(batch => batch.Offset + batch.Count <= read.Start);
    }

    private void AssertDeletionAllowed(
        RecordWriter writer,
        SentBatch batch,
        long offset,
        long nowMs,
        (long Start, long From, long End) read,
        long bytes
    )
    {
        var isExpired = retention.RetentionMs > 0 && batch.TimestampMs + retention.RetentionMs <= nowMs;
        var exceedsSize = retention.RetentionBytes > 0 && (read.From > read.Start || bytes >= retention.RetentionBytes / 2);
        DataLossException.ThrowUnless(
            isExpired || exceedsSize || offset < MaxDeletedOffset,
            $"{writer.Name}: record {batch.First} was acknowledged at {offset}, but {this} starts at {read.Start}; {retention}, "
                + $"deleted below {MaxDeletedOffset}"
        );
    }

    private sealed class ByOffset : IComparer<FetchedLoadRecord>
    {
        public static readonly ByOffset Instance = new();

        public int Compare(FetchedLoadRecord x, FetchedLoadRecord y) => x.Offset.CompareTo(y.Offset);
    }
}
