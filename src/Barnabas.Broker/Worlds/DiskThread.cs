using Barnabas.Base.Loops;

namespace Barnabas.Broker.Worlds;

/// <summary>
/// A thread for loops of one log directory while its disk is slow, made when it is first needed. It is woken once for all turns that wait. Safe
/// from any thread.
/// </summary>
/// <param name="timers">Ticks the loops.</param>
/// <param name="make">Makes the thread.</param>
internal sealed class DiskThread(ILoopHost timers, Func<IoLoop> make) : ILoopHost, IDisposable
{
    private readonly Lazy<IoLoop> _thread = new(() =>
    {
        var thread = make();
        thread.Start();
        return thread;
    });

    /// <inheritdoc/>
    public void Schedule(Loop loop) => _thread.Value.Post(loop.TurnTask);

    /// <inheritdoc/>
    public void DueChanged(Loop loop) => timers.DueChanged(loop);

    /// <summary>Ends the thread, after what it does. The loops must be idle for good.</summary>
    public void Dispose()
    {
        if (_thread.IsValueCreated)
        {
            _thread.Value.Dispose();
        }
    }
}
