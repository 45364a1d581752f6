using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.App.Commands.LogFiles;

/// <summary>Goes over the batches of a file, whether a broker has it open or not. Used by one caller.</summary>
internal sealed class BatchFile(string path) : IDisposable
{
    private readonly FileStream _file = new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
    private readonly ByteWriter _unpacked = new(0);
    private byte[] _batch = new byte[RecordBatchHeader.HeaderBytes];

    /// <summary>Where the batch in hand begins.</summary>
    public long Position { get; private set; }

    /// <summary>Where the next one begins; once there is none, the first byte that belongs to no batch, or the end.</summary>
    public long NextPosition { get; private set; }

    /// <summary>Bytes that the file has now.</summary>
    public long Length => _file.Length;

    /// <summary>Of the batch in hand; empty for one of a format before Kafka 0.11.</summary>
    public RecordBatchHeader Header { get; private set; }

    /// <summary>The format of the batch in hand: 2 since Kafka 0.11.</summary>
    public sbyte Magic { get; private set; }

    /// <summary>False when the bytes have another checksum than the batch says.</summary>
    public bool IsSound { get; private set; }

    /// <summary>Moves on; false where no whole batch follows.</summary>
    public bool MoveNext()
    {
        _file.Position = Position = NextPosition;
        var there = _file.ReadAtLeast(_batch.AsSpan(0, RecordBatchHeader.HeaderBytes), RecordBatchHeader.HeaderBytes, throwOnEndOfStream: false);
        if (!RecordBatchHeader.TryReadSize(_batch.AsSpan(0, there), out var sizeBytes, out var magic) || sizeBytes > Length - Position)
        {
            return false;
        }

        if (_batch.Length < sizeBytes)
        {
            Array.Resize(ref _batch, (int)sizeBytes);
        }

        _file.Position = Position;
        _file.ReadExactly(_batch.AsSpan(0, (int)sizeBytes));
        var batch = _batch.AsSpan(0, (int)sizeBytes);
        (Header, Magic, NextPosition) = (default, magic, Position + sizeBytes);
        if (magic == RecordBatchHeader.MagicV2)
        {
            if (!RecordBatchHeader.TryRead(batch, out var header))
            {
                NextPosition = Position;
                return false;
            }

            Header = header;
            IsSound = BatchStamp.ComputeCrc(batch) == header.Crc;
        }

        return true;
    }

    /// <summary>The records of the batch in hand, which has to be of today's format.</summary>
    /// <exception cref="MalformedException">They cannot be unpacked.</exception>
    public RecordReader Records()
    {
        var body = _batch.AsSpan(RecordBatchHeader.HeaderBytes, (int)Header.SizeBytes - RecordBatchHeader.HeaderBytes);
        if (Header.Compression == CompressionType.None)
        {
            return new RecordReader(body, Header.RecordCount);
        }

        _unpacked.Reset();
        var error = RecordCompression.Decompress(Header.Compression, body, _unpacked, Array.MaxLength);
        return error == ErrorCode.None ? new RecordReader(_unpacked.Written, Header.RecordCount)
            : throw new MalformedException($"the batch at {Position} cannot be unpacked: {error}");
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _file.Dispose();
        _unpacked.Dispose();
    }
}
