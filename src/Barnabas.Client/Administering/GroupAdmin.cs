using System.ComponentModel;
using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Manages classic, consumer, share and streams groups, their members and their offsets. Immutable.</summary>
public sealed class GroupAdmin
{
    /// <summary>The last version of OffsetCommit that identifies topics by name.</summary>
    private const short LastVersionWithTopicNames = 9;

    private readonly AdminCalls _calls;
    private readonly ShareGroupAdmin _shares;

    internal GroupAdmin(AdminCalls calls, ShareGroupAdmin shares)
    {
        _calls = calls;
        _shares = shares;
    }

    /// <summary>Lists all groups, sorted by ID.</summary>
    /// <exception cref="AdminException">Some brokers did not return their groups.</exception>
    public async Task<IReadOnlyList<GroupSummary>> ListAsync(CancellationToken cancel = default)
    {
        var deadline = _calls.Begin(cancel);
        var brokers = await _calls.GetBrokerIdsAsync(deadline).ConfigureAwait(false);
        var lists = await AdminCalls.ForEachAsync(brokers, broker => ListAsync(broker, deadline)).ConfigureAwait(false);
        return [.. lists.SelectMany(list => list).DistinctBy(group => group.Id).OrderBy(group => group.Id, StringComparer.Ordinal)];
    }

    /// <summary>Describes a group of any type, its members and their assignments.</summary>
    /// <exception cref="BarnabasException">The group does not exist.</exception>
    public async Task<GroupInfo> DescribeAsync(string group, CancellationToken cancel = default) =>
        (await TryDescribeAsync([group], cancel).ConfigureAwait(false))[group].GetValue();

