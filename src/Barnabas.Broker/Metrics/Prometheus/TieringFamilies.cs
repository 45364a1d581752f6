using Barnabas.Broker.Tiering;
using Barnabas.Cluster.Tiering;
using Barnabas.Log.Tiering;
using Barnabas.Messages;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>The metrics of tiered storage, for each topic and, without a label, for the broker. Stateless.</summary>
internal static class TieringFamilies
{
    private const string Prefix = "kafka_server_brokertopicmetrics_";

    private static readonly MetricFamily<Sample>[] Families =
    [
        .. CreateCounters("remotecopy", TierOperation.Copy, "segment uploads", hasBytes: true),
        .. CreateCounters("remotefetch", TierOperation.Fetch, "loads of remote chunks and indexes", hasBytes: true),
        .. CreateCounters("remotedelete", TierOperation.Delete, "deletions of remote segments", hasBytes: false),
        .. CreateCounters("buildremotelogauxstate", TierOperation.FollowerStart, "follower starts from the tier", hasBytes: false),
        CreateGauge("remotecopylagbytes", status => status.BacklogBytes, "Size of the sealed segments without a remote copy"),
        CreateGauge("remotecopylagsegments", status => status.BacklogSegments, "Number of sealed segments without a remote copy"),
        CreateGauge("remotedeletelagbytes", status => status.ExpiredBytes, "Size of the remote segments that wait for their deletion"),
        CreateGauge("remotedeletelagsegments", status => status.ExpiredSegments, "Number of remote segments that wait for their deletion"),
        CreateGauge("remotelogsizebytes", status => status.RemoteBytes, "Size of the retained remote segments"),
        CreateGauge("remotelogmetadatacount", status => status.RemoteSegments, "Number of retained remote segments"),
        new(
            "barnabas_tier_unuploaded_age_seconds",
            MetricKind.Gauge,
            sample => sample.Led.Aggregate(0.0, (max, status) => Math.Max(max, status?.UnuploadedAgeMs / 1000.0 ?? double.NaN)),
            "Age of the oldest record without a remote copy"
        ),
    ];

    /// <summary>Writes the metrics, if the broker has tiered storage.</summary>
    public static void Write(PrometheusText text, BrokerTiering? tiering, List<PartitionSample> partitions)
    {
        if (tiering is null)
        {
            return;
        }

        var samples = partitions
            .Where(partition => partition.State.Config.RemoteCleanup != RemoteCleanup.None)
            .GroupBy(partition => partition.Replica.Partition.Topic)
            .Select(topic => new Sample(
                topic.Key,
                tiering.Counters,
                [.. topic.Where(each => each.State.IsLeader).Select(each => TierStatus.Describe(each.Replica))]
            ))
            .ToList();
        samples.Insert(0, new("", tiering.Counters, [.. samples.SelectMany(sample => sample.Led)]));
        foreach (var family in Families)
        {
            family.Write(text, samples, sample => sample.Topic == "" ? MetricLabels.None : MetricLabels.Create(("topic", sample.Topic)));
        }

        text.Begin("barnabas_tier_queued_reads", MetricKind.Gauge, "Number of remote reads that wait for a thread or for the quota");
        text.Add(MetricLabels.None, tiering.QueuedReads);
        text.Begin("barnabas_tier_downloaded_bytes_total", MetricKind.Counter, "Bytes of segments and indexes that the store has sent");
        text.Add(MetricLabels.None, tiering.DownloadedBytes);
    }

    private static IEnumerable<MetricFamily<Sample>> CreateCounters(string name, TierOperation operation, string subject, bool hasBytes)
    {
        yield return Create("requests", totals => totals.Requests, $"Number of {subject}");
        yield return Create("errors", totals => totals.Errors, $"Number of failed {subject}");
        if (hasBytes)
        {
            yield return Create("bytes", totals => totals.Bytes, $"Record bytes in successful {subject}");
        }

        MetricFamily<Sample> Create(string unit, Func<TierTotals, long> value, string help) =>
            new($"{Prefix}{name}{unit}_total", MetricKind.Counter, sample => value(sample.Counters.Read(sample.Topic, operation)), help);
    }

    // A sum that lacks a partition is omitted.
    private static MetricFamily<Sample> CreateGauge(string name, Func<DescribeStatisticsResponse.Tiered, double> value, string help) =>
        new(Prefix + name, MetricKind.Gauge, sample => sample.Led.Sum(status => status is null ? double.NaN : value(status)), help);

    private sealed record Sample(string Topic, TieringCounters Counters, DescribeStatisticsResponse.Tiered?[] Led);
}
