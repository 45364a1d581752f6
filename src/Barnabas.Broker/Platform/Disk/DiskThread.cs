using Barnabas.Base.Loops;

namespace Barnabas.Broker.Platform.Disk;

/// <summary>
/// A thread for loops that may wait long for a disk, started when it is first needed. It is woken once for all turns that wait. Safe from any thread.
/// </summary>
/// <param name="timers">Ticks the loops.</param>
/// <param name="thread">Not started. It has its descriptors already: when it is needed, the process may have none left.</param>
internal sealed class DiskThread(ILoopHost timers, IoLoop thread) : ILoopHost, IDisposable
{
    private int _isBegun;

    /// <inheritdoc/>
    public void Schedule(Loop loop)
    {
        thread.Post(loop.TurnTask);
        if (Interlocked.Exchange(ref _isBegun, 1) == 0)
        {
            thread.Start();
        }
    }

    /// <inheritdoc/>
    public void DueChanged(Loop loop) => timers.DueChanged(loop);

    /// <summary>Ends the thread, after what it does. The loops must be idle for good.</summary>
    public void Dispose()
    {
        Volatile.Write(ref _isBegun, 1);
        thread.Dispose();
    }
}
