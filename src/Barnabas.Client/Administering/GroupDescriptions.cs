using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Membership;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Describes a group whose protocol is not known in advance. Stateless.</summary>
internal static class GroupDescriptions
{
    /// <summary>Sends the describe requests of both group protocols concurrently, and uses the response that matches the group.</summary>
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
        AdminFailureCollector.ThrowIf(
            group, classic is { ErrorCode: ErrorCode.None, GroupState: "Dead" } ? ErrorCode.GroupIdNotFound : classic.ErrorCode,
            classic.ErrorMessage);
        return new GroupInfo(
            group, GroupKind.Classic, StateNames.Parse<GroupState>(classic.GroupState), classic.ProtocolData,
            [.. classic.Members.Select(member => new GroupMemberInfo(
                member.MemberId, member.GroupInstanceId, member.ClientId, member.ClientHost,
                Read(classic.ProtocolType, member.MemberAssignment)))]);
    }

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
