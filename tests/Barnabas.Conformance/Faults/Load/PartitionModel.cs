using System.Diagnostics;
using Barnabas.Conformance.Support;

namespace Barnabas.Conformance.Faults.Load;

/// <summary>The retention limits of a partition.</summary>
/// <param name="RetentionBytes">The minimum size retained, or 0 for no size limit.</param>
/// <param name="RetentionMs">The minimum time retained, or 0 for no time limit.</param>
internal sealed record Trimming(long RetentionBytes = 0, long RetentionMs = 0);

/// <summary>
/// Models the expected contents of a partition that several writers share. Owned by the test between rounds. The writers only read its
/// name.
/// </summary>
internal sealed class PartitionModel(string topic, int number, Trimming trimming)
{
    private static readonly TimeSpan ShowsWithin = TimeSpan.FromSeconds(10);

    // Ranges of unflushed offsets that were lost in power failures.
    private readonly List<(long From, long To)> _holes = [];
    private long _seenEnd;

    public string Topic => topic;

    public int Number => number;

    public List<RecordWriter> Writers { get; } = [];

    /// <summary>The highest offset requested in DeleteRecords.</summary>
    public long DeletesBelow { get; set; }

    /// <summary>The log start offset at the last verification.</summary>
    public long Start { get; private set; }

    /// <summary>Whether the partition has a retention limit.</summary>
    public bool IsTrimmed => trimming.RetentionBytes > 0 || trimming.RetentionMs > 0;

    /// <summary>The number of acknowledged batches whose loss was permitted.</summary>
    public int Lost { get; private set; }

    /// <summary>
    /// Reads the records added since the last verification, or all records if <paramref name="isWhole"/> is set. Checks that each
    /// acknowledged record is at its offset, and that each writer's records appear once and in order.
    /// </summary>
    public void Verify(MessageConnection connection, Promise promise, bool isWhole)
    {
        var safeEnd = promise.SafeEnd(topic, number, Math.Max(_seenEnd, Writers.Max(writer => writer.AcknowledgedEnd)));
        var (start, from, end, seen) = Read(connection, (safeEnd, promise.MayLose ? safeEnd : long.MaxValue), isWhole || promise.MayLose);
        LossException.Unless(end >= safeEnd, $"{this}: the log ends at {end}, but offsets below {safeEnd} were durable");
        if (end < _seenEnd || promise.MayLose)
        {
            Lost += Writers.Sum(writer => writer.Forget(end, _holes));
        }

        if (from == start)
        {
            Writers.ForEach(writer => writer.LooksAgain());
        }

        var first = new HashSet<int>();
        foreach (var record in seen)
        {
            var writer = Writers.Find(w => w.Id == record.Writer);
            LossException.Unless(writer is not null, $"{this}: record {record.Number} at {record.Offset} is from unknown writer {record.Writer}");
            writer!.See(record.Number, record.Offset, from == start && first.Add(record.Writer));
        }

        var bytes = seen.Length == 0 ? 0 : seen.Sum(record => record.Number % 97) + (seen.Length * 10L);
        Writers.ForEach(writer => Find(writer, seen, (start, from, end), bytes));
        (Start, _seenEnd) = (start, end);
    }

    /// <inheritdoc/>
    public override string ToString() => $"{topic}-{number}";

    private (long Start, long From, long End, SeenRecord[] Seen) Read(
        MessageConnection connection, (long SafeEnd, long HolesFrom) promised, bool isWhole)
    {
        while (true)
        {
            var (start, end) = Bounds(connection, promised.SafeEnd);
            var from = isWhole || end < _seenEnd ? start : Math.Max(start, _seenEnd);
            try
            {
                var seen = LogReader.Read(connection, topic, number, (from, end), (at, to) => NoteHole(at, to, promised.HolesFrom));
                return (start, from, end, seen.ToArray());
            }
            catch (RecordsGoneException) when (IsTrimmed)
            {
                // Retention deleted records during the read, so start again.
            }
        }
    }

    /// <summary>Records a gap in the offsets. Fails unless the gap is already known or covers only offsets that were not durable.</summary>
    private void NoteHole(long from, long to, long safeFrom)
    {
        var at = from;
        while (_holes.Find(hole => hole.From <= at && at < hole.To) is { To: > 0 } known)
        {
            at = known.To;
        }

        LossException.Unless(at >= Math.Min(to, safeFrom), $"{this}: gap from {from} to {to}, but offsets below {safeFrom} were durable");
        if (at < to)
        {
            _holes.Add((from, to));
        }
    }

    // With flush on acknowledgement, a restarted broker exposes recovered records only after it has flushed them.
    private (long Start, long End) Bounds(MessageConnection connection, long safeEnd)
    {
        var watch = Stopwatch.StartNew();
        while (true)
        {
            var bounds = LogReader.Bounds(connection, topic, number);
            if (bounds.End >= Math.Max(0, safeEnd) || watch.Elapsed > ShowsWithin)
            {
                return bounds;
            }
        }
    }

    private void Find(RecordWriter writer, SeenRecord[] seen, (long Start, long From, long End) read, long bytes)
    {
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        foreach (var batch in writer.Acknowledged)
        {
            LossException.Unless(
                batch.Offset + batch.Count <= read.End,
                $"{writer.Name}: record {batch.First} was acknowledged at {batch.Offset}, beyond the log end {read.End}");
            for (var i = 0; i < batch.Count; i++)
            {
                var offset = batch.Offset + i;
                if (offset < read.Start)
                {
                    MayBeGone(writer, batch, offset, nowMs, read, bytes);
                }
                else if (offset >= read.From)
                {
                    var at = Array.BinarySearch(seen, new SeenRecord(offset, 0, 0), ByOffset.Instance);
                    LossException.Unless(
                        at >= 0 && seen[at].Writer == writer.Id && seen[at].Number == batch.First + i,
                        $"{writer.Name}: record {batch.First + i} was acknowledged at {offset}, but found {(at < 0 ? "nothing" : seen[at])}");
                }
            }
        }

        writer.Acknowledged.RemoveAll(batch => batch.Offset + batch.Count <= read.Start);
    }

    private void MayBeGone(
        RecordWriter writer, SentBatch batch, long offset, long nowMs, (long Start, long From, long End) read, long bytes)
    {
        var isOld = trimming.RetentionMs > 0 && batch.TimestampMs + trimming.RetentionMs <= nowMs;
        var isMuch = trimming.RetentionBytes > 0 && (read.From > read.Start || bytes >= trimming.RetentionBytes / 2);
        LossException.Unless(
            isOld || isMuch || offset < DeletesBelow,
            $"{writer.Name}: record {batch.First} was acknowledged at {offset}, but {this} starts at {read.Start}; {trimming}, "
            + $"deleted below {DeletesBelow}");
    }

    private sealed class ByOffset : IComparer<SeenRecord>
    {
        public static readonly ByOffset Instance = new();

        public int Compare(SeenRecord x, SeenRecord y) => x.Offset.CompareTo(y.Offset);
    }
}
