using System.Buffers;
using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;

namespace Barnabas.Base.Bytes;

/// <summary>
/// Writes Kafka's big-endian primitives into a growing, pooled buffer. Owned by one thread at a time. <see cref="Dispose"/> returns the
/// buffer to the pool and invalidates <see cref="Written"/>; a later write rents a new buffer.
/// </summary>
public sealed class ByteWriter(int capacityBytes = 512) : IBufferWriter<byte>, IDisposable
{
    private const int MinCapacityBytes = 512;
    private byte[] _buffer = ArrayPool<byte>.Shared.Rent(capacityBytes);

    /// <summary>The number of bytes written, which is also the position of the next byte.</summary>
    public int Length { get; private set; }

    /// <summary>The written bytes. Valid until the next write, <see cref="Reset"/> or <see cref="Dispose"/>.</summary>
    public ReadOnlySpan<byte> Written => _buffer.AsSpan(0, Length);

    /// <summary><see cref="Written"/> as memory.</summary>
    public ReadOnlyMemory<byte> WrittenMemory => _buffer.AsMemory(0, Length);

    /// <summary>Discards the written bytes and keeps the buffer.</summary>
    public void Reset() => Length = 0;

    /// <summary>Discards the bytes from <paramref name="length"/> on.</summary>
    public void Truncate(int length)
    {
        Check.That(length >= 0 && length <= Length);
        Length = length;
    }

    /// <summary>Discards the first <paramref name="length"/> bytes and moves the remainder to the front.</summary>
    public void RemoveFront(int length)
    {
        Check.That(length >= 0 && length <= Length);
        _buffer.AsSpan(length, Length - length).CopyTo(_buffer);
        Length -= length;
    }

    /// <summary>Appends <paramref name="length"/> uninitialized bytes and returns them for the caller to fill.</summary>
    public Span<byte> Take(int length)
    {
        if (_buffer.Length - Length < length)
        {
            Grow(length);
        }

        var span = _buffer.AsSpan(Length, length);
        Length += length;
        return span;
    }

    /// <summary>Returns free space of at least <paramref name="sizeHint"/> bytes. Call <see cref="Advance"/> after writing to it.</summary>
    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    /// <inheritdoc cref="GetSpan"/>
    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (_buffer.Length - Length < Math.Max(sizeHint, 1))
        {
            Grow(Math.Max(sizeHint, 1));
        }

        return _buffer.AsMemory(Length);
    }

    /// <inheritdoc/>
    public void Advance(int count)
    {
        Check.That(count >= 0 && count <= _buffer.Length - Length);
        Length += count;
    }

    /// <summary>Returns bytes that were written earlier, to patch in a length or a count.</summary>
    public Span<byte> At(int position, int length)
    {
        Check.That(position >= 0 && position + length <= Length);
        return _buffer.AsSpan(position, length);
    }

    public void WriteUInt8(byte value) => WriteRaw(value);

    public void WriteInt8(sbyte value) => WriteRaw((byte)value);

    public void WriteBool(bool value) => WriteRaw(value ? (byte)1 : (byte)0);

    public void WriteInt16(short value) => WriteUInt16((ushort)value);

    public void WriteUInt16(ushort value) => WriteRaw(BitConverter.IsLittleEndian ? BinaryPrimitives.ReverseEndianness(value) : value);

    public void WriteInt32(int value) => WriteUInt32((uint)value);

    public void WriteUInt32(uint value) => WriteRaw(BitConverter.IsLittleEndian ? BinaryPrimitives.ReverseEndianness(value) : value);

    public void WriteInt64(long value) => WriteRaw(BitConverter.IsLittleEndian ? BinaryPrimitives.ReverseEndianness(value) : value);

    public void WriteFloat64(double value) => BinaryPrimitives.WriteDoubleBigEndian(Take(8), value);

    public void WriteUuid(Uuid value) => value.Write(Take(16));

    public void WriteSpan(ReadOnlySpan<byte> value) => value.CopyTo(Take(value.Length));

    public void WriteUVarInt(uint value)
    {
        while (value >= 0x80)
        {
            WriteUInt8((byte)(value | 0x80));
            value >>= 7;
        }

        WriteUInt8((byte)value);
    }

    public void WriteVarInt(int value) => WriteUVarInt((uint)((value << 1) ^ (value >> 31)));

    public void WriteVarLong(long value)
    {
        var bits = (ulong)((value << 1) ^ (value >> 63));
        while (bits >= 0x80)
        {
            WriteUInt8((byte)(bits | 0x80));
            bits >>= 7;
        }

        WriteUInt8((byte)bits);
    }

    /// <summary>Writes UTF-8 bytes without a length prefix.</summary>
    public void WriteUtf8(string value) => Encoding.UTF8.GetBytes(value, Take(Encoding.UTF8.GetByteCount(value)));

    /// <summary>Inserts an unsigned varint length before the bytes written since <paramref name="start"/>.</summary>
    public void PrefixUVarIntLength(int start)
    {
        var length = Length - start;
        var prefix = UVarIntSize((uint)length);
        Take(prefix);
        _buffer.AsSpan(start, length).CopyTo(_buffer.AsSpan(start + prefix));
        var value = (uint)length;
        for (var i = start; ; i++)
        {
            if (value < 0x80)
            {
                _buffer[i] = (byte)value;
                return;
            }

            _buffer[i] = (byte)(value | 0x80);
            value >>= 7;
        }
    }

    /// <summary>Returns the encoded size of an unsigned varint: 1 to 5 bytes.</summary>
    public static int UVarIntSize(uint value) => (38 - BitOperations.LeadingZeroCount(value | 1)) / 7;

    /// <summary>
    /// Discards the written bytes. Keeps the buffer for reuse if its size is at most <paramref name="maxRetainedBytes"/>, and otherwise
    /// returns it to the pool.
    /// </summary>
    public void Release(int maxRetainedBytes)
    {
        Length = 0;
        if (_buffer.Length > maxRetainedBytes)
        {
            Dispose();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_buffer.Length > 0)
        {
            ArrayPool<byte>.Shared.Return(_buffer);
            _buffer = [];
            Length = 0;
        }
    }

    // Inlining would repeat this in every generated message.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void WriteRaw<T>(T value)
        where T : unmanaged
    {
        var (buffer, position) = (_buffer, Length);
        if (buffer.Length - position < Unsafe.SizeOf<T>())
        {
            GrowAndWrite(value);
            return;
        }

        Unsafe.WriteUnaligned(ref buffer[position], value);
        Length = position + Unsafe.SizeOf<T>();
    }

    // A separate method lets the usual case run without a stack frame.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void GrowAndWrite<T>(T value)
        where T : unmanaged => MemoryMarshal.Write(Take(Unsafe.SizeOf<T>()), value);

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void Grow(int additionalBytes)
    {
        var size = Math.Max(
            Math.Max(checked(Length + additionalBytes), MinCapacityBytes),
            (int)Math.Min((long)_buffer.Length * 2, Array.MaxLength)
        );
        var grown = ArrayPool<byte>.Shared.Rent(size);
        _buffer.AsSpan(0, Length).CopyTo(grown);
        if (_buffer.Length > 0)
        {
            ArrayPool<byte>.Shared.Return(_buffer);
        }

        _buffer = grown;
    }
}
