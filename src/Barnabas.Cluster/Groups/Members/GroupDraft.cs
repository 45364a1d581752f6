using System.Collections.Immutable;

namespace Barnabas.Cluster.Groups.Members;

/// <summary>
/// A group as an accepted heartbeat leaves it. The group itself changes only by replay, so the draft overlays it with the sender and the
/// new epochs, and adds a record for each value that differs. Owned by one decision.
/// </summary>
internal sealed class GroupDraft<TMember, TUnit>
    where TMember : GroupMember, IRecordedMember<TMember>
{
    private readonly HeartbeatGroup<TMember, TUnit> _group;
    private readonly TMember? _recorded;
    private List<TMember>? _members;

    /// <summary>Starts the draft, and adds the sender's metadata record if it is new or changed.</summary>
    /// <param name="group">The group as replayed.</param>
    /// <param name="sender">The member with the fields of the request.</param>
    /// <param name="recorded">The member as the records with the sender's ID describe it, or null if there are none.</param>
    /// <param name="replacedId">The previous ID of a returning static member, or null.</param>
    /// <param name="turn">Receives the record.</param>
    public GroupDraft(HeartbeatGroup<TMember, TUnit> group, TMember sender, TMember? recorded, string? replacedId, in GroupContext turn)
    {
        _group = group;
        _recorded = recorded;
        Sender = sender;
        StoredId = replacedId ?? sender.Id;
        Epoch = group.Epoch;
        TargetEpoch = group.TargetEpoch;
        Target = group.GetTarget(StoredId) ?? [];
        Settings = group.GetSettings(turn.Coordinator);
        if (recorded is null || !recorded.HasSameMetadataAs(sender))
        {
            turn.Decision.Add(sender.CreateMetadataRecord(group.Id));
        }
    }

    public TMember Sender { get; private set; }

    /// <summary>The ID under which the replayed group knows the sender.</summary>
    public string StoredId { get; }

    public MembershipSettings Settings { get; }

    /// <summary>The group epoch. Its record differs between the protocols, so the code that raises the epoch adds that record.</summary>
    public int Epoch { get; set; }

    public int TargetEpoch { get; private set; }

    /// <summary>The sender's target assignment.</summary>
    public ImmutableArray<TUnit> Target { get; private set; }

    /// <summary>The members, ordered by ID. The list is built on demand, because most heartbeats concern only their sender.</summary>
    public List<TMember> Members => _members ??= _group.GetMembersWith(Sender, StoredId);

    public bool IsTargetOutdated => Epoch > TargetEpoch;

    /// <summary>Whether the target is current and the sender has reached it.</summary>
    public bool IsSettled => !IsTargetOutdated && Sender.IsReconciled(TargetEpoch);

    /// <summary>Whether the target is outdated and old enough to be replaced.</summary>
    public bool IsTargetDue(long nowMs) => IsTargetOutdated && Settings.AllowsAssignment(_group.TargetTimestampMs, nowMs);

    /// <summary>Returns a member's target before this heartbeat, or null if it had none.</summary>
    public ImmutableArray<TUnit>? GetPreviousTarget(string memberId) => _group.GetTarget(memberId == Sender.Id ? StoredId : memberId);

    /// <summary>Sets the targets for the group epoch, in the order of <see cref="Members"/>.</summary>
    public void SetTargets(ImmutableArray<TUnit>[] targets, in GroupContext turn)
    {
        _group.AddTargetRecords(Members, targets, GetPreviousTarget, Epoch, turn);
        TargetEpoch = Epoch;
        Target = targets[Members.FindIndex(member => member.Id == Sender.Id)];
    }

    /// <summary>Sets the sender's resulting epoch and assignment, and updates its timers.</summary>
    public void Complete(TMember sender, in GroupContext turn)
    {
        Sender = sender;
        _members = null;
        turn.Coordinator.Sessions.Renew(_group.Id, sender.Id, sender.SessionTimeoutMs ?? Settings.SessionTimeoutMs);
        if (_recorded is null || !_recorded.HasSameAssignmentAs(sender))
        {
            turn.Decision.Add(sender.CreateAssignmentRecord(_group.Id));

            // Only a change restarts this timeout. Otherwise, heartbeats could postpone a revocation forever.
            turn.Coordinator.Sessions.TrackRevocation(_group.Id, sender);
        }
    }
}
