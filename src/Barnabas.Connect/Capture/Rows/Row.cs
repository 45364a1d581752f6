using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace Barnabas.Connect.Capture.Rows;

/// <summary>
/// A reusable image of one row. The slot of a column is its ordinal, and the elements of arrays have further slots.
/// <see cref="ColumnType"/> defines the one representation of each type, which is the same from a snapshot and from the stream.
/// Owned by the source that fills it.
/// </summary>
internal sealed class Row
{
    private const int InitialBytes = 1024;
    private const int MaxRetainedBytes = 4 << 20;

    private Slot[] _slots = new Slot[16];
    private byte[] _bytes = new byte[InitialBytes];
    private int _slotCount;
    private int _byteCount;

    /// <summary>Starts a new image, in which every column is absent.</summary>
    public void Reset(int columns)
    {
        // One huge value must not hold its memory forever, but a run of huge rows keeps the buffer.
        if (_bytes.Length > MaxRetainedBytes && _byteCount < _bytes.Length / 8)
        {
            _bytes = new byte[InitialBytes];
        }

        _slotCount = 0;
        _byteCount = 0;
        AddSlots(columns);
    }

    public ValueKind GetKind(int slot) => _slots[slot].Kind;

    public long GetInteger(int slot) => _slots[slot].Bits;

    public double GetDouble(int slot) => BitConverter.Int64BitsToDouble(_slots[slot].Bits);

    /// <summary>Returns bytes that are valid until the row changes.</summary>
    public ReadOnlySpan<byte> GetBytes(int slot) => _bytes.AsSpan(_slots[slot].First, _slots[slot].Second);

    public CivilTime GetCivilTime(int slot)
    {
        ref Slot value = ref _slots[slot];
        return new CivilTime(value.First, value.Second >> 8, value.Second & 0xFF, value.Bits);
    }

    public Interval GetInterval(int slot) => new(_slots[slot].First, _slots[slot].Second, _slots[slot].Bits);

    /// <summary>Returns the consecutive slots of an array's elements.</summary>
    public (int First, int Count) GetArray(int slot) => (_slots[slot].First, _slots[slot].Second);

    public void SetNull(int slot) => _slots[slot] = new Slot(ValueKind.Null);

    public void SetUnavailable(int slot) => _slots[slot] = new Slot(ValueKind.Unavailable);

    public void SetInfinity(int slot, bool isNegative) =>
        _slots[slot] = new Slot(isNegative ? ValueKind.NegativeInfinity : ValueKind.PositiveInfinity);

    public void SetInteger(int slot, long value) => _slots[slot] = new Slot(ValueKind.Integer, value);

    public void SetDouble(int slot, double value) => _slots[slot] = new Slot(ValueKind.Double, BitConverter.DoubleToInt64Bits(value));

    public void SetCivilTime(int slot, CivilTime value) =>
        _slots[slot] = new Slot(ValueKind.CivilTime, value.Microseconds, value.Year, value.Month << 8 | value.Day);

    public void SetInterval(int slot, Interval value) =>
        _slots[slot] = new Slot(ValueKind.Interval, value.Microseconds, value.Months, value.Days);

    public void SetBytes(int slot, ReadOnlySpan<byte> value)
    {
        value.CopyTo(Reserve(value.Length));
        SetReserved(slot, value.Length);
    }

    /// <summary>
    /// Returns at least <paramref name="bytes"/> bytes in which to build a value for <see cref="SetReserved"/>. A further call
    /// with a larger size keeps the bytes that are already written.
    /// </summary>
    public Span<byte> Reserve(int bytes)
    {
        if (_bytes.Length - _byteCount < bytes)
        {
            Array.Resize(ref _bytes, Math.Max(checked(_byteCount + bytes), (int)Math.Min(2L * _bytes.Length, Array.MaxLength)));
        }

        return _bytes.AsSpan(_byteCount);
    }

    /// <summary>Sets a slot to the first <paramref name="bytes"/> bytes of the span that <see cref="Reserve"/> returned.</summary>
    public void SetReserved(int slot, int bytes)
    {
        _slots[slot] = new Slot(ValueKind.Bytes, 0, _byteCount, bytes);
        _byteCount += bytes;
    }

    /// <summary>Sets a slot to an array, and returns the first of the consecutive slots that the caller fills with the elements.</summary>
    public int SetArray(int slot, int count)
    {
        int first = AddSlots(count);
        _slots[slot] = new Slot(ValueKind.Array, 0, first, count);
        return first;
    }

    /// <summary>Copies a value from another row.</summary>
    public void CopyFrom(int slot, Row other, int otherSlot)
    {
        Slot value = other._slots[otherSlot];
        switch (value.Kind)
        {
            case ValueKind.Bytes:
                SetBytes(slot, other.GetBytes(otherSlot));
                break;
            case ValueKind.Array:
                int first = SetArray(slot, value.Second);
                for (int i = 0; i < value.Second; i++)
                {
                    CopyFrom(first + i, other, value.First + i);
                }

                break;
            default:
                _slots[slot] = value;
                break;
        }
    }

    /// <summary>Returns true if a slot has the same kind and value as a slot of another row.</summary>
    public bool ValueEquals(int slot, Row other, int otherSlot)
    {
        Slot left = _slots[slot];
        Slot right = other._slots[otherSlot];
        if (left.Kind != right.Kind || left.Kind is not (ValueKind.Bytes or ValueKind.Array))
        {
            return left == right;
        }

        if (left.Kind == ValueKind.Bytes)
        {
            return GetBytes(slot).SequenceEqual(other.GetBytes(otherSlot));
        }

        bool isEqual = left.Second == right.Second;
        for (int i = 0; isEqual && i < left.Second; i++)
        {
            isEqual = ValueEquals(left.First + i, other, right.First + i);
        }

        return isEqual;
    }

    /// <summary>Adds a slot to a hash. Slots for which <see cref="ValueEquals"/> holds add the same bytes.</summary>
    public void AppendTo(XxHash3 hash, int slot)
    {
        Slot value = _slots[slot];
        bool isIndirect = value.Kind is ValueKind.Bytes or ValueKind.Array;
        hash.Append(MemoryMarshal.AsBytes((ReadOnlySpan<long>)[(long)value.Kind, value.Bits, isIndirect ? 0 : value.First, value.Second]));
        if (value.Kind == ValueKind.Bytes)
        {
            hash.Append(GetBytes(slot));
        }

        for (int i = 0; value.Kind == ValueKind.Array && i < value.Second; i++)
        {
            AppendTo(hash, value.First + i);
        }
    }

    private int AddSlots(int count)
    {
        int first = _slotCount;
        _slotCount = checked(first + count);
        if (_slotCount > _slots.Length)
        {
            Array.Resize(ref _slots, Math.Max(_slotCount, 2 * _slots.Length));
        }

        _slots.AsSpan(first, count).Clear();
        return first;
    }

    private readonly record struct Slot(ValueKind Kind, long Bits = 0, int First = 0, int Second = 0);
}
