namespace Barnabas.Cluster.Groups.Members;

/// <summary>The result of finding a heartbeat's member. Immutable.</summary>
/// <param name="Member">The current member, or null for a member that joins for the first time.</param>
/// <param name="ReplacedId">The stored ID of a returning static member, whose assignment the sender takes over; otherwise null.</param>
/// <param name="Error">The error, in which case there is no member.</param>
internal readonly record struct MemberLookup<TMember>(TMember? Member, string? ReplacedId = null, GroupError? Error = null)
    where TMember : GroupMember;

/// <summary>The fields with which a heartbeat identifies its member. Immutable.</summary>
internal readonly record struct MemberIdentity(string MemberId, string? InstanceId, int Epoch)
{
    /// <summary>Finds the member that sent a joining or regular heartbeat, and validates its epoch.</summary>
    /// <param name="group">The group.</param>
    /// <param name="ownsOnlyAssigned">Returns whether the heartbeat reports only what is assigned to the member.</param>
    public MemberLookup<TMember> Find<TMember, TUnit>(HeartbeatGroup<TMember, TUnit> group, Func<TMember, bool> ownsOnlyAssigned)
        where TMember : GroupMember
    {
        if (Epoch == 0)
        {
            return (InstanceId is null ? null : group.FindStatic(InstanceId)) switch
            {
                null => new(group.Find(MemberId)),
                { IsReplaceable: true } absent => new(absent, absent.Id),
                var present => new(null, null, GroupError.Unreleased(MemberId, InstanceId!, present.Id)),
            };
        }

        var found = FindExisting(group);

        // After a lost response, a member may be one epoch behind, provided that it owns only what is assigned to it.
        return
            found.Member is not { } member
            || Epoch == member.Epoch
            || (Epoch < member.Epoch && Epoch == member.PreviousEpoch && ownsOnlyAssigned(member))
            ? found
            : new(null, null, GroupError.FencedEpoch(group.Type, Epoch, member));
    }

    /// <summary>Finds an existing member, whatever its epoch.</summary>
    public MemberLookup<TMember> FindExisting<TMember, TUnit>(HeartbeatGroup<TMember, TUnit> group)
        where TMember : GroupMember
    {
        var member = InstanceId is null ? group.Find(MemberId) : group.FindStatic(InstanceId);
        if (member is null)
        {
            return new(
                null,
                null,
                InstanceId is null ? GroupError.UnknownMember(group.Id, MemberId) : GroupError.UnknownInstance(InstanceId)
            );
        }

        return member.Id == MemberId
            ? new(member, null, null)
            : new(null, null, GroupError.FencedInstance(MemberId, InstanceId!, member.Id));
    }
}
