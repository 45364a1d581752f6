using System.Runtime.InteropServices;
using Barnabas.Base;

namespace Barnabas.Log.Compaction;

/// <summary>
/// Maps each key hash to its latest offset. The table is a fixed block of native memory, whose pages cost nothing until they are touched.
/// Owned by its compaction job.
/// </summary>
internal sealed unsafe class OffsetMap : IDisposable
{
    /// <summary>A 16-byte hash and an 8-byte offset.</summary>
    internal const int EntryBytes = 24;

    private readonly KeyHash _hash;
    private readonly ulong _slots;
    private Entry* _entries;

    /// <summary>
    /// Creates a map that fits in <paramref name="memory"/> and is no larger than <paramref name="expectedKeys"/> keys require. It holds at
    /// least one key.
    /// </summary>
    internal OffsetMap(CleaningMemory memory, KeyHash hash, long expectedKeys)
    {
        var maxSlots = Math.Max(2, memory.MapBytes / EntryBytes);
        var capacity = Math.Max(1, (long)(maxSlots * Math.Clamp(memory.MapLoadFactor, 0, 1)));
        _slots = (ulong)(expectedKeys < capacity ? Math.Min(maxSlots, Math.Max(16, expectedKeys * 2)) : maxSlots);

        // One slot always stays free, because a lookup of a missing key stops only at a free slot. Records with repeated offset deltas can
        // supply more keys than the offset range suggests.
        Capacity = Math.Min(capacity, (long)_slots - 1);
        _hash = hash;
        _entries = (Entry*)NativeMemory.AllocZeroed((nuint)_slots, EntryBytes);
    }

    /// <summary>The maximum number of keys.</summary>
    internal long Capacity { get; }

    internal long Count { get; private set; }

    /// <summary>
    /// Stores a key's offset, which must be higher than all offsets stored earlier. Returns false, and stores nothing, if the key is new
    /// and the map is full.
    /// </summary>
    internal bool TryPut(ReadOnlySpan<byte> key, long offset)
    {
        var hash = _hash.Compute(key);
        var entry = Find(hash);
        if (entry->OffsetPlusOne == 0)
        {
            if (Count >= Capacity)
            {
                return false;
            }

            Count++;
            entry->Hash = hash;
        }

        entry->OffsetPlusOne = offset + 1;
        return true;
    }

    /// <summary>Returns the latest offset of a key, or -1.</summary>
    internal long GetOffset(ReadOnlySpan<byte> key) => Find(_hash.Compute(key))->OffsetPlusOne - 1;

    public void Dispose()
    {
        NativeMemory.Free(_entries);
        _entries = null;
    }

    private Entry* Find(UInt128 hash)
    {
        Check.That(_entries is not null);
        var slot = (ulong)(hash >> 64) % _slots;
        while (_entries[slot].OffsetPlusOne != 0 && _entries[slot].Hash != hash)
        {
            slot = slot + 1 == _slots ? 0 : slot + 1;
        }

        return _entries + slot;
    }

    [StructLayout(LayoutKind.Explicit, Size = EntryBytes)]
    private struct Entry
    {
        [FieldOffset(0)]
        private ulong _low;

        [FieldOffset(8)]
        private ulong _high;

        // Stored as offset + 1, so that zeroed memory is an empty slot.
        [FieldOffset(16)]
        public long OffsetPlusOne;

        public UInt128 Hash
        {
            readonly get => new(_high, _low);
            set => (_high, _low) = ((ulong)(value >> 64), (ulong)value);
        }
    }
}
