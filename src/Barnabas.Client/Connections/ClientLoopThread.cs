using Barnabas.Base.Loops;

namespace Barnabas.Client.Connections;

/// <summary>
/// The dedicated thread of a client's loop, which runs its timers and the turns that did not run inline. It is not a thread-pool thread,
/// because applications can exhaust the pool. Safe on any thread.
/// </summary>
internal sealed class ClientLoopThread : ILoopHost
{
    private readonly object _lock = new();
    private readonly Thread _thread;
    private long _sleepsUntilUs;
    private bool _hasTurn,
        _isStopping,
        _hasStopped;

    /// <summary>Starts the thread, which runs until <see cref="Stop"/>.</summary>
    public ClientLoopThread(string name)
    {
        Loop = new Loop(name, this, ClientPlatform.Current);
        _thread = new Thread(Run) { Name = name, IsBackground = true };
        _thread.Start();
    }

    public Loop Loop { get; }

    /// <inheritdoc/>
    public void Schedule(Loop loop)
    {
        lock (_lock)
        {
            if (!_hasStopped)
            {
                _hasTurn = true;
                Monitor.Pulse(_lock);
                return;
            }
        }

        // This thread has stopped, but connections can still post failed calls to the loop of a disposed client.
        ThreadPool.UnsafeQueueUserWorkItem(static late => late.RunTurn(), loop, preferLocal: false);
    }

    /// <inheritdoc/>
    public void DueChanged(Loop loop)
    {
        // Wake the thread only if a timer is due before the thread would wake anyway. An occasional needless wake-up costs less than waking
        // the thread for each request's timer.
        if (loop.NextDueUs < Volatile.Read(ref _sleepsUntilUs))
        {
            lock (_lock)
            {
                Monitor.Pulse(_lock);
            }
        }
    }

    /// <summary>Stops the thread after its current turn, without waiting.</summary>
    public void Stop()
    {
        lock (_lock)
        {
            _isStopping = true;
            Monitor.Pulse(_lock);
        }
    }

    private void Run()
    {
        while (WaitForWork() is { } hasTurn)
        {
            if (hasTurn)
            {
                Loop.RunTurn();
            }
            else
            {
                Loop.Tick();
            }
        }
    }

    /// <summary>Waits for work. Returns true for a turn, false for due timers, and null to stop.</summary>
    private bool? WaitForWork()
    {
        lock (_lock)
        {
            while (true)
            {
                if (_hasTurn)
                {
                    _hasTurn = false;
                    return true;
                }

                if (_isStopping)
                {
                    _hasStopped = true;
                    return null;
                }

                // Publish the sleep time before reading the next due time. Another thread that sets an earlier timer in between then wakes
                // this thread.
                Volatile.Write(ref _sleepsUntilUs, long.MaxValue);
                Interlocked.MemoryBarrier();
                var dueUs = Loop.NextDueUs;
                var remainingUs = dueUs == long.MaxValue ? long.MaxValue : dueUs - ClientPlatform.Current.MonotonicUs;
                if (remainingUs <= 0)
                {
                    return false;
                }

                Volatile.Write(ref _sleepsUntilUs, dueUs);
                Monitor.Wait(
                    _lock,
                    remainingUs == long.MaxValue ? Timeout.Infinite : (int)Math.Min((remainingUs / 1000) + 1, int.MaxValue)
                );
            }
        }
    }
}
