using System.Globalization;
using Barnabas.Broker.Coordinators;
using Barnabas.Cluster.Groups.Admin;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Broker.Metrics.Prometheus;

/// <summary>A group's lag in one partition, one topic or all topics. Immutable.</summary>
/// <param name="Labels">The labels that kafka_exporter uses.</param>
/// <param name="OtherLabels">The labels that kafka-lag-exporter uses.</param>
/// <param name="Offset">The committed offset, or the sum of several.</param>
/// <param name="Lag">The number of unconsumed records; NaN if the high watermark is unknown.</param>
/// <param name="LagSeconds">The age of the oldest unconsumed record; NaN if it is unknown.</param>
/// <param name="LagMax">The maximum lag of any partition.</param>
internal sealed record GroupSample(
    MetricLabels Labels, MetricLabels OtherLabels, double Offset, double Lag, double LagSeconds, double LagMax);

/// <summary>The group samples of one scrape. Immutable.</summary>
internal sealed record GroupSamples(
    IReadOnlyList<(MetricLabels Labels, int Count)> Members, IReadOnlyList<GroupSample> OfPartitions, IReadOnlyList<GroupSample> OfTopics,
    IReadOnlyList<GroupSample> OfGroups);

/// <summary>
/// Collects committed offsets from each local coordinator in turn, and computes their lag. Owned by the scrapes, which are serialized.
/// </summary>
internal sealed class GroupReader(GroupCoordinators coordinators, RemoteLeaders leaders, RecordTimes times, string clusterId)
{
    /// <summary>Limits the wait for coordinators, so that a hung disk does not block all other metrics.</summary>
    private static readonly TimeSpan AnswerTimeMax = TimeSpan.FromSeconds(2);

    /// <summary>Reads the groups that this broker coordinates, with all their partitions, whichever broker leads them.</summary>
    public async Task<GroupSamples> ReadAsync(IReadOnlyList<PartitionSample> partitions, TopicsImage topics)
    {
        var groups = new List<GroupPositions>();
        using var patience = new CancellationTokenSource(AnswerTimeMax);
        foreach (var replica in coordinators.Led())
        {
            groups.AddRange(await AskAsync(replica, patience.Token).ConfigureAwait(false));
        }

        bool Exists(GroupPosition position) => position.Offset >= 0 && topics.Find(position.Topic)?.Find(position.Partition) is not null;
        var local = partitions.ToDictionary(p => (p.Replica.Partition.Topic, p.Replica.Partition.Partition));
        var highWatermarks = await leaders.GetHighWatermarksAsync(groups.SelectMany(group => group.Positions).Where(Exists)
            .Select(position => (position.Topic, position.Partition)).Distinct().Where(key => local.GetValueOrDefault(key)?.State.IsLeader != true)
            .Select(key => new RemotePartition(topics.Find(key.Topic)!, key.Partition))).ConfigureAwait(false);

        var (ofPartitions, ofTopics, ofGroups) = (new List<GroupSample>(), new List<GroupSample>(), new List<GroupSample>());
        times.Begin();
        foreach (var group in groups)
        {
            var firstTopic = ofTopics.Count;
            foreach (var positions in group.Positions.Where(Exists).GroupBy(position => position.Topic))
            {
                var firstPartition = ofPartitions.Count;
                foreach (var position in positions)
                {
                    var key = (position.Topic, position.Partition);
                    ofPartitions.Add(await SampleAsync(group.GroupId, position, topics.Find(position.Topic)!, local.GetValueOrDefault(key),
                        highWatermarks.TryGetValue(key, out var highWatermark) ? highWatermark : null).ConfigureAwait(false));
                }

                AddSum(ofTopics, ofPartitions[firstPartition..], [("topic", positions.Key)], group.GroupId);
            }

            AddSum(ofGroups, ofTopics[firstTopic..], [], group.GroupId);
        }

        var members = groups.ConvertAll(group => (MetricLabels.Of(("consumergroup", group.GroupId)), group.MemberCount));
        return new GroupSamples(members, ofPartitions, ofTopics, ofGroups);
    }

    private static async Task<IReadOnlyList<GroupPositions>> AskAsync(Replica replica, CancellationToken patience)
    {
        var answer = new TaskCompletionSource<IReadOnlyList<GroupPositions>>(TaskCreationOptions.RunContinuationsAsynchronously);
        GroupCoordinators.Submit(replica, new ListPositionsOperation(groups => answer.TrySetResult(groups)), submitted: null);
        try
        {
            return await answer.Task.WaitAsync(patience).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return [];
        }
    }

    // Without a response from the leader, a follower on this broker knows the high watermark nearly as well.
    private async ValueTask<GroupSample> SampleAsync(
        string group, GroupPosition position, TopicImage topic, PartitionSample? local, long? leaderHighWatermark)
    {
        var lag = (leaderHighWatermark ?? local?.View.HighWatermark) is { } end ? Math.Max(0, end - position.Offset) : double.NaN;
        var seconds = lag is 0 or double.NaN ? lag
            : local?.View.HighWatermark > position.Offset ? await times.GetAgeSecondsAsync(local, position.Offset).ConfigureAwait(false)
            : await times.GetAgeSecondsAsync(new RemotePartition(topic, position.Partition), position.Offset).ConfigureAwait(false);
        var (labels, otherLabels) = LabelsOf(
            group, ("topic", position.Topic), ("partition", position.Partition.ToString(CultureInfo.InvariantCulture)));
        return new GroupSample(labels, otherLabels, position.Offset, lag, seconds, lag);
    }

    private void AddSum(List<GroupSample> sums, List<GroupSample> samples, ReadOnlySpan<(string Name, string Value)> place, string group)
    {
        if (samples.Count > 0)
        {
            var (labels, otherLabels) = LabelsOf(group, place);

            // Max ignores NaN unless all values are NaN.
            var known = samples.FindAll(s => !double.IsNaN(s.Lag));
            sums.Add(new GroupSample(
                labels, otherLabels, samples.Sum(s => s.Offset), known.Count == 0 ? double.NaN : known.Sum(s => s.Lag),
                samples.Max(s => s.LagSeconds), samples.Max(s => s.LagMax)));
        }
    }

    private (MetricLabels Labels, MetricLabels OtherLabels) LabelsOf(string group, params ReadOnlySpan<(string Name, string Value)> place) => (
        MetricLabels.Of([("consumergroup", group), .. place]),
        MetricLabels.Of([("cluster_name", clusterId), ("group", group), .. place]));
}
