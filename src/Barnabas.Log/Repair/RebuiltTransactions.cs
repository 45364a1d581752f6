using Barnabas.Log.Indexes;
using Barnabas.Log.Producers;
using Barnabas.Log.Recovery;
using Barnabas.Log.Segments;

namespace Barnabas.Log.Repair;

/// <summary>
/// Derives the transaction index of a rebuilt segment by a replay, because recovery may have derived the old one from the damaged bytes.
/// Used once. Owned by the thread of its <see cref="SegmentRebuild"/>. Blocks.
/// </summary>
/// <param name="plan">The place of the segment.</param>
/// <param name="segment">The segment, with all its batches.</param>
/// <param name="endOffset">The offset after its range.</param>
/// <param name="resetOffset">The offset of the log's <see cref="ProducerReset"/>, or -1.</param>
/// <param name="nowMs">The wall-clock time.</param>
internal sealed class RebuiltTransactions(RebuildPlan plan, Segment segment, long endOffset, long resetOffset, long nowMs)
{
    private const long RecentMs = 600_000;

    /// <summary>The producer snapshot after the segment, if the log lacks a valid one.</summary>
    public byte[]? LostSnapshot { get; private set; }

    /// <summary>Fills the segment's index. Returns false if that index, a later one or the log's producer state could be wrong.</summary>
    public bool TryIndex()
    {
        var startOffset = plan.Earlier.Append(segment).Select(each => each.BaseOffset).Reverse().FirstOrDefault(HasSnapshot, -1);
        var earlier = plan.IsTrimmed ? [] : Array.FindAll(plan.Earlier, each => each.BaseOffset >= startOffset);
        var lacksHistory =
            (startOffset < 0 && plan.View.HasRemotePrefix)
            || earlier.Any(each => each.CorruptRanges is not null)
            || earlier.Concat(plan.Old).Any(each => each.MissingBefore is not null && each.BaseOffset > startOffset);
        var retained = Array.FindAll(earlier, each => each.Lease.TryRetain());
        try
        {
            List<long> snapshots = plan.IsTrimmed || startOffset < 0 ? [] : [startOffset];
            return !lacksHistory
                && retained.Length == earlier.Length
                && MatchesLaterState(
                    ProducerReplay.Load(segment.Disk, [.. earlier, segment], startOffset, endOffset, resetOffset, snapshots, Add)
                );
        }
        finally
        {
            Array.ForEach(retained, each => each.Lease.Release());
        }
    }

    private void Add(Segment owner, AbortedTransaction aborted)
    {
        if (owner == segment)
        {
            segment.AddAborted(aborted);
        }
    }

    // Without a snapshot after the damage, or with one that was derived from it, so were the later transaction indexes.
    private bool MatchesLaterState(ProducerStates replayed)
    {
        if (LoadSnapshot(endOffset) is not { } stored)
        {
            LostSnapshot = ProducerSnapshot.ToBytes(replayed);
            return HasSnapshot(plan.Next.BaseOffset)
                || !replayed.Entries.Any(entry => entry.TransactionFirstOffset >= 0 || entry.MarkerOffset >= 0);
        }

        if (LacksRecentBatch(stored, replayed) || HasFalseProducer(stored, replayed))
        {
            return false;
        }

        // The replay cannot know where a transaction began if those records are deleted.
        var starts = stored.Entries.ToDictionary(entry => entry.ProducerId, entry => entry.TransactionFirstOffset);
        return replayed.Entries.All(entry =>
            starts.GetValueOrDefault(entry.ProducerId, -1) is var start
            && (
                start == entry.TransactionFirstOffset
                || (start >= 0 && start < Math.Min(plan.View.LogStartOffset, entry.TransactionFirstOffset))
            )
        );
    }

    // A truncation or a recovery replays the damaged bytes, after which the log would accept a retry of their batches as new.
    private bool LacksRecentBatch(ProducerStates stored, ProducerStates replayed)
    {
        var lastOffsets = stored
            .Entries.Where(entry => entry.Count > 0)
            .Select(entry => (entry.ProducerId, entry.Last.LastOffset))
            .ToHashSet();

        // A producer has not expired if it is recent, or if an older one remains without an open transaction.
        var keptSinceMs = stored
            .Entries.Where(entry => entry.TransactionFirstOffset < 0)
            .Select(entry => entry.LastTimestampMs)
            .Append(nowMs - RecentMs)
            .Min();
        return replayed.Entries.Any(entry =>
            entry.Count > 0
            && entry.Last.LastOffset >= segment.BaseOffset
            && entry.LastTimestampMs >= keptSinceMs
            && !lastOffsets.Contains((entry.ProducerId, entry.Last.LastOffset))
        );
    }

    // The replay of a corrupt producer ID creates a producer, whose transaction would never end.
    private bool HasFalseProducer(ProducerStates stored, ProducerStates replayed)
    {
        var fromOffset = Math.Max(Math.Max(segment.BaseOffset, plan.View.LogStartOffset), resetOffset <= endOffset ? resetOffset : -1);
        var known = replayed.Entries.Select(entry => entry.ProducerId).ToHashSet();
        return stored.Entries.Any(entry => entry.LastOffset >= fromOffset && !known.Contains(entry.ProducerId));
    }

    private bool HasSnapshot(long offset) => LoadSnapshot(offset) is not null;

    private ProducerStates? LoadSnapshot(long offset)
    {
        var (states, path) = (new ProducerStates(), SegmentNames.GetPath(segment.Directory, offset, SegmentNames.ProducerSnapshot));
        return segment.Disk.FileExists(path) && ProducerSnapshot.TryLoad(SmallFile.Read(segment.Disk, path), offset, states)
            ? states
            : null;
    }
}
