using System.Runtime.InteropServices;
using Barnabas.Base;
using Barnabas.Cluster.Shares.Sessions;

namespace Barnabas.Cluster.Shares.Delivery;

/// <summary>What a member reports about a record that it holds. The numbers are those on the wire.</summary>
public enum AcknowledgeType : sbyte
{
    /// <summary>The offset has no record.</summary>
    Gap = 0,
    Accept = 1,
    Release = 2,
    Reject = 3,

    /// <summary>The member needs more time, and the lock starts again.</summary>
    Renew = 4,
}

/// <summary>Consecutive offsets with the same acknowledgement. Both ends are inclusive. Immutable.</summary>
public readonly record struct AcknowledgedRange(long FirstOffset, long LastOffset, AcknowledgeType Type);

/// <summary>An error for one partition of a share request, or none. Immutable.</summary>
public readonly record struct ShareError(ErrorCode Code, string? Message = null);

/// <summary>Decodes and validates acknowledgements. Stateless.</summary>
public static class Acknowledgements
{
    /// <summary>
    /// Adds a batch from the wire, which has one type for all its offsets or one for each. Returns false if the batch is invalid or does
    /// not follow the previous one.
    /// </summary>
    public static bool TryAdd(List<AcknowledgedRange> ranges, long firstOffset, long lastOffset, List<sbyte> types, bool allowsRenew)
    {
        var remaining = (ReadOnlySpan<sbyte>)CollectionsMarshal.AsSpan(types);
        var highest = (sbyte)(allowsRenew ? AcknowledgeType.Renew : AcknowledgeType.Reject);
        if (
            firstOffset < 0
            || firstOffset > lastOffset
            || (ranges is [.., var previous] && firstOffset <= previous.LastOffset)
            || (types.Count != 1 && lastOffset - firstOffset != types.Count - 1)
            || remaining.ContainsAnyExceptInRange((sbyte)0, highest)
        )
        {
            return false;
        }

        while (remaining.IndexOfAnyExcept(remaining[0]) is > 0 and var length)
        {
            ranges.Add(new AcknowledgedRange(firstOffset, firstOffset + length - 1, (AcknowledgeType)remaining[0]));
            firstOffset += length;
            remaining = remaining[length..];
        }

        ranges.Add(new AcknowledgedRange(firstOffset, lastOffset, (AcknowledgeType)remaining[0]));
        return true;
    }

    /// <summary>
    /// Returns the error for the first range that a member may not acknowledge. Offsets below the start offset are no error.
    /// </summary>
    internal static ShareError Validate(InFlightRecords records, ShareSession member, List<AcknowledgedRange> ranges, bool allowsRenew)
    {
        foreach (var (first, last, type) in ranges)
        {
            if (last < records.StartOffset)
            {
                continue;
            }

            if (last >= records.EndOffset)
            {
                return new ShareError(
                    records.Ranges.IsEmpty ? ErrorCode.InvalidRecordState : ErrorCode.InvalidRequest,
                    $"This leader has not delivered offset {last}."
                );
            }

            foreach (ref readonly var range in records.Ranges[records.FindIndex(first)..(records.FindIndex(last) + 1)])
            {
                if (FindProblem(range, member, type, allowsRenew) is { } problem)
                {
                    return new ShareError(ErrorCode.InvalidRecordState, problem);
                }
            }
        }

        return default;
    }

    private static string? FindProblem(in InFlightRange range, ShareSession member, AcknowledgeType type, bool allowsRenew)
    {
        if (range.Owner is null)
        {
            return "No member holds the record. Its lock may have expired.";
        }

        if (range.Owner != member)
        {
            return "Another member holds the record.";
        }

        if (!range.IsLocked)
        {
            return "An earlier acknowledgement or release of the record is being stored.";
        }

        return type == AcknowledgeType.Renew && !allowsRenew ? "The group has share.renew.acknowledge.enable=false." : null;
    }
}
