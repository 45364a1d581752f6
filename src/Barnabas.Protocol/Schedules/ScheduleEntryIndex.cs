using System.Numerics;
using Barnabas.Base;

namespace Barnabas.Protocol.Schedules;

/// <summary>
/// A set of entries that can be taken in key order, and found by original offset or by name. The entries are stored without gaps, so the
/// memory follows their number. Allocates nothing per entry. Owned by the owner of its <see cref="ScheduleState"/>.
/// </summary>
public sealed class ScheduleEntryIndex : IDisposable
{
    /// <summary>The average memory for one entry, with its share of the heap and the hash tables.</summary>
    public const int BytesPerEntry = 96;

    private const int None = -1, MinCapacity = 16, MedianSamples = 255;

    private readonly NativeArray<Slot> _slots = new();
    private readonly NativeArray<int> _heap = new(), _byOffset = new(), _byName = new();

    public int Count { get; private set; }

    /// <summary>The entry with the lowest key. The index must not be empty.</summary>
    public ScheduleEntry First => this[_heap[0]];

    /// <summary>
    /// Returns an entry by position, from 0 to <see cref="Count"/> - 1. The order is arbitrary, and any removal changes it.
    /// </summary>
    public ScheduleEntry this[int position]
    {
        get
        {
            Check.That(position < Count);
            return _slots[position].Entry;
        }
    }

    /// <summary>Adds an entry whose original offset is not in the index.</summary>
    public void Add(in ScheduleEntry entry)
    {
        if (Count == _slots.Length)
        {
            ResizeSlots();
        }

        if (Count >= _byOffset.Length)
        {
            Rehash();
        }

        var slot = Count++;
        _slots[slot].Entry = entry;
        Link(slot);
        SiftUp(slot, slot);
    }

    public bool TryFind(long originalOffset, out ScheduleEntry entry)
    {
        var slot = Count == 0 ? None : FindOffsetLink(originalOffset);
        entry = slot == None ? default : _slots[slot].Entry;
        return slot != None;
    }

    public bool TryRemove(long originalOffset, out ScheduleEntry entry)
    {
        var slot = Count == 0 ? None : FindOffsetLink(originalOffset);
        entry = slot == None ? default : Remove(slot);
        return slot != None;
    }

    /// <summary>Removes and returns <see cref="First"/>.</summary>
    public ScheduleEntry RemoveFirst() => Remove(_heap[0]);

    public void Dispose()
    {
        Count = 0;
        _slots.Dispose();
        _heap.Dispose();
        _byOffset.Dispose();
        _byName.Dispose();
    }

    /// <summary>
    /// Replaces the contents of a list with the original offsets of the entries that have a name and are below an offset.
    /// </summary>
    internal void FindByName(UInt128 name, long belowOffset, List<long> originalOffsets)
    {
        originalOffsets.Clear();
        for (var slot = Count == 0 ? None : GetNameBucket(name); slot != None; slot = _slots[slot].NextByName)
        {
            ref readonly var entry = ref _slots[slot].Entry;
            if (entry.Name == name && entry.OriginalOffset < belowOffset)
            {
                originalOffsets.Add(entry.OriginalOffset);
            }
        }
    }

    /// <summary>Estimates the median key from a sample. With two or more entries, the result is after the lowest key.</summary>
    internal ScheduleKey EstimateMedian()
    {
        Span<ScheduleKey> sample = stackalloc ScheduleKey[Math.Min(Count, MedianSamples)];
        for (var i = 0; i < sample.Length; i++)
        {
            sample[i] = _slots[(int)((long)i * Count / sample.Length)].Entry.Key;
        }

        sample.Sort(static (left, right) => left.IsBefore(right) ? -1 : right.IsBefore(left) ? 1 : 0);
        return sample[sample.Length / 2];
    }

    /// <summary>Removes all entries from a key on, in linear time.</summary>
    internal void RemoveFrom(ScheduleKey key)
    {
        var kept = 0;
        for (var slot = 0; slot < Count; slot++)
        {
            if (_slots[slot].Entry.Key.IsBefore(key))
            {
                _slots[kept].Entry = _slots[slot].Entry;
                Place(kept, kept);
                kept++;
            }
        }

        Count = kept;
        for (var position = (Count / 2) - 1; position >= 0; position--)
        {
            SiftDown(position, _heap[position]);
        }

        ResizeSlots();
        Rehash();
    }

