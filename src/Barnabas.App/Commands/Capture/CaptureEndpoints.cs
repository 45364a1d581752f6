using Barnabas.Broker.Http;
using Barnabas.Broker.Metrics.Prometheus;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Pipeline;

namespace Barnabas.App.Commands.Capture;

/// <summary>Serves <c>/health</c> and <c>/metrics</c> for one instance of a capture. Stateless.</summary>
internal static class CaptureEndpoints
{
    private const string Prefix = "barnabas_capture_";

    /// <summary>Listens on <c>http.listen</c>. Returns null if that key is not set.</summary>
    /// <exception cref="IOException">The address cannot be bound.</exception>
    public static HttpServer? Open(CaptureSettings settings, Func<CaptureStatus> getStatus, Action<string> warn)
    {
        try
        {
            return settings.HttpListen is not { } endPoint ? null : new HttpServer(
                endPoint, path => Task.FromResult(Route(path, settings.Name, getStatus())),
                (message, failure) => warn($"{message}: {failure.Message}"));
        }
        catch (IOException failure)
        {
            throw new IOException($"{failure.Message}; choose another address with http.listen", failure);
        }
    }

    // The port has no authentication, so the responses omit error messages, which can quote a row's key.
    private static HttpReply? Route(string path, string name, CaptureStatus status) => path switch
    {
        "/health" => HttpReply.FromText(
            status.Phase is CapturePhase.Streaming or CapturePhase.Snapshot or CapturePhase.Standby ? 200 : 503,
            CaptureStatusPrinter.GetName(status.Phase)),
        "/metrics" => new HttpReply(200, PrometheusText.ContentType, new[] { WriteMetrics(name, status) }.ToAsyncEnumerable()),
        _ => null,
    };

    private static ReadOnlyMemory<byte> WriteMetrics(string name, CaptureStatus status)
    {
        using var text = new PrometheusText();
        text.Begin(Prefix + "state", MetricKind.Gauge, "1 for the current state of this instance, and 0 for the others.");
        foreach (var phase in Enum.GetValues<CapturePhase>())
        {
            text.Add(MetricLabels.Create(("capture", name), ("state", CaptureStatusPrinter.GetName(phase))), phase == status.Phase ? 1 : 0);
        }

        var totals = status.Totals;
        Add("changes_total", totals.Changes, "Streamed changes that Kafka has committed.");
        Add("snapshot_rows_total", totals.SnapshotRows, "Snapshot rows that Kafka has committed.");
        Add("bytes_total", totals.Bytes, "Bytes of keys, values and headers that Kafka has committed.");
        Add("commits_total", status.Commits, "Committed Kafka transactions.");
        Add("retries_total", status.Retries, "Failures of the database or of Kafka after which the instance connected again.");
        Add("oversized_rows_total", totals.Oversized, "Rows that were reduced to their key.");
        Add("unavailable_values_total", totals.UnavailableValues, "TOAST values that were replaced by a placeholder.");

        // An instance that is not publishing would report outdated values.
        if (status.Phase is CapturePhase.Streaming or CapturePhase.Snapshot)
        {
            Add("lag_seconds", status.LagMs / 1000.0, "The time from the database's commit to Kafka's for the latest change.");
            Add("snapshot_tables_pending", status.Snapshot.TablesPending, "Tables whose snapshot is not complete.");
            if (status.RetainedBytes is { } retained)
            {
                Add("retained_wal_bytes", retained, "Bytes of WAL that the replication slot retains.");
            }
        }

        return text.Written.ToArray();

        void Add(string metric, double value, string help)
        {
            text.Begin(Prefix + metric, metric.EndsWith("_total", StringComparison.Ordinal) ? MetricKind.Counter : MetricKind.Gauge, help);
            text.Add(MetricLabels.Create(("capture", name)), value);
        }
    }
}
