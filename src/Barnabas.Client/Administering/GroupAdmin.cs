using System.ComponentModel;
using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Manages consumer groups, their members and their offsets. Immutable.</summary>
public sealed class GroupAdmin
{
    /// <summary>The last version of OffsetCommit and OffsetFetch that identifies topics by name.</summary>
    private const short VersionOfNames = 9;

    /// <summary>The first version of OffsetFetch that takes a list of groups.</summary>
    private const short FirstVersionOfGroups = 8;

    private readonly AdminCalls _calls;

    internal GroupAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Lists all groups, sorted by ID.</summary>
    /// <exception cref="AdminException">Some brokers did not return their groups.</exception>
    public async Task<IReadOnlyList<GroupSummary>> ListAsync(CancellationToken cancel = default)
    {
        var end = _calls.Begin(cancel);
        var brokers = await _calls.BrokersAsync(end).ConfigureAwait(false);
        var lists = await AdminCalls.EachAsync(brokers, async broker =>
        {
            var answer = await _calls.AskAsync<ListGroupsResponse>(
                new Target.Node(broker), new ListGroupsRequest(), $"broker {broker}", response => (response.ErrorCode, null), end)
                .ConfigureAwait(false);
            return answer.Groups ?? [];
        }).ConfigureAwait(false);
        return [.. lists.SelectMany(list => list).DistinctBy(group => group.GroupId).OrderBy(group => group.GroupId, StringComparer.Ordinal)
            .Select(group => new GroupSummary(
                group.GroupId, group.GroupType is "" ? GroupKind.Classic : Names.Parse<GroupKind>(group.GroupType),
                Names.Parse<GroupState>(group.GroupState))
            {
                ProtocolType = group.ProtocolType,
            })];
    }

    /// <summary>Describes a group, its members and their assignments.</summary>
    /// <exception cref="BarnabasException">The group does not exist.</exception>
    public Task<GroupInfo> DescribeAsync(string group, CancellationToken cancel = default) =>
        GroupDescriptions.FindAsync(_calls, group, _calls.Begin(cancel));

    /// <summary>Returns the broker that coordinates a group.</summary>
    public async Task<BrokerInfo> FindCoordinatorAsync(string group, CancellationToken cancel = default)
    {
        var answer = await _calls.AskAsync<FindCoordinatorResponse>(
            Target.Any, version => FindCoordinatorMessages.CreateRequest(Coordinator(group), version), group,
            response => (FindCoordinatorMessages.GetCoordinator(response).ErrorCode,
                FindCoordinatorMessages.GetCoordinator(response).ErrorMessage),
            _calls.Begin(cancel)).ConfigureAwait(false);
        var found = FindCoordinatorMessages.GetCoordinator(answer);
        return new BrokerInfo(found.NodeId, found.Host, found.Port, null, IsFenced: false);
    }

    /// <summary>Returns the committed offsets of a group.</summary>
    public Task<IReadOnlyDictionary<TopicPartition, GroupOffset>> GetOffsetsAsync(string group, CancellationToken cancellationToken = default) =>
        GetOffsetsAsync(group, _calls.Begin(cancellationToken));

