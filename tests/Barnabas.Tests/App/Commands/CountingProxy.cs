using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands;

/// <summary>Forwards the connections of clients to a listener, and passes their frames to a counter. Thread-safe.</summary>
internal sealed class CountingProxy : IDisposable
{
    private readonly Proxy _proxy = new();

    public CountingProxy(RequestCounter counter)
    {
        _proxy.OnRequest = frame =>
        {
            counter.OnRequest(TargetPort, frame);
            return ProxyAction.Forward;
        };
        _proxy.OnResponse = (api, frame) =>
        {
            counter.OnResponse(TargetPort, (ApiKey)api, frame);
            return ProxyAction.Forward;
        };
        _proxy.Start(TargetPort);
    }

    public int Port => _proxy.Port;

    /// <summary>The port on which the broker must listen.</summary>
    public int TargetPort { get; } = Ports.Take();

    public void Dispose() => _proxy.Dispose();
}
