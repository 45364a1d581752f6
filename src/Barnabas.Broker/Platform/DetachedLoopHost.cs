using Barnabas.Base;
using Barnabas.Base.Loops;

namespace Barnabas.Broker.Platform;

/// <summary>
/// Gives each turn its own thread, so that a mount or a server that hangs blocks no other work and only briefly delays the shutdown.
/// Starting a thread waits until it runs, which an I/O loop must not do, so the threads themselves keep a spare one. Thread-safe.
/// </summary>
internal sealed class DetachedLoopHost : ILoopHost, IDisposable
{
    /// <summary>The threads that stay without work.</summary>
    public const int MaxIdleThreads = 8;

    private readonly Queue<Loop> _queue = new();

    // This includes the threads that are starting.
    private int _idleThreads = 1;
    private int _unfinishedTurns;
    private bool _isDisposed;

    /// <summary>Starts the first thread.</summary>
    public DetachedLoopHost() => StartThread();

    /// <inheritdoc/>
    public void Schedule(Loop loop)
    {
        lock (_queue)
        {
            _queue.Enqueue(loop);
            _unfinishedTurns++;
            Monitor.Pulse(_queue);
        }
    }

    /// <inheritdoc/>
    public void DueChanged(Loop loop) => Check.That(loop.NextDueUs == long.MaxValue);

    /// <summary>Lets the threads end after the scheduled turns, without waiting for them.</summary>
    public void Dispose()
    {
        lock (_queue)
        {
            _isDisposed = true;
            Monitor.PulseAll(_queue);
        }
    }

    /// <summary>Waits until the scheduled turns have ended. Returns false if that takes longer than the timeout.</summary>
    public bool WaitUntilIdle(TimeSpan timeout) => SpinWait.SpinUntil(() => Volatile.Read(ref _unfinishedTurns) == 0, timeout);

    private void StartThread() => new Thread(RunThread) { Name = "tier-worker", IsBackground = true }.Start();

    private void RunThread()
    {
        while (Take() is var (loop, wasLastIdle))
        {
            if (wasLastIdle)
            {
                StartThread();
            }

            loop.RunTurn();
            GcTrigger.CollectIfDue();
            lock (_queue)
            {
                _idleThreads++;
                _unfinishedTurns--;
            }
        }
    }

    // Returns null if the thread should end. The last idle thread leaves its place in the count to the one that it must start.
    private (Loop Loop, bool WasLastIdle)? Take()
    {
        lock (_queue)
        {
            while (_queue.Count == 0)
            {
                if (_isDisposed || _idleThreads > MaxIdleThreads)
                {
                    _idleThreads--;
                    return null;
                }

                Monitor.Wait(_queue);
            }

            var wasLastIdle = _idleThreads == 1;
            _idleThreads -= wasLastIdle ? 0 : 1;
            return (_queue.Dequeue(), wasLastIdle);
        }
    }
}