    private ScheduleEntry Remove(int slot)
    {
        var entry = _slots[slot].Entry;
        Unlink(slot);
        var (position, last) = (_slots[slot].HeapPosition, --Count);
        if (position != last)
        {
            var moved = _heap[last];
            if (position > 0 && IsBefore(moved, _heap[(position - 1) / 2]))
            {
                SiftUp(position, moved);
            }
            else
            {
                SiftDown(position, moved);
            }
        }

        if (slot != last)
        {
            Unlink(last);
            _slots[slot].Entry = _slots[last].Entry;
            Place(_slots[last].HeapPosition, slot);
            Link(slot);
        }

        // Pages that entries no longer use stay resident until the array shrinks.
        if (_slots.Length > MinCapacity && Count < _slots.Length - (_slots.Length / 3))
        {
            ResizeSlots();
        }

        if (_byOffset.Length > MinCapacity && Count < _byOffset.Length / 8)
        {
            Rehash();
        }

        return entry;
    }

    private void ResizeSlots()
    {
        var capacity = Math.Max(MinCapacity, Count + (Count / 4));
        _slots.Resize(capacity);
        _heap.Resize(capacity);
    }

    private void Rehash()
    {
        var buckets = Math.Max(MinCapacity, (int)BitOperations.RoundUpToPowerOf2((uint)Count + 1));
        foreach (var table in (ReadOnlySpan<NativeArray<int>>)[_byOffset, _byName])
        {
            table.Resize(buckets);
            table.Span.Fill(None);
        }

        for (var slot = 0; slot < Count; slot++)
        {
            Link(slot);
        }
    }

    private void Link(int slot)
    {
        ref var linked = ref _slots[slot];
        ref var byOffset = ref GetOffsetBucket(linked.Entry.OriginalOffset);
        (linked.NextByOffset, byOffset) = (byOffset, slot);
        if (linked.Entry.Name == 0)
        {
            return;
        }

        ref var byName = ref GetNameBucket(linked.Entry.Name);
        (linked.PreviousByName, linked.NextByName, byName) = (None, byName, slot);
        if (linked.NextByName != None)
        {
            _slots[linked.NextByName].PreviousByName = slot;
        }
    }

    private void Unlink(int slot)
    {
        ref var linked = ref _slots[slot];
        FindOffsetLink(linked.Entry.OriginalOffset) = linked.NextByOffset;
        if (linked.Entry.Name == 0)
        {
            return;
        }

        (linked.PreviousByName == None ? ref GetNameBucket(linked.Entry.Name) : ref _slots[linked.PreviousByName].NextByName) =
            linked.NextByName;
        if (linked.NextByName != None)
        {
            _slots[linked.NextByName].PreviousByName = linked.PreviousByName;
        }
    }

    /// <summary>Returns the link that refers to the entry, or the link that ends its chain if there is no such entry.</summary>
    private ref int FindOffsetLink(long originalOffset)
    {
        ref var link = ref GetOffsetBucket(originalOffset);
        while (link != None && _slots[link].Entry.OriginalOffset != originalOffset)
        {
            link = ref _slots[link].NextByOffset;
        }

        return ref link;
    }

    // Neighboring offsets get neighboring buckets, which saves cache misses. Folding in the high bits spreads offsets with a large stride.
    private ref int GetOffsetBucket(long offset) =>
        ref _byOffset[(int)(offset + (offset >> BitOperations.Log2((uint)_byOffset.Length))) & (_byOffset.Length - 1)];

    private ref int GetNameBucket(UInt128 name) => ref _byName[(int)(name >> 64) & (_byName.Length - 1)];

    private void SiftUp(int position, int slot)
    {
        for (; position > 0 && IsBefore(slot, _heap[(position - 1) / 2]); position = (position - 1) / 2)
        {
            Place(position, _heap[(position - 1) / 2]);
        }

        Place(position, slot);
    }

    private void SiftDown(int position, int slot)
    {
        for (var child = (2 * position) + 1; child < Count; child = (2 * position) + 1)
        {
            child += child + 1 < Count && IsBefore(_heap[child + 1], _heap[child]) ? 1 : 0;
            if (!IsBefore(_heap[child], slot))
            {
                break;
            }

            Place(position, _heap[child]);
            position = child;
        }

        Place(position, slot);
    }

    private void Place(int position, int slot) => (_heap[position], _slots[slot].HeapPosition) = (slot, position);

    private bool IsBefore(int slot, int otherSlot) => _slots[slot].Entry.Key.IsBefore(_slots[otherSlot].Entry.Key);

    /// <summary>An entry and its links. The name chain is doubly linked, because millions of records may have the same name.</summary>
    private struct Slot
    {
        public ScheduleEntry Entry;
        public int HeapPosition, NextByOffset, NextByName, PreviousByName;
    }
}
