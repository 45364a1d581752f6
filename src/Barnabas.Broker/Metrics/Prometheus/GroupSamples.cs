using System.Globalization;
using Barnabas.Broker.Metrics.Lag;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>A group's lag in one partition, one topic or all topics. Immutable.</summary>
/// <param name="Labels">The labels that kafka_exporter uses.</param>
/// <param name="LagExporterLabels">The labels that kafka-lag-exporter uses.</param>
/// <param name="Offset">The committed offset, or the sum of several.</param>
/// <param name="Lag">The number of unconsumed records; NaN if the high watermark is unknown.</param>
/// <param name="LagSeconds">The age of the oldest unconsumed record; NaN if it is unknown.</param>
/// <param name="MaxLag">The maximum lag of any partition.</param>
internal sealed record GroupSample(
    MetricLabels Labels,
    MetricLabels LagExporterLabels,
    double Offset,
    double Lag,
    double LagSeconds,
    double MaxLag
);

/// <summary>The group samples of one scrape. Immutable.</summary>
internal sealed record GroupSamples(
    IReadOnlyList<(MetricLabels Labels, int Count)> Members,
    IReadOnlyList<(MetricLabels Labels, int Count)> States,
    IReadOnlyList<GroupSample> Partitions,
    IReadOnlyList<GroupSample> Topics,
    IReadOnlyList<GroupSample> Groups
)
{
    /// <summary>For each group, the number of partitions that its lag omits.</summary>
    public required IReadOnlyList<(MetricLabels Labels, int Count)> Omitted { get; init; }
}

/// <summary>Converts the lag of groups to samples with Kafka's numbers, which count transaction markers. Immutable.</summary>
internal sealed class GroupSampleFactory(string clusterId)
{
    public GroupSamples Create(List<GroupLag> groups)
    {
        var partitionSamples = new List<GroupSample>();
        var topicSamples = new List<GroupSample>();
        var groupSamples = new List<GroupSample>();
        foreach (var group in groups)
        {
            var firstTopic = topicSamples.Count;
            foreach (var positions in group.Partitions.GroupBy(position => position.Partition.Topic.Name))
            {
                var firstPartition = partitionSamples.Count;
                partitionSamples.AddRange(positions.Select(position => CreateSample(group.GroupId, position)));
                AddSum(topicSamples, partitionSamples[firstPartition..], [("topic", positions.Key)], group.GroupId);
            }

            AddSum(groupSamples, topicSamples[firstTopic..], [], group.GroupId);
        }

        var members = groups.ConvertAll(group => (MetricLabels.Create(("consumergroup", group.GroupId)), group.MemberCount));
        var states = groups
            .CountBy(group => (group.Type, group.State))
            .Select(each => (MetricLabels.Create(("type", each.Key.Type), ("state", each.Key.State)), each.Value));
        return new GroupSamples(members, [.. states], partitionSamples, topicSamples, groupSamples)
        {
            Omitted = groups.ConvertAll(group =>
                (
                    MetricLabels.Create(("consumergroup", group.GroupId)),
                    group.Uncommitted.Sum(topic => topic.Count) + group.Partitions.Count(position => position.Bounds is null)
                )
            ),
        };
    }

    // If the leader did not respond, the high watermark of a follower on this broker is a close approximation.
    private GroupSample CreateSample(string group, PartitionLag position)
    {
        var lag = position.Bounds is { } bounds ? Math.Max(0, bounds.HighWatermark - position.Committed) : double.NaN;
        var (topic, index) = position.Partition.Key;
        var (labels, lagExporterLabels) = CreateLabels(
            group,
            ("topic", topic),
            ("partition", index.ToString(CultureInfo.InvariantCulture))
        );
        return new GroupSample(labels, lagExporterLabels, position.Committed, lag, position.AgeSeconds, lag);
    }

    private void AddSum(List<GroupSample> sums, List<GroupSample> samples, ReadOnlySpan<(string Name, string Value)> scope, string group)
    {
        if (samples.Count > 0)
        {
            var (labels, lagExporterLabels) = CreateLabels(group, scope);

            // Partitions with an unknown lag (NaN) are left out. Max also ignores NaN, unless all values are NaN.
            var known = samples.FindAll(s => !double.IsNaN(s.Lag));
            sums.Add(
                new GroupSample(
                    labels,
                    lagExporterLabels,
                    samples.Sum(s => s.Offset),
                    known.Count == 0 ? double.NaN : known.Sum(s => s.Lag),
                    samples.Max(s => s.LagSeconds),
                    samples.Max(s => s.MaxLag)
                )
            );
        }
    }

    private (MetricLabels Labels, MetricLabels LagExporterLabels) CreateLabels(
        string group,
        params ReadOnlySpan<(string Name, string Value)> scope
    ) =>
        (
            MetricLabels.Create([("consumergroup", group), .. scope]),
            MetricLabels.Create([("cluster_name", clusterId), ("group", group), .. scope])
        );
}