    /// <summary>Returns the broker that coordinates a group.</summary>
    public async Task<BrokerInfo> FindCoordinatorAsync(string group, CancellationToken cancel = default)
    {
        var reply = await _calls
            .SendAsync<FindCoordinatorResponse>(
                RequestTarget.Any,
                version => FindCoordinatorMessages.CreateRequest(GetCoordinatorTarget(group), version),
                group,
                response =>
                    (
                        FindCoordinatorMessages.GetCoordinator(response).ErrorCode,
                        FindCoordinatorMessages.GetCoordinator(response).ErrorMessage
                    ),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
        var found = FindCoordinatorMessages.GetCoordinator(reply);
        return new BrokerInfo(found.NodeId, found.Host, found.Port, null, IsFenced: false);
    }

    /// <summary>Returns the committed offsets of a group, or the start offsets of a share group.</summary>
    public async Task<IReadOnlyDictionary<TopicPartition, GroupOffset>> GetOffsetsAsync(
        string group,
        CancellationToken cancellationToken = default
    )
    {
        var deadline = _calls.Begin(cancellationToken);
        var committed = (await CreateReader(deadline).ReadCommittedAsync([group]).ConfigureAwait(false))[group].GetValue();
        return committed.Count == 0 && await IsShareGroupAsync(group, deadline).ConfigureAwait(false)
            ? GroupOffsetReader.ToGroupOffsets(await _shares.GetOffsetsAsync(group, deadline).ConfigureAwait(false))
            : committed;
    }

    /// <summary>Returns the lag of a group for each committed or assigned partition, sorted by topic and partition.</summary>
    /// <exception cref="BarnabasException">The group does not exist.</exception>
    public async Task<IReadOnlyList<GroupLag>> GetLagAsync(string group, CancellationToken cancellationToken = default)
    {
        var deadline = _calls.Begin(cancellationToken);
        var described = (await GroupDescriptions.DescribeAsync(_calls, [group], deadline).ConfigureAwait(false))[group].GetValue();
        return (await CreateReader(deadline).ReadLagsAsync([described]).ConfigureAwait(false))[group].GetValue();
    }

    /// <summary>
    /// Overwrites committed offsets of a group, or start offsets of a share group. The group must have no members. A group that does not
    /// exist is created as a classic group.
    /// </summary>
    /// <exception cref="AdminException">Some offsets were not changed.</exception>
    public async Task SetOffsetsAsync(
        string group,
        IReadOnlyDictionary<TopicPartition, GroupOffset> offsets,
        CancellationToken cancel = default
    )
    {
        var request = new OffsetCommitRequest
        {
            GroupId = group,
            GenerationIdOrMemberEpoch = -1,
            MemberId = "",
            Topics =
            [
                .. offsets
                    .GroupBy(each => each.Key.Topic)
                    .Select(topic => new OffsetCommitRequest.OffsetCommitRequestTopic
                    {
                        Name = topic.Key,
                        Partitions =
                        [
                            .. topic.Select(each => new OffsetCommitRequest.OffsetCommitRequestPartition
                            {
                                PartitionIndex = each.Key.Partition,
                                CommittedOffset = each.Value.Offset,
                                CommittedMetadata = each.Value.Metadata,
                            }),
                        ],
                    }),
            ],
        };
        var deadline = _calls.Begin(cancel);
        var reply = await _calls
            .SendAsync<OffsetCommitResponse>(
                GetCoordinatorTarget(group),
                request,
                response => AdminCalls.GetSharedError(response.Topics.SelectMany(topic => topic.Partitions).Select(each => each.ErrorCode)),
                deadline,
                LastVersionWithTopicNames
            )
            .ConfigureAwait(false);
        if (
            reply.Topics.SelectMany(topic => topic.Partitions).Any(each => each.ErrorCode == ErrorCode.GroupIdNotFound)
            && await IsShareGroupAsync(group, deadline).ConfigureAwait(false)
        )
        {
            await _shares
                .SetOffsetsAsync(group, offsets.ToDictionary(each => each.Key, each => each.Value.Offset), deadline)
                .ConfigureAwait(false);
            return;
        }

        var failures = new AdminFailureCollector();
        foreach (var topic in reply.Topics)
        {
            topic.Partitions.ForEach(each => failures.Check($"{new TopicPartition(topic.Name, each.PartitionIndex)}", each.ErrorCode));
        }

        failures.ThrowIfAny();
    }

    /// <summary>
    /// Deletes committed offsets of a group. No member may be subscribed to their topics. A share group must have no members, and the
    /// partitions must include all of its offsets in each of their topics.
    /// </summary>
    /// <exception cref="AdminException">Some offsets were not deleted.</exception>
    public async Task DeleteOffsetsAsync(string group, IReadOnlyCollection<TopicPartition> partitions, CancellationToken cancel = default)
    {
        var request = new OffsetDeleteRequest
        {
            GroupId = group,
            Topics =
            [
                .. partitions
                    .GroupBy(partition => partition.Topic)
                    .Select(topic => new OffsetDeleteRequest.OffsetDeleteRequestTopic
                    {
                        Name = topic.Key,
                        Partitions =
                        [
                            .. topic.Select(partition => new OffsetDeleteRequest.OffsetDeleteRequestPartition
                            {
                                PartitionIndex = partition.Partition,
                            }),
                        ],
                    }),
            ],
        };
        var deadline = _calls.Begin(cancel);
        var reply = await _calls
            .SendAsync<OffsetDeleteResponse>(GetCoordinatorTarget(group), request, response => response.ErrorCode, deadline)
            .ConfigureAwait(false);
        if (reply.ErrorCode == ErrorCode.GroupIdNotFound && await IsShareGroupAsync(group, deadline).ConfigureAwait(false))
        {
            await DeleteShareOffsetsAsync(group, partitions, deadline).ConfigureAwait(false);
            return;
        }

        AdminFailureCollector.ThrowIf(group, reply.ErrorCode);
        var failures = new AdminFailureCollector();
        foreach (var topic in reply.Topics)
        {
            topic.Partitions.ForEach(each => failures.Check($"{new TopicPartition(topic.Name, each.PartitionIndex)}", each.ErrorCode));
        }

        failures.ThrowIfAny();
    }

    /// <summary>Deletes a group and its offsets.</summary>
    /// <inheritdoc cref="DeleteAsync(IReadOnlyCollection{string}, CancellationToken)"/>
    public Task DeleteAsync(string group, CancellationToken cancel = default) => DeleteAsync([group], cancel);

    /// <summary>Deletes groups and their offsets.</summary>
    /// <exception cref="AdminException">Some groups still have members, or do not exist.</exception>
    public async Task DeleteAsync(IReadOnlyCollection<string> groups, CancellationToken cancel = default)
    {
        var request = new BatchedRequest<string, DeleteGroupsResponse, bool>(
            _calls,
            _calls.Begin(cancel),
            (ids, _) => new DeleteGroupsRequest { GroupsNames = [.. ids] },
            (response, _) => response.Results.Select(each => ItemResult.Create(each.GroupId, each.ErrorCode, each.ErrorMessage, true))
        );
        (await request.SendAsync(groups, BatchRouting.ToCoordinators(_calls)).ConfigureAwait(false)).GetValues();
    }

    /// <summary>
    /// Removes members, as returned by <see cref="DescribeAsync"/>, from a classic group. A member that is still running rejoins.
    /// </summary>
    /// <exception cref="AdminException">Some members could not be removed, or had already left.</exception>
    public async Task RemoveMembersAsync(string group, IReadOnlyCollection<GroupMemberInfo> members, CancellationToken cancel = default)
    {
        var request = new LeaveGroupRequest
        {
            GroupId = group,
            Members =
            [
                .. members.Select(member => new LeaveGroupRequest.MemberIdentity
                {
                    MemberId = member.InstanceId is null ? member.Id : "",
                    GroupInstanceId = member.InstanceId,
                    Reason = "removed by an operator",
                }),
            ],
        };
        var reply = await _calls
            .SendAsync<LeaveGroupResponse>(
                GetCoordinatorTarget(group),
                request,
                group,
                response => (response.ErrorCode, null),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
        var failures = new AdminFailureCollector();
        foreach (var member in reply.Members ?? [])
        {
            failures.Check(member.GroupInstanceId ?? member.MemberId, member.ErrorCode);
        }

        failures.ThrowIfAny();
    }

    /// <summary>Describes groups, with the same few requests per coordinator for any number of them.</summary>
    internal Task<Dictionary<string, ItemResult<GroupInfo>>> TryDescribeAsync(
        IReadOnlyCollection<string> groups,
        CancellationToken cancel
    ) => GroupDescriptions.DescribeAsync(_calls, groups, _calls.Begin(cancel));

    /// <summary>Returns a reader of the offsets and the lag of many groups.</summary>
    internal GroupOffsetReader CreateReader(CancellationToken cancel) => CreateReader(_calls.Begin(cancel));

    /// <summary>Lists the groups that one broker coordinates.</summary>
    internal async Task<IReadOnlyList<GroupSummary>> ListAsync(int broker, Deadline deadline)
    {
        var reply = await _calls
            .SendAsync<ListGroupsResponse>(
                new RequestTarget.Node(broker),
                new ListGroupsRequest(),
                $"broker {broker}",
                response => (response.ErrorCode, null),
                deadline
            )
            .ConfigureAwait(false);
        return
        [
            .. (reply.Groups ?? []).Select(group => new GroupSummary(
                group.GroupId,
                group.GroupType is "" ? GroupKind.Classic : StateNames.Parse<GroupKind>(group.GroupType),
                StateNames.Parse<GroupState>(group.GroupState)
            )
            {
                ProtocolType = group.ProtocolType,
            }),
        ];
    }

    private static RequestTarget.Coordinator GetCoordinatorTarget(string group) => new(CoordinatorKind.Group, group);

    private GroupOffsetReader CreateReader(Deadline deadline) => new(_calls, _shares, deadline);

    private Task<bool> IsShareGroupAsync(string group, Deadline deadline) => GroupDescriptions.IsShareGroupAsync(_calls, group, deadline);

    private async Task DeleteShareOffsetsAsync(string group, IReadOnlyCollection<TopicPartition> partitions, Deadline deadline)
    {
        var topics = partitions.Select(partition => partition.Topic).ToHashSet();
        var known = GroupOffsetReader.ToGroupOffsets(await _shares.GetOffsetsAsync(group, deadline).ConfigureAwait(false)).Keys;
        foreach (var omitted in known.Where(partition => topics.Contains(partition.Topic)).Except(partitions))
        {
            AdminFailureCollector.ThrowIf(
                group,
                ErrorCode.InvalidRequest,
                $"A share group's offsets are deleted by topic, and the request omits {omitted}"
            );
        }

        await _shares.DeleteOffsetsAsync(group, topics, deadline).ConfigureAwait(false);
    }

    /// <summary>The former name of <see cref="GetOffsetsAsync(string, CancellationToken)"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IReadOnlyDictionary<TopicPartition, GroupOffset>> FindOffsetsAsync(string group, CancellationToken cancel = default) =>
        GetOffsetsAsync(group, cancel);

    /// <summary>The former name of <see cref="GetLagAsync"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IReadOnlyList<GroupLag>> FindLagAsync(string group, CancellationToken cancel = default) => GetLagAsync(group, cancel);
}
