using System.Collections.Concurrent;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Messages;

namespace Barnabas.Operations.Statistics;

/// <summary>
/// Computes the exact lag of groups with Kafka's APIs: committed offsets first, so that a lag is never negative, and then offsets and
/// records from each leader. Owned by one operation, whose requests to different brokers run concurrently.
/// </summary>
internal sealed class BacklogQuery(AdminCalls calls, Deadline deadline)
{
    private const long NoOffset = -1;

    private readonly ConcurrentDictionary<int, MissingNode> _missing = new();

    public async Task<GroupBacklogs> RunAsync(IReadOnlyCollection<string> ids, IReadOnlyCollection<string> assigned)
    {
        // A coordinator that is down must leave time for the groups of the other coordinators.
        var groups = await new CommittedOffsetsQuery(calls, GetShare(0.5), OnFailure).RunAsync([.. ids.Distinct()]).ConfigureAwait(false);
        var positions = groups.SelectMany(group => group.Partitions).Distinct().ToArray();
        var results = (await ReadPositionsAsync(positions, assigned).ConfigureAwait(false)).ToDictionary(each =>
            (each.Partition, each.Committed)
        );

        // Most consumers commit nothing for an empty partition, and it has no lag.
        var filled = results
            .Values.Where(each => each is { Committed: NoOffset, Records: not 0 })
            .ToLookup(each => each.Partition.Topic, each => each.Partition);
        return new GroupBacklogs(
            groups.ToDictionary(
                group => group.Id,
                group =>
                    group with
                    {
                        Partitions = [.. group.Partitions.Select(each => results[(each.Partition, each.Committed)])],
                        Uncommitted =
                            group.Unknown != UnknownReason.None
                                ? []
                                :
                                [
                                    .. group
                                        .Partitions.Select(each => each.Partition.Topic)
                                        .Union(assigned)
                                        .SelectMany(topic => filled[topic])
                                        .Except(group.Partitions.Select(each => each.Partition)),
                                ],
                    }
            ),
            [.. _missing.Values.OrderBy(node => node.NodeId)]
        );
    }

    /// <summary>Returns the groups of these brokers that have committed offsets for a topic, with only those offsets.</summary>
    public async Task<GroupBacklogs> FindCommitsAsync(string topic, IEnumerable<int> brokers)
    {
        var query = new CommittedOffsetsQuery(calls, deadline, OnFailure);
        var lists = await Task.WhenAll(
                brokers.Select(async broker =>
                {
                    try
                    {
                        return await query.RunForAllAsync(broker).ConfigureAwait(false);
                    }
                    catch (BarnabasException error)
                    {
                        _missing.TryAdd(broker, new MissingNode(broker, Coverage.GetReason(error.Error), error.Message));
                        return [];
                    }
                })
            )
            .ConfigureAwait(false);
        var groups = lists
            .SelectMany(list => list)
            .Select(group => group with { Partitions = [.. group.Partitions.Where(each => each.Partition.Topic == topic)] })
            .Where(group => group.Partitions.Count > 0)
            .DistinctBy(group => group.Id);
        return new GroupBacklogs(groups.ToDictionary(group => group.Id), [.. _missing.Values.OrderBy(node => node.NodeId)]);
    }

    private static IEnumerable<PartitionBacklog> AsUnknown(IEnumerable<PartitionBacklog> positions, UnknownReason reason) =>
        positions.Select(position => position with { Unknown = reason });

    private Deadline GetShare(double share) => new((long)(deadline.RemainingMs * share), deadline.CancellationToken);

    private UnknownReason OnFailure(int nodeId, BarnabasException error)
    {
        var reason = Coverage.GetReason(error.Error);
        if (reason == UnknownReason.NoResponse && nodeId >= 0)
        {
            _missing.TryAdd(nodeId, new MissingNode(nodeId, reason, error.Message));
        }

        return reason;
    }

