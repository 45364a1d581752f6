using System.Threading.Channels;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming;

/// <summary>
/// Schedules records for concurrent handlers, with one lane for each key and partition. The head of a lane is ready unless it waits for a
/// retry. The number of ready records is limited; lanes that wait for a retry do not count against that limit. Safe on any thread.
/// </summary>
internal sealed class LaneScheduler<TKey, TValue>(int maxReady, int maxBytes)
{
    /// <summary>How often a wait checks whether its partition is being revoked.</summary>
    private const int CheckIntervalMs = 500;

    private readonly Lock _lock = new();
    private readonly Dictionary<(TopicPartition At, uint Hash), Lane<TKey, TValue>> _keyed = [];
    private readonly Channel<Lane<TKey, TValue>> _readyLanes = Channel.CreateUnbounded<Lane<TKey, TValue>>();
    private readonly SemaphoreSlim _capacity = new(0);
    private int _count,
        _ready;
    private long _bytes;
    private bool _isAwaited,
        _isComplete;

    /// <summary>The lanes whose head record is ready. The sequence ends after completion, when all lanes are empty.</summary>
    public IAsyncEnumerable<Lane<TKey, TValue>> Ready => _readyLanes.Reader.ReadAllAsync(CancellationToken.None);

    /// <summary>Adds a record with the hash of its key, if it has one. Records must be added in offset order.</summary>
    public void Add(LaneRecord<TKey, TValue> record, uint? hash)
    {
        var key = hash is { } keyHash ? (record.Record.Partition, keyHash) : ((TopicPartition, uint)?)null;
        lock (_lock)
        {
            _bytes += record.Bytes;
            if (key is { } known && _keyed.TryGetValue(known, out var lane))
            {
                (lane.Backlog ??= []).Enqueue(record);
                _ready += lane.IsBackingOff ? 0 : 1;
                return;
            }

            lane = new Lane<TKey, TValue>(key, record);
            _count++;
            _ready++;
            if (key is { } added)
            {
                _keyed.Add(added, lane);
            }

            _readyLanes.Writer.TryWrite(lane);
        }
    }

    /// <summary>Waits until there is capacity for another record, or until the run's partition is revoked.</summary>
    /// <param name="offsets">The offset tracker of the current run.</param>
    /// <param name="maxPending">The maximum number of records that were read since the oldest unprocessed record. After a crash, all of
    /// them are delivered again.</param>
    /// <param name="onAllBackingOff">Called while all queued records wait for retries, which shows that no handler is stuck.</param>
    /// <param name="stop">Cancels the wait.</param>
    public async ValueTask WaitForCapacityAsync(OffsetTracker offsets, int maxPending, Action onAllBackingOff, CancellationToken stop)
    {
        while (offsets.Run.State < RunState.Revoking)
        {
            lock (_lock)
            {
                if (_ready < maxReady && _bytes < maxBytes && offsets.Count < maxPending)
                {
                    return;
                }

                _isAwaited = true;
                if (_ready == 0)
                {
                    onAllBackingOff();
                }
            }

            await _capacity.WaitAsync(CheckIntervalMs, stop).ConfigureAwait(false);
        }
    }

    /// <summary>Removes the head record of a lane, and makes the next one ready.</summary>
    public void Advance(Lane<TKey, TValue> lane)
    {
        lock (_lock)
        {
            _bytes -= lane.Head.Bytes;
            _ready--;
            if (lane.Backlog is { } backlog && backlog.TryDequeue(out var next))
            {
                lane.Head = next;
                lane.Failures = 0;
                _readyLanes.Writer.TryWrite(lane);
            }
            else
            {
                Remove(lane);
            }

            WakeReader();
        }
    }

    /// <summary>Makes the head record ready again after a delay, or earlier if its partition is revoked.</summary>
    /// <param name="lane">The lane.</param>
    /// <param name="delay">The delay.</param>
    /// <param name="drop">Discards the lane and all its records.</param>
    public async Task BackOffAsync(Lane<TKey, TValue> lane, TimeSpan delay, CancellationToken drop)
    {
        lock (_lock)
        {
            lane.IsBackingOff = true;
            _ready -= lane.Count;
            WakeReader();
        }

        var run = lane.Head.Record.Run;
        var dueMs = ClientPlatform.NowMs + (long)delay.TotalMilliseconds;
        while (run.State < RunState.Revoking && !drop.IsCancellationRequested && dueMs - ClientPlatform.NowMs is > 0 and var remainingMs)
        {
            await ClientPlatform
                .DelayAsync((int)Math.Min(remainingMs, CheckIntervalMs), drop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        lock (_lock)
        {
            lane.IsBackingOff = false;
            if (drop.IsCancellationRequested)
            {
                Remove(lane);
            }
            else
            {
                _ready += lane.Count;
                _readyLanes.Writer.TryWrite(lane);
            }
        }
    }

    /// <summary>Signals that no more records will be added.</summary>
    public void Complete()
    {
        lock (_lock)
        {
            _isComplete = true;
            CompleteIfEmpty();
        }
    }

    private void WakeReader()
    {
        if (_isAwaited && _ready <= maxReady / 2)
        {
            _isAwaited = false;
            _capacity.Release();
        }
    }

    private void Remove(Lane<TKey, TValue> lane)
    {
        _count--;
        if (lane.Key is { } key)
        {
            _keyed.Remove(key);
        }

        CompleteIfEmpty();
    }

    private void CompleteIfEmpty()
    {
        if (_isComplete && _count == 0)
        {
            _readyLanes.Writer.Complete();
        }
    }
}
