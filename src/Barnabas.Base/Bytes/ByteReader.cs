using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text;

namespace Barnabas.Base.Bytes;

/// <summary>
/// Reads Kafka's big-endian primitives from untrusted bytes. A length that exceeds the remaining bytes causes a
/// <see cref="MalformedException"/>.
/// </summary>
public ref struct ByteReader(ReadOnlySpan<byte> bytes)
{
    private static readonly UTF8Encoding Utf8 = new(false, true);
    private readonly ReadOnlySpan<byte> _bytes = bytes;

    /// <summary>The index of the next byte.</summary>
    public int Position { get; private set; }

    public readonly int Remaining
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get => _bytes.Length - Position;
    }

    /// <summary>The entire input, including the bytes already read.</summary>
    public readonly ReadOnlySpan<byte> Bytes => _bytes;

    /// <summary>Returns the next <paramref name="length"/> bytes without copying.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> ReadSpan(int length)
    {
        if ((uint)length > (uint)Remaining)
        {
            ThrowTruncated(length, Remaining);
        }

        var span = _bytes.Slice(Position, length);
        Position += length;
        return span;
    }

    public void Skip(int length) => ReadSpan(length);

    public byte ReadUInt8() => ReadSpan(1)[0];

    public sbyte ReadInt8() => (sbyte)ReadSpan(1)[0];

    public bool ReadBool() => ReadSpan(1)[0] != 0;

    public short ReadInt16() => BinaryPrimitives.ReadInt16BigEndian(ReadSpan(2));

    public ushort ReadUInt16() => BinaryPrimitives.ReadUInt16BigEndian(ReadSpan(2));

    public int ReadInt32() => BinaryPrimitives.ReadInt32BigEndian(ReadSpan(4));

    public uint ReadUInt32() => BinaryPrimitives.ReadUInt32BigEndian(ReadSpan(4));

    public long ReadInt64() => BinaryPrimitives.ReadInt64BigEndian(ReadSpan(8));

    public double ReadFloat64() => BinaryPrimitives.ReadDoubleBigEndian(ReadSpan(8));

    public Uuid ReadUuid() => Uuid.Read(ReadSpan(16));

    /// <summary>Reads an unsigned LEB128 integer of at most five bytes.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public uint ReadUVarInt()
    {
        var first = ReadUInt8();
        return first < 0x80 ? first : ReadRestOfUVarInt(first & 0x7Fu);
    }

    /// <summary>Reads a zigzag varint of at most five bytes.</summary>
    public int ReadVarInt()
    {
        var value = ReadUVarInt();
        return (int)(value >> 1) ^ -(int)(value & 1);
    }

    /// <summary>Reads a zigzag varint of at most ten bytes.</summary>
    public long ReadVarLong()
    {
        ulong value = 0;
        for (var shift = 0; shift < 70; shift += 7)
        {
            var b = ReadUInt8();
            if (shift == 63 && b > 1)
            {
                break;
            }

            value |= (ulong)(b & 0x7F) << shift;
            if (b < 0x80)
            {
                return (long)(value >> 1) ^ -(long)(value & 1);
            }
        }

        throw new MalformedException("a varlong exceeds 64 bits");
    }

    /// <summary>Reads a UTF-8 string of a known length. Invalid UTF-8 causes a <see cref="MalformedException"/>.</summary>
    public string ReadUtf8(int length)
    {
        var span = ReadSpan(length);
        try
        {
            return Utf8.GetString(span);
        }
        catch (DecoderFallbackException)
        {
            throw new MalformedException("a string is not valid UTF-8");
        }
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private uint ReadRestOfUVarInt(uint value)
    {
        for (var shift = 7; shift < 35; shift += 7)
        {
            var b = ReadUInt8();
            if (shift == 28 && (b & 0xF0) != 0)
            {
                break;
            }

            value |= (uint)(b & 0x7F) << shift;
            if (b < 0x80)
            {
                return value;
            }
        }

        throw new MalformedException("a varint exceeds 32 bits");
    }

    private static void ThrowTruncated(int needed, int remaining) =>
        throw new MalformedException($"a field needs {needed} bytes, but only {remaining} remain");
}
