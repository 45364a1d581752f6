using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>The result of finding a heartbeat's member. Immutable.</summary>
/// <param name="Member">The current member, or a new member without an epoch.</param>
/// <param name="ReplacedId">The previous ID of a returning static member, or null.</param>
/// <param name="Error">The error, in which case there is no member.</param>
internal readonly record struct MemberLookup(ConsumerMember? Member, string? ReplacedId = null, GroupError? Error = null)
{
    /// <summary>
    /// Finds the member that sent a joining or regular heartbeat. For a returning static member, adds the records that replace its old
    /// member ID.
    /// </summary>
    public static MemberLookup Find(ConsumerGroup group, ConsumerGroupHeartbeatRequest request, string memberId, in GroupContext turn) =>
        request.InstanceId is null ? FindDynamic(group, request, memberId) : FindStatic(group, request, memberId, turn);

    /// <summary>Finds the member that sent a heartbeat to leave the group.</summary>
    public static MemberLookup FindLeaving(ConsumerGroup group, ConsumerGroupHeartbeatRequest request)
    {
        if (request.InstanceId is not { } instanceId)
        {
            return group.Find(request.MemberId) is { } member ? new(member)
                : Failed(GroupError.UnknownMember(group.Id, request.MemberId));
        }

        return group.FindStatic(instanceId) switch
        {
            null => Failed(GroupError.UnknownInstance(instanceId)),
            var known when known.Id != request.MemberId => Failed(GroupError.FencedInstance(request.MemberId, instanceId, known.Id)),
            var known => new(known),
        };
    }

    private static MemberLookup FindDynamic(ConsumerGroup group, ConsumerGroupHeartbeatRequest request, string memberId)
    {
        if (group.Find(memberId) is { } member)
        {
            return ValidateEpoch(member, request);
        }

        return request.MemberEpoch == 0
            ? new(new ConsumerMember(memberId))
            : Failed(GroupError.UnknownMember(group.Id, memberId));
    }

    private static MemberLookup FindStatic(
        ConsumerGroup group, ConsumerGroupHeartbeatRequest request, string memberId, in GroupContext turn)
    {
        var instanceId = request.InstanceId!;
        var known = group.FindStatic(instanceId);
        if (request.MemberEpoch == 0)
        {
            return known switch
            {
                null => new(new ConsumerMember(memberId)),
                { Epoch: not ConsumerMember.StaticLeaveEpoch } => Failed(GroupError.Unreleased(memberId, instanceId, known.Id)),
                _ => new(MemberRemoval.Replace(group, known, memberId, turn), known.Id),
            };
        }

        if (known is null)
        {
            return Failed(GroupError.UnknownInstance(instanceId));
        }

        return known.Id != memberId
            ? Failed(GroupError.FencedInstance(memberId, instanceId, known.Id))
            : ValidateEpoch(known, request);
    }

    // After a lost response, a member may be one epoch behind, provided that it owns only partitions assigned to it.
    private static MemberLookup ValidateEpoch(ConsumerMember member, ConsumerGroupHeartbeatRequest request)
    {
        var epoch = request.MemberEpoch;
        if (epoch > member.Epoch)
        {
            return Failed(GroupError.FencedEpoch("greater", epoch, member.Epoch));
        }

        if (epoch == member.Epoch || epoch == 0)
        {
            return new(member);
        }

        var ownsOnlyAssigned = request.TopicPartitions is { } owned && PartitionLists.IsSubset(PartitionLists.From(owned), member.Assigned);
        return epoch == member.PreviousEpoch && ownsOnlyAssigned
            ? new(member)
            : Failed(GroupError.FencedEpoch("smaller", epoch, member.Epoch));
    }

    private static MemberLookup Failed(GroupError error) => new(null, null, error);
}
