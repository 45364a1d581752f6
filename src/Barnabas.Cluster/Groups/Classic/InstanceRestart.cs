using Barnabas.Base;

namespace Barnabas.Cluster.Groups.Classic;

/// <summary>Transfers a static member to a new process, and back if that cannot be recorded. Owned by the coordinator's loop.</summary>
internal sealed class InstanceRestart(ClassicGroup group, ClassicMember member, GroupCoordinator coordinator)
{
    private readonly MemberOffer _previousOffer = member.Offer;
    private readonly ClassicSession _session = group.GetSession(member, coordinator);

    public string PreviousId { get; } = member.Id;

    public string NewId { get; } = coordinator.NewMemberId(member.InstanceId!);

    public void Apply(MemberOffer offer) => Transfer(NewId, offer);

    /// <summary>Records the new ID in the current generation. The caller must report the outcome of the write.</summary>
    public void Write(in GroupContext turn)
    {
        _session.UncommittedRestarts++;
        turn.Decision.Add(RecordedGroup.CreateRecord(group, each => each.Assignment));
    }

    /// <summary>Returns the reason why the new ID is no longer usable, or None.</summary>
    public ErrorCode OnCommitted()
    {
        _session.UncommittedRestarts--;
        return Validate();
    }

    public void OnWriteFailed()
    {
        _session.UncommittedRestarts--;
        if (coordinator.IsActive && Validate() == ErrorCode.None)
        {
            // Members that joined during the write may share no protocol with the previous offer.
            Transfer(PreviousId, group.Accepts(group.ProtocolTypeName, _previousOffer) ? _previousOffer : member.Offer);
        }
    }

    private ErrorCode Validate() =>
        group.Find(NewId) is null ? ErrorCode.FencedInstanceId
        : coordinator.Find(group.Id) != group ? ErrorCode.RebalanceInProgress
        : ErrorCode.None;

    private void Transfer(string memberId, MemberOffer offer)
    {
        group.Rename(member, memberId);
        group.SetOffer(member, offer);
        _session.Renew();
    }
}
