using System.Numerics;
using System.Runtime.CompilerServices;
using Barnabas.Base;

namespace Barnabas.Protocol.Schedules;

/// <summary>
/// A set of entries that can be taken in key order, and found by original offset or by name. The entries are stored without gaps, so the
/// memory follows their number. Allocates nothing per entry. Owned by the owner of its <see cref="ScheduleState"/>.
/// </summary>
public sealed class ScheduleEntryIndex : IDisposable
{
    /// <summary>The average memory for one entry, with its share of the heap and the hash tables.</summary>
    public const int BytesPerEntry = 108;

    private const int None = -1,
        MinCapacity = 16,
        MedianSamples = 255;

    // A large heap is limited by cache misses. With four children per node, it has half as many levels as a binary heap.
    private const int HeapChildren = 4;

    private readonly NativeArray<Slot> _slots = new();
    private readonly NativeArray<HeapNode> _heap = new();
    private readonly NativeArray<int> _byOffset = new(),
        _byName = new();
    private long _baseOffset;

    public int Count { get; private set; }

    /// <summary>The entry with the lowest key. The index must not be empty.</summary>
    public ScheduleEntry First => this[_heap[0].Slot];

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
        Check.That(Count == 0 || FindOffsetLink(entry.OriginalOffset) == None);
        if (Count == _slots.Length)
        {
            ResizeSlots();
        }

        if (Count >= _byOffset.Length)
        {
            Rehash();
        }

        _baseOffset = Count == 0 ? entry.OriginalOffset : _baseOffset;
        var slot = Count++;
        _slots[slot].Entry = entry;
        Link(slot);
        SiftUp(slot, CreateNode(slot));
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
    public ScheduleEntry RemoveFirst() => Remove(_heap[0].Slot);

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

        sample.Sort(
            static (left, right) =>
                left.IsBefore(right) ? -1
                : right.IsBefore(left) ? 1
                : 0
        );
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
                Place(kept, CreateNode(kept));
                kept++;
            }
        }

        Count = kept;
        for (var position = Math.Min(Count - 1, Count / HeapChildren); position >= 0; position--)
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
        var position = _slots[slot].HeapPosition;
        var last = --Count;
        if (position != last)
        {
            var moved = _heap[last];
            if (position > 0 && IsBefore(moved, _heap[(position - 1) / HeapChildren]))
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
            Move(last, slot);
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

    private void Move(int from, int to)
    {
        ref var moved = ref _slots[to];
        moved = _slots[from];
        _heap[moved.HeapPosition] = CreateNode(to);
        FindOffsetLink(moved.Entry.OriginalOffset) = to;
        RedirectNameLinks(moved, to, to);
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
        linked.NextByOffset = byOffset;
        byOffset = slot;
        if (linked.Entry.Name == 0)
        {
            return;
        }

        ref var byName = ref GetNameBucket(linked.Entry.Name);
        linked.PreviousByName = None;
        linked.NextByName = byName;
        byName = slot;
        if (linked.NextByName != None)
        {
            _slots[linked.NextByName].PreviousByName = slot;
        }
    }

    private void Unlink(int slot)
    {
        ref var linked = ref _slots[slot];
        FindOffsetLink(linked.Entry.OriginalOffset) = linked.NextByOffset;
        RedirectNameLinks(linked, linked.NextByName, linked.PreviousByName);
    }

    /// <summary>Changes the two links of a name chain that refer to a slot.</summary>
    private void RedirectNameLinks(in Slot slot, int forward, int backward)
    {
        if (slot.Entry.Name == 0)
        {
            return;
        }

        (slot.PreviousByName == None ? ref GetNameBucket(slot.Entry.Name) : ref _slots[slot.PreviousByName].NextByName) = forward;
        if (slot.NextByName != None)
        {
            _slots[slot.NextByName].PreviousByName = backward;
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

    private void SiftUp(int position, HeapNode node)
    {
        while (position > 0 && (position - 1) / HeapChildren is var parent && IsBefore(node, _heap[parent]))
        {
            Place(position, _heap[parent]);
            position = parent;
        }

        Place(position, node);
    }

    private void SiftDown(int position, HeapNode node)
    {
        var heap = _heap.Span[..Count];
        while ((HeapChildren * (long)position) + 1 is var firstChild && firstChild < heap.Length)
        {
            var lowest = (int)firstChild;
            var end = (int)Math.Min(firstChild + HeapChildren, heap.Length);
            for (var child = lowest + 1; child < end; child++)
            {
                lowest = IsBefore(heap[child], heap[lowest]) ? child : lowest;
            }

            if (!IsBefore(heap[lowest], node))
            {
                break;
            }

            Place(position, heap[lowest]);
            position = lowest;
        }

        Place(position, node);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Place(int position, HeapNode node)
    {
        _heap[position] = node;
        _slots[node.Slot].HeapPosition = position;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool IsBefore(in HeapNode node, in HeapNode other) =>
        node.TimeMs != other.TimeMs ? node.TimeMs < other.TimeMs
        : node.RelativeOffset != other.RelativeOffset ? node.RelativeOffset < other.RelativeOffset
        : _slots[node.Slot].Entry.OriginalOffset < _slots[other.Slot].Entry.OriginalOffset;

    private HeapNode CreateNode(int slot)
    {
        ref readonly var entry = ref _slots[slot].Entry;
        return new HeapNode(entry.TimeMs, int.CreateSaturating(entry.OriginalOffset - _baseOffset), slot);
    }

    /// <summary>
    /// A node has a copy of its entry's key, so that comparisons need not read the entries. The relative offset saturates, and only two
    /// saturated offsets can be equal.
    /// </summary>
    private readonly struct HeapNode(long timeMs, int relativeOffset, int slot)
    {
        public readonly long TimeMs = timeMs;
        public readonly int RelativeOffset = relativeOffset,
            Slot = slot;
    }

    /// <summary>An entry and its links. The name chain is doubly linked, because millions of records may have the same name.</summary>
    private struct Slot
    {
        public ScheduleEntry Entry;
        public int HeapPosition,
            NextByOffset,
            NextByName,
            PreviousByName;
    }
}