    /// <summary>Returns the lag of a group for each committed or assigned partition, sorted by topic and partition.</summary>
    /// <exception cref="BarnabasException">The group does not exist.</exception>
    public async Task<IReadOnlyList<GroupLag>> GetLagAsync(string group, CancellationToken cancellationToken = default)
    {
        var end = _calls.Begin(cancellationToken);
        var described = GroupDescriptions.FindAsync(_calls, group, end);
        var committed = await GetOffsetsAsync(group, end).ConfigureAwait(false);
        var owners = new Dictionary<TopicPartition, GroupMemberInfo>();
        foreach (var member in (await described.ConfigureAwait(false)).Members)
        {
            foreach (var at in member.Partitions)
            {
                owners[at] = member;
            }
        }

        TopicPartition[] partitions = [.. committed.Keys.Union(owners.Keys).Order()];
        var view = await _calls.LookAsync([.. partitions.Select(at => at.Topic).Distinct()], end).ConfigureAwait(false);
        TopicPartition[] led = [.. partitions.Where(at => view.Topics[at.Topic].Partitions.ElementAtOrDefault(at.Partition) is { Leader: >= 0 })];
        var starting = _calls.FindOffsetsAsync(led.ToDictionary(at => at, _ => OffsetLookup.Earliest), end);
        var ends = await _calls.FindOffsetsAsync(led.ToDictionary(at => at, _ => OffsetLookup.Latest), end, readsCommitted: true).ConfigureAwait(false);
        var starts = await starting.ConfigureAwait(false);
        return [.. partitions.Select(at => new GroupLag(
            at, committed.GetValueOrDefault(at)?.Offset, ends.TryGetValue(at, out var found) ? found.Offset : null, owners.GetValueOrDefault(at))
        {
            Start = starts.GetValueOrDefault(at).Offset,
        })];
    }

    /// <summary>Overwrites committed offsets of a group. The group must have no members.</summary>
    /// <exception cref="AdminException">Some offsets were not changed.</exception>
    public async Task SetOffsetsAsync(string group, IReadOnlyDictionary<TopicPartition, GroupOffset> offsets, CancellationToken cancel = default)
    {
        var request = new OffsetCommitRequest
        {
            GroupId = group, GenerationIdOrMemberEpoch = -1, MemberId = "",
            Topics = [.. offsets.GroupBy(each => each.Key.Topic).Select(topic => new OffsetCommitRequest.OffsetCommitRequestTopic
            {
                Name = topic.Key,
                Partitions = [.. topic.Select(each => new OffsetCommitRequest.OffsetCommitRequestPartition
                {
                    PartitionIndex = each.Key.Partition, CommittedOffset = each.Value.Offset, CommittedMetadata = each.Value.Metadata,
                })],
            })],
        };
        var answer = await _calls.AskAsync<OffsetCommitResponse>(
            Coordinator(group), request,
            response => AdminCalls.Common(response.Topics.SelectMany(topic => topic.Partitions).Select(each => each.ErrorCode)),
            _calls.Begin(cancel), VersionOfNames).ConfigureAwait(false);
        var failures = new Failures();
        foreach (var topic in answer.Topics)
        {
            topic.Partitions.ForEach(each => failures.Look($"{new TopicPartition(topic.Name, each.PartitionIndex)}", each.ErrorCode));
        }

        failures.ThrowIfAny();
    }

    /// <summary>Deletes committed offsets of a group. No member may be subscribed to their topics.</summary>
    /// <exception cref="AdminException">Some offsets were not deleted.</exception>
    public async Task DeleteOffsetsAsync(string group, IReadOnlyCollection<TopicPartition> partitions, CancellationToken cancel = default)
    {
        var request = new OffsetDeleteRequest
        {
            GroupId = group,
            Topics = [.. partitions.GroupBy(at => at.Topic).Select(topic => new OffsetDeleteRequest.OffsetDeleteRequestTopic
            {
                Name = topic.Key,
                Partitions = [.. topic.Select(at => new OffsetDeleteRequest.OffsetDeleteRequestPartition { PartitionIndex = at.Partition })],
            })],
        };
        var answer = await _calls.AskAsync<OffsetDeleteResponse>(
            Coordinator(group), request, group, response => (response.ErrorCode, null), _calls.Begin(cancel))
            .ConfigureAwait(false);
        var failures = new Failures();
        foreach (var topic in answer.Topics)
        {
            topic.Partitions.ForEach(each => failures.Look($"{new TopicPartition(topic.Name, each.PartitionIndex)}", each.ErrorCode));
        }

        failures.ThrowIfAny();
    }

