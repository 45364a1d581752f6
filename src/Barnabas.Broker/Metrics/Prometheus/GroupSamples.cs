using System.Globalization;
using Barnabas.Broker.Coordinators;
using Barnabas.Cluster.Groups.Admin;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>A group's lag in one partition, one topic or all topics. Immutable.</summary>
/// <param name="Labels">The labels that kafka_exporter uses.</param>
/// <param name="LagExporterLabels">The labels that kafka-lag-exporter uses.</param>
/// <param name="Offset">The committed offset, or the sum of several.</param>
/// <param name="Lag">The number of unconsumed records; NaN if the high watermark is unknown.</param>
/// <param name="LagSeconds">The age of the oldest unconsumed record; NaN if it is unknown.</param>
/// <param name="MaxLag">The maximum lag of any partition.</param>
internal sealed record GroupSample(
    MetricLabels Labels, MetricLabels LagExporterLabels, double Offset, double Lag, double LagSeconds, double MaxLag);

/// <summary>The group samples of one scrape. Immutable.</summary>
internal sealed record GroupSamples(
    IReadOnlyList<(MetricLabels Labels, int Count)> Members, IReadOnlyList<GroupSample> Partitions, IReadOnlyList<GroupSample> Topics,
    IReadOnlyList<GroupSample> Groups);

/// <summary>
/// Collects committed offsets from each local coordinator in turn, and computes their lag. Owned by the scrapes, which are serialized.
/// </summary>
internal sealed class GroupLagReader(GroupCoordinators coordinators, RemoteLeaders leaders, RecordTimes times, string clusterId)
{
    /// <summary>Limits the wait for coordinators, so that a hung disk does not block all other metrics.</summary>
    private static readonly TimeSpan CoordinatorTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Reads the groups that this broker coordinates, with all their partitions, whichever broker leads them.</summary>
    public async Task<GroupSamples> ReadAsync(IReadOnlyList<PartitionSample> partitions, TopicsImage topics)
    {
        var groups = new List<GroupPositions>();
        using var timeout = new CancellationTokenSource(CoordinatorTimeout);
        foreach (var replica in coordinators.GetLeaderReplicas())
        {
            groups.AddRange(await ListPositionsAsync(replica, timeout.Token).ConfigureAwait(false));
        }

        bool Exists(GroupPosition position) => position.Offset >= 0 && topics.Find(position.Topic)?.Find(position.Partition) is not null;
        var local = partitions.ToDictionary(p => (p.Replica.Partition.Topic, p.Replica.Partition.Partition));
        var highWatermarks = await leaders.GetHighWatermarksAsync(groups.SelectMany(group => group.Positions).Where(Exists)
            .Select(position => (position.Topic, position.Partition)).Distinct()
            .Where(key => local.GetValueOrDefault(key)?.State.IsLeader != true)
            .Select(key => new RemotePartition(topics.Find(key.Topic)!, key.Partition))).ConfigureAwait(false);

        var (partitionSamples, topicSamples, groupSamples) = (new List<GroupSample>(), new List<GroupSample>(), new List<GroupSample>());
        times.Begin();
        foreach (var group in groups)
        {
            var firstTopic = topicSamples.Count;
            foreach (var positions in group.Positions.Where(Exists).GroupBy(position => position.Topic))
            {
                var firstPartition = partitionSamples.Count;
                foreach (var position in positions)
                {
                    var key = (position.Topic, position.Partition);
                    partitionSamples.Add(
                        await SampleAsync(group.GroupId, position, topics.Find(position.Topic)!, local.GetValueOrDefault(key),
                        highWatermarks.TryGetValue(key, out var highWatermark) ? highWatermark : null).ConfigureAwait(false));
                }

                AddSum(topicSamples, partitionSamples[firstPartition..], [("topic", positions.Key)], group.GroupId);
            }

            AddSum(groupSamples, topicSamples[firstTopic..], [], group.GroupId);
        }

        var members = groups.ConvertAll(group => (MetricLabels.Create(("consumergroup", group.GroupId)), group.MemberCount));
        return new GroupSamples(members, partitionSamples, topicSamples, groupSamples);
    }

    private static async Task<IReadOnlyList<GroupPositions>> ListPositionsAsync(Replica replica, CancellationToken cancellationToken)
    {
        var response = new TaskCompletionSource<IReadOnlyList<GroupPositions>>(TaskCreationOptions.RunContinuationsAsynchronously);
        GroupCoordinators.Submit(replica, new ListPositionsOperation(groups => response.TrySetResult(groups)), submitted: null);
        try
        {
            return await response.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return [];
        }
    }

    // If the leader did not respond, the high watermark of a follower on this broker is a close approximation.
    private async ValueTask<GroupSample> SampleAsync(
        string group, GroupPosition position, TopicImage topic, PartitionSample? local, long? leaderHighWatermark)
    {
        var lag = (leaderHighWatermark ?? local?.View.HighWatermark) is { } end ? Math.Max(0, end - position.Offset) : double.NaN;
        var seconds = lag is 0 or double.NaN ? lag
            : local?.View.HighWatermark > position.Offset ? await times.GetAgeSecondsAsync(local, position.Offset).ConfigureAwait(false)
            : await times.GetAgeSecondsAsync(new RemotePartition(topic, position.Partition), position.Offset).ConfigureAwait(false);
        var (labels, lagExporterLabels) = CreateLabels(
            group, ("topic", position.Topic), ("partition", position.Partition.ToString(CultureInfo.InvariantCulture)));
        return new GroupSample(labels, lagExporterLabels, position.Offset, lag, seconds, lag);
    }

    private void AddSum(List<GroupSample> sums, List<GroupSample> samples, ReadOnlySpan<(string Name, string Value)> scope, string group)
    {
        if (samples.Count > 0)
        {
            var (labels, lagExporterLabels) = CreateLabels(group, scope);

            // Partitions with an unknown lag (NaN) are left out. Max also ignores NaN, unless all values are NaN.
            var known = samples.FindAll(s => !double.IsNaN(s.Lag));
            sums.Add(new GroupSample(
                labels, lagExporterLabels, samples.Sum(s => s.Offset), known.Count == 0 ? double.NaN : known.Sum(s => s.Lag),
                samples.Max(s => s.LagSeconds), samples.Max(s => s.MaxLag)));
        }
    }

    private (MetricLabels Labels, MetricLabels LagExporterLabels) CreateLabels(
        string group, params ReadOnlySpan<(string Name, string Value)> scope) => (
        MetricLabels.Create([("consumergroup", group), .. scope]),
        MetricLabels.Create([("cluster_name", clusterId), ("group", group), .. scope]));
}
