using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Membership;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Describes a group whose protocol is not known in advance. Stateless.</summary>
internal static class GroupDescriptions
{
    /// <summary>
    /// Sends the describe requests of both consumer protocols concurrently, then those of share and streams groups, and uses the response
    /// that matches the group.
    /// </summary>
    public static async Task<GroupInfo> DescribeAsync(AdminCalls calls, string group, Deadline deadline)
    {
        var target = new RequestTarget.Coordinator(CoordinatorKind.Group, group);
        var classicTask = calls.SendAsync<DescribeGroupsResponse>(
            target, new DescribeGroupsRequest { Groups = [group] }, response => AdminCalls.GetSingle(response.Groups).ErrorCode, deadline);
        var consumerTask = AdminCalls.IfSupportedAsync(calls.SendAsync<ConsumerGroupDescribeResponse>(
            target, new ConsumerGroupDescribeRequest { GroupIds = [group] }, response => AdminCalls.GetSingle(response.Groups).ErrorCode,
            deadline));
        var classic = AdminCalls.GetSingle((await classicTask.ConfigureAwait(false)).Groups);
        if (await consumerTask.ConfigureAwait(false) is { Groups: [{ ErrorCode: ErrorCode.None } consumer, ..] })
        {
            var state = StateNames.Parse<GroupState>(consumer.GroupState);
            return new GroupInfo(group, GroupKind.Consumer, state, consumer.AssignorName, [.. consumer.Members.Select(ToInfo)])
            {
                Epoch = consumer.GroupEpoch, AssignmentEpoch = consumer.AssignmentEpoch,
            };
        }

        // Brokers before Kafka 4.0 describe an unknown group as dead.
        var error = classic is { ErrorCode: ErrorCode.None, GroupState: "Dead" } ? ErrorCode.GroupIdNotFound : classic.ErrorCode;
        if (error == ErrorCode.GroupIdNotFound)
        {
            var others = await Task.WhenAll(
                FindShareGroupAsync(calls, target, deadline), FindStreamsGroupAsync(calls, target, deadline)).ConfigureAwait(false);
            if ((others[0] ?? others[1]) is { } found)
            {
                return found;
            }
        }

        AdminFailureCollector.ThrowIf(group, error, classic.ErrorMessage);
        return new GroupInfo(
            group, GroupKind.Classic, StateNames.Parse<GroupState>(classic.GroupState), classic.ProtocolData,
            [.. classic.Members.Select(member => new GroupMemberInfo(
                member.MemberId, member.GroupInstanceId, member.ClientId, member.ClientHost,
                Read(classic.ProtocolType, member.MemberAssignment)))]);
    }

    /// <summary>Describes a share group. Returns null if the group has another type or does not exist.</summary>
    public static async Task<GroupInfo?> FindShareGroupAsync(AdminCalls calls, RequestTarget.Coordinator target, Deadline deadline)
    {
        var reply = await AdminCalls.IfSupportedAsync(calls.SendAsync<ShareGroupDescribeResponse>(
            target, new ShareGroupDescribeRequest { GroupIds = [target.Key] }, response => AdminCalls.GetSingle(response.Groups).ErrorCode,
            deadline)).ConfigureAwait(false);
        if (reply is not { Groups: [var group, ..] } || !IsFound(target.Key, group.ErrorCode, group.ErrorMessage))
        {
            return null;
        }

        var members = group.Members.Select(member => new GroupMemberInfo(
            member.MemberId, null, member.ClientId, member.ClientHost,
            [.. member.Assignment.TopicPartitions.SelectMany(
                topic => topic.Partitions.Select(partition => new TopicPartition(topic.TopicName, partition)))])
        {
            Epoch = member.MemberEpoch,
        });
        return new GroupInfo(target.Key, GroupKind.Share, StateNames.Parse<GroupState>(group.GroupState), group.AssignorName, [.. members])
        {
            Epoch = group.GroupEpoch, AssignmentEpoch = group.AssignmentEpoch,
        };
    }

