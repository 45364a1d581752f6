using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Records;

/// <summary>A record of a consumer group. Immutable, including its value; a null value is a tombstone.</summary>
public abstract record ConsumerGroupRecord(string GroupId, bool IsTombstone) : GroupStateRecord(GroupId)
{
    internal override void ReplayInto(GroupCoordinator coordinator) => ConsumerGroup.Replay(coordinator, this);
}

/// <summary>The group's epoch, which increases when members or topics change.</summary>
public sealed record ConsumerEpochRecord(string GroupId, ConsumerGroupMetadataValue? Value) : ConsumerGroupRecord(GroupId, Value is null);

/// <summary>The topic metadata that Kafka stored before 4.1. It is deleted with the group's next epoch.</summary>
public sealed record ConsumerTopicsRecord(string GroupId, bool IsTombstone) : ConsumerGroupRecord(GroupId, IsTombstone);

/// <summary>A member's subscription and metadata.</summary>
public sealed record ConsumerMemberRecord(string GroupId, string MemberId, ConsumerGroupMemberMetadataValue? Value)
    : ConsumerGroupRecord(GroupId, Value is null);

/// <summary>The group epoch of the target assignment.</summary>
public sealed record ConsumerTargetEpochRecord(string GroupId, ConsumerGroupTargetAssignmentMetadataValue? Value)
    : ConsumerGroupRecord(GroupId, Value is null);

/// <summary>A member's target assignment.</summary>
public sealed record ConsumerTargetRecord(string GroupId, string MemberId, ConsumerGroupTargetAssignmentMemberValue? Value)
    : ConsumerGroupRecord(GroupId, Value is null);

/// <summary>A member's current epoch, assigned partitions, and partitions pending revocation.</summary>
public sealed record ConsumerCurrentRecord(string GroupId, string MemberId, ConsumerGroupCurrentMemberAssignmentValue? Value)
    : ConsumerGroupRecord(GroupId, Value is null);

/// <summary>The topics that one of the group's regular expressions matched.</summary>
public sealed record ConsumerPatternRecord(string GroupId, string Pattern, ConsumerGroupRegularExpressionValue? Value)
    : ConsumerGroupRecord(GroupId, Value is null);
