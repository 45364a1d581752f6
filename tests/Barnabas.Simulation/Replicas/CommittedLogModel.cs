using Barnabas.Base;
using Barnabas.Log;
using Barnabas.Protocol.Records;
using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Replicas;

/// <summary>
/// Models the committed log: every batch that any replica has published below its high watermark, byte for byte. No batch may change, or be
/// missing on a leader. Owned by the simulator's thread.
/// </summary>
internal sealed class CommittedLogModel
{
    private readonly List<CommittedBatch> _batches = [];
    private readonly HashSet<string> _values = new(StringComparer.Ordinal);
    private readonly List<(long From, long To)> _gaps = [];
    private int _deletedCount;
    private long _deletedEnd;

    /// <summary>The offset after the last committed batch.</summary>
    public long End { get; private set; }

    /// <summary>
    /// Records a replica's log start offset. A replica that starts there knows nothing of earlier producers, and accepts their retries as
    /// new.
    /// </summary>
    /// <param name="offset">The log start offset.</param>
    /// <param name="highWatermark">The high watermark. Records deleted in the turn that committed them were never published.</param>
    public void OnLogStart(long offset, long highWatermark)
    {
        if (offset > End && highWatermark >= offset)
        {
            _gaps.Add((End, offset));
            End = offset;
        }

        // A power loss can move the log start offset back. The records that reappear are not compared.
        _deletedEnd = Math.Max(_deletedEnd, offset);
        for (; _deletedCount < _batches.Count && _batches[_deletedCount].BaseOffset < offset; _deletedCount++)
        {
            _values.ExceptWith(LoggedBatch.Read(_batches[_deletedCount].Bytes, "history")[0].Values);
        }
    }

    /// <summary>Copies the bytes of a slice and releases it.</summary>
    public static byte[] Copy(in LogSlice slice)
    {
        if (slice.Bytes.IsEmpty)
        {
            return [];
        }

        var bytes = new byte[slice.Bytes.Length];
        var read = slice.Bytes.Data.Read(bytes, slice.Bytes.Position);
        slice.Bytes.Release();
        Invariant.ViewReadable.Require(read == bytes.Length, $"the view has {bytes.Length} bytes, but the file has {read}");
        return bytes;
    }

    /// <summary>Reads the batches of a view in an offset range.</summary>
    public static List<byte[]> Read(LogView view, long from, long to)
    {
        var batches = new List<byte[]>();
        for (var offset = from; offset < to; )
        {
            var slice = view.Slice(offset, 1 << 20, ReadLimit.LogEnd, minOneBatch: true);
            Invariant.ViewReadable.Require(
                slice.ErrorCode == ErrorCode.None && !slice.Bytes.IsEmpty,
                $"the log ends at {view.LogEndOffset}, but reading offset {offset} gave {slice.ErrorCode}"
            );
            foreach (var batch in SplitBatches(Copy(slice)))
            {
                RecordBatchHeader.TryRead(batch, out var header);
                if (header.BaseOffset < to)
                {
                    batches.Add(batch);
                }

                offset = header.BaseOffset + header.LastOffsetDelta + 1;
            }
        }

        return batches;
    }

    /// <summary>Verifies batches that a replica or a consumer reports as committed, and adds the new ones.</summary>
    public void Verify(List<byte[]> batches, string source)
    {
        foreach (var batch in batches)
        {
            RecordBatchHeader.TryRead(batch, out var header);
            if (header.BaseOffset >= End)
            {
                Add(batch, header, source);
                continue;
            }

            var known = Find(header.BaseOffset);
            if (header.BaseOffset < _deletedEnd || (known.Length == 0 && IsInGap(header.BaseOffset)))
            {
                continue;
            }

            if (!known.AsSpan().SequenceEqual(batch))
            {
                throw new ViolationException(
                    Invariant.ReplicasAgree,
                    $"{source} has {Describe(batch)}, but {Describe(known)} is committed"
                );
            }
        }
    }

    /// <summary>Verifies that acknowledged records are committed at the offset that the producer received.</summary>
    public void VerifyAcknowledged(long baseOffset, string[] values)
    {
        var known = Find(baseOffset);
        if (known.Length == 0 && IsInGap(baseOffset))
        {
            return;
        }

        if (known.Length == 0 || !LoggedBatch.Read(known, "history")[0].Values.AsSpan().SequenceEqual(values))
        {
            throw new ViolationException(
                Invariant.AcknowledgedRecordsPresent,
                $"{values[0]} was acknowledged at offset {baseOffset}, but {Describe(known)} is committed there (end {End})"
            );
        }
    }

    /// <summary>Splits bytes into batches.</summary>
    public static List<byte[]> SplitBatches(byte[] bytes)
    {
        var batches = new List<byte[]>();
        for (var at = 0; at < bytes.Length; )
        {
            var isWhole = RecordBatchHeader.TryRead(bytes.AsSpan(at), out var header) && header.SizeBytes <= bytes.Length - at;
            Invariant.WholeBatches.Require(isWhole, $"the {bytes.Length - at} bytes after {batches.Count} batches are not a whole batch");
            batches.Add(bytes.AsSpan(at, (int)header.SizeBytes).ToArray());
            at += (int)header.SizeBytes;
        }

        return batches;
    }

    private void Add(byte[] batch, in RecordBatchHeader header, string source)
    {
        if (header.BaseOffset != End)
        {
            throw new ViolationException(Invariant.ContiguousOffsets, $"{source} commits {Describe(batch)}, but the next offset is {End}");
        }

        _batches.Add(new CommittedBatch(header.BaseOffset, batch));
        End = header.BaseOffset + header.LastOffsetDelta + 1;
        foreach (var value in header.IsControl ? [] : LoggedBatch.Read(batch, source)[0].Values)
        {
            Invariant.NoDuplicates.Require(_values.Add(value), $"{source} commits {value} again at offset {header.BaseOffset}");
        }
    }

    private bool IsInGap(long offset) => _gaps.Exists(gap => gap.From <= offset && offset < gap.To);

    // Returns an empty array if no batch starts at the offset.
    private byte[] Find(long baseOffset)
    {
        var (low, high) = (0, _batches.Count - 1);
        while (low <= high)
        {
            var middle = (low + high) / 2;
            if (_batches[middle].BaseOffset == baseOffset)
            {
                return _batches[middle].Bytes;
            }

            (low, high) = _batches[middle].BaseOffset < baseOffset ? (middle + 1, high) : (low, middle - 1);
        }

        return [];
    }

    private static string Describe(byte[] batch) =>
        batch.Length == 0 ? "nothing" : LoggedBatch.Read(batch, "a batch")[0].ToString().Replace("x", "", StringComparison.Ordinal);

    private readonly record struct CommittedBatch(long BaseOffset, byte[] Bytes);
}
