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
/// <param name="expiredMs">The timestamp up to which producers may have expired.</param>
internal sealed class RebuiltTransactions(RebuildPlan plan, Segment segment, long endOffset, long resetOffset, long expiredMs)
{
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

    // The log's producer state and later transaction indexes may come from the damaged bytes. Only a snapshot can show that they do not.
    private bool MatchesLaterState(ProducerStates replayed)
    {
        if (LoadSnapshot(endOffset) is not { } stored)
        {
            LostSnapshot = ProducerSnapshot.ToBytes(replayed);
            return HasSnapshot(plan.Next.BaseOffset) || !replayed.Entries.Any();
        }

        if (!HasSameProducers(stored, replayed))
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

    // A truncation or a recovery replays batch headers without their checksums. The log would then accept a retry as new, reject a valid
    // producer, or wait for a transaction that does not exist.
    private bool HasSameProducers(ProducerStates stored, ProducerStates replayed)
    {
        var fromOffset = Math.Max(Math.Max(segment.BaseOffset, plan.View.LogStartOffset), resetOffset <= endOffset ? resetOffset : -1);
        var actual = stored.Entries.ToDictionary(entry => entry.ProducerId);
        var expected = replayed.Entries.Where(entry => entry.LastOffset >= fromOffset).ToDictionary(entry => entry.ProducerId);

        // Evictions follow the order of the log, and spare open transactions. A replay that stopped at damage can lose all producers.
        var evictedBelow = stored.Entries.Where(entry => entry.TransactionFirstOffset < 0).Min(entry => (long?)entry.LastOffset) ?? -1;
        return actual.Values.All(entry => entry.LastOffset < fromOffset || expected.ContainsKey(entry.ProducerId))
            && expected.Values.All(entry =>
                actual.TryGetValue(entry.ProducerId, out var other)
                    ? IsSame(entry, other)
                    : entry.LastTimestampMs <= expiredMs || entry.LastOffset < evictedBelow
            );

        // The replay lacks a last batch or a marker from before its snapshot if those records are deleted. A producer that has expired
        // and returned has no coordinator epoch.
        bool IsSame(ProducerEntry entry, ProducerEntry other) =>
            entry.Epoch == other.Epoch
            && (entry.MarkerOffset < fromOffset || other.CoordinatorEpoch == -1 || entry.CoordinatorEpoch == other.CoordinatorEpoch)
            && GetLastBatch(entry) == GetLastBatch(other);

        (long Offset, int Sequence)? GetLastBatch(ProducerEntry entry) =>
            entry.Count > 0 && entry.Last.LastOffset >= fromOffset ? (entry.Last.LastOffset, entry.LastSequence) : null;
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
