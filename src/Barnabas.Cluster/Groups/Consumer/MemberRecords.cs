using System.Collections.Immutable;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>Converts between consumer group members and their records. Stateless.</summary>
internal static class MemberRecords
{
    /// <summary>Creates the member metadata record.</summary>
    public static ConsumerMemberRecord CreateMetadataRecord(string groupId, ConsumerMember member) =>
        new(
            groupId,
            member.Id,
            new ConsumerGroupMemberMetadataValue
            {
                InstanceId = member.InstanceId,
                RackId = member.RackId,
                ClientId = member.ClientId,
                ClientHost = member.ClientHost,
                SubscribedTopicNames = [.. member.Topics],
                SubscribedTopicRegex = member.Pattern,
                RebalanceTimeoutMs = member.RebalanceTimeoutMs,
                ServerAssignor = member.ServerAssignor,
                ClassicMemberMetadata = member.Classic,
            }
        );

    /// <summary>Creates the current assignment record.</summary>
    public static ConsumerCurrentRecord CreateAssignmentRecord(string groupId, ConsumerMember member) =>
        new(
            groupId,
            member.Id,
            new ConsumerGroupCurrentMemberAssignmentValue
            {
                MemberEpoch = member.Epoch,
                PreviousMemberEpoch = member.PreviousEpoch,
                State = (sbyte)member.Progress,
                AssignedPartitions = PartitionLists.ToHeld(member.Assigned),
                PartitionsPendingRevocation = PartitionLists.ToHeld(member.Revoking),
            }
        );

    /// <summary>Creates the target assignment record.</summary>
    public static ConsumerTargetRecord CreateTargetRecord(string groupId, string memberId, ImmutableArray<TopicIdPartition> partitions) =>
        new(groupId, memberId, new ConsumerGroupTargetAssignmentMemberValue { TopicPartitions = PartitionLists.ToTarget(partitions) });

    /// <summary>Returns the member with the metadata of a record.</summary>
    public static ConsumerMember With(ConsumerMember member, ConsumerGroupMemberMetadataValue value) =>
        member with
        {
            InstanceId = value.InstanceId,
            RackId = value.RackId,
            ClientId = value.ClientId,
            ClientHost = value.ClientHost,
            Topics = SortNames(value.SubscribedTopicNames),
            Pattern = value.SubscribedTopicRegex ?? "",
            RebalanceTimeoutMs = value.RebalanceTimeoutMs,
            ServerAssignor = value.ServerAssignor,
            Classic = value.ClassicMemberMetadata,
        };

    /// <summary>Returns the member with the current assignment of a record.</summary>
    public static ConsumerMember With(ConsumerMember member, ConsumerGroupCurrentMemberAssignmentValue value) =>
        member with
        {
            Epoch = value.MemberEpoch,
            PreviousEpoch = value.PreviousMemberEpoch,
            Progress = value.State is >= 0 and <= 2 ? (MemberProgress)value.State : MemberProgress.Unknown,
            Assigned = PartitionLists.From(value.AssignedPartitions, value.MemberEpoch),
            Revoking = PartitionLists.From(value.PartitionsPendingRevocation, value.MemberEpoch),
        };

    /// <summary>Returns the member without an assignment.</summary>
    public static ConsumerMember WithoutAssignment(ConsumerMember member) =>
        member with
        {
            Epoch = GroupMember.LeaveEpoch,
            PreviousEpoch = GroupMember.LeaveEpoch,
            Progress = MemberProgress.Stable,
            Assigned = [],
            Revoking = [],
        };

    /// <summary>Returns the distinct names in ordinal order.</summary>
    public static ImmutableArray<string> SortNames(List<string> names) =>
        [.. names.Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal)];
}
