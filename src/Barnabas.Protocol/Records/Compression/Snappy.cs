using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Block = Snappier.Snappy;

namespace Barnabas.Protocol.Records.Compression;

/// <summary>
/// Writes snappy blocks in the snappy-java framing that Kafka's clients use: a magic, two version numbers that are never checked, then
/// length-prefixed blocks.
/// </summary>
internal static class Snappy
{
    public const int HeaderBytes = 16;
    private const int BlockBytes = 32 * 1024;

    /// <summary>The first eight bytes of the framing.</summary>
    public static ReadOnlySpan<byte> Magic => [0x82, (byte)'S', (byte)'N', (byte)'A', (byte)'P', (byte)'P', (byte)'Y', 0];

    public static void Compress(ReadOnlySpan<byte> uncompressed, ByteWriter output)
    {
        output.WriteSpan(Magic);
        output.WriteInt32(1);
        output.WriteInt32(1);
        while (uncompressed.Length > 0)
        {
            var block = uncompressed[..Math.Min(BlockBytes, uncompressed.Length)];
            var lengthAt = output.Length;
            output.WriteInt32(0);
            var size = Block.Compress(block, output.Take(Block.GetMaxCompressedLength(block.Length)));
            output.Truncate(lengthAt + 4 + size);
            BinaryPrimitives.WriteInt32BigEndian(output.At(lengthAt, 4), size);
            uncompressed = uncompressed[block.Length..];
        }
    }
}

/// <summary>Decompresses snappy bodies: one or more framed streams, or a single raw block.</summary>
internal sealed unsafe class SnappyDecompressor : Decompressor
{
    /// <summary>The maximum compression ratio of a block. The densest snappy element expands 3 bytes to 64.</summary>
    private const int MaxExpansion = 22;

    private readonly byte* _input;
    private readonly int _length;
    private readonly bool _framed;
    private int _position;

    public SnappyDecompressor(byte* input, int length)
    {
        _input = input;
        _length = length;
        _framed = new ReadOnlySpan<byte>(input, length).StartsWith(Snappy.Magic);
        _position = _framed ? Snappy.HeaderBytes : 0;
        if (length == 0 || length < _position)
        {
            throw new MalformedException($"snappy: a body of {length} bytes is too short");
        }
    }

    public override int PeekChunkBytes()
    {
        var position = _position;
        try
        {
            var size = NextBlock(out var block) ? Block.GetUncompressedLength(block) : 0;
            return size <= (long)block.Length * MaxExpansion ? size : 0;
        }
        catch (Exception e) when (e is InvalidDataException or ArgumentException)
        {
            // The next read reports the invalid block.
            return 0;
        }
        finally
        {
            _position = position;
        }
    }

    public override bool Read(ByteWriter output)
    {
        if (!NextBlock(out var block))
        {
            return false;
        }

        try
        {
            var size = Block.GetUncompressedLength(block);
            if (size < 0 || size > (long)block.Length * MaxExpansion)
            {
                throw new MalformedException($"snappy: a block of {block.Length} bytes cannot decompress to {size} bytes");
            }

            if (Block.Decompress(block, output.Take(size)) != size)
            {
                throw new MalformedException($"snappy: the block does not decompress to its declared {size} bytes");
            }

            return true;
        }
        catch (Exception e) when (e is InvalidDataException or ArgumentException)
        {
            throw new MalformedException("snappy: " + e.Message);
        }
    }

    private bool NextBlock(out ReadOnlySpan<byte> block)
    {
        var remaining = new ReadOnlySpan<byte>(_input + _position, _length - _position);
        if (!_framed)
        {
            block = remaining;
            _position = _length;
            return remaining.Length > 0;
        }

        while (remaining.StartsWith(Snappy.Magic) && remaining.Length >= Snappy.HeaderBytes)
        {
            remaining = remaining[Snappy.HeaderBytes..];
        }

        block = default;
        if (remaining.Length < 4)
        {
            return false;
        }

        var size = BinaryPrimitives.ReadInt32BigEndian(remaining);
        if (size < 0 || size > remaining.Length - 4)
        {
            throw new MalformedException($"snappy: a block declares {size} bytes, but {remaining.Length - 4} remain");
        }

        block = remaining.Slice(4, size);
        _position = _length - remaining.Length + 4 + size;
        return true;
    }
}
