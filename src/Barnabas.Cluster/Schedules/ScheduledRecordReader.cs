using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Log.Segments;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Cluster.Schedules;

/// <summary>
/// Reads single records of a schedule partition by their locations, without reading the whole batch around each. It reads further ahead
/// while the records are adjacent. Owned by the background task that created it.
/// </summary>
internal sealed class ScheduledRecordReader(Replica replica, BatchPositionCache positions, long term) : IDisposable
{
    private const int MinReadBytes = 256,
        MaxReadBytes = 64 * 1024,
        MaxLengthBytes = 5;

    // No leader lists more in one release. A release that a client has stored through a Kafka leader could exhaust the memory.
    private const long MaxTotalBytes = 2L * ScheduleState.MaxDecompressedBytes;

    private readonly ByteWriter _window = new(),
        _decompressed = new();
    private FileSlice _slice;
    private long _totalBytes;
    private RecordBatchHeader _batch;
    private int _batchPosition,
        _windowPosition,
        _readBytes = MinReadBytes;

    /// <summary>The append time of the batch that contains the last record read.</summary>
    public long AppendMs => _batch.MaxTimestamp;

    private long SliceEnd => (long)_slice.Position + _slice.Length;

    /// <summary>
    /// Runs <paramref name="read"/> in the background, and then <paramref name="done"/> on the shard, with false if a read failed.
    /// </summary>
    public static void Run(ScheduleLeader leader, Action<ScheduledRecordReader> read, Action<bool> done) =>
        leader.Dependencies.Reads.Post(
            new ActionTask(() =>
            {
                using var reader = new ScheduledRecordReader(leader.Replica, leader.Dependencies.BatchPositions, leader.Term);
                try
                {
                    read(reader);
                    leader.Post(() => done(true));
                }
                catch (Exception e) when (e is IOException or MalformedException or DecompressionLimitException)
                {
                    // After the term has ended, the log may be truncated under the reader. The error is then expected, and is not posted.
                    leader.Post(() =>
                    {
                        leader.ReportStalled($"a record cannot be read: {e.Message}. Move the leadership to another replica");
                        if (e is IOException diskError)
                        {
                            leader.Replica.ReadFailed(diskError);
                        }
                        else
                        {
                            leader.Replica.Suspect(-1);
                        }

                        done(false);
                    });
                }
            })
        );

    /// <summary>Parses bytes that <see cref="Read"/> returned.</summary>
    public static Record Parse(ReadOnlySpan<byte> bytes)
    {
        new RecordReader(bytes, count: 1).TryRead(out var record);
        return record;
    }

    /// <summary>Returns the encoded record, which is valid until the next call, or an empty span if the record has been deleted.</summary>
    /// <exception cref="IOException">The disk failed.</exception>
    /// <exception cref="MalformedException">The record is corrupt.</exception>
    public ReadOnlySpan<byte> Read(in RecordLocation location)
    {
        if (location.Offset < replica.View.LogStartOffset || !TryFindBatch(location.Offset))
        {
            return default;
        }

        var length = new ByteReader(ReadFromBatch(location.Position, MaxLengthBytes));
        var bytes = ReadFromBatch(location.Position, (long)length.ReadVarInt() + length.Position);
        _totalBytes += bytes.Length;
        return !bytes.IsEmpty && Crc32C.Compute(bytes) == location.Crc && _totalBytes <= MaxTotalBytes
            ? bytes
            : throw new MalformedException($"the record at offset {location.Offset} is corrupt");
    }

    public void Dispose()
    {
        _slice.Release();
        _window.Dispose();
        _decompressed.Dispose();
    }

