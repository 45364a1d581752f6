using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Broker.Config;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Metrics;
using Barnabas.Broker.Metrics.Prometheus;

namespace Barnabas.Broker.Http;

/// <summary>
/// Health and metrics of a node over HTTP. Open before the logs are, so that a long recovery is not taken for a dead process. Used by
/// whoever starts and stops the node; pages are made on any thread.
/// </summary>
internal sealed class NodeHttp : IAsyncDisposable
{
    /// <summary>Far longer than a turn of a loop may take, and shorter than those who ask wait.</summary>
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

    /// <summary>The address with the real port.</summary>
    public IPEndPoint EndPoint => _server.EndPoint;

    /// <summary>Where handlers count what is told by topic.</summary>
    public BrokerTraffic Traffic { get; } = new();

    /// <summary>What is told of changes; to be subscribed to the metadata.</summary>
    public PartitionChanges Changes { get; }

    /// <summary>Listens where the configuration says; null where it says nothing.</summary>
    /// <exception cref="StartupException">The address cannot be listened on.</exception>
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

    /// <summary>The node has started.</summary>
    /// <param name="metrics">Disposed with this.</param>
    /// <param name="problem">Why the node does not serve clients now; null when it does. Any thread.</param>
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
            : HttpAnswer.Of(503, "the broker starts"),
        _ => null,
    };

    private HttpAnswer Ready()
    {
        var problem = Volatile.Read(ref _problem) is { } ask ? ask() : "the broker starts";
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
            return HttpAnswer.Of(503, $"a loop has not moved for {TurnTimeMax.TotalSeconds} s");
        }
    }

    private static Task TurnOf(Loop loop)
    {
        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        loop.Post(new ActionTask(turn.SetResult));
        return turn.Task;
    }
}
