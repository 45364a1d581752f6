using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Classic;

/// <summary>Transfers a static member to a new process, and back if that cannot be recorded. Owned by the coordinator's loop.</summary>
internal sealed class InstanceRestart(ClassicGroup group, ClassicMember member, GroupCoordinator coordinator)
{
    private readonly string _previousId = member.Id;
    private readonly MemberOffer _previousOffer = member.Offer;
    private readonly ClassicSession _session = group.GetSession(member, coordinator);

    public string NewId { get; } = coordinator.NewMemberId(member.InstanceId!);

    public void Apply(MemberOffer offer) => Transfer(NewId, offer);

    /// <summary>Records the new ID in the current generation. The caller must report the outcome of the write.</summary>
    public void Write(in GroupContext turn)
    {
        _session.UncommittedRestarts++;
        turn.Decision.Add(RecordedGroup.CreateRecord(group, each => each.Assignment));
    }

    /// <summary>
    /// Describes the generation at the time of the commit, or returns null if the new ID is gone. An upgrade during the write keeps both
    /// the ID and the generation valid.
    /// </summary>
    public JoinGroupResponse? OnCommitted(short version)
    {
        _session.UncommittedRestarts--;
        return group.Find(NewId) is null ? null : JoinResponses.CreateForRestart(group, member, _previousId, version);
    }

    public void OnWriteFailed()
    {
        _session.UncommittedRestarts--;
        if (coordinator.IsActive && coordinator.Find(group.Id) == group && group.Find(NewId) is not null)
        {
            // Members that joined during the write may share no protocol with the previous offer.
            Transfer(_previousId, group.Accepts(group.ProtocolTypeName, _previousOffer) ? _previousOffer : member.Offer);
        }
    }

    private void Transfer(string memberId, MemberOffer offer)
    {
        group.Rename(member, memberId);
        group.SetOffer(member, offer);
        _session.Renew();
    }
}
