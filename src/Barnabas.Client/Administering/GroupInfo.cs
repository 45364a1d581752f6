namespace Barnabas.Client.Administering;

/// <summary>The type of a group, which determines its membership protocol.</summary>
public enum GroupKind
{
    /// <summary>A type that this library does not recognize.</summary>
    Unknown,

    /// <summary>The classic protocol, in which a member computes the assignment.</summary>
    Classic,

    /// <summary>The consumer protocol (KIP-848), in which the coordinator computes the assignment.</summary>
    Consumer,

    /// <summary>A share group, whose members share the records of a partition.</summary>
    Share,

    /// <summary>A Kafka Streams group.</summary>
    Streams,
}

/// <summary>The state of a group.</summary>
public enum GroupState
{
    /// <summary>A state that this library does not recognize.</summary>
    Unknown,

    /// <summary>The group has no members, but may have committed offsets.</summary>
    Empty,

    /// <summary>The coordinator is waiting for members to join.</summary>
    PreparingRebalance,

    /// <summary>The coordinator is waiting for the group leader's assignment.</summary>
    CompletingRebalance,

    /// <summary>The coordinator is computing an assignment.</summary>
    Assigning,

    /// <summary>The members are converging on their target assignment.</summary>
    Reconciling,

    /// <summary>All members own their assigned partitions.</summary>
    Stable,

    /// <summary>Required topics are missing.</summary>
    NotReady,

    /// <summary>The group was deleted.</summary>
    Dead,
}

/// <summary>An entry in the list of groups.</summary>
/// <param name="Id">The group ID.</param>
/// <param name="Kind">The group type.</param>
/// <param name="State">The group state.</param>
public sealed record GroupSummary(string Id, GroupKind Kind, GroupState State)
{
    /// <summary>The protocol type, such as <c>consumer</c> or <c>connect</c>. It is empty for a group that only stores offsets.</summary>
    public string ProtocolType { get; init; } = "";
}

/// <summary>A description of a group.</summary>
/// <param name="Id">The group ID.</param>
/// <param name="Kind">The group type.</param>
/// <param name="State">The group state.</param>
/// <param name="Assignor">The name of the partition assignor, which can be empty while the group has no members.</param>
/// <param name="Members">The members, in the order in which the broker returned them.</param>
public sealed record GroupInfo(string Id, GroupKind Kind, GroupState State, string Assignor, IReadOnlyList<GroupMemberInfo> Members)
{
    /// <summary>The group epoch, which increases when members or subscriptions change. Null for a classic group.</summary>
    public int? Epoch { get; init; }

    /// <summary>The group epoch for which the target assignment was computed. Null for a classic group.</summary>
    public int? AssignmentEpoch { get; init; }

    /// <summary>The topology of a streams group. Null for other types, and before the first member has joined.</summary>
    public StreamsTopology? Topology { get; init; }
}

/// <summary>A member of a group.</summary>
/// <param name="Id">The member ID.</param>
/// <param name="InstanceId">The <c>group.instance.id</c> of a static member, or null.</param>
/// <param name="ClientId">The member's <c>client.id</c>.</param>
/// <param name="Host">The address from which the member connects.</param>
/// <param name="Partitions">The current assignment. Members of a share group can have the same partition. In a streams group, these are
/// the input partitions of the active tasks.</param>
public sealed record GroupMemberInfo(string Id, string? InstanceId, string ClientId, string Host, IReadOnlyList<TopicPartition> Partitions)
{
    /// <summary>The member epoch. Null in a classic group.</summary>
    public int? Epoch { get; init; }

    /// <summary>The target assignment. Null in a classic group and in a share group.</summary>
    public IReadOnlyList<TopicPartition>? Target { get; init; }

    /// <summary>The process and the tasks of a member of a streams group. Null in other groups.</summary>
    public StreamsMemberInfo? Streams { get; init; }
}

/// <summary>A committed offset.</summary>
/// <param name="Offset">The offset of the next record to process.</param>
/// <param name="Metadata">The metadata that was committed with the offset.</param>
public sealed record GroupOffset(long Offset, string Metadata = "")
{
    /// <summary>The leader epoch stored with the committed offset, or null if the consumer did not commit it.</summary>
    public int? LeaderEpoch { get; init; }
}

/// <summary>The lag of a group in one partition.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Committed">The committed offset or the start offset of a share group, or null if there is none.</param>
/// <param name="End">The last stable offset or, for a share group, the high watermark. Null if the partition was deleted or has no
/// leader.</param>
/// <param name="Member">The member that owns the partition, or null. In a share group, the first of <see cref="Members"/>.</param>
public sealed record GroupLag(TopicPartition Partition, long? Committed, long? End, GroupMemberInfo? Member)
{
    /// <summary>
    /// The number of offsets from <see cref="Committed"/> to <see cref="End"/>, excluding offsets before the log start offset. Null if
    /// either property is null. In a share group, accepted and archived offsets are excluded too.
    /// </summary>
    public long? Lag =>
        (End, Committed) is ({ } end, { } committed)
            ? Math.Min(Math.Max(end - Math.Max(committed, Start), 0), ShareLag ?? long.MaxValue)
            : null;

    /// <summary>The members that are assigned the partition. Only a share group can have more than one.</summary>
    public IReadOnlyList<GroupMemberInfo> Members => ShareMembers ?? (Member is null ? [] : [Member]);

    /// <summary>The lag that the coordinator of a share group reports, which includes offsets that retention has deleted.</summary>
    internal long? ShareLag { get; init; }

    internal IReadOnlyList<GroupMemberInfo>? ShareMembers { get; init; }

    /// <summary>The log start offset.</summary>
    internal long Start { get; init; }
}
