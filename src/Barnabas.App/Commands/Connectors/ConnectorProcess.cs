using System.Net;
using Barnabas.App.ClientConfig;
using Barnabas.Broker.Http;
using Barnabas.Broker.Metrics.Prometheus;
using Barnabas.Broker.Platform;
using Barnabas.Connect;

namespace Barnabas.App.Commands.Connectors;

/// <summary>Runs one instance of a capture or a mirror in the foreground, with its HTTP endpoints. Immutable.</summary>
internal sealed class ConnectorProcess(ConnectorKind kind, ConnectorOutput output)
{
    /// <summary>The time after a signal at which the process exits. An instance normally abandons its last commit much earlier.</summary>
    public static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(25);

    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>The sentence of the first message that names both sides.</summary>
    public required string Description { get; init; }

    /// <summary>The bootstrap servers of each cluster, and the key that sets them.</summary>
    public required (string Brokers, string Key)[] Clusters { get; init; }

    /// <summary>The address of <c>/health</c> and <c>/metrics</c>, or null.</summary>
    public required IPEndPoint? HttpListen { get; init; }

    /// <summary>Returns the state. The port has no authentication, so the state has no error message, which could quote data.</summary>
    public required Func<(bool IsHealthy, string State)> GetHealth { get; init; }

    public required Action<PrometheusText> WriteMetrics { get; init; }

    /// <summary>The warnings about the settings.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>Called several times a second while the instance runs.</summary>
    public Action? OnTick { get; init; }

    /// <exception cref="IOException">The HTTP address cannot be bound.</exception>
    public async Task RunAsync(Func<CancellationToken, Task> run, CancellationToken cancellationToken)
    {
        var http = Listen();
        try
        {
            output.Inform($"Starting. {Description}" + (http is null ? "" : $" /health and /metrics are at http://{http.EndPoint}."));
            foreach (var warning in Warnings)
            {
                output.Warn(warning);
            }

            GcTrigger.Start();
            var running = Task.Run(() => run(cancellationToken), CancellationToken.None);
            Task[] probes = [.. Clusters.Select(cluster => WarnIfUnreachableAsync(cluster.Brokers, cluster.Key, cancellationToken))];
            using var ticks = new PeriodicTimer(TickInterval);
            while (!running.IsCompleted && await ticks.WaitForNextTickAsync(CancellationToken.None).ConfigureAwait(false))
            {
                GcTrigger.CollectIfDue();
                OnTick?.Invoke();
            }

            await Task.WhenAll([running, .. probes]).ConfigureAwait(false);
        }
        finally
        {
            if (http is not null)
            {
                await http.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    private HttpServer? Listen()
    {
        try
        {
            return HttpListen is null
                ? null
                : new HttpServer(
                    HttpListen,
                    path => Task.FromResult(Route(path)),
                    (message, failure) => output.Warn($"{message}: {failure.Message}")
                );
        }
        catch (IOException failure)
        {
            throw new IOException($"{failure.Message}; choose another address with http.listen", failure);
        }
    }

    private HttpReply? Route(string path)
    {
        if (path == "/metrics")
        {
            using var text = new PrometheusText();
            WriteMetrics(text);
            return new HttpReply(
                200,
                PrometheusText.ContentType,
                new ReadOnlyMemory<byte>[] { text.Written.ToArray() }.ToAsyncEnumerable()
            );
        }

        return path == "/health" && GetHealth() is var (isHealthy, state) ? HttpReply.FromText(isHealthy ? 200 : 503, state) : null;
    }

    // The instance would report a wrong address only after its first call has timed out.
    private async Task WarnIfUnreachableAsync(string brokers, string key, CancellationToken cancellationToken)
    {
        try
        {
            await Reachability.CheckAsync(brokers, key, cancellationToken).ConfigureAwait(false);
        }
        catch (IOException unreachable)
        {
            output.Warn($"{unreachable.Message}. The {kind.Noun} retries until it succeeds.");
        }
        catch (OperationCanceledException)
        {
            // The process was interrupted during the check.
        }
    }
}
