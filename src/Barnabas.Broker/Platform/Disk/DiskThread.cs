using Barnabas.Base.Loops;

namespace Barnabas.Broker.Platform.Disk;

/// <summary>
/// A thread for loops that may block on a slow disk. It starts on first use, and one wake-up serves all queued turns. Thread-safe.
/// </summary>
/// <param name="timers">The host that runs the loops' timers.</param>
/// <param name="thread">The unstarted thread. Its file descriptors are already open, because the process may have none left when it is
/// needed.</param>
internal sealed class DiskThread(ILoopHost timers, IoLoop thread) : ILoopHost, IDisposable
{
    private int _isStarted;

    /// <inheritdoc/>
    public void Schedule(Loop loop)
    {
        thread.Post(loop.TurnTask);
        if (Interlocked.Exchange(ref _isStarted, 1) == 0)
        {
            thread.Start();
        }
    }

    /// <inheritdoc/>
    public void DueChanged(Loop loop) => timers.DueChanged(loop);

    /// <summary>Stops the thread after its current work. The loops must be permanently idle.</summary>
    public void Dispose()
    {
        Volatile.Write(ref _isStarted, 1);
        thread.Dispose();
    }
}
