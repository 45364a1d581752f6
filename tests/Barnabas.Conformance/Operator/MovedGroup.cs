using Barnabas.Base;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Conformance.Operator;

using Owned = List<ConsumerGroupHeartbeatRequest.TopicPartitionsData>;

/// <summary>Sends individual requests for the group "moved-group", whose topic has four partitions. Stateless.</summary>
internal static class MovedGroup
{
    /// <summary>Creates the topic, and waits until the group has a coordinator.</summary>
    public static void CreateTopic(WireClient connection)
    {
        var request = new CreateTopicsRequest { TimeoutMs = 10_000 };
        request.Topics.Add(
            new()
            {
                Name = "moved",
                NumPartitions = 4,
                ReplicationFactor = 1,
            }
        );
        Assert.Equal(ErrorCode.None, connection.Call<CreateTopicsResponse>(request, 7).Topics[0].ErrorCode);
        Polling.Until(() => HasCoordinator(connection) && Describe(connection).ErrorCode == ErrorCode.GroupIdNotFound);
    }

    /// <summary>Returns whether the group has a coordinator. The request also creates the offsets topic.</summary>
    public static bool HasCoordinator(WireClient connection) =>
        connection
            .Call<FindCoordinatorResponse>(new FindCoordinatorRequest { CoordinatorKeys = ["moved-group"] }, 6)
            .Coordinators[0]
            .ErrorCode == ErrorCode.None;

    /// <summary>Sends a heartbeat, and returns the member's state after immediately accepting any new assignment.</summary>
    public static (int Epoch, Owned Partitions) Reconcile(WireClient connection, string member, int epoch, Owned owned)
    {
        var response = Heartbeat(connection, member, epoch, owned);
        Assert.True(response.ErrorCode == ErrorCode.None, $"{member} {epoch}: {response.ErrorCode} {response.ErrorMessage}");
        var assigned = response.Assignment?.TopicPartitions.ConvertAll(topic => new ConsumerGroupHeartbeatRequest.TopicPartitionsData
        {
            TopicId = topic.TopicId,
            Partitions = topic.Partitions,
        });
        return (response.MemberEpoch, assigned ?? owned);
    }

    public static ConsumerGroupHeartbeatResponse Heartbeat(WireClient connection, string member, int epoch, Owned? owned) =>
        connection.Call<ConsumerGroupHeartbeatResponse>(
            new ConsumerGroupHeartbeatRequest
            {
                GroupId = "moved-group",
                MemberId = member,
                MemberEpoch = epoch,
                RebalanceTimeoutMs = epoch == 0 ? 60_000 : -1,
                SubscribedTopicNames = epoch == 0 ? ["moved"] : null,
                TopicPartitions = owned,
            },
            1
        );

    public static ErrorCode Commit(WireClient connection, string member, (int Epoch, Owned Partitions) owned, long offset)
    {
        var request = new OffsetCommitRequest
        {
            GroupId = "moved-group",
            MemberId = member,
            GenerationIdOrMemberEpoch = owned.Epoch,
        };
        request.Topics.Add(
            new() { Name = "moved", Partitions = [new() { PartitionIndex = owned.Partitions[0].Partitions[0], CommittedOffset = offset }] }
        );
        return connection.Call<OffsetCommitResponse>(request, 9).Topics[0].Partitions[0].ErrorCode;
    }

    public static ConsumerGroupDescribeResponse.DescribedGroup Describe(WireClient connection) =>
        connection.Call<ConsumerGroupDescribeResponse>(new ConsumerGroupDescribeRequest { GroupIds = ["moved-group"] }, 1).Groups[0];

    public static string Text(ConsumerGroupDescribeResponse.DescribedGroup group) =>
        string.Join(
            '\n',
            group
                .Members.OrderBy(member => member.MemberId, StringComparer.Ordinal)
                .Select(member => $"{member.MemberId} {member.MemberEpoch} {Text(member.Assignment)} of {Text(member.TargetAssignment)}")
                .Prepend($"{group.GroupState} {group.GroupEpoch} {group.AssignmentEpoch} {group.AssignorName}")
        );

    public static string Text(ConsumerGroupDescribeResponse.Assignment assignment) =>
        string.Join(';', assignment.TopicPartitions.Select(topic => $"{topic.TopicName}:{string.Join(',', topic.Partitions)}"));
}
