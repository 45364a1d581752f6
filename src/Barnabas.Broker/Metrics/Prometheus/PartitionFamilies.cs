using System.Globalization;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>The state of a partition at the time of a scrape. Immutable.</summary>
/// <param name="Labels">The topic and partition labels.</param>
/// <param name="Replica">The local replica.</param>
/// <param name="State">The replica's state from the metadata.</param>
/// <param name="View">The view of the log.</param>
/// <param name="Image">The partition in the latest metadata.</param>
internal sealed record PartitionSample(MetricLabels Labels, Replica Replica, ReplicaState State, LogView View, PartitionImage Image)
{
    public int PreferredLeader => Image.Replicas[0];

    /// <summary>As in Kafka, the replicas that a reassignment is adding do not count.</summary>
    public bool IsUnderReplicated => Image.Isr.Length < Image.Replicas.Length - Image.AddingReplicas.Length;

    public bool IsUnderMinIsr => State.Isr.Length < State.Config.MinInsyncReplicas;

    public bool IsAtMinIsr => State.Isr.Length == State.Config.MinInsyncReplicas;

    /// <summary>Samples all open partitions on this node, in order, from the state that their owners have published.</summary>
    public static List<PartitionSample> All(ReplicaTable replicas, TopicsImage topics)
    {
        var samples = new List<PartitionSample>();
        foreach (var replica in replicas.Snapshot())
        {
            var number = replica.Partition.Partition;
            if (replica.Failure is null && topics.Find(replica.TopicId)?.Find(number) is { } partition)
            {
                var labels = MetricLabels.Create(
                    ("topic", replica.Partition.Topic),
                    ("partition", number.ToString(CultureInfo.InvariantCulture))
                );
                samples.Add(new PartitionSample(labels, replica, replica.State, replica.View, partition));
            }
        }

        return samples;
    }
}

/// <summary>The per-partition metrics. Stateless.</summary>
internal static class PartitionFamilies
{
    /// <summary>The metrics that every replica reports.</summary>
    public static readonly MetricFamily<PartitionSample>[] ReplicaMetrics =
    [
        new("kafka_log_log_size", MetricKind.Gauge, p => p.View.SizeBytes, "Size of the partition on this broker's disk, in bytes"),
    ];

    /// <summary>The metrics that only the leader reports, so that sums across brokers are correct.</summary>
    public static readonly MetricFamily<PartitionSample>[] LeaderMetrics =
    [
        new("kafka_cluster_partition_replicascount", MetricKind.Gauge, p => p.State.ReplicaCount, "Number of replicas of the partition"),
        new(
            "kafka_cluster_partition_underreplicated",
            MetricKind.Gauge,
            p => p.IsUnderReplicated ? 1 : 0,
            "1 if any replica is outside the ISR"
        ),
        new(
            "kafka_cluster_partition_underminisr",
            MetricKind.Gauge,
            p => p.IsUnderMinIsr ? 1 : 0,
            "1 if the ISR is smaller than min.insync.replicas"
        ),
        new(
            "kafka_cluster_partition_atminisr",
            MetricKind.Gauge,
            p => p.IsAtMinIsr ? 1 : 0,
            "1 if the ISR size equals min.insync.replicas"
        ),
        new("kafka_topic_partition_current_offset", MetricKind.Gauge, p => p.View.HighWatermark, "High watermark of the partition"),
        new("kafka_topic_partition_oldest_offset", MetricKind.Gauge, p => p.View.LogStartOffset, "Log start offset of the partition"),
        new("kafka_topic_partition_leader", MetricKind.Gauge, p => p.State.LeaderId, "Node ID of the leader"),
        new(
            "kafka_topic_partition_leader_is_preferred",
            MetricKind.Gauge,
            p => p.State.LeaderId == p.PreferredLeader ? 1 : 0,
            "1 if the preferred replica is the leader"
        ),
        new("kafka_topic_partition_replicas", MetricKind.Gauge, p => p.State.ReplicaCount, "Number of replicas of the partition"),
        new("kafka_topic_partition_in_sync_replica", MetricKind.Gauge, p => p.State.Isr.Length, "Number of in-sync replicas"),
        new(
            "kafka_topic_partition_under_replicated_partition",
            MetricKind.Gauge,
            p => p.IsUnderReplicated ? 1 : 0,
            "1 if any replica is outside the ISR"
        ),
    ];
}
