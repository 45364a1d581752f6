using Barnabas.Base;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Share;

using DescribedGroup = ShareGroupDescribeResponse.DescribedGroup;

/// <summary>Describes one share group. Created on any thread, then owned by the coordinator's loop.</summary>
public sealed class DescribeShareGroupOperation(string groupId, Action<DescribedGroup> reply) : GroupRequest<DescribedGroup>(reply)
{
    /// <inheritdoc/>
    public override ErrorCode Precheck(GroupConfig config) => groupId.Length == 0 ? ErrorCode.InvalidGroupId : ErrorCode.None;

    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs)
    {
        if (stateMachine.Find(groupId) is not ShareGroup group)
        {
            var error = GroupError.NotFound(stateMachine, groupId, ShareGroup.TypeName);
            Response = new DescribedGroup
            {
                GroupId = groupId,
                ErrorCode = error.Error,
                ErrorMessage = error.Message,
            };
            return;
        }

        var image = stateMachine.Image;
        Response = new DescribedGroup
        {
            GroupId = groupId,
            GroupState = group.StateName,
            GroupEpoch = group.Epoch,
            AssignmentEpoch = group.TargetEpoch,
            AssignorName = SimpleAssignor.Name,
            Members = [.. group.Members.Select(member => Describe(member, image))],
        };
    }

    /// <inheritdoc/>
    protected override DescribedGroup CreateErrorResponse(ErrorCode error) => new() { GroupId = groupId, ErrorCode = error };

    private static ShareGroupDescribeResponse.Member Describe(ShareMember member, MetadataImage image)
    {
        // Deleted topics have no name and are omitted.
        var topics = PartitionLists.ByTopic(member.Assigned, (id, list) => new ShareGroupDescribeResponse.TopicPartitions
            {
                TopicId = id,
                TopicName = image.Topics.Find(id)?.Name ?? "",
                Partitions = list,
            });
        return new ShareGroupDescribeResponse.Member
        {
            MemberId = member.Id,
            RackId = member.RackId,
            MemberEpoch = member.Epoch,
            ClientId = member.ClientId,
            ClientHost = member.ClientHost,
            SubscribedTopicNames = [.. member.Topics],
            Assignment = new ShareGroupDescribeResponse.Assignment
            {
                TopicPartitions = topics.FindAll(topic => topic.TopicName.Length > 0),
            },
        };
    }
}

/// <summary>The partitions of a share group that have state, or the coordinator's error. Immutable.</summary>
public sealed record InitializedPartitions(ErrorCode Error, IReadOnlyList<TopicIdPartition> Partitions);

/// <summary>
/// Lists a share group's initialized partitions. Any other group has none. Created on any thread, then owned by the coordinator's loop.
/// </summary>
public sealed class ListSharePartitionsOperation(string groupId, Action<InitializedPartitions> reply)
    : GroupRequest<InitializedPartitions>(reply)
{
    /// <inheritdoc/>
    public override void Decide(GroupCoordinator stateMachine, Decision<GroupRecord> decision, long nowMs) =>
        Response = new InitializedPartitions(ErrorCode.None, (stateMachine.Find(groupId) as ShareGroup)?.Partitions.Initialized ?? []);

    /// <inheritdoc/>
    protected override InitializedPartitions CreateErrorResponse(ErrorCode error) => new(error, []);
}
