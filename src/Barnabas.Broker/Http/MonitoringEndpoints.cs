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
internal sealed class MonitoringEndpoints : IAsyncDisposable
{
    /// <summary>
    /// How long the liveness check waits for the loops: much longer than any turn, and shorter than the timeout of a typical probe.
    /// </summary>
    private static readonly TimeSpan LivenessTimeout = TimeSpan.FromSeconds(5);

    private readonly Loop[] _loops;
    private readonly HttpServer _server;
    private Func<string?>? _getNotReadyReason;
    private Func<Task<string?>>? _getNotSyncedReason;
    private MetricsPage? _metrics;

    private MonitoringEndpoints(IPEndPoint endPoint, Loop[] loops, PartitionChanges changes, OperatorLog log)
    {
        _loops = loops;
        Changes = changes;
        _server = new HttpServer(endPoint, RouteAsync, (message, exception) => log.Error("http", message, exception));
    }

    /// <summary>The bound address, with the actual port.</summary>
    public IPEndPoint EndPoint => _server.EndPoint;

    /// <summary>Counts partition changes. The caller subscribes it to the metadata.</summary>
    public PartitionChanges Changes { get; }

    /// <summary>Listens on <c>barnabas.http.listen</c>. Returns null if that key is not set.</summary>
    /// <exception cref="StartupException">The address cannot be bound.</exception>
    public static MonitoringEndpoints? Open(BrokerConfig config, Loop[] loops, PartitionChanges changes, OperatorLog log)
    {
        if (config.HttpListen is not { } endPoint)
        {
            return null;
        }

        try
        {
            return new MonitoringEndpoints(endPoint, loops, changes, log);
        }
        catch (IOException exception)
        {
            throw new StartupException($"{exception.Message}; choose another address with barnabas.http.listen", exception);
        }
    }

    /// <summary>Enables the readiness and metrics endpoints once the node has started.</summary>
    /// <param name="metrics">The metrics page, which this object disposes.</param>
    /// <param name="getNotReadyReason">Returns why the node is not ready, or null if it is. Called on any thread.</param>
    /// <param name="getNotSyncedReason">Returns why the node is not in sync, or null if it is. Called on any thread.</param>
    public void OnStarted(MetricsPage metrics, Func<string?> getNotReadyReason, Func<Task<string?>> getNotSyncedReason)
    {
        Volatile.Write(ref _getNotSyncedReason, getNotSyncedReason);
        Volatile.Write(ref _metrics, metrics);
        Volatile.Write(ref _getNotReadyReason, getNotReadyReason);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync().ConfigureAwait(false);
        _metrics?.Dispose();
    }

    private async Task<HttpReply?> RouteAsync(string path) =>
        path switch
        {
            "/health/live" => await CheckLivenessAsync().ConfigureAwait(false),
            "/health/ready" => CheckReadiness(),
            "/health/synced" => await CheckSyncAsync().ConfigureAwait(false),
            "/metrics" => Volatile.Read(ref _metrics) is { } metrics
                ? new HttpReply(200, PrometheusText.ContentType, metrics.WriteAsync())
                : HttpReply.FromText(503, "the broker is starting"),
            _ => null,
        };

    private HttpReply CheckReadiness()
    {
        var problem = Volatile.Read(ref _getNotReadyReason) is { } getReason ? getReason() : "the broker is starting";
        return problem is null ? HttpReply.FromText(200, "ready") : HttpReply.FromText(503, problem);
    }

    private async Task<HttpReply> CheckSyncAsync()
    {
        var problem = Volatile.Read(ref _getNotSyncedReason) is { } getReason
            ? await getReason().ConfigureAwait(false)
            : "the node is starting: waiting to reach the quorum, to catch up with the metadata and to open the logs";
        return problem is null ? HttpReply.FromText(200, "synced") : HttpReply.FromText(503, problem);
    }

    private async Task<HttpReply> CheckLivenessAsync()
    {
        try
        {
            await Task.WhenAll(_loops.Select(PingAsync)).WaitAsync(LivenessTimeout).ConfigureAwait(false);
            return HttpReply.FromText(200, "live");
        }
        catch (TimeoutException)
        {
            return HttpReply.FromText(503, $"a network loop has not responded for {LivenessTimeout.TotalSeconds} s");
        }
    }

    private static Task PingAsync(Loop loop)
    {
        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        loop.Post(new ActionTask(turn.SetResult));
        return turn.Task;
    }
}
