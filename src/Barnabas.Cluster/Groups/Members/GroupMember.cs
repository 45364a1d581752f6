namespace Barnabas.Cluster.Groups.Members;

/// <summary>A member's reconciliation state, numbered as in the records of consumer groups.</summary>
internal enum MemberProgress : sbyte
{
    /// <summary>The member has the full assignment of its epoch.</summary>
    Stable = 0,

    /// <summary>The member must revoke partitions or tasks before it moves to the next epoch.</summary>
    Unrevoked = 1,

    /// <summary>The member waits for other members to revoke partitions or tasks.</summary>
    Unreleased = 2,

    /// <summary>A state written by a newer broker.</summary>
    Unknown = 127,
}

/// <summary>
/// A member of a consumer, share or streams group, as stored in its records. Immutable: replay creates a new instance, and a decision
/// compares the new state with the current state.
/// </summary>
internal abstract record GroupMember(string Id)
{
    /// <summary>The epoch of a static member that has left temporarily.</summary>
    public const int StaticLeaveEpoch = -2;

    /// <summary>The epoch with which a member leaves.</summary>
    public const int LeaveEpoch = -1;

    public string? InstanceId { get; init; }

    public string? RackId { get; init; }

    public string ClientId { get; init; } = "";

    public string ClientHost { get; init; } = "";

    public int RebalanceTimeoutMs { get; init; } = -1;

    /// <summary>The member epoch: 0 before the first assignment, and <see cref="StaticLeaveEpoch"/> during a temporary leave.</summary>
    public int Epoch { get; init; }

    public int PreviousEpoch { get; init; }

    public MemberProgress Progress { get; init; }

    /// <summary>The session timeout that the member chose, or null if the group's session timeout applies.</summary>
    public virtual int? SessionTimeoutMs => null;

    /// <summary>Whether a member that joins with the same instance ID may take this member's place.</summary>
    public virtual bool IsReplaceable => Epoch == StaticLeaveEpoch;

    /// <summary>The number of partitions or tasks that the member holds.</summary>
    public abstract int HeldCount { get; }

    /// <summary>Estimates the memory of the member, without its assignment.</summary>
    public virtual long Measure() => GroupSizes.MeasureMember(Id, InstanceId, ClientId, RackId);

    /// <summary>Whether the member has its full target assignment for the epoch.</summary>
    public bool IsReconciled(int targetEpoch) => Progress == MemberProgress.Stable && Epoch == targetEpoch;

    /// <summary>Whether the fields that the metadata records of all protocols contain are equal.</summary>
    protected bool HasSameClientAs(GroupMember other) =>
        InstanceId == other.InstanceId
        && RackId == other.RackId
        && ClientId == other.ClientId
        && ClientHost == other.ClientHost
        && RebalanceTimeoutMs == other.RebalanceTimeoutMs;

    /// <summary>Whether the epochs and the reconciliation state are equal.</summary>
    protected bool HasSameProgressAs(GroupMember other) =>
        Epoch == other.Epoch && PreviousEpoch == other.PreviousEpoch && Progress == other.Progress;
}
