using Barnabas.Base;

namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>Validates offset commits and fetches for a consumer group. Stateless.</summary>
internal static class OffsetChecks
{
    private const short FirstVersionWithMemberEpoch = 9;

    /// <summary>
    /// Validates that a commit comes from a member, or from an admin client (negative epoch) while the group is empty. A member with an
    /// older epoch may still commit offsets for partitions that it has owned since that epoch; see <see cref="ValidatePartition"/>.
    /// </summary>
    public static ErrorCode ValidateCommit(ConsumerGroup group, string memberId, int memberEpoch, short version)
    {
        if (memberEpoch < 0 && group.IsEmpty)
        {
            return ErrorCode.None;
        }

        if (group.Find(memberId) is not { } member)
        {
            return ErrorCode.UnknownMemberId;
        }

        if (member.Classic is not null)
        {
            return memberEpoch == member.Epoch ? ErrorCode.None : ErrorCode.IllegalGeneration;
        }

        if (version < FirstVersionWithMemberEpoch)
        {
            return ErrorCode.UnsupportedVersion;
        }

        return memberEpoch > member.Epoch ? ErrorCode.StaleMemberEpoch : ErrorCode.None;
    }

    /// <summary>
    /// Validates that the member has owned the partition since <paramref name="memberEpoch"/>. Returns None or StaleMemberEpoch.
    /// </summary>
    public static ErrorCode ValidatePartition(ConsumerGroup group, string memberId, int memberEpoch, TopicIdPartition partition)
    {
        if (group.Find(memberId) is not { Classic: null } member || memberEpoch == member.Epoch)
        {
            return ErrorCode.None;
        }

        return (member.Assigned.Find(partition) ?? member.Revoking.Find(partition)) is { } held && held.Epoch <= memberEpoch
            ? ErrorCode.None
            : ErrorCode.StaleMemberEpoch;
    }

    /// <summary>Validates that a fetch comes from a member with the current epoch, or names no member.</summary>
    public static ErrorCode ValidateFetch(ConsumerGroup group, string? memberId, int memberEpoch)
    {
        if (memberId is null && memberEpoch < 0)
        {
            return ErrorCode.None;
        }

        if (memberId is null || group.Find(memberId) is not { } member)
        {
            return ErrorCode.UnknownMemberId;
        }

        return member.Epoch == memberEpoch ? ErrorCode.None : ErrorCode.StaleMemberEpoch;
    }
}