    /// <summary>Returns the positions, and one with <see cref="NoOffset"/> for each partition of these and other topics.</summary>
    private async Task<IEnumerable<PartitionBacklog>> ReadPositionsAsync(PartitionBacklog[] positions, IEnumerable<string> otherTopics)
    {
        string[] topics = [.. positions.Select(each => each.Partition.Topic).Union(otherTopics)];
        if (topics.Length == 0)
        {
            return [];
        }

        ClusterView view;
        try
        {
            view = await calls.GetMetadataAsync(topics, deadline).ConfigureAwait(false);
        }
        catch (BarnabasException error)
        {
            return AsUnknown(positions, Coverage.GetReason(error.Error));
        }

        (int Leader, UnknownReason Unknown) Route(TopicPartition partition) =>
            view.Topics[partition.Topic] switch
            {
                { Error: not ErrorCode.None and var error } => (-1, Coverage.GetReason(error)),
                var topic when topic.Partitions.ElementAtOrDefault(partition.Partition) is { } found => (
                    found.Leader,
                    found.Leader < 0 ? UnknownReason.NoLeader : UnknownReason.None
                ),
                _ => (-1, UnknownReason.NotFound),
            };
        var all = positions.Concat(
            topics.SelectMany(
                topic => Enumerable.Range(0, view.Topics[topic].Partitions.Length),
                (topic, i) => new PartitionBacklog(new(topic, i), NoOffset)
            )
        );
        var results = await Task.WhenAll(
                all.GroupBy(each => Route(each.Partition))
                    .Select(led =>
                        led.Key.Leader < 0
                            ? Task.FromResult(AsUnknown(led, led.Key.Unknown))
                            : ReadFromLeaderAsync(led.Key.Leader, [.. led], view)
                    )
            )
            .ConfigureAwait(false);
        return results.SelectMany(each => each);
    }

    private async Task<IEnumerable<PartitionBacklog>> ReadFromLeaderAsync(int leader, PartitionBacklog[] positions, ClusterView view)
    {
        Dictionary<TopicPartition, (ErrorCode Error, long Offset)>[] offsets;
        try
        {
            offsets = await Task.WhenAll(
                    ListOffsetsAsync(leader, positions, OffsetLookup.Earliest),
                    ListOffsetsAsync(leader, positions, OffsetLookup.Latest)
                )
                .ConfigureAwait(false);
        }
        catch (BarnabasException error)
        {
            return AsUnknown(positions, OnFailure(leader, error));
        }

        var absent = (Error: ErrorCode.UnknownServerError, Offset: -1L);
        var bounded = Array.ConvertAll(positions, position =>
        {
            var start = offsets[0].GetValueOrDefault(position.Partition, absent);
            var end = offsets[1].GetValueOrDefault(position.Partition, absent);
            return Coverage.GetReason(start.Error != ErrorCode.None ? start.Error : end.Error) is not UnknownReason.None and var reason
                ? position with
                {
                    Unknown = reason,
                }
                : position with
                {
                    Start = start.Offset,
                    End = end.Offset,
                };
        });
        var search = new UnreadRecordSearch(bounded.Where(each => each.Committed != NoOffset));
        var logs = bounded.Where(each => each.Committed == NoOffset);
        try
        {
            while (search.CreateRequest(view) is { } request)
            {
                search.Read(
                    await calls
                        .SendAsync<FetchResponse>(
                            new RequestTarget.Node(leader),
                            request,
                            $"broker {leader}",
                            response => (response.ErrorCode, null),
                            deadline
                        )
                        .ConfigureAwait(false),
                    view
                );
            }

            return search.Finish(UnknownReason.LimitReached).Concat(logs);
        }
        catch (BarnabasException error)
        {
            return search.Finish(OnFailure(leader, error)).Concat(logs);
        }
    }

    private Task<Dictionary<TopicPartition, (ErrorCode Error, long Offset)>> ListOffsetsAsync(
        int leader,
        PartitionBacklog[] positions,
        long timestamp
    ) => LeaderOffsets.ListAsync(calls, leader, positions.Select(each => each.Partition), timestamp, readsCommitted: true, deadline);
}
