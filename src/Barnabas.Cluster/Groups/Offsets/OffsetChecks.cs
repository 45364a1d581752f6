using Barnabas.Base;
using Barnabas.Cluster.Groups.Consumer;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Share;

namespace Barnabas.Cluster.Groups.Offsets;

/// <summary>Validates offset commits and fetches for consumer, share and streams groups. Stateless.</summary>
internal static class OffsetChecks
{
    /// <summary>
    /// Validates that a commit comes from a member, or from an admin client (negative epoch) while the group is empty. A member with an
    /// older epoch may still commit offsets for partitions that it has owned since that epoch. Share groups have no committed offsets.
    /// </summary>
    /// <param name="group">The group.</param>
    /// <param name="memberId">The member ID in the request.</param>
    /// <param name="memberEpoch">The member epoch or generation in the request.</param>
    /// <param name="supportsEpochs">Whether the request's version supports member epochs.</param>
    /// <param name="partitions">The partitions in the request.</param>
    public static ErrorCode ValidateCommit(
        HeartbeatGroup group,
        string memberId,
        int memberEpoch,
        bool supportsEpochs,
        IEnumerable<(string Topic, TopicIdPartition Partition)> partitions
    ) =>
        group.FindMember(memberId) switch
        {
            _ when group is ShareGroup => ErrorCode.GroupIdNotFound,
            null => memberEpoch < 0 && group.IsEmpty ? ErrorCode.None : ErrorCode.UnknownMemberId,
            ConsumerMember { Classic: not null } classic => memberEpoch == classic.Epoch ? ErrorCode.None : ErrorCode.IllegalGeneration,
            _ when !supportsEpochs => ErrorCode.UnsupportedVersion,
            var member when memberEpoch == member.Epoch => ErrorCode.None,
            var member
                when memberEpoch < member.Epoch
                    && partitions.All(each => group.HasOwnedSince(memberId, each.Topic, each.Partition, memberEpoch)) => ErrorCode.None,
            _ => ErrorCode.StaleMemberEpoch,
        };

    /// <summary>Validates that a fetch comes from a member with the current epoch, or names no member.</summary>
    public static ErrorCode ValidateFetch(HeartbeatGroup group, string? memberId, int memberEpoch)
    {
        // As in Kafka, a share group looks like a group without offsets.
        if ((memberId is null && memberEpoch < 0) || group is ShareGroup)
        {
            return ErrorCode.None;
        }

        if (memberId is null || group.FindMember(memberId) is not { } member)
        {
            return ErrorCode.UnknownMemberId;
        }

        return member.Epoch == memberEpoch ? ErrorCode.None : ErrorCode.StaleMemberEpoch;
    }
}
