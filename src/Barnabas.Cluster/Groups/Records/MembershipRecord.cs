using Barnabas.Cluster.Groups.Share;
using Barnabas.Cluster.Groups.Streams;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Records;

/// <summary>The record types of share groups and streams groups, numbered as in their keys.</summary>
public enum MembershipRecordType : short
{
    ShareMember = ShareGroupMemberMetadataKey.RecordType,
    ShareEpoch = ShareGroupMetadataKey.RecordType,
    ShareTargetEpoch = ShareGroupTargetAssignmentMetadataKey.RecordType,
    ShareTarget = ShareGroupTargetAssignmentMemberKey.RecordType,
    ShareCurrent = ShareGroupCurrentMemberAssignmentKey.RecordType,
    SharePartitions = ShareGroupStatePartitionMetadataKey.RecordType,
    StreamsEpoch = StreamsGroupMetadataKey.RecordType,
    StreamsMember = StreamsGroupMemberMetadataKey.RecordType,
    StreamsTargetEpoch = StreamsGroupTargetAssignmentMetadataKey.RecordType,
    StreamsTarget = StreamsGroupTargetAssignmentMemberKey.RecordType,
    StreamsCurrent = StreamsGroupCurrentMemberAssignmentKey.RecordType,
    StreamsTopology = StreamsGroupTopologyKey.RecordType,
}

/// <summary>A record of a share group or streams group. Immutable, including its value.</summary>
/// <param name="Type">The record type.</param>
/// <param name="GroupId">The group ID.</param>
/// <param name="MemberId">The member ID, or null for a type that describes the whole group.</param>
/// <param name="Value">The message that belongs to the type, or null for a tombstone.</param>
public sealed record MembershipRecord(MembershipRecordType Type, string GroupId, string? MemberId = null, IMessage? Value = null)
    : GroupStateRecord(GroupId)
{
    internal override void ReplayInto(GroupCoordinator coordinator)
    {
        if (Type <= MembershipRecordType.SharePartitions)
        {
            ShareGroup.Replay(coordinator, this);
        }
        else
        {
            StreamsGroup.Replay(coordinator, this);
        }
    }
}
