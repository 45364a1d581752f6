using System.Threading.Channels;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Consuming;

/// <summary>
/// Schedules records for concurrent handlers: the head of each lane is ready unless it waits for a retry. Read-ahead is limited, but lanes
/// that wait for a retry do not count against the limit of ready records. Safe on any thread.
/// </summary>
internal sealed class Lanes<TKey, TValue>(int readyMax, int bytesMax)
{
    /// <summary>How often a wait checks whether its partition is being revoked.</summary>
    private const int LookMs = 500;

    private readonly Lock _lock = new();
    private readonly Dictionary<(TopicPartition At, uint Hash), Lane<TKey, TValue>> _keyed = [];
    private readonly Channel<Lane<TKey, TValue>> _due = Channel.CreateUnbounded<Lane<TKey, TValue>>();
    private readonly SemaphoreSlim _room = new(0);
    private int _count, _ready;
    private long _bytes;
    private bool _isAwaited, _isComplete;

    /// <summary>The lanes whose head record is ready. The sequence ends after completion, when all lanes are empty.</summary>
    public IAsyncEnumerable<Lane<TKey, TValue>> Due => _due.Reader.ReadAllAsync(CancellationToken.None);

    /// <summary>Adds a record with the hash of its key, if it has one. Records must be added in offset order.</summary>
    public void Add(LaneRecord<TKey, TValue> record, uint? hash)
    {
        var key = hash is { } some ? (record.Record.Partition, some) : ((TopicPartition, uint)?)null;
        lock (_lock)
        {
            _bytes += record.Bytes;
            if (key is { } known && _keyed.TryGetValue(known, out var lane))
            {
                (lane.Behind ??= []).Enqueue(record);
                _ready += lane.IsResting ? 0 : 1;
                return;
            }

            lane = new Lane<TKey, TValue>(key, record);
            _count++;
            _ready++;
            if (key is { } added)
            {
                _keyed.Add(added, lane);
            }

            _due.Writer.TryWrite(lane);
        }
    }

    /// <summary>Waits until there is capacity for another record, or until the run's partition is revoked.</summary>
    /// <param name="open">The offset tracker of the current run.</param>
    /// <param name="openMax">The maximum number of records from the oldest unprocessed one on. A crash redelivers all of them.</param>
    /// <param name="resting">Called while all queued records wait for retries, which shows that no handler is stuck.</param>
    /// <param name="stop">Cancels the wait.</param>
    public async ValueTask WaitForRoomAsync(OpenOffsets open, int openMax, Action resting, CancellationToken stop)
    {
        while (open.Run.State < RunState.Leaving)
        {
            lock (_lock)
            {
                if (_ready < readyMax && _bytes < bytesMax && open.Count < openMax)
                {
                    return;
                }

                _isAwaited = true;
                if (_ready == 0)
                {
                    resting();
                }
            }

            await _room.WaitAsync(LookMs, stop).ConfigureAwait(false);
        }
    }

    /// <summary>Removes the head record of a lane, and makes the next one ready.</summary>
    public void Pass(Lane<TKey, TValue> lane)
    {
        lock (_lock)
        {
            _bytes -= lane.First.Bytes;
            _ready--;
            if (lane.Behind is { } behind && behind.TryDequeue(out var next))
            {
                (lane.First, lane.Failures) = (next, 0);
                _due.Writer.TryWrite(lane);
            }
            else
            {
                End(lane);
            }

            WakeReader();
        }
    }

    /// <summary>Makes the head record ready again after a delay, or earlier if its partition is revoked.</summary>
    /// <param name="lane">The lane.</param>
    /// <param name="rest">The delay.</param>
    /// <param name="drop">Discards the lane and all its records.</param>
    public async Task RestAsync(Lane<TKey, TValue> lane, TimeSpan rest, CancellationToken drop)
    {
        lock (_lock)
        {
            lane.IsResting = true;
            _ready -= lane.Count;
            WakeReader();
        }

        var run = lane.First.Record.Run;
        var dueMs = Environment.TickCount64 + (long)rest.TotalMilliseconds;
        while (run.State < RunState.Leaving && !drop.IsCancellationRequested && dueMs - Environment.TickCount64 is > 0 and var leftMs)
        {
            await Task.Delay((int)Math.Min(leftMs, LookMs), drop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        lock (_lock)
        {
            lane.IsResting = false;
            if (drop.IsCancellationRequested)
            {
                End(lane);
            }
            else
            {
                _ready += lane.Count;
                _due.Writer.TryWrite(lane);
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
        if (_isAwaited && _ready <= readyMax / 2)
        {
            _isAwaited = false;
            _room.Release();
        }
    }

    private void End(Lane<TKey, TValue> lane)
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
            _due.Writer.Complete();
        }
    }
}
