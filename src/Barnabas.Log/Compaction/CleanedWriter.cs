using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Log.Indexes;
using Barnabas.Log.Segments;
using Barnabas.Protocol.Records;

namespace Barnabas.Log.Compaction;

/// <summary>Writes the <c>.cleaned</c> files of one new segment. Owned by its compaction or repair. Blocks on disk I/O.</summary>
internal sealed class CleanedWriter
{
    private const int MaxPendingBytes = 256 << 10;
    private readonly IDisk _disk;
    private readonly Segment _segment;
    private readonly ByteWriter _output;
    private readonly int _indexIntervalBytes;
    private int _writtenBytes;

    /// <summary>Creates the file of a segment that has the modification time of <paramref name="neighbor"/>.</summary>
    internal CleanedWriter(Segment neighbor, long baseOffset, int indexIntervalBytes, ByteWriter output)
    {
        _disk = neighbor.Disk;
        _indexIntervalBytes = indexIntervalBytes;
        _output = output;
        output.Reset();
        var path = SegmentNames.GetPath(neighbor.Directory, baseOffset, SegmentNames.Data) + SegmentNames.Cleaned;
        var lease = new SegmentLease(_disk.OpenCached(path, FileOpen.CreateOrTruncate));
        _segment = new Segment(_disk, neighbor.Directory, baseOffset, lease, new SegmentIndexes()) { ModifiedMs = neighbor.ModifiedMs };
    }

    /// <summary>
    /// Adds the batch, if any, that was written to the output buffer at <paramref name="start"/>. Returns false if the file would exceed 2
    /// GiB, the maximum segment size.
    /// </summary>
    internal bool TryAppend(int start, AbortedTransaction? aborted)
    {
        if (_output.Length > start)
        {
            Check.That(RecordBatchHeader.TryRead(_output.Written[start..], out var header));
            if ((long)_segment.SizeBytes + header.SizeBytes > int.MaxValue)
            {
                return false;
            }

            _segment.Append(header.LastOffset, header.MaxTimestamp, (int)header.SizeBytes, _indexIntervalBytes);
        }

        if (aborted is { } indexEntry)
        {
            _segment.AddAborted(indexEntry);
        }

        if (_output.Length >= MaxPendingBytes)
        {
            WritePending();
        }

        return true;
    }

    /// <summary>Writes the pending batches, and returns the segment for reading.</summary>
    internal Segment WriteBatches()
    {
        WritePending();
        return _segment;
    }

    /// <summary>Writes and syncs all files of the segment, but does not sync the directory.</summary>
    internal Segment Finish()
    {
        WritePending();
        Check.That(_writtenBytes == _segment.SizeBytes);
        _segment.Seal();
        FaultPoint.Here("compact.before-sync");
        _segment.Data.Sync();
        Write(SegmentNames.OffsetIndex, _segment.Offsets.ToBytes());
        Write(SegmentNames.TimeIndex, _segment.Times.ToBytes());
        if (!_segment.Transactions.Entries.IsEmpty)
        {
            Write(SegmentNames.TransactionIndex, _segment.Transactions.ToBytes());
        }

        return _segment;
    }

    /// <summary>Closes and deletes the files written so far. The partition directory may no longer exist.</summary>
    internal void Abandon() => Discard(_disk, _segment);

    /// <summary>Deletes the <c>.cleaned</c> files of a segment that will not be used.</summary>
    internal static void Discard(IDisk disk, Segment cleaned)
    {
        cleaned.Lease.Release();
        foreach (var suffix in SegmentNames.SegmentSuffixes)
        {
            if (disk.DirectoryExists(cleaned.Directory))
            {
                disk.Delete(cleaned.GetPath(suffix) + SegmentNames.Cleaned);
            }
        }
    }

    private void WritePending()
    {
        if (_output.Length > 0)
        {
            _segment.Data.Write(_output.Written, _writtenBytes);
            _writtenBytes += _output.Length;
            _output.Reset();
        }
    }

    private void Write(string suffix, byte[] bytes) =>
        SmallFile.WriteAndRename(_disk, _segment.GetPath(suffix) + SegmentNames.Cleaned, bytes);
}
