using Barnabas.Log;
using Barnabas.Log.Segments;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Replicas;

namespace Barnabas.Simulation.Features.Logs;

/// <summary>
/// Compares the segments of one replica with the ledger. It reads each segment once as it grows, and again whenever a restart, a
/// truncation, a compaction or a move has replaced it. Owned by the simulator's thread.
/// </summary>
/// <param name="ledger">The partition's ledger.</param>
/// <param name="source">The node, for messages.</param>
internal sealed class ReplicaShadow(PartitionLedger ledger, string source)
{
    private List<SegmentCopy> _copies = [];
    private LogGeneration? _generation;

    /// <summary>Verifies the part of a view that is below its high watermark and has not been verified yet.</summary>
    public void Update(LogView view)
    {
        ledger.OnStart(view.LogStartOffset);

        // One turn can both commit records and delete their segment.
        if (view.Generation == _generation)
        {
            _copies
                .FindAll(copy => copy.Segment.BaseOffset < view.FirstSegmentOffset)
                .ForEach(copy => VerifyBatches(copy, view.FirstSegmentOffset));
        }

        var known = _copies.ToDictionary(copy => copy.Segment);
        _copies = [.. view.Segments.Select(segment => known.GetValueOrDefault(segment) ?? new SegmentCopy(segment))];
        _generation = view.Generation;
        ledger.VerifyAbsent(view.LocalLogStartOffset, view.FirstSegmentOffset, source);
        for (var index = 0; index < _copies.Count; index++)
        {
            var copy = _copies[index];
            Read(copy, view.GetEndPosition(index));
            VerifyBatches(copy, view.HighWatermark);
            if (copy.Unverified.Count == 0 && Math.Min(view.GetNextOffset(index), view.HighWatermark) is var end && end > copy.VerifiedEnd)
            {
                ledger.VerifyAbsent(copy.VerifiedEnd, end, source);
                copy.VerifiedEnd = end;
            }

            foreach (var (_, marker) in copy.Unverified.Where(each => each.Batch.IsControl))
            {
                ledger.OnMarker(marker);
            }
        }

        ledger.OnEnd(view.HighWatermark, _copies.Sum(copy => copy.Unverified.Sum(each => (long)each.Bytes.Length)));
    }

    private void Read(SegmentCopy copy, int size)
    {
        if (size == copy.Size)
        {
            return;
        }

        var bytes = new byte[size - copy.Size];
        var read = copy.Segment.Data.Read(bytes, copy.Size);
        Invariant.ViewReadable.Require(read == bytes.Length, $"{source} lacks {bytes.Length - read} bytes of a segment of {ledger}");
        CommittedLogModel.SplitBatches(bytes).ForEach(batch => copy.Unverified.Enqueue((batch, LoggedBatch.Read(batch, source)[0])));
        copy.Size = size;
    }

    private void VerifyBatches(SegmentCopy copy, long end)
    {
        while (copy.Unverified.TryPeek(out var next) && next.Batch.LastOffset < end)
        {
            ledger.VerifyAbsent(copy.VerifiedEnd, next.Batch.BaseOffset, source);
            ledger.Verify(next.Bytes, next.Batch, source);
            copy.VerifiedEnd = copy.Unverified.Dequeue().Batch.LastOffset + 1;
        }
    }

    /// <summary>The progress in one segment. Owned by the shadow.</summary>
    private sealed class SegmentCopy(Segment segment)
    {
        public Segment Segment => segment;

        /// <summary>The number of bytes that have been read.</summary>
        public int Size { get; set; }

        public long VerifiedEnd { get; set; } = segment.BaseOffset;

        public Queue<(byte[] Bytes, LoggedBatch Batch)> Unverified { get; } = [];
    }
}
