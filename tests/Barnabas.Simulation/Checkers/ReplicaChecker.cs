using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Log.Segments;

namespace Barnabas.Simulation.Checkers;

/// <summary>
/// Checks one replica after every step of one run of the node, and feeds the partition's model. Watermarks must never decrease, and bytes
/// must be in the file before a view publishes them. Owned by the simulator's thread.
/// </summary>
internal sealed class ReplicaChecker
{
    private LogView _lastView;
    private int _lastEpoch;
    private readonly Func<bool> _mayExpire;

    /// <summary>Verifies the view with which the replica was opened.</summary>
    /// <param name="replica">The replica, before its first turn.</param>
    /// <param name="history">The model of its partition.</param>
    /// <param name="mayExpire">Whether the clock has jumped, so that producers may have expired.</param>
    public ReplicaChecker(Replica replica, PartitionHistory history, Func<bool> mayExpire)
    {
        _mayExpire = mayExpire;
        Replica = replica;
        History = history;
        _lastView = replica.View;
        _lastEpoch = replica.State.LeaderEpoch;
        CheckView(_lastView);
        if (replica.State.Config.Cleanup.HasFlag(CleanupPolicy.Compact))
        {
            history.EnableCompaction();
        }

        var start = _lastView.LogStartOffset;
        History.Recover(ReadAll(_lastView, start, _lastView.LogEndOffset), start, _lastView.LogEndOffset);
        CheckLastStableOffset(_lastView);
        CheckLookups(_lastView);
        CheckProducers();
    }

    public Replica Replica { get; }

    public PartitionHistory History { get; }

    /// <summary>Checks the current view. Returns immediately if the view is unchanged.</summary>
    public void Verify()
    {
        var view = Replica.View;
        var epoch = Replica.State.LeaderEpoch;
        if (view == _lastView || view.IsClosed)
        {
            return;
        }

        var before = _lastView;
        _lastView = view;
        CheckView(view);
        Invariant.OffsetsMonotonic.Require(
            view.HighWatermark >= before.HighWatermark,
            $"{History.Name}: the high watermark fell from {before.HighWatermark} to {view.HighWatermark} in epoch {epoch}"
        );
        Invariant.OffsetsMonotonic.Require(
            view.LogStartOffset >= before.LogStartOffset,
            $"{History.Name}: the log start offset fell from {before.LogStartOffset} to {view.LogStartOffset}"
        );

        // A log that was truncated and rewritten within one turn can have the same length as before.
        var end = Math.Min(view.LogEndOffset, History.SafeEnd);
        var isTruncated = end < History.End;
        if (isTruncated)
        {
            Invariant.LogDurable.Require(
                epoch > _lastEpoch,
                $"{History.Name}: the log was truncated from {History.End} to {end} within epoch {epoch}"
            );
            History.Truncate(end);
        }

        _lastEpoch = epoch;
        ReadAll(view, History.End, view.LogEndOffset).ForEach(History.Append);
        Invariant.ViewReadable.Require(
            History.End == view.LogEndOffset,
            $"{History.Name}: the view ends at {view.LogEndOffset} but has no batches from {History.End} on"
        );
        if (
            History.Compaction is not null
            && (isTruncated || Array.Exists(view.Segments, segment => IsSwappedIn(segment, before.Segments)))
        )
        {
            History.OnSegmentsSwapped(ReadAll(view, view.LogStartOffset, view.LogEndOffset), view.LogStartOffset);
            CheckLookups(view);
        }

        CheckLastStableOffset(view);
        History.MarkDurable(Replica.Log.DurableEndOffset);
    }

    // A new segment that is not the last one has replaced older segments.
    private static bool IsSwappedIn(Segment segment, Segment[] before) =>
        segment.BaseOffset < before[^1].BaseOffset && Array.IndexOf(before, segment) < 0;

    private void CheckView(LogView view) =>
        Invariant.OffsetOrder.Require(
            view.LogStartOffset <= view.LastStableOffset
                && view.LastStableOffset <= view.HighWatermark
                && view.HighWatermark <= view.LogEndOffset,
            $"{History.Name}: start {view.LogStartOffset}, LSO {view.LastStableOffset}, HW {view.HighWatermark}, end {view.LogEndOffset}"
        );

    /// <summary>Verifies that the log's producer state matches its batches.</summary>
    public void CheckProducers()
    {
        if (Replica.Failure is null && Replica.Log.LogEndOffset == _lastView.LogEndOffset)
        {
            History.VerifyProducers(Replica.Log.DescribeProducers(), _mayExpire());
        }
    }

    // A lookup of a batch's last offset must find that batch.
    private void CheckLookups(LogView view)
    {
        foreach (var (first, last) in History.GetBatchRanges(view.LogStartOffset))
        {
            var slice = view.Slice(last, 1, ReadLimit.LogEnd, minOneBatch: true);
            var header = new byte[8];
            slice.Bytes.Data.Read(header, slice.Bytes.Position);
            slice.Bytes.Release();
            var found = BinaryPrimitives.ReadInt64BigEndian(header);
            Invariant.OffsetLookup.Require(
                found == first,
                $"{History.Name}: the lookup of offset {last} found the batch at {found}, expected {first}"
            );
        }
    }

    private void CheckLastStableOffset(LogView view)
    {
        History.Start = view.LogStartOffset;
        History.Commit(view.HighWatermark);
        if (!Replica.State.IsLeader)
        {
            // Clients do not read from a follower, and the snapshot of open transactions ignores markers above the high watermark.
            return;
        }

        var stable = History.Transactions.GetLastStableOffset(view.HighWatermark, view.LogStartOffset);
        Invariant.LastStableOffset.Require(
            view.LastStableOffset == stable,
            $"{History.Name}: the last stable offset is {view.LastStableOffset}, expected {stable} (high watermark {view.HighWatermark})"
        );
    }

    private List<LoggedBatch> ReadAll(LogView view, long from, long to)
    {
        var batches = new List<LoggedBatch>();
        for (var offset = from; offset < to; )
        {
            var slice = view.Slice(offset, 1 << 20, ReadLimit.LogEnd, minOneBatch: true);
            if (History.Compaction is not null && slice.ErrorCode == ErrorCode.None && slice.Bytes.IsEmpty)
            {
                // A compacted log may have no batch for its last offsets.
                break;
            }

            Invariant.ViewReadable.Require(
                slice.ErrorCode == ErrorCode.None && !slice.Bytes.IsEmpty,
                $"{History.Name}: the view ends at {to}, "
                    + $"but reading offset {offset} gave {slice.ErrorCode} and {slice.Bytes.Length} bytes"
            );
            var bytes = new byte[slice.Bytes.Length];
            var read = slice.Bytes.Data.Read(bytes, slice.Bytes.Position);
            slice.Bytes.Release();
            Invariant.ViewReadable.Require(
                read == bytes.Length,
                $"{History.Name}: the view has {bytes.Length} bytes at offset {offset}, but the file has {read}"
            );
            var found = LoggedBatch.Read(bytes, History.Name);
            batches.AddRange(found);
            offset = found[^1].LastOffset + 1;
        }

        return batches;
    }
}
