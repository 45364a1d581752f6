using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Barnabas.Connect.Capture.MySql.Wire;

/// <summary>
/// Reads the fields of a packet or binlog event, which are little-endian unless a method says otherwise. Every method throws
/// <see cref="InvalidDataException"/> if the field extends beyond the bytes. Owned by the calling method.
/// </summary>
internal ref struct FieldReader(ReadOnlySpan<byte> bytes)
{
    private ReadOnlySpan<byte> _remaining = bytes;

    public readonly ReadOnlySpan<byte> Remaining => _remaining;

    public readonly bool IsEmpty => _remaining.IsEmpty;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> ReadBytes(long length)
    {
        if ((ulong)length > (ulong)_remaining.Length)
        {
            ThrowTruncated(length, _remaining.Length);
        }

        var field = _remaining[..(int)length];
        _remaining = _remaining[(int)length..];
        return field;
    }

    public byte ReadByte() => ReadBytes(1)[0];

    public ushort ReadUInt16() => BinaryPrimitives.ReadUInt16LittleEndian(ReadBytes(2));

    public uint ReadUInt32() => BinaryPrimitives.ReadUInt32LittleEndian(ReadBytes(4));

    public ulong ReadUInt64() => BinaryPrimitives.ReadUInt64LittleEndian(ReadBytes(8));

    /// <summary>Reads an unsigned integer of 0 to 8 bytes.</summary>
    public ulong ReadUnsigned(int length)
    {
        var field = ReadBytes(length);
        ulong value = 0;
        for (var i = field.Length - 1; i >= 0; i--)
        {
            value = (value << 8) | field[i];
        }

        return value;
    }

    /// <summary>Reads an unsigned big-endian integer of 0 to 8 bytes.</summary>
    public ulong ReadBigEndian(int length)
    {
        ulong value = 0;
        foreach (var next in ReadBytes(length))
        {
            value = (value << 8) | next;
        }

        return value;
    }

    /// <summary>Reads a length-encoded integer.</summary>
    public ulong ReadPacked() =>
        ReadByte() switch
        {
            < 251 and var value => value,
            252 => ReadUInt16(),
            253 => ReadUnsigned(3),
            254 => ReadUInt64(),
            var prefix => throw new InvalidDataException($"a length-encoded integer starts with byte {prefix}"),
        };

    /// <summary>Reads a length-encoded integer, and rejects a value above <paramref name="max"/>.</summary>
    public int ReadPacked(int max, string what) =>
        ReadPacked() is var value && value <= (ulong)max ? (int)value : throw new InvalidDataException($"{what} is {value}, above {max}");

    /// <summary>Reads bytes that follow their length-encoded length.</summary>
    public ReadOnlySpan<byte> ReadPackedBytes() => ReadBytes((long)ReadPacked());

    /// <summary>Reads bytes up to a zero byte or to the end, and skips the zero byte.</summary>
    public ReadOnlySpan<byte> ReadTerminated()
    {
        var end = _remaining.IndexOf((byte)0);
        return end < 0 ? ReadBytes(_remaining.Length) : ReadBytes(end + 1)[..end];
    }

    [DoesNotReturn]
    private static void ThrowTruncated(long length, int remaining) =>
        throw new InvalidDataException($"a field has {(ulong)length} bytes, but only {remaining} remain");
}
