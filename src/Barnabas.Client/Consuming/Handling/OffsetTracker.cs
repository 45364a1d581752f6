using Barnabas.Base;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming.Handling;

/// <summary>
/// Tracks the records of one run that are handled concurrently, so that <see cref="PartitionRun.ProcessedTo"/> stops at the first
/// unprocessed one. Offset gaps from compaction or transaction markers do not block it. Owned by its
/// <see cref="PartitionLanes"/>.
/// </summary>
internal sealed class OffsetTracker(PartitionRun run)
{
    private const int EntryBytes = 16,
        InitialCapacity = 16,
        MaxIdleCapacity = 4096;

    private Entry[] _ring = new Entry[InitialCapacity];
    private int _first,
        _count;
    private long _readTo = run.Start;
    private int _epoch = -1;

    public PartitionRun Run => run;

    /// <summary>The number of tracked records: the oldest unprocessed record, and all records that were added after it.</summary>
    public int Count => _count;

    /// <summary>The memory of the tracked records' entries.</summary>
    public long Bytes => (long)_count * EntryBytes;

    /// <summary>Starts tracking a record. Records must be added in offset order.</summary>
    public void Add(long offset, int leaderEpoch)
    {
        Check.That(offset >= _readTo);
        if (_count == _ring.Length)
        {
            Grow();
        }

        GetEntry(_count++) = new Entry { Offset = offset, Epoch = leaderEpoch };
        _readTo = offset + 1;
    }

    /// <summary>Records that reading has reached this offset, so that trailing transaction markers and gaps count as processed.</summary>
    public void AdvanceTo(long offset, int leaderEpoch)
    {
        Check.That(offset >= _readTo);
        _readTo = offset;
        _epoch = leaderEpoch;
        Publish();
    }

    /// <summary>Marks a record as processed, regardless of earlier records.</summary>
    public void Complete(long offset)
    {
        var low = 0;
        var high = _count - 1;
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = GetEntry(middle).Offset < offset ? (middle + 1, high) : (low, middle);
        }

        Check.That(_count > 0 && GetEntry(low).Offset == offset && !GetEntry(low).IsProcessed);
        GetEntry(low).IsProcessed = true;
        if (low == 0)
        {
            Publish();
        }
    }

    private void Publish()
    {
        while (_count > 0 && GetEntry(0).IsProcessed)
        {
            _epoch = Math.Max(_epoch, GetEntry(0).Epoch);
            _first = (_first + 1) % _ring.Length;
            _count--;
        }

        if (_count == 0 && _ring.Length > MaxIdleCapacity)
        {
            (_ring, _first) = (new Entry[InitialCapacity], 0);
        }

        // A gap before the next record can belong to a later epoch than the last processed record. That would look like log truncation.
        var (offset, epoch) = _count > 0 ? (GetEntry(0).Offset, Math.Max(_epoch, GetEntry(0).Epoch)) : (_readTo, _epoch);
        run.MarkProcessed(offset, epoch);
    }

    private ref Entry GetEntry(int index) => ref _ring[(_first + index) % _ring.Length];

    private void Grow()
    {
        var larger = new Entry[_ring.Length * 2];
        for (var i = 0; i < _count; i++)
        {
            larger[i] = GetEntry(i);
        }

        _ring = larger;
        _first = 0;
    }

    private struct Entry
    {
        public long Offset;
        public int Epoch;
        public bool IsProcessed;
    }
}
