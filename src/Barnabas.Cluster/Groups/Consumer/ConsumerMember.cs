using System.Collections.Immutable;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>A member's reconciliation state, numbered as in its record.</summary>
internal enum MemberProgress : sbyte
{
    /// <summary>The member has the full assignment of its epoch.</summary>
    Stable = 0,

    /// <summary>The member must revoke partitions before it moves to the next epoch.</summary>
    Unrevoked = 1,

    /// <summary>The member waits for other members to revoke partitions.</summary>
    Unreleased = 2,

    /// <summary>A state written by a newer broker.</summary>
    Unknown = 127,
}

/// <summary>
/// A consumer group member, as stored in its records. Immutable: replay creates a new instance, and a decision compares the new state with
/// the current state.
/// </summary>
internal sealed record ConsumerMember(string Id)
{
    /// <summary>The epoch of a static member that has left temporarily.</summary>
    public const int StaticLeaveEpoch = -2;

    /// <summary>The epoch with which a member leaves.</summary>
    public const int LeaveEpoch = -1;

    public string? InstanceId { get; init; }

    public string? RackId { get; init; }

    public string ClientId { get; init; } = "";

    public string ClientHost { get; init; } = "";

    /// <summary>The subscribed topic names, distinct and in ordinal order.</summary>
    public ImmutableArray<string> Topics { get; init; } = [];

    /// <summary>The subscribed regular expression, or an empty string.</summary>
    public string Pattern { get; init; } = "";

    public int RebalanceTimeoutMs { get; init; } = -1;

    /// <summary>The requested server assignor, or null.</summary>
    public string? ServerAssignor { get; init; }

    /// <summary>The join metadata of a classic-protocol member, or null.</summary>
    public ConsumerGroupMemberMetadataValue.ClassicMemberMetadataData? Classic { get; init; }

    /// <summary>The member epoch: 0 before the first assignment, and <see cref="StaticLeaveEpoch"/> during a temporary leave.</summary>
    public int Epoch { get; init; }

    public int PreviousEpoch { get; init; }

    public MemberProgress Progress { get; init; }

    /// <summary>The assigned partitions, sorted.</summary>
    public ImmutableArray<HeldPartition> Assigned { get; init; } = [];

    /// <summary>The partitions pending revocation, sorted.</summary>
    public ImmutableArray<HeldPartition> Revoking { get; init; } = [];

    /// <summary>Whether the member has its full target assignment for the epoch.</summary>
    public bool IsReconciled(int targetEpoch) => Progress == MemberProgress.Stable && Epoch == targetEpoch;

    /// <summary>Whether both members have the same member metadata record.</summary>
    public bool HasSameMetadataAs(ConsumerMember other) =>
        InstanceId == other.InstanceId && RackId == other.RackId && ClientId == other.ClientId && ClientHost == other.ClientHost
        && Topics.SequenceEqual(other.Topics) && Pattern == other.Pattern && RebalanceTimeoutMs == other.RebalanceTimeoutMs
        && ServerAssignor == other.ServerAssignor && HasSameClassicAs(other);

    /// <summary>Whether both members have the same current assignment record.</summary>
    public bool HasSameAssignmentAs(ConsumerMember other) =>
        Epoch == other.Epoch && PreviousEpoch == other.PreviousEpoch && Progress == other.Progress
        && Assigned.SequenceEqual(other.Assigned) && Revoking.SequenceEqual(other.Revoking);

    /// <summary>Returns the member with a new epoch and assignment.</summary>
    public ConsumerMember MoveTo(
        int epoch, MemberProgress progress, ImmutableArray<HeldPartition> assigned, ImmutableArray<HeldPartition> revoking) =>
        this with { PreviousEpoch = Epoch, Epoch = epoch, Progress = progress, Assigned = assigned, Revoking = revoking };

    private bool HasSameClassicAs(ConsumerMember other)
    {
        if (Classic is not { } first || other.Classic is not { } second)
        {
            return ReferenceEquals(Classic, other.Classic);
        }

        return first.SessionTimeoutMs == second.SessionTimeoutMs && first.SupportedProtocols.Count == second.SupportedProtocols.Count
            && first.SupportedProtocols.Zip(second.SupportedProtocols).All(
                pair => pair.First.Name == pair.Second.Name && pair.First.Metadata.AsSpan().SequenceEqual(pair.Second.Metadata));
    }
}
