using Barnabas.Broker.Metrics.Prometheus;
using Barnabas.Connect.Capture.Pipeline;

namespace Barnabas.App.Commands.Capture;

/// <summary>Writes the metrics of one instance of a capture. Stateless.</summary>
internal static class CaptureMetrics
{
    private const string Prefix = "barnabas_capture_";

    public static void Write(PrometheusText text, string name, CaptureStatus status)
    {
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

        void Add(string metric, double value, string help)
        {
            text.Begin(Prefix + metric, metric.EndsWith("_total", StringComparison.Ordinal) ? MetricKind.Counter : MetricKind.Gauge, help);
            text.Add(MetricLabels.Create(("capture", name)), value);
        }
    }
}
