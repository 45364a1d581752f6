using System.Buffers.Binary;
using System.IO.Hashing;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using K4os.Compression.LZ4;

namespace Barnabas.Protocol.Records.Compression;

/// <summary>Writes lz4 frames as Kafka's clients do: independent 64 KiB blocks, without content size or content checksum.</summary>
internal static class Lz4
{
    /// <summary>The bit in a block's length that marks it as uncompressed.</summary>
    public const uint PlainFlag = 0x8000_0000;

    private const int BlockBytes = 64 * 1024, HighLevelMin = 3, HighLevelMax = 12;

    /// <summary>The first four bytes of a frame.</summary>
    public static ReadOnlySpan<byte> Magic => [0x04, 0x22, 0x4D, 0x18];

    /// <summary>The flags for independent blocks of at most 64 KiB, followed by the header checksum.</summary>
    private static ReadOnlySpan<byte> Descriptor => [0x60, 0x40, 0x82];

    public static void Compress(int level, ReadOnlySpan<byte> plain, ByteWriter output)
    {
        var effort = level is CompressionLevels.Default or CompressionLevels.Lz4Default
            ? LZ4Level.L00_FAST
            : (LZ4Level)Math.Clamp(level, HighLevelMin, HighLevelMax);
        output.WriteSpan(Magic);
        output.WriteSpan(Descriptor);
        while (plain.Length > 0)
        {
            var block = plain[..Math.Min(BlockBytes, plain.Length)];
            var at = output.Length;
            var room = output.Take(4 + block.Length);
            var size = LZ4Codec.Encode(block, room[4..^1], effort);
            if (size > 0)
            {
                output.Truncate(at + 4 + size);
                BinaryPrimitives.WriteInt32LittleEndian(room, size);
            }
            else
            {
                BinaryPrimitives.WriteUInt32LittleEndian(room, PlainFlag | (uint)block.Length);
                block.CopyTo(room[4..]);
            }

            plain = plain[block.Length..];
        }

        output.WriteInt32(0);
    }
}

/// <summary>
/// Decompresses lz4 bodies as Kafka does. Only the first frame is read. Linked blocks and dictionaries are rejected. Header and block
/// checksums are verified; a content checksum only has to be present.
/// </summary>
internal sealed unsafe class Lz4Inflater : Inflater
{
    private const int DescriptorAt = 4, SizeBytes = 8, ExpansionMax = 255;
    private const int FlagsMask = 0xE3, FlagsWanted = 0x60, ContentChecksumFlag = 0x04, SizeFlag = 0x08, BlockChecksumsFlag = 0x10;
    private const int BlockSizeMask = 0x70, BlockSizeMin = 4, BlockBytesMin = 64 * 1024;
    private readonly byte* _input;
    private readonly int _length;
    private readonly int _blockBytesMax;
    private readonly bool _hasContentChecksum, _hasBlockChecksums;
    private int _at;
    private bool _isEnded;

    public Lz4Inflater(byte* input, int length)
    {
        _input = input;
        _length = length;
        if (length < DescriptorAt + 3 || !Rest.StartsWith(Lz4.Magic))
        {
            throw new MalformedException("lz4: the body does not start with a frame header");
        }

        int flags = input[DescriptorAt], blockSize = input[DescriptorAt + 1];
        if ((flags & FlagsMask) != FlagsWanted)
        {
            throw new MalformedException($"lz4: unsupported flags {flags:X2}: linked blocks, dictionaries and unknown versions are not supported");
        }

        if ((blockSize & ~BlockSizeMask) != 0 || blockSize >> 4 < BlockSizeMin)
        {
            throw new MalformedException($"lz4: invalid block size descriptor {blockSize:X2}");
        }

        _hasContentChecksum = (flags & ContentChecksumFlag) != 0;
        _hasBlockChecksums = (flags & BlockChecksumsFlag) != 0;
        _blockBytesMax = BlockBytesMin << (2 * ((blockSize >> 4) - BlockSizeMin));
        _at = DescriptorAt + 2 + ((flags & SizeFlag) != 0 ? SizeBytes : 0);
        var descriptor = Rest.Length > 0 ? new ReadOnlySpan<byte>(input + DescriptorAt, _at - DescriptorAt) : throw EndsEarly();
        if (input[_at++] != (byte)(XxHash32.HashToUInt32(descriptor) >> 8))
        {
            throw new MalformedException("lz4: invalid header checksum");
        }
    }

    private ReadOnlySpan<byte> Rest => new(_input + _at, Math.Max(0, _length - _at));

    public override bool Read(ByteWriter output)
    {
        if (_isEnded)
        {
            return false;
        }

        var word = ReadWord();
        if (word == 0)
        {
            _isEnded = true;
            if (_hasContentChecksum)
            {
                ReadWord();
            }

            return false;
        }

        var size = (int)(word & ~Lz4.PlainFlag);
        if (size > _blockBytesMax)
        {
            throw new MalformedException($"lz4: a block of {size} bytes exceeds the maximum of {_blockBytesMax}");
        }

        if (size > Rest.Length)
        {
            throw EndsEarly();
        }

        var block = Rest[..size];
        _at += size;
        if (_hasBlockChecksums && ReadWord() != XxHash32.HashToUInt32(block))
        {
            throw new MalformedException("lz4: invalid block checksum");
        }

        if ((word & Lz4.PlainFlag) != 0)
        {
            output.WriteSpan(block);
            return true;
        }

        var start = output.Length;
        var opened = LZ4Codec.Decode(block, output.Take((int)Math.Min(_blockBytesMax, (long)size * ExpansionMax)));
        if (opened < 0)
        {
            throw new MalformedException("lz4: a block cannot be decompressed");
        }

        output.Truncate(start + opened);
        return true;
    }

    private static MalformedException EndsEarly() => new("lz4: the frame is truncated");

    private uint ReadWord()
    {
        var rest = Rest;
        _at += 4;
        return rest.Length >= 4 ? BinaryPrimitives.ReadUInt32LittleEndian(rest) : throw EndsEarly();
    }
}
