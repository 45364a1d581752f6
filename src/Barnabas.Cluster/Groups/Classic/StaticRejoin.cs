using Barnabas.Messages;
namespace Barnabas.Cluster.Groups.Classic;

/// <summary>
/// A static member's rejoin of a stable group, kept until its record commits so that a failed write can be undone. Owned by the
/// coordinator's loop.
/// </summary>
internal sealed class StaticRejoin(GroupCoordinator coordinator, ClassicGroup group, ClassicMember member, string newId)
{
    private readonly string _id = member.Id;
    private readonly List<JoinGroupRequest.JoinGroupRequestProtocol> _protocols = member.Protocols;
    private readonly int _rebalanceTimeoutMs = member.RebalanceTimeoutMs;
    private readonly int _sessionTimeoutMs = member.SessionTimeoutMs;

    public ClassicGroup Group { get; } = group;

    public ClassicMember Member { get; } = member;

    public string NewId { get; } = newId;

    /// <summary>False if the member has since left or rejoined again.</summary>
    public bool IsCurrent => Group.Find(NewId) == Member;

    /// <summary>The leader ID before the rejoin, which may be the member's old ID.</summary>
    public string LeaderIdBefore { get; } = group.LeaderId!;

    /// <summary>Restores the member's old ID. No client has seen the new ID.</summary>
    public void Undo()
    {
        if (!coordinator.IsActive)
        {
            return;
        }

        Membership.Replace(Group, Member, _id);
        Group.Update(Member, _protocols, _rebalanceTimeoutMs, _sessionTimeoutMs);
        MemberSessions.Renew(coordinator, Group, Member);
    }
}