    /// <summary>Deletes a group and its offsets.</summary>
    /// <inheritdoc cref="DeleteAsync(IReadOnlyCollection{string}, CancellationToken)"/>
    public Task DeleteAsync(string group, CancellationToken cancel = default) => DeleteAsync([group], cancel);

    /// <summary>Deletes groups and their offsets.</summary>
    /// <exception cref="AdminException">Some groups still have members, or do not exist.</exception>
    public Task DeleteAsync(IReadOnlyCollection<string> groups, CancellationToken cancel = default)
    {
        var end = _calls.Begin(cancel);
        return AdminCalls.EachAsync(groups, async group =>
        {
            await _calls.AskAsync<DeleteGroupsResponse>(
                Coordinator(group), new DeleteGroupsRequest { GroupsNames = [group] }, group,
                response => (AdminCalls.One(response.Results).ErrorCode, AdminCalls.One(response.Results).ErrorMessage), end).ConfigureAwait(false);
            return true;
        });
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
            Members = [.. members.Select(member => new LeaveGroupRequest.MemberIdentity
            {
                MemberId = member.InstanceId is null ? member.Id : "", GroupInstanceId = member.InstanceId, Reason = "removed by an operator",
            })],
        };
        var answer = await _calls.AskAsync<LeaveGroupResponse>(
            Coordinator(group), request, group, response => (response.ErrorCode, null), _calls.Begin(cancel))
            .ConfigureAwait(false);
        var failures = new Failures();
        foreach (var member in answer.Members ?? [])
        {
            failures.Look(member.GroupInstanceId ?? member.MemberId, member.ErrorCode);
        }

        failures.ThrowIfAny();
    }

    private static Target.Coordinator Coordinator(string group) => new(CoordinatorKind.Group, group);

    private async Task<IReadOnlyDictionary<TopicPartition, GroupOffset>> GetOffsetsAsync(string group, Deadline end)
    {
        var answer = await _calls.AskAsync<OffsetFetchResponse>(
            Coordinator(group),
            version => version >= FirstVersionOfGroups
                ? new OffsetFetchRequest { Groups = [new() { GroupId = group, MemberEpoch = -1, Topics = null }] }
                : new OffsetFetchRequest { GroupId = group, Topics = null },
            group, response => (response.Groups is [var one, ..] ? one.ErrorCode : response.ErrorCode, null), end, VersionOfNames)
            .ConfigureAwait(false);
        var partitions = answer.Groups is [var found, ..]
            ? found.Topics.SelectMany(topic => topic.Partitions.Select(each =>
                (topic.Name, each.PartitionIndex, each.ErrorCode, each.CommittedOffset, each.CommittedLeaderEpoch, each.Metadata)))
            : answer.Topics.SelectMany(topic => topic.Partitions.Select(each =>
                (topic.Name, each.PartitionIndex, each.ErrorCode, each.CommittedOffset, each.CommittedLeaderEpoch, each.Metadata)));
        var failures = new Failures();
        var offsets = new Dictionary<TopicPartition, GroupOffset>();
        foreach (var (topic, index, error, offset, leaderEpoch, metadata) in partitions)
        {
            var at = new TopicPartition(topic, index);
            if (failures.Look($"{at}", error) && offset >= 0)
            {
                offsets[at] = new GroupOffset(offset, metadata ?? "") { LeaderEpoch = leaderEpoch < 0 ? null : leaderEpoch };
            }
        }

        failures.ThrowIfAny();
        return offsets;
    }

    /// <summary>The former name of <see cref="GetOffsetsAsync(string, CancellationToken)"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IReadOnlyDictionary<TopicPartition, GroupOffset>> FindOffsetsAsync(string group, CancellationToken cancel = default) =>
        GetOffsetsAsync(group, cancel);

    /// <summary>The former name of <see cref="GetLagAsync"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public Task<IReadOnlyList<GroupLag>> FindLagAsync(string group, CancellationToken cancel = default) =>
        GetLagAsync(group, cancel);
}
