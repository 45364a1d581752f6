using System.Collections.Immutable;
using Barnabas.Base;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Consumer;

using Assignment = ConsumerGroupDescribeResponse.Assignment;
using DescribedGroup = ConsumerGroupDescribeResponse.DescribedGroup;

/// <summary>Describes one consumer group. Created on any thread, then owned by the coordinator's loop.</summary>
public sealed class DescribeConsumerGroupOperation(string groupId, Action<DescribedGroup> reply) : GroupRequest<DescribedGroup>(reply)
{
    private const sbyte ClassicMember = 0,
        ConsumerMemberType = 1;

    /// <inheritdoc/>
    public override ErrorCode Precheck(GroupConfig config) => groupId.Length == 0 ? ErrorCode.InvalidGroupId : ErrorCode.None;

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        Response = stateMachine.Find(groupId) switch
        {
            ConsumerGroup group => Describe(group, stateMachine),
            _ => NotFound(GroupError.NotFound(stateMachine, groupId, ConsumerGroup.TypeName)),
        };
    }

    /// <inheritdoc/>
    protected override DescribedGroup CreateErrorResponse(ErrorCode error) => new() { GroupId = groupId, ErrorCode = error };

    private DescribedGroup NotFound(GroupError error) =>
        new()
        {
            GroupId = groupId,
            ErrorCode = error.Error,
            ErrorMessage = error.Message,
        };

    private static DescribedGroup Describe(ConsumerGroup group, GroupCoordinator coordinator)
    {
        var described = new DescribedGroup
        {
            GroupId = group.Id,
            GroupState = group.StateName,
            GroupEpoch = group.Epoch,
            AssignmentEpoch = group.TargetEpoch,
            AssignorName = group.PreferredAssignor() ?? coordinator.Config.Consumer.Assignors[0],
        };
        foreach (var member in group.Members)
        {
            described.Members.Add(
                new ConsumerGroupDescribeResponse.Member
                {
                    MemberId = member.Id,
                    InstanceId = member.InstanceId,
                    RackId = member.RackId,
                    MemberEpoch = member.Epoch,
                    ClientId = member.ClientId,
                    ClientHost = member.ClientHost,
                    SubscribedTopicNames = [.. member.Topics],
                    SubscribedTopicRegex = member.Pattern,
                    Assignment = ToAssignment(
                        [.. member.Assigned.Concat(member.Revoking).Select(held => held.Partition).Order()],
                        coordinator.Image
                    ),
                    TargetAssignment = ToAssignment(group.GetTarget(member.Id) ?? [], coordinator.Image),
                    MemberType = member.Classic is null ? ConsumerMemberType : ClassicMember,
                }
            );
        }

        return described;
    }

    // Deleted topics have no name and are omitted.
    private static Assignment ToAssignment(ImmutableArray<TopicIdPartition> partitions, MetadataImage image)
    {
        var topics = PartitionLists.ByTopic(partitions, (id, list) => new ConsumerGroupDescribeResponse.TopicPartitions
            {
                TopicId = id,
                TopicName = image.Topics.Find(id)?.Name ?? "",
                Partitions = list,
            });
        topics.RemoveAll(topic => topic.TopicName.Length == 0);
        return new Assignment { TopicPartitions = topics };
    }
}
