using System.Numerics;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Protocol.Records;

/// <summary>
/// Appends record batches to one writer and assigns their offsets. Owned by the thread that owns the writer. A builder can write any number
/// of batches, and allocates nothing per record.
/// </summary>
public sealed class RecordBatchBuilder(ByteWriter output) : IDisposable
{
    private ByteWriter? _uncompressed;
    private bool _compresses;
    private BatchOptions _options;
    private int _start = -1,
        _count,
        _nextOffsetDelta;
    private long _baseTimestamp,
        _maxTimestamp;

    /// <summary>The number of records in the current batch.</summary>
    public int Count => _count;

    /// <summary>The size of the current batch so far, before compression.</summary>
    public int SizeBytes => output.Length - _start + (_compresses ? _uncompressed!.Length : 0);

    /// <summary>The offset of the next record.</summary>
    public long NextOffset => _options.BaseOffset + _nextOffsetDelta;

    /// <summary>Starts a batch. The previous batch must have ended.</summary>
    public void Begin(in BatchOptions options)
    {
        Check.That(_start < 0);
        Check.That(options.Compression <= CompressionType.Zstd);
        _options = options;
        _start = output.Length;
        _count = _nextOffsetDelta = 0;
        _maxTimestamp = -1;
        _baseTimestamp = options.DeleteHorizonMs;
        output.Take(RecordBatchHeader.HeaderBytes);
        _compresses = options.Compression != CompressionType.None;
        if (_compresses)
        {
            (_uncompressed ??= new ByteWriter(4096)).Reset();
        }
    }

    /// <summary>Appends a record at the next offset.</summary>
    public void Append(long timestampMs, OptionalBytes key, OptionalBytes value) =>
        Append(_nextOffsetDelta, timestampMs, key, value, 0, default);

    /// <summary>
    /// Appends a record at the given offset delta, which must not place it before <see cref="NextOffset"/>. The headers must already be
    /// encoded, by <see cref="RecordHeaders"/> or as in <see cref="Record.HeaderBytes"/>.
    /// </summary>
    public void Append(
        int offsetDelta,
        long timestampMs,
        OptionalBytes key,
        OptionalBytes value,
        int headerCount,
        ReadOnlySpan<byte> headers
    )
    {
        Check.That(_start >= 0 && offsetDelta >= _nextOffsetDelta);
        if (_count == 0)
        {
            _baseTimestamp = _baseTimestamp >= 0 ? _baseTimestamp : timestampMs;
        }

        var delta = timestampMs - _baseTimestamp;
        var size =
            1
            + VarLongSize(delta)
            + VarIntSize(offsetDelta)
            + VarIntSize(key.Length)
            + key.Span.Length
            + VarIntSize(value.Length)
            + value.Span.Length
            + VarIntSize(headerCount)
            + headers.Length;
        var records = _compresses ? _uncompressed! : output;
        records.WriteVarInt(size);
        records.WriteInt8(0);
        records.WriteVarLong(delta);
        records.WriteVarInt(offsetDelta);
        records.WriteVarInt(key.Length);
        records.WriteSpan(key.Span);
        records.WriteVarInt(value.Length);
        records.WriteSpan(value.Span);
        records.WriteVarInt(headerCount);
        records.WriteSpan(headers);
        _maxTimestamp = Math.Max(_maxTimestamp, timestampMs);
        _nextOffsetDelta = offsetDelta + 1;
        _count++;
    }

    /// <summary>
    /// Ends the batch and returns its size. <paramref name="lastOffsetDelta"/> preserves the last offset of a batch whose final records
    /// were compacted away, and is required for an empty batch.
    /// </summary>
    public int End(int lastOffsetDelta = -1)
    {
        Check.That(_start >= 0);
        if (_compresses)
        {
            RecordCompression.Compress(_options.Compression, _options.CompressionLevel, _uncompressed!.Written, output);
        }

        var size = output.Length - _start;
        var batch = output.At(_start, size);
        var last = Math.Max(lastOffsetDelta, _nextOffsetDelta - 1);
        var maxTimestamp = _options.LogAppendTimeMs >= 0 ? _options.LogAppendTimeMs : _maxTimestamp;
        BatchStamp.SetHeader(batch, _options, _count, last, _count == 0 ? -1 : _baseTimestamp, maxTimestamp);
        _start = -1;
        return size;
    }

    /// <summary>Discards the current batch.</summary>
    public void Abandon()
    {
        Check.That(_start >= 0);
        output.Truncate(_start);
        _start = -1;
    }

    /// <summary>Releases the scratch buffer. The output writer is not disposed.</summary>
    public void Dispose() => _uncompressed?.Dispose();

    internal static int VarIntSize(int value) => GetEncodedSize((uint)((value << 1) ^ (value >> 31)));

    internal static int VarLongSize(long value) => GetEncodedSize((ulong)((value << 1) ^ (value >> 63)));

    private static int GetEncodedSize(ulong bits) => (BitOperations.Log2(bits | 1) / 7) + 1;
}

/// <summary>Encodes record headers for <see cref="RecordBatchBuilder"/>.</summary>
public static class RecordHeaders
{
    /// <summary>Appends one header to <paramref name="output"/>.</summary>
    public static void Write(ByteWriter output, ReadOnlySpan<byte> key, OptionalBytes value)
    {
        output.WriteVarInt(key.Length);
        output.WriteSpan(key);
        output.WriteVarInt(value.Length);
        output.WriteSpan(value.Span);
    }

    /// <summary>Returns the number of bytes that <see cref="Write"/> appends.</summary>
    public static int GetSize(ReadOnlySpan<byte> key, OptionalBytes value) =>
        RecordBatchBuilder.VarIntSize(key.Length) + key.Length + RecordBatchBuilder.VarIntSize(value.Length) + value.Span.Length;
}
