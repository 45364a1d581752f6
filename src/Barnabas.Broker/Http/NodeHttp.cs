using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Metrics;
using Barnabas.Broker.Metrics.Prometheus;

namespace Barnabas.Broker.Http;

/// <summary>
/// Serves a node's health and metrics endpoints. It opens before the logs, so that a long recovery is not mistaken for a dead process.
/// Owned by the caller that starts and stops the node; responses are generated on any thread.
/// </summary>
internal sealed class NodeHttp : IAsyncDisposable
{
    /// <summary>Much longer than any turn of a loop, and shorter than the timeout of a typical probe.</summary>
    private static readonly TimeSpan TurnTimeMax = TimeSpan.FromSeconds(5);

    private readonly Loop[] _loops;
    private readonly HttpServer _server;
    private Func<string?>? _problem;
    private MetricsPage? _metrics;

    private NodeHttp(IPEndPoint at, Loop[] loops, int nodeId, OperatorLog log)
    {
        _loops = loops;
        Changes = new PartitionChanges(nodeId);
        _server = new HttpServer(at, FindAsync, (what, fault) => log.Error("http", what, fault));
    }

    /// <summary>The bound address, with the actual port.</summary>
    public IPEndPoint EndPoint => _server.EndPoint;

    /// <summary>The per-topic traffic counters that handlers update.</summary>
    public BrokerTraffic Traffic { get; } = new();

    /// <summary>Counts partition changes. The caller subscribes it to the metadata.</summary>
    public PartitionChanges Changes { get; }

    /// <summary>Listens on <c>barnabas.http.listen</c>. Returns null if that key is not set.</summary>
    /// <exception cref="StartupException">The address cannot be bound.</exception>
    public static NodeHttp? Open(BrokerConfig config, Loop[] loops, OperatorLog log)
    {
        if (config.HttpListen is not { } at)
        {
            return null;
        }

        try
        {
            return new NodeHttp(at, loops, config.NodeId, log);
        }
        catch (IOException fault)
        {
            throw new StartupException($"{fault.Message}; choose another address with barnabas.http.listen", fault);
        }
    }

    /// <summary>Enables the readiness and metrics endpoints once the node has started.</summary>
    /// <param name="metrics">The metrics page, which this object disposes.</param>
    /// <param name="problem">Returns why the node is not ready, or null if it is. Called on any thread.</param>
    public void Started(MetricsPage metrics, Func<string?> problem)
    {
        Volatile.Write(ref _metrics, metrics);
        Volatile.Write(ref _problem, problem);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync().ConfigureAwait(false);
        _metrics?.Dispose();
    }

    private async Task<HttpAnswer?> FindAsync(string path) => path switch
    {
        "/health/live" => await LiveAsync().ConfigureAwait(false),
        "/health/ready" => Ready(),
        "/metrics" => Volatile.Read(ref _metrics) is { } metrics
            ? new HttpAnswer(200, PrometheusText.ContentType, metrics.WriteAsync())
            : HttpAnswer.Of(503, "the broker is starting"),
        _ => null,
    };

    private HttpAnswer Ready()
    {
        var problem = Volatile.Read(ref _problem) is { } ask ? ask() : "the broker is starting";
        return problem is null ? HttpAnswer.Of(200, "ready") : HttpAnswer.Of(503, problem);
    }

    private async Task<HttpAnswer> LiveAsync()
    {
        try
        {
            await Task.WhenAll(_loops.Select(TurnOf)).WaitAsync(TurnTimeMax).ConfigureAwait(false);
            return HttpAnswer.Of(200, "live");
        }
        catch (TimeoutException)
        {
            return HttpAnswer.Of(503, $"a network loop has not responded for {TurnTimeMax.TotalSeconds} s");
        }
    }

    private static Task TurnOf(Loop loop)
    {
        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        loop.Post(new ActionTask(turn.SetResult));
        return turn.Task;
    }
}
