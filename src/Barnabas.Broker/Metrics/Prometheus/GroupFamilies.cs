namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>The consumer group metrics, under the names used by kafka_exporter and kafka-lag-exporter. Stateless.</summary>
internal static class GroupFamilies
{
    private const string Behind = "Consumer lag, in records", Age = "Age of the oldest unconsumed record, in seconds";

    private static readonly MetricFamily<GroupSample>[] OfPartitions =
    [
        Gauge("kafka_consumergroup_current_offset", g => g.Offset, "Committed offset"),
        Gauge("kafka_consumergroup_lag", g => g.Lag, Behind),
    ];

    private static readonly MetricFamily<GroupSample>[] OfTopics =
    [
        Gauge("kafka_consumergroup_current_offset_sum", g => g.Offset, "Sum of the committed offsets of the topic's partitions"),
        Gauge("kafka_consumergroup_lag_sum", g => g.Lag, Behind),
    ];

    private static readonly MetricFamily<GroupSample>[] OfPartitionsOtherwise =
    [
        Gauge("kafka_consumergroup_group_offset", g => g.Offset, "Committed offset"),
        Gauge("kafka_consumergroup_group_lag", g => g.Lag, Behind),
        Gauge("kafka_consumergroup_group_lag_seconds", g => g.LagSeconds, Age),
    ];

    private static readonly MetricFamily<GroupSample>[] OfTopicsOtherwise =
    [
        Gauge("kafka_consumergroup_group_topic_sum_lag", g => g.Lag, Behind),
    ];

    private static readonly MetricFamily<GroupSample>[] OfGroupsOtherwise =
    [
        Gauge("kafka_consumergroup_group_sum_lag", g => g.Lag, Behind),
        Gauge("kafka_consumergroup_group_max_lag", g => g.LagMax, "Maximum lag of any partition, in records"),
        Gauge("kafka_consumergroup_group_max_lag_seconds", g => g.LagSeconds, Age),
    ];

    /// <summary>Returns one writer per metric family, so that the caller can flush between families.</summary>
    public static IEnumerable<Action<PrometheusText>> Of(GroupSamples groups) =>
    [
        text => new MetricFamily<(MetricLabels Labels, int Count)>(
            "kafka_consumergroup_members", MetricKind.Gauge, m => m.Count, "Number of members in the group").Write(text, groups.Members, m => m.Labels),
        .. Writers(OfPartitions, groups.OfPartitions, g => g.Labels),
        .. Writers(OfTopics, groups.OfTopics, g => g.Labels),
        .. Writers(OfPartitionsOtherwise, groups.OfPartitions, g => g.OtherLabels),
        .. Writers(OfTopicsOtherwise, groups.OfTopics, g => g.OtherLabels),
        .. Writers(OfGroupsOtherwise, groups.OfGroups, g => g.OtherLabels),
    ];

    private static IEnumerable<Action<PrometheusText>> Writers(
        MetricFamily<GroupSample>[] families, IReadOnlyList<GroupSample> samples, Func<GroupSample, MetricLabels> labelsOf) =>
        families.Select(family => new Action<PrometheusText>(text => family.Write(text, samples, labelsOf)));

    private static MetricFamily<GroupSample> Gauge(string name, Func<GroupSample, double> value, string help) =>
        new(name, MetricKind.Gauge, value, help);
}
