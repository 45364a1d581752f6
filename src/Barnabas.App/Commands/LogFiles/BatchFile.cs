using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.App.Commands.LogFiles;

/// <summary>
/// Iterates over the record batches of a segment or snapshot file, which a running broker may have open. Used by one caller.
/// </summary>
internal sealed class BatchFile(IDiskFile file) : IDisposable
{
    private readonly ByteWriter _decompressed = new(0);
    private byte[] _batch = new byte[RecordBatchHeader.HeaderBytes];

    /// <summary>The file position of the current batch.</summary>
    public long Position { get; private set; }

    /// <summary>The file position of the next batch. After the last batch, it is the first invalid byte or the end of the file.</summary>
    public long NextPosition { get; private set; }

    /// <summary>The current file size in bytes.</summary>
    public long Length => file.Length;

    /// <summary>The header of the current batch; empty for a message format older than Kafka 0.11.</summary>
    public RecordBatchHeader Header { get; private set; }

    /// <summary>The message format of the current batch: 2 since Kafka 0.11.</summary>
    public sbyte Magic { get; private set; }

    /// <summary>Whether the CRC of the current batch is valid.</summary>
    public bool HasValidCrc { get; private set; }

    /// <summary>Advances to the next batch. Returns false if no complete batch follows.</summary>
    public bool MoveNext()
    {
        Position = NextPosition;
        var bytesRead = file.Read(_batch.AsSpan(0, RecordBatchHeader.HeaderBytes), Position);
        if (!RecordBatchHeader.TryReadSize(_batch.AsSpan(0, bytesRead), out var sizeBytes, out var magic) || sizeBytes > Length - Position)
        {
            return false;
        }

        if (_batch.Length < sizeBytes)
        {
            Array.Resize(ref _batch, (int)sizeBytes);
        }

        var batch = _batch.AsSpan(0, (int)sizeBytes);
        CorruptLogException.ThrowIfShort(file, Position + file.Read(batch, Position), Position + sizeBytes);
        Header = default;
        Magic = magic;
        NextPosition = Position + sizeBytes;
        if (magic == RecordBatchHeader.MagicV2)
        {
            if (!RecordBatchHeader.TryRead(batch, out var header))
            {
                NextPosition = Position;
                return false;
            }

            Header = header;
            HasValidCrc = BatchStamp.ComputeCrc(batch) == header.Crc;
        }

        return true;
    }

    /// <summary>Returns the records of the current batch, which must have message format 2.</summary>
    /// <exception cref="MalformedException">Decompression failed.</exception>
    public RecordReader ReadRecords()
    {
        var body = _batch.AsSpan(RecordBatchHeader.HeaderBytes, (int)Header.SizeBytes - RecordBatchHeader.HeaderBytes);
        if (Header.Compression == CompressionType.None)
        {
            return new RecordReader(body, Header.RecordCount);
        }

        _decompressed.Reset();
        var error = RecordCompression.Decompress(Header.Compression, body, _decompressed, Array.MaxLength);
        return error == ErrorCode.None
            ? new RecordReader(_decompressed.Written, Header.RecordCount)
            : throw new MalformedException($"cannot decompress the batch at byte {Position}: {error}");
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        file.Dispose();
        _decompressed.Dispose();
    }
}
