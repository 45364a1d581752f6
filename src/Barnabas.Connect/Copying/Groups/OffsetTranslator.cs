using Barnabas.Client.Administering.Copying;
using Barnabas.Client.Reading;
using Barnabas.Connect.Copying.Records;
using Barnabas.Connect.Copying.State;

namespace Barnabas.Connect.Copying.Groups;

/// <summary>Translates the source offsets of one topic, by the origin headers of its target. Owned by one caller.</summary>
internal sealed class OffsetTranslator(TargetLog log, TopicRoute route)
{
    /// <summary>Checks a partition up to the end of a range for records of other writers, and returns false at the first.</summary>
    public async Task<bool> VerifyAsync(WrittenLog written, OffsetRange range, CancellationToken cancellationToken)
    {
        var position = Math.Max(written.Verified.End, range.Start);
        var lastOrigin = written.Verified.LastOrigin;
        long? foreign = null;
        while (position < range.End && foreign is null)
        {
            var (start, end) = written.Unbroken;
            if (position >= start && position < end.End)
            {
                position = end.End;
                lastOrigin = end.LastOrigin;
            }
            else
            {
                var part = range with { Start = position, End = position < start ? Math.Min(start, range.End) : range.End };
                var next = await log.ReadAsync(part, IsCopy, cancellationToken);
                position = foreign ?? next;
            }

            written.Verified = new VerifiedPrefix(position, lastOrigin);
        }

        return foreign is null;

        // An application that writes a record back to its topic repeats a valid header, with an origin that is out of order.
        bool IsCopy(in RecordView record)
        {
            var origin = route.FindOrigin(record.Headers);
            (foreign, lastOrigin) = origin > lastOrigin ? (null, origin) : ((long?)record.Offset, lastOrigin);
            return foreign is null;
        }
    }

    /// <summary>
    /// Returns the offset of the first committed record whose origin is not lower than a source offset, or else the end of the range.
    /// The range must be verified.
    /// </summary>
    public async Task<long> TranslateAsync(WrittenLog written, OffsetRange range, long origin, CancellationToken cancellationToken)
    {
        var (low, high) = written.GetBounds(origin);
        var result = high = Math.Clamp(high, range.Start, range.End);
        low = Math.Max(low, range.Start);

        // Every record below low precedes the result, and there is no record between high and the result.
        while (low < high)
        {
            var middle = high - low < 1000 ? low : low + ((high - low) / 2);
            var position = middle;
            var lastBefore = -1L;
            var found = -1L;
            while (position < high && lastBefore < 0 && found < 0)
            {
                position = await log.ReadAsync(range with { Start = position, End = high }, Visit, cancellationToken);
            }

            result = found >= 0 ? found : result;
            (low, high) =
                lastBefore < 0 ? (low, middle)
                : found >= 0 ? (found, found)
                : (position, high);

            bool Visit(in RecordView record)
            {
                var isBefore = route.FindOrigin(record.Headers) < origin;
                (lastBefore, found) = isBefore ? (record.Offset, found) : (lastBefore, record.Offset);
                return isBefore;
            }
        }

        return result;
    }
}
