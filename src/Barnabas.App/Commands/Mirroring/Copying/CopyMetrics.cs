using Barnabas.Broker.Metrics.Prometheus;
using Barnabas.Client.Administering.Copying;
using Barnabas.Connect.Runtime;

namespace Barnabas.App.Commands.Mirroring.Copying;

/// <summary>Writes the metrics of one instance of a mirror in copy mode. Stateless.</summary>
internal static class CopyMetrics
{
    private const string Prefix = "barnabas_mirror_copy_";

    public static void Write(PrometheusText text, string name, CopyStatus status)
    {
        text.Begin(Prefix + "state", MetricKind.Gauge, "1 for the current state of this instance, and 0 for the others.");
        foreach (var phase in Enum.GetValues<MirrorPhase>())
        {
            text.Add(MetricLabels.Create(("mirror", name), ("state", CopyReport.GetName(phase))), phase == status.Phase ? 1 : 0);
        }

        Add("records_total", status.Totals.Records, "Records that the target has committed.");
        Add("bytes_total", status.Totals.Bytes, "Bytes of keys, values and headers that the target has committed.");
        Add("looped_records_total", status.Totals.Looped, "Records that were left out because they have already passed the target.");
        Add("commits_total", status.Totals.Commits, "Committed transactions.");
        Add("retries_total", status.Retries, "Failures of a cluster after which the instance tried again.");
        if (status.GroupsSyncedMs is { } syncedMs && status.Phase != MirrorPhase.Standby)
        {
            Add("groups_synced_timestamp_seconds", syncedMs / 1000.0, "When the last complete translation of group offsets began.");
        }

        var topics = status.GetTopics(WallClock.NowMs).ToList();
        AddTopics("topic_failed", topic => topic.Phase == MirrorPhase.Failed ? 1 : 0, "1 if the topic has stopped with an error.");
        AddTopics("lag_records", topic => topic.Lag, "Offsets of the source that are not copied.");
        AddTopics("lag_seconds", topic => topic.BehindMs / 1000.0, "The time since the mirror last had every record of the topic.");

        void Add(string metric, double value, string help)
        {
            text.Begin(Prefix + metric, metric.EndsWith("_total", StringComparison.Ordinal) ? MetricKind.Counter : MetricKind.Gauge, help);
            text.Add(MetricLabels.Create(("mirror", name)), value);
        }

        void AddTopics(string metric, Func<TopicStatus, double?> getValue, string help)
        {
            text.Begin(Prefix + metric, MetricKind.Gauge, help);
            foreach (var topic in topics.Where(topic => getValue(topic) is not null))
            {
                text.Add(MetricLabels.Create(("mirror", name), ("topic", topic.Name)), getValue(topic)!.Value);
            }
        }
    }
}
