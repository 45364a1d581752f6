using System.Globalization;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Mirroring;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>The metrics of mirror topics' partitions, which only their leaders report. An unknown value has no sample. Stateless.</summary>
internal static class MirrorFamilies
{
    /// <summary>Writes the metrics, if this broker leads a partition of a mirror topic that is not promoted.</summary>
    public static void Write(PrometheusText text, List<PartitionSample> led, IClock clock)
    {
        var samples = new List<Sample>();
        foreach (var partition in led)
        {
            if (partition.State.Config.Mirror is { IsReadOnly: true } settings && partition.Replica.Mirror?.Progress is { } progress)
            {
                var labels = MetricLabels.Create(
                    ("mirror", settings.Mirror),
                    ("topic", partition.Replica.Partition.Topic),
                    ("partition", partition.Replica.Partition.Partition.ToString(CultureInfo.InvariantCulture))
                );
                samples.Add(
                    new Sample(
                        labels,
                        progress,
                        progress.GetLag(partition.View),
                        progress.GetBehindMs(partition.View, clock.MonotonicUs, clock.WallMs),
                        settings.State == MirrorState.Failed || progress.Failure is not null
                    )
                );
            }
        }

        if (samples.Count == 0)
        {
            return;
        }

        MetricFamily<Sample>[] families =
        [
            new("barnabas_mirror_failed", MetricKind.Gauge, p => p.IsFailed ? 1 : 0, "1 if the partition cannot be mirrored any further"),
            new(
                "barnabas_mirror_retrying",
                MetricKind.Gauge,
                p => p.Progress.Error is null ? 0 : 1,
                "1 if the last fetch or append failed"
            ),
            new(
                "barnabas_mirror_bytes_total",
                MetricKind.Counter,
                p => p.Progress.Bytes,
                "Size of the batches that this leader has mirrored"
            ),
        ];
        Array.ForEach(families, family => family.Write(text, samples, sample => sample.Labels));
        new MetricFamily<Sample>(
            "barnabas_mirror_lag_records",
            MetricKind.Gauge,
            p => p.Lag,
            "Number of offsets between the local and the source's high watermark"
        ).Write(text, samples.Where(sample => sample.Lag >= 0), sample => sample.Labels);
        new MetricFamily<Sample>(
            "barnabas_mirror_lag_seconds",
            MetricKind.Gauge,
            p => p.BehindMs / 1000.0,
            "Time since the partition last had all of the source's records"
        ).Write(text, samples.Where(sample => sample.BehindMs >= 0), sample => sample.Labels);
    }

    private sealed record Sample(MetricLabels Labels, MirrorProgress Progress, long Lag, long BehindMs, bool IsFailed);
}
