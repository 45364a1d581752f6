using System.Buffers.Binary;
using System.IO.Compression;
using System.IO.Hashing;
using Barnabas.Base;
using Barnabas.Base.Bytes;

namespace Barnabas.Protocol.Records.Compression;

/// <summary>
/// Decompresses a gzip body of one or more members with the runtime's zlib. Like Kafka, this class ignores reserved header flags, and
/// trailing bytes that do not start with a valid header. It parses the headers and trailers itself, because <see cref="GZipStream"/>
/// rejects some of that input, and accepts a truncated body unless a process-wide switch is set. Owned by one thread at a time.
/// </summary>
internal sealed unsafe class GzipDecompressor : Decompressor
{
    private const int HeaderBytes = 10,
        TrailerBytes = 8,
        FlagsAt = 3,
        ChunkBytes = 64 * 1024;
    private const int HeaderChecksumFlag = 2,
        ExtraFlag = 4,
        NameFlag = 8,
        CommentFlag = 16;

    [ThreadStatic]
    private static GzipDecompressor? s_spare;

    private readonly byte[] _chunk = GC.AllocateUninitializedArray<byte>(ChunkBytes);
    private readonly DeflateInput _input = new();
    private readonly Crc32 _checksum = new();
    private DeflateStream? _deflate;
    private byte* _deflateStart,
        _end;
    private uint _length;

    private GzipDecompressor() { }

    /// <summary>Whether a second member has begun. Each member costs two zlib streams, however little output it has.</summary>
    public bool HasSeveralMembers { get; private set; }

    public static GzipDecompressor Begin(byte* input, int length)
    {
        var decompressor = s_spare ?? new GzipDecompressor();
        s_spare = null;
        decompressor._end = input + length;
        decompressor.HasSeveralMembers = false;
        return decompressor.TryBeginMember(input)
            ? decompressor
            : throw new MalformedException("gzip: the body does not start with a valid header");
    }

    public override bool Read(ByteWriter output)
    {
        if (_deflate is null)
        {
            return false;
        }

        var chunk = Inflate(_deflate);
        if (chunk.IsEmpty)
        {
            CloseDeflate();
            HasSeveralMembers |= TryBeginMember(ReadTrailer(FindTrailer()));
            return true;
        }

        _checksum.Append(chunk);
        _length += (uint)chunk.Length;
        output.WriteSpan(chunk);
        return true;
    }

    public override void Dispose()
    {
        CloseDeflate();
        s_spare = this;
    }

    private bool TryBeginMember(byte* input)
    {
        if (!TryReadHeader(new ReadOnlySpan<byte>(input, (int)(_end - input)), out var headerBytes))
        {
            return false;
        }

        _checksum.Reset();
        _length = 0;
        _deflateStart = input + headerBytes;

        // Nearly every body is a single member without trailing bytes, so its deflate stream ends just before the last eight bytes. Reading
        // single bytes from that point locates the trailer without a second decompression.
        _deflate = OpenDeflate(singleBytesFrom: _end - TrailerBytes - 1);
        return true;
    }

    private DeflateStream OpenDeflate(byte* singleBytesFrom)
    {
        _input.Reset(_deflateStart, _end, singleBytesFrom);
        return new DeflateStream(_input, CompressionMode.Decompress, leaveOpen: true);
    }

    private void CloseDeflate()
    {
        _deflate?.Dispose();
        _deflate = null;
    }

    /// <summary>Returns the next chunk of output, which is valid until the next call. It is empty at the end of the stream.</summary>
    private ReadOnlySpan<byte> Inflate(DeflateStream deflate)
    {
        try
        {
            return _chunk.AsSpan(0, deflate.ReadAtLeast(_chunk, ChunkBytes, throwOnEndOfStream: false));
        }
        catch (InvalidDataException)
        {
            throw new MalformedException("gzip: the compressed data is corrupt");
        }
    }

    /// <summary>
    /// Returns the position after the deflate stream that has just ended. <see cref="DeflateStream"/> does not report how much input it
    /// consumed, but the stream ended within its last read. If that read was longer than one byte, the member is decompressed a second
    /// time, with the bytes of that read supplied one at a time.
    /// </summary>
    private byte* FindTrailer()
    {
        if (_input.Next - _input.LastReadStart > 1)
        {
            using var deflate = OpenDeflate(singleBytesFrom: _input.LastReadStart);
            while (!Inflate(deflate).IsEmpty) { }
        }

        return _input.Next;
    }

    /// <summary>Validates the trailer and returns the position after it.</summary>
    private byte* ReadTrailer(byte* trailer)
    {
        if (_end - trailer < TrailerBytes)
        {
            throw new MalformedException("gzip: the trailer is missing");
        }

        var bytes = new ReadOnlySpan<byte>(trailer, TrailerBytes);
        if (
            BinaryPrimitives.ReadUInt32LittleEndian(bytes) != _checksum.GetCurrentHashAsUInt32()
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes[4..]) != _length
        )
        {
            throw new MalformedException("gzip: the checksum or length in the trailer does not match the content");
        }

        return trailer + TrailerBytes;
    }

    private static bool TryReadHeader(ReadOnlySpan<byte> bytes, out int size)
    {
        size = HeaderBytes;
        if (bytes.Length < HeaderBytes || !bytes.StartsWith((ReadOnlySpan<byte>)[0x1F, 0x8B, 8]))
        {
            return false;
        }

        var flags = bytes[FlagsAt];
        if ((flags & ExtraFlag) != 0)
        {
            if (bytes.Length < size + 2)
            {
                return false;
            }

            size += 2 + BinaryPrimitives.ReadUInt16LittleEndian(bytes[size..]);
        }

        if (((flags & NameFlag) != 0 && !SkipText(bytes, ref size)) || ((flags & CommentFlag) != 0 && !SkipText(bytes, ref size)))
        {
            return false;
        }

        if ((flags & HeaderChecksumFlag) != 0)
        {
            if (
                bytes.Length < size + 2
                || BinaryPrimitives.ReadUInt16LittleEndian(bytes[size..]) != (ushort)Crc32.HashToUInt32(bytes[..size])
            )
            {
                return false;
            }

            size += 2;
        }

        return size <= bytes.Length;
    }

    private static bool SkipText(ReadOnlySpan<byte> bytes, ref int size)
    {
        var length = size <= bytes.Length ? bytes[size..].IndexOf((byte)0) : -1;
        size += length + 1;
        return length >= 0;
    }
}
