using Barnabas.Base.Seams;
using Barnabas.Broker.Coordinators;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Admin;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Broker.Metrics.Lag;

/// <summary>
/// Collects committed offsets from each local coordinator in turn, and then the offsets and unread records of their partitions, whichever
/// broker leads them. It may block on the disk. Owned by one consumer of lag, whose readings are serialized.
/// </summary>
internal sealed class GroupLagReader(GroupCoordinators coordinators, ReplicaTable replicas, RemoteLeaders leaders, IClock clock)
{
    /// <summary>Limits the wait for coordinators, so that a hung disk does not block all other metrics.</summary>
    private static readonly TimeSpan CoordinatorTimeout = TimeSpan.FromSeconds(2);

    private readonly RecordTimes _times = new(clock, replicas, leaders);

    /// <summary>Reads the groups that this broker coordinates: all of them, or only those in <paramref name="ids"/>.</summary>
    public async Task<List<GroupLag>> ReadAsync(IReadOnlyCollection<string>? ids = null)
    {
        var topics = coordinators.Image.Topics;
        var count = topics.Find(GroupPartition.Topic)?.Partitions.Length ?? 1;
        var groups = new List<GroupLag>();
        using var timeout = new CancellationTokenSource(CoordinatorTimeout);
        foreach (var replica in coordinators.GetLeaderReplicas())
        {
            if (ids?.Any(id => CoordinatorPartition.GetPartition(id, count) == replica.Partition.Partition) != false)
            {
                var listed = await ListPositionsAsync(replica, timeout.Token).ConfigureAwait(false);
                groups.AddRange(listed.Where(group => ids?.Contains(group.GroupId) != false).Select(group => ToLag(group, topics)));
            }
        }

        var positions = groups.SelectMany(group => group.Partitions).ToList();
        var incomplete = groups
            .SelectMany(group => group.IncompleteTopics)
            .DistinctBy(topic => topic.Name)
            .SelectMany(topic => Enumerable.Range(0, topic.Partitions.Length), (topic, index) => new ConsumedPartition(topic, index))
            .ToList();
        var remote = await leaders
            .GetBoundsAsync(
                positions
                    .Select(position => position.Partition)
                    .Concat(incomplete)
                    .DistinctBy(partition => partition.Key)
                    .Where(partition => FindReplica(partition)?.State.IsLeader != true)
            )
            .ConfigureAwait(false);
        LogBounds? FindBounds(ConsumedPartition partition) =>
            remote.TryGetValue(partition.Key, out var bounds) ? bounds
            : FindReplica(partition) is { } local ? LogBounds.From(local.View, local.State.IsLeader)
            : null;
        positions.ForEach(position => position.Bounds = FindBounds(position.Partition));
        await _times.FindUnreadAsync(positions).ConfigureAwait(false);

        // Most consumers commit nothing for an empty partition, and it has no lag.
        var filled = incomplete
            .Where(each => FindBounds(each) is not { } bounds || bounds.Stable > bounds.Start)
            .Select(each => each.Key)
            .ToHashSet();
        var counts = filled.CountBy(key => key.Topic).ToDictionary();
        return groups.ConvertAll(group =>
        {
            var committed = group
                .Partitions.Select(each => each.Partition.Key)
                .Where(filled.Contains)
                .CountBy(key => key.Topic)
                .ToDictionary();
            return group with
            {
                Uncommitted =
                [
                    .. group
                        .IncompleteTopics.Select(topic =>
                            (topic.Name, Count: counts.GetValueOrDefault(topic.Name) - committed.GetValueOrDefault(topic.Name))
                        )
                        .Where(topic => topic.Count > 0),
                ],
            };
        });
    }

    private static GroupLag ToLag(GroupPositions group, TopicsImage topics)
    {
        var partitions = new List<PartitionLag>(group.Positions.Count);
        foreach (var position in group.Positions)
        {
            if (position.Offset >= 0 && topics.Find(position.Topic) is { } topic && topic.Find(position.Partition) is not null)
            {
                partitions.Add(new PartitionLag(new ConsumedPartition(topic, position.Partition), position.Offset));
            }
        }

        var counts = partitions.CountBy(each => each.Partition.Topic.Name).ToDictionary();
        return new GroupLag(group.GroupId, group.Type, group.State, group.MemberCount, partitions)
        {
            IncompleteTopics =
            [
                .. counts
                    .Keys.Union(group.ConsumedTopics)
                    .Select(name => topics.Find(name))
                    .OfType<TopicImage>()
                    .Where(topic => topic.Partitions.Length > counts.GetValueOrDefault(topic.Name)),
            ],
        };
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

    private Replica? FindReplica(ConsumedPartition partition) =>
        replicas.Find(partition.Topic.Id, partition.Index) is { Failure: null } replica ? replica : null;
}
