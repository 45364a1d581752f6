namespace Barnabas.Broker.Platform;

/// <summary>A thread that runs loops without polling sockets; socket events are posted to it. It works on every platform.</summary>
public sealed class PortableIoLoop(string name) : IoLoop(name)
{
    private readonly AutoResetEvent _signal = new(false);

    /// <inheritdoc/>
    protected override void Wait(int timeoutMs)
    {
        if (timeoutMs != 0)
        {
            _signal.WaitOne(timeoutMs);
        }
    }

    /// <inheritdoc/>
    protected override void Signal() => _signal.Set();

    /// <inheritdoc/>
    protected override void Close() => _signal.Dispose();
}
