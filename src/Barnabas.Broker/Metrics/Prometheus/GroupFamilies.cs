namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>The consumer group metrics, under the names used by kafka_exporter and kafka-lag-exporter. Stateless.</summary>
internal static class GroupFamilies
{
    private const string LagHelp = "Consumer lag, in records",
        AgeHelp = "Age of the oldest unconsumed record, in seconds";

    private static readonly MetricFamily<GroupSample>[] PartitionFamilies =
    [
        Gauge("kafka_consumergroup_current_offset", g => g.Offset, "Committed offset"),
        Gauge("kafka_consumergroup_lag", g => g.Lag, LagHelp),
    ];

    private static readonly MetricFamily<GroupSample>[] TopicFamilies =
    [
        Gauge("kafka_consumergroup_current_offset_sum", g => g.Offset, "Sum of the committed offsets of the topic's partitions"),
        Gauge("kafka_consumergroup_lag_sum", g => g.Lag, LagHelp),
    ];

    private static readonly MetricFamily<GroupSample>[] LagExporterPartitionFamilies =
    [
        Gauge("kafka_consumergroup_group_offset", g => g.Offset, "Committed offset"),
        Gauge("kafka_consumergroup_group_lag", g => g.Lag, LagHelp),
        Gauge("kafka_consumergroup_group_lag_seconds", g => g.LagSeconds, AgeHelp),
    ];

    private static readonly MetricFamily<GroupSample>[] LagExporterTopicFamilies =
    [
        Gauge("kafka_consumergroup_group_topic_sum_lag", g => g.Lag, LagHelp),
    ];

    private static readonly MetricFamily<GroupSample>[] LagExporterGroupFamilies =
    [
        Gauge("kafka_consumergroup_group_sum_lag", g => g.Lag, LagHelp),
        Gauge("kafka_consumergroup_group_max_lag", g => g.MaxLag, "Maximum lag of any partition, in records"),
        Gauge("kafka_consumergroup_group_max_lag_seconds", g => g.LagSeconds, AgeHelp),
    ];

    /// <summary>Returns one writer per metric family, so that the caller can flush between families.</summary>
    public static IEnumerable<Action<PrometheusText>> GetWriters(GroupSamples groups) =>
        [
            CountWriter("kafka_consumergroup_members", groups.Members, "Number of members in the group"),
            CountWriter("barnabas_group_unknown_lag_partitions", groups.Omitted, "Number of partitions that the lag of the group omits"),
            CountWriter("barnabas_groups", groups.States, "Number of groups of a type in a state"),
            .. Writers(PartitionFamilies, groups.Partitions, g => g.Labels),
            .. Writers(TopicFamilies, groups.Topics, g => g.Labels),
            .. Writers(LagExporterPartitionFamilies, groups.Partitions, g => g.LagExporterLabels),
            .. Writers(LagExporterTopicFamilies, groups.Topics, g => g.LagExporterLabels),
            .. Writers(LagExporterGroupFamilies, groups.Groups, g => g.LagExporterLabels),
        ];

    private static Action<PrometheusText> CountWriter(string name, IReadOnlyList<(MetricLabels Labels, int Count)> counts, string help) =>
        text =>
            new MetricFamily<(MetricLabels Labels, int Count)>(name, MetricKind.Gauge, each => each.Count, help).Write(text, counts, each =>
                each.Labels
            );

    private static IEnumerable<Action<PrometheusText>> Writers(
        MetricFamily<GroupSample>[] families,
        IReadOnlyList<GroupSample> samples,
        Func<GroupSample, MetricLabels> getLabels
    ) => families.Select(family => new Action<PrometheusText>(text => family.Write(text, samples, getLabels)));

    private static MetricFamily<GroupSample> Gauge(string name, Func<GroupSample, double> value, string help) =>
        new(name, MetricKind.Gauge, value, help);
}
