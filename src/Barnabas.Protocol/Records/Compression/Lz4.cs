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
    public const uint UncompressedFlag = 0x8000_0000;

    private const int BlockBytes = 64 * 1024,
        MinHighLevel = 3,
        MaxHighLevel = 12;

    /// <summary>The first four bytes of a frame.</summary>
    public static ReadOnlySpan<byte> Magic => [0x04, 0x22, 0x4D, 0x18];

    /// <summary>The flags for independent blocks of at most 64 KiB, followed by the header checksum.</summary>
    private static ReadOnlySpan<byte> Descriptor => [0x60, 0x40, 0x82];

    public static void Compress(int level, ReadOnlySpan<byte> uncompressed, ByteWriter output)
    {
        var effort = level is CompressionLevels.Default or CompressionLevels.Lz4Default
            ? LZ4Level.L00_FAST
            : (LZ4Level)Math.Clamp(level, MinHighLevel, MaxHighLevel);
        output.WriteSpan(Magic);
        output.WriteSpan(Descriptor);
        while (uncompressed.Length > 0)
        {
            var block = uncompressed[..Math.Min(BlockBytes, uncompressed.Length)];
            var at = output.Length;
            var destination = output.Take(4 + block.Length);
            var size = LZ4Codec.Encode(block, destination[4..^1], effort);
            if (size > 0)
            {
                output.Truncate(at + 4 + size);
                BinaryPrimitives.WriteInt32LittleEndian(destination, size);
            }
            else
            {
                BinaryPrimitives.WriteUInt32LittleEndian(destination, UncompressedFlag | (uint)block.Length);
                block.CopyTo(destination[4..]);
            }

            uncompressed = uncompressed[block.Length..];
        }

        output.WriteInt32(0);
    }
}

/// <summary>
/// Decompresses lz4 bodies as Kafka does. Only the first frame is read. Linked blocks and dictionaries are rejected. Header and block
/// checksums are verified; a content checksum only has to be present.
/// </summary>
internal sealed unsafe class Lz4Decompressor : Decompressor
{
    private const int DescriptorAt = 4,
        SizeBytes = 8,
        MaxExpansion = 255;
    private const int FlagsMask = 0xE3,
        ExpectedFlags = 0x60,
        ContentChecksumFlag = 0x04,
        SizeFlag = 0x08,
        BlockChecksumsFlag = 0x10;
    private const int BlockSizeMask = 0x70,
        MinBlockSizeId = 4,
        MinBlockBytes = 64 * 1024;
    private readonly byte* _input;
    private readonly int _length;
    private readonly int _maxBlockBytes;
    private readonly bool _hasContentChecksum,
        _hasBlockChecksums;
    private int _position;
    private bool _isEnded;

    public Lz4Decompressor(byte* input, int length)
    {
        _input = input;
        _length = length;
        if (length < DescriptorAt + 3 || !Remaining.StartsWith(Lz4.Magic))
        {
            throw new MalformedException("lz4: the body does not start with a frame header");
        }

        int flags = input[DescriptorAt],
            blockSize = input[DescriptorAt + 1];
        if ((flags & FlagsMask) != ExpectedFlags)
        {
            throw new MalformedException(
                $"lz4: unsupported flags {flags:X2}: linked blocks, dictionaries and unknown versions are not supported"
            );
        }

        if ((blockSize & ~BlockSizeMask) != 0 || blockSize >> 4 < MinBlockSizeId)
        {
            throw new MalformedException($"lz4: invalid block size descriptor {blockSize:X2}");
        }

        _hasContentChecksum = (flags & ContentChecksumFlag) != 0;
        _hasBlockChecksums = (flags & BlockChecksumsFlag) != 0;
        _maxBlockBytes = MinBlockBytes << (2 * ((blockSize >> 4) - MinBlockSizeId));
        _position = DescriptorAt + 2 + ((flags & SizeFlag) != 0 ? SizeBytes : 0);
        var descriptor =
            Remaining.Length > 0
                ? new ReadOnlySpan<byte>(input + DescriptorAt, _position - DescriptorAt)
                : throw CreateTruncatedException();
        if (input[_position++] != (byte)(XxHash32.HashToUInt32(descriptor) >> 8))
        {
            throw new MalformedException("lz4: invalid header checksum");
        }
    }

    private ReadOnlySpan<byte> Remaining => new(_input + _position, Math.Max(0, _length - _position));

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

        var size = (int)(word & ~Lz4.UncompressedFlag);
        if (size > _maxBlockBytes)
        {
            throw new MalformedException($"lz4: a block of {size} bytes exceeds the maximum of {_maxBlockBytes}");
        }

        if (size > Remaining.Length)
        {
            throw CreateTruncatedException();
        }

        var block = Remaining[..size];
        _position += size;
        if (_hasBlockChecksums && ReadWord() != XxHash32.HashToUInt32(block))
        {
            throw new MalformedException("lz4: invalid block checksum");
        }

        if ((word & Lz4.UncompressedFlag) != 0)
        {
            output.WriteSpan(block);
            return true;
        }

        var start = output.Length;
        var decompressedBytes = LZ4Codec.Decode(block, output.Take((int)Math.Min(_maxBlockBytes, (long)size * MaxExpansion)));
        if (decompressedBytes < 0)
        {
            throw new MalformedException("lz4: a block cannot be decompressed");
        }

        output.Truncate(start + decompressedBytes);
        return true;
    }

    private static MalformedException CreateTruncatedException() => new("lz4: the frame is truncated");

    private uint ReadWord()
    {
        var remaining = Remaining;
        _position += 4;
        return remaining.Length >= 4 ? BinaryPrimitives.ReadUInt32LittleEndian(remaining) : throw CreateTruncatedException();
    }
}
