using System.Net;
using Barnabas.Broker.Config;
using Barnabas.Broker.Logging;

namespace Barnabas.App.Start;

/// <summary>Starts a broker and returns when it answers.</summary>
internal delegate StartedBroker StartBroker(BrokerConfig config, OperatorLog log);

/// <summary>A broker that answers, or several that were started together.</summary>
/// <param name="Clients">The addresses that clients are to be told, with the ports that were bound; empty for a controller alone.</param>
/// <param name="StopAsync">Shuts it down cleanly: finishes what is in flight, flushes, says on disk that it was clean.</param>
/// <param name="Failed">Completes when the broker cannot go on by itself, with the fault.</param>
internal sealed record StartedBroker(IReadOnlyList<HostAndPort> Clients, Func<Task> StopAsync, Task<Exception> Failed)
{
    /// <summary>Has others lead what this broker leads, which serves until then.</summary>
    public Func<Task> LeaveAsync { get; init; } = static () => Task.CompletedTask;

    /// <summary>Where a controller alone is reached; empty for a broker.</summary>
    public IReadOnlyList<HostAndPort> Controllers { get; init; } = [];

    /// <summary>Where health and metrics are served over HTTP; empty for nowhere.</summary>
    public IReadOnlyList<IPEndPoint> Http { get; init; } = [];

    /// <summary>How many nodes they are.</summary>
    public int Nodes { get; init; } = 1;
}