    private bool TryFindBatch(long offset)
    {
        if (!_slice.IsEmpty && offset >= _batch.BaseOffset && offset <= _batch.LastOffset)
        {
            return true;
        }

        // Small adjacent batches are usually in the window already, which saves the lookups in the log.
        while (
            !_slice.IsEmpty
            && offset > _batch.LastOffset
            && _batchPosition + _batch.SizeBytes is var next
            && next >= _windowPosition
            && next + RecordBatchHeader.HeaderBytes <= Math.Min(_windowPosition + _window.Length, SliceEnd)
        )
        {
            ReadHeader((int)next);
        }

        if ((_slice.IsEmpty || offset < _batch.BaseOffset || offset > _batch.LastOffset) && !TrySeek(offset))
        {
            return false;
        }

        if (_batch.Compression != CompressionType.None)
        {
            _decompressed.Reset();
            var body = ReadFromFile(_batchPosition + RecordBatchHeader.HeaderBytes, _batch.SizeBytes - RecordBatchHeader.HeaderBytes);
            StoredRecords.Decompress(_batch, body, _decompressed, ScheduleState.MaxDecompressedBytes);
        }

        return true;
    }

    /// <summary>Moves to the batch of an offset. The new slice starts with that batch, and extends to the end of its segment.</summary>
    private bool TrySeek(long offset)
    {
        if (positions.TryFind(term, offset, out var cached, out var header))
        {
            ReplaceSlice(cached);
            _batchPosition = cached.Position;
            _batch = header;
            return true;
        }

        LogSlice found;
        do
        {
            found = replica.View.Slice(offset, int.MaxValue, ReadLimit.LogEnd, minOneBatch: true);
        } while (found.IsStale);

        if (found.Bytes.IsEmpty)
        {
            return offset < replica.View.LogStartOffset
                ? false
                : throw new MalformedException($"offset {offset} cannot be read: {found.ErrorCode.ProtocolName()}");
        }

        ReplaceSlice(found.Bytes);
        ReadHeader(_slice.Position);
        positions.Add(term, offset, _slice, _batch);
        return true;
    }

    private void ReplaceSlice(FileSlice slice)
    {
        if (_slice.IsEmpty || _slice.Lease != slice.Lease)
        {
            _window.Reset();
        }

        _slice.Release();
        _slice = slice;
    }

    private void ReadHeader(int position)
    {
        _batchPosition = position;
        if (!RecordBatchHeader.TryRead(ReadFromFile(position, RecordBatchHeader.HeaderBytes), out _batch))
        {
            throw new MalformedException($"the batch at position {position} of its segment is corrupt");
        }
    }

    private ReadOnlySpan<byte> ReadFromBatch(int position, long length)
    {
        var isCompressed = _batch.Compression != CompressionType.None;
        if (length < 0 || position + length > (isCompressed ? _decompressed.Length : _batch.SizeBytes - RecordBatchHeader.HeaderBytes))
        {
            throw new MalformedException($"the batch at offset {_batch.BaseOffset} is corrupt");
        }

        return isCompressed
            ? _decompressed.Written.Slice(position, (int)length)
            : ReadFromFile((long)_batchPosition + RecordBatchHeader.HeaderBytes + position, length);
    }

    private ReadOnlySpan<byte> ReadFromFile(long position, long length)
    {
        var windowEnd = _windowPosition + _window.Length;
        if (position < _windowPosition || position + length > windowEnd)
        {
            var isAdjacent = _window.Length > 0 && position >= _windowPosition && position <= windowEnd + MinReadBytes;
            _readBytes = isAdjacent ? Math.Min(_readBytes * 4, MaxReadBytes) : MinReadBytes;
            var available = SliceEnd - position;
            _window.Reset();
            if (length <= available)
            {
                _windowPosition = (int)position;
                _window.Truncate(_slice.Data.Read(_window.Take((int)Math.Min(available, Math.Max(length, _readBytes))), position));
            }

            if (_window.Length < length)
            {
                throw new MalformedException($"a segment ends unexpectedly at position {position}");
            }
        }

        return _window.Written.Slice((int)position - _windowPosition, (int)length);
    }
}
