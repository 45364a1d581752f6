using Barnabas.Base;

namespace Barnabas.Client.Consuming.Offsets;

/// <summary>
/// Tracks the records of one run that are handled concurrently, so that <see cref="PartitionRun.ProcessedTo"/> stops at the first
/// unprocessed one. Offset gaps from compaction or transaction markers do not block it. Safe on any thread.
/// </summary>
internal sealed class OffsetTracker(PartitionRun run)
{
    private readonly Lock _lock = new();
    private Entry[] _ring = new Entry[16];
    private int _first,
        _count;
    private long _readTo = run.Start;
    private int _epoch = -1;

    public PartitionRun Run => run;

    /// <summary>The number of tracked records: the oldest unprocessed record, and all records that were added after it.</summary>
    public int Count
    {
        get
        {
            lock (_lock)
            {
                return _count;
            }
        }
    }

    /// <summary>Starts tracking a record. Records must be added in offset order.</summary>
    public void Add(long offset, int leaderEpoch)
    {
        lock (_lock)
        {
            Check.That(offset >= _readTo);
            if (_count == _ring.Length)
            {
                Grow();
            }

            GetEntry(_count++) = new Entry { Offset = offset, Epoch = leaderEpoch };
            _readTo = offset + 1;
        }
    }

    /// <summary>Records that reading has reached this offset, so that trailing transaction markers and gaps count as processed.</summary>
    public void AdvanceTo(long offset, int leaderEpoch)
    {
        lock (_lock)
        {
            Check.That(offset >= _readTo);
            _readTo = offset;
            _epoch = leaderEpoch;
            Publish();
        }
    }

    /// <summary>Marks a record as processed, regardless of earlier records.</summary>
    public void Complete(long offset)
    {
        lock (_lock)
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
    }

    private void Publish()
    {
        while (_count > 0 && GetEntry(0).IsProcessed)
        {
            _epoch = Math.Max(_epoch, GetEntry(0).Epoch);
            _first = (_first + 1) % _ring.Length;
            _count--;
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
