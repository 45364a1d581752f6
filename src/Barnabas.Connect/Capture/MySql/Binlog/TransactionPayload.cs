using System.Buffers;
using System.Buffers.Binary;
using Barnabas.Base.Bytes;
using Barnabas.Connect.Capture.MySql.Wire;
using ZstdSharp;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>
/// Decompresses the events of a MySQL transaction one at a time, so that memory does not depend on the size of the transaction. Throws
/// <see cref="InvalidDataException"/> for invalid bytes. Owned by its <see cref="EventFramer"/>.
/// </summary>
internal sealed class TransactionPayload : IDisposable
{
    private const int ChunkBytes = 64 * 1024,
        MaxRetainedBytes = 4 << 20;
    private const ulong EndField = 0,
        SizeField = 1,
        CompressionField = 2,
        UncompressedSizeField = 3,
        Zstd = 0,
        NoCompression = 255;

    // The library rejects frames whose window exceeds 128 MiB, which is the window of the highest level.
    private readonly Decompressor _zstd = new();
    private readonly ByteWriter _event = new();
    private ReadOnlyMemory<byte> _input;
    private ulong _remainingBytes;
    private bool _isCompressed;

    public bool HasEvent => _remainingBytes > 0;

    /// <summary>Starts to read the body of a payload event, which must stay valid until its last event is read.</summary>
    public void Open(ReadOnlyMemory<byte> body)
    {
        var fields = new FieldReader(body.Span);
        ulong size = 0,
            compression = NoCompression,
            uncompressedSize = 0;
        while (fields.ReadPacked() is not EndField and var field)
        {
            var value = new FieldReader(fields.ReadPackedBytes());
            size = field == SizeField ? value.ReadPacked() : size;
            compression = field == CompressionField ? value.ReadPacked() : compression;
            uncompressedSize = field == UncompressedSizeField ? value.ReadPacked() : uncompressedSize;
        }

        if (compression is not (Zstd or NoCompression) || size != (ulong)fields.Remaining.Length)
        {
            throw new InvalidDataException($"its payload of {fields.Remaining.Length} bytes declares {size} and compression {compression}");
        }

        _input = body[^(int)size..];
        _isCompressed = compression == Zstd;
        _remainingBytes = _isCompressed ? uncompressedSize : size;
        _zstd.ResetStream();
    }

    /// <summary>Returns the next event, which has no checksum and is valid until the next call.</summary>
    public ReadOnlyMemory<byte> Read()
    {
        _event.Release(MaxRetainedBytes);
        Fill(BinlogEvent.HeaderBytes);
        var size = BinaryPrimitives.ReadUInt32LittleEndian(_event.Written[BinlogEvent.SizeOffset..]);
        if (size < BinlogEvent.HeaderBytes || size > Math.Min(_remainingBytes, MySqlSession.MaxPacketBytes))
        {
            throw new InvalidDataException($"an event declares {size} bytes where {_remainingBytes} remain in the transaction");
        }

        Fill((int)size);
        _remainingBytes -= size;
        if (_remainingBytes == 0 && Expand(stackalloc byte[1]) != 0)
        {
            throw new InvalidDataException("the transaction is longer than it declares");
        }

        return _event.WrittenMemory;
    }

    public void Dispose()
    {
        _zstd.Dispose();
        _event.Dispose();
    }

    private void Fill(int length)
    {
        while (_event.Length < length)
        {
            var wanted = Math.Min(length - _event.Length, ChunkBytes);
            var written = Expand(_event.GetSpan(wanted)[..wanted]);
            _event.Advance(written > 0 ? written : throw new InvalidDataException("the compressed transaction is truncated"));
        }
    }

    /// <summary>Returns the number of bytes written, which is 0 only at the end of the input.</summary>
    private int Expand(Span<byte> output)
    {
        int consumed,
            written;
        do
        {
            if (!_isCompressed)
            {
                consumed = written = Math.Min(output.Length, _input.Length);
                _input.Span[..written].CopyTo(output);
            }
            else if (_zstd.UnwrapStream(_input.Span, output, out consumed, out written) == OperationStatus.InvalidData)
            {
                throw new InvalidDataException("the zstd frame is invalid");
            }

            _input = _input[consumed..];
        } while (written == 0 && consumed > 0);
        return written;
    }
}