    private static async Task<GroupInfo?> FindStreamsGroupAsync(AdminCalls calls, RequestTarget.Coordinator target, Deadline deadline)
    {
        var reply = await AdminCalls.IfSupportedAsync(calls.SendAsync<StreamsGroupDescribeResponse>(
            target, new StreamsGroupDescribeRequest { GroupIds = [target.Key] },
            response => AdminCalls.GetSingle(response.Groups).ErrorCode, deadline)).ConfigureAwait(false);
        if (reply is not { Groups: [var group, ..] } || !IsFound(target.Key, group.ErrorCode, group.ErrorMessage))
        {
            return null;
        }

        StreamsSubtopology[] parts = [.. (group.Topology?.Subtopologies ?? []).Select(part => new StreamsSubtopology(
            part.SubtopologyId, part.SourceTopics, [.. part.RepartitionSourceTopics.Select(topic => topic.Name)],
            part.RepartitionSinkTopics, [.. part.StateChangelogTopics.Select(topic => topic.Name)]))];
        string[] inputs = [.. parts.SelectMany(GetInputTopics).Distinct()];
        var view = await calls.GetMetadataAsync(inputs, deadline).ConfigureAwait(false);
        var members = group.Members.Select(member => new GroupMemberInfo(
            member.MemberId, member.InstanceId, member.ClientId, member.ClientHost, GetInputs(member.Assignment))
        {
            Epoch = member.MemberEpoch, Target = GetInputs(member.TargetAssignment),
            Streams = new StreamsMemberInfo(
                member.ProcessId, member.UserEndpoint is { } endpoint ? $"{endpoint.Host}:{endpoint.Port}" : null,
                Read(member.Assignment.ActiveTasks), Read(member.Assignment.StandbyTasks), Read(member.Assignment.WarmupTasks)),
        });
        var state = StateNames.Parse<GroupState>(group.GroupState);
        return new GroupInfo(target.Key, GroupKind.Streams, state, group.AssignorName ?? "", [.. members])
        {
            Epoch = group.GroupEpoch, AssignmentEpoch = group.AssignmentEpoch,
            Topology = group.Topology is { } topology ? new StreamsTopology(topology.Epoch, parts) : null,
        };

        // A subtopology has as many tasks as its largest input has partitions, so a task can lack a partition of a smaller input.
        TopicPartition[] GetInputs(StreamsGroupDescribeResponse.Assignment assignment) =>
        [
            .. from task in Read(assignment.ActiveTasks)
               from topic in parts.Where(part => part.Id == task.Subtopology).SelectMany(GetInputTopics)
               where task.Partition < view.Topics[topic].Partitions.Length
               select new TopicPartition(topic, task.Partition),
        ];
    }

    /// <summary>Returns false for a group of another type, and for a cluster in which this type is disabled.</summary>
    /// <exception cref="AdminException">The group cannot be described for another reason.</exception>
    private static bool IsFound(string group, ErrorCode error, string? message)
    {
        if (error is ErrorCode.GroupIdNotFound or ErrorCode.UnsupportedVersion)
        {
            return false;
        }

        AdminFailureCollector.ThrowIf(group, error, message);
        return true;
    }

    private static IEnumerable<string> GetInputTopics(StreamsSubtopology part) => part.SourceTopics.Concat(part.RepartitionSourceTopics);

    private static StreamsTask[] Read(List<StreamsGroupDescribeResponse.TaskIds> tasks) =>
        [.. tasks.OrderBy(each => each.SubtopologyId, StringComparer.Ordinal).SelectMany(
            each => each.Partitions.Order().Select(partition => new StreamsTask(each.SubtopologyId, partition)))];

    private static GroupMemberInfo ToInfo(ConsumerGroupDescribeResponse.Member member) => new(
        member.MemberId, member.InstanceId, member.ClientId, member.ClientHost, Read(member.Assignment))
    {
        Epoch = member.MemberEpoch, Target = Read(member.TargetAssignment),
    };

    private static TopicPartition[] Read(ConsumerGroupDescribeResponse.Assignment assignment) =>
        [.. assignment.TopicPartitions.SelectMany(
            topic => topic.Partitions.Select(partition => new TopicPartition(topic.TopicName, partition)))];

    /// <summary>
    /// Decodes the assignment of a classic member. Returns no partitions for other protocol types, such as <c>connect</c>, or for malformed
    /// bytes, which brokers do not validate.
    /// </summary>
    private static IReadOnlyList<TopicPartition> Read(string protocolType, byte[] assignment)
    {
        try
        {
            return protocolType == ConsumerProtocol.Type ? ConsumerProtocol.ReadAssignment(assignment) : [];
        }
        catch (MalformedException)
        {
            return [];
        }
    }
}
