using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>
/// Manages the start offsets of share groups. <see cref="GroupAdmin"/> lists, describes and deletes groups of every type. Immutable.
/// </summary>
public sealed class ShareGroupAdmin
{
    private readonly AdminCalls _calls;

    internal ShareGroupAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Returns the start offset and the lag of each partition that the group has been assigned or has an offset for.</summary>
    /// <exception cref="AdminException">The state of some partitions cannot be read.</exception>
    public Task<IReadOnlyDictionary<TopicPartition, ShareGroupOffset>> GetOffsetsAsync(
        string group,
        CancellationToken cancellationToken = default
    ) => GetOffsetsAsync(group, _calls.Begin(cancellationToken));

    /// <summary>
    /// Sets start offsets, and discards the acknowledgements and delivery counts of their partitions. The group must have no members. A
    /// group that does not exist is created.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">An offset is negative.</exception>
    /// <exception cref="AdminException">Some offsets were not changed.</exception>
    public Task SetOffsetsAsync(
        string group,
        IReadOnlyDictionary<TopicPartition, long> offsets,
        CancellationToken cancellationToken = default
    ) => SetOffsetsAsync(group, offsets, _calls.Begin(cancellationToken));

    /// <summary>
    /// Deletes the group's state for all partitions of the topics, so that <c>share.auto.offset.reset</c> applies again. The group must
    /// have no members.
    /// </summary>
    /// <exception cref="AdminException">The state of some topics was not deleted.</exception>
    public Task DeleteOffsetsAsync(string group, IReadOnlyCollection<string> topics, CancellationToken cancellationToken = default) =>
        DeleteOffsetsAsync(group, topics, _calls.Begin(cancellationToken));

    internal async Task<IReadOnlyDictionary<TopicPartition, ShareGroupOffset>> GetOffsetsAsync(string group, Deadline deadline) =>
        (await TryGetOffsetsAsync([group], deadline).ConfigureAwait(false))[group].GetValue();

    /// <summary>Returns the offsets of many groups, with one request per coordinator.</summary>
    internal Task<Dictionary<string, ItemResult<Dictionary<TopicPartition, ShareGroupOffset>>>> TryGetOffsetsAsync(
        IEnumerable<string> groups,
        Deadline deadline
    ) =>
        new BatchedRequest<string, DescribeShareGroupOffsetsResponse, Dictionary<TopicPartition, ShareGroupOffset>>(
            _calls,
            deadline,
            (ids, _) =>
                new DescribeShareGroupOffsetsRequest
                {
                    Groups =
                    [
                        .. ids.Select(id => new DescribeShareGroupOffsetsRequest.DescribeShareGroupOffsetsRequestGroup
                        {
                            GroupId = id,
                            Topics = null,
                        }),
                    ],
                },
            (response, _) => response.Groups.Select(group => (group.GroupId, ReadOffsets(group)))
        ).SendAsync(groups, BatchRouting.ToCoordinators(_calls));

    internal async Task SetOffsetsAsync(string group, IReadOnlyDictionary<TopicPartition, long> offsets, Deadline deadline)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offsets.Values.DefaultIfEmpty().Min(), nameof(offsets));
        var request = new AlterShareGroupOffsetsRequest
        {
            GroupId = group,
            Topics =
            [
                .. offsets
                    .GroupBy(each => each.Key.Topic)
                    .Select(topic => new AlterShareGroupOffsetsRequest.AlterShareGroupOffsetsRequestTopic
                    {
                        TopicName = topic.Key,
                        Partitions =
                        [
                            .. topic.Select(each => new AlterShareGroupOffsetsRequest.AlterShareGroupOffsetsRequestPartition
                            {
                                PartitionIndex = each.Key.Partition,
                                StartOffset = each.Value,
                            }),
                        ],
                    }),
            ],
        };
        var reply = await _calls
            .SendAsync<AlterShareGroupOffsetsResponse>(
                GetTarget(group),
                request,
                response =>
                    AdminCalls.FindTransientError(
                        response.Responses.SelectMany(topic => topic.Partitions).Select(each => each.ErrorCode).Prepend(response.ErrorCode)
                    ),
                deadline
            )
            .ConfigureAwait(false);
        AdminFailureCollector.ThrowIf(group, reply.ErrorCode, reply.ErrorMessage);
        var failures = new AdminFailureCollector();
        foreach (var topic in reply.Responses)
        {
            topic.Partitions.ForEach(each =>
                failures.Check($"{new TopicPartition(topic.TopicName, each.PartitionIndex)}", each.ErrorCode, each.ErrorMessage)
            );
        }

        failures.ThrowIfAny();
    }

    internal async Task DeleteOffsetsAsync(string group, IReadOnlyCollection<string> topics, Deadline deadline)
    {
        var request = new DeleteShareGroupOffsetsRequest
        {
            GroupId = group,
            Topics =
            [
                .. topics
                    .Distinct()
                    .Select(topic => new DeleteShareGroupOffsetsRequest.DeleteShareGroupOffsetsRequestTopic { TopicName = topic }),
            ],
        };
        var reply = await _calls
            .SendAsync<DeleteShareGroupOffsetsResponse>(
                GetTarget(group),
                request,
                group,
                response => (response.ErrorCode, response.ErrorMessage),
                deadline
            )
            .ConfigureAwait(false);
        var failures = new AdminFailureCollector();
        reply.Responses.ForEach(topic => failures.Check(topic.TopicName, topic.ErrorCode, topic.ErrorMessage));
        failures.ThrowIfAny();
    }

    // A partition's error is transient while its share coordinator moves or loads, and the group is then requested again.
    private static ItemResult<Dictionary<TopicPartition, ShareGroupOffset>> ReadOffsets(
        DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponseGroup group
    )
    {
        var failures = new AdminFailureCollector();
        failures.Check(group.GroupId, group.ErrorCode, group.ErrorMessage);
        var offsets = new Dictionary<TopicPartition, ShareGroupOffset>();
        foreach (var topic in group.Topics)
        {
            foreach (var each in topic.Partitions)
            {
                var partition = new TopicPartition(topic.TopicName, each.PartitionIndex);
                if (failures.Check($"{partition}", each.ErrorCode, each.ErrorMessage))
                {
                    offsets[partition] = new(each.StartOffset < 0 ? null : each.StartOffset, each.Lag < 0 ? null : each.Lag);
                }
            }
        }

        return new(offsets, failures.ToException());
    }

    private static RequestTarget.Coordinator GetTarget(string group) => new(CoordinatorKind.Group, group);
}
