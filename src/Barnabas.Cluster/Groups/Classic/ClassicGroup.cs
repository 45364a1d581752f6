using Barnabas.Base;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;

namespace Barnabas.Cluster.Groups.Classic;

/// <summary>
/// A group of the classic protocol, in which the group leader computes the assignment. Rebalance progress is soft state; a new coordinator
/// starts from the group's last record. Owned by the coordinator's loop.
/// </summary>
internal sealed class ClassicGroup(string id) : Group(id)
{
    private readonly Dictionary<string, ClassicMember> _members = [];
    private readonly Dictionary<string, string> _staticMembers = [];
    private readonly ProtocolVotes _votes = new();

    /// <summary>The group's last record, or null. Changed only by replay.</summary>
    public GroupMetadataValue? Recorded { get; set; }

    /// <summary>
    /// Whether the last record is a downgrade from a consumer group. The members then have assignments but must all rejoin.
    /// </summary>
    public bool IsConverted { get; set; }

    /// <summary>The latest round, or null if the group is empty or has not rebalanced since it was restored from its record.</summary>
    public Round? Round { get; private set; }

    public ReservedIds Reserved { get; } = new();

    public ClassicState State => Round?.State ?? (IsEmpty ? ClassicState.Empty : ClassicState.Stable);

    /// <summary>Whether the members may continue with their assignments without a rebalance.</summary>
    public bool HasValidAssignment => State == ClassicState.Stable && !IsConverted;

    /// <summary>The time of the last state change, or -1. An empty group's offsets expire relative to it.</summary>
    public long StateTimestampMs { get; set; } = -1;

    /// <summary>The protocol type, or null before the first member joins.</summary>
    public string? ProtocolType { get; set; }

    /// <summary>The protocol selected for this generation, or null.</summary>
    public string? ProtocolName { get; set; }

    /// <summary>Increases with every completed join phase.</summary>
    public int Generation { get; set; }

    public string? LeaderId { get; set; }

    /// <summary>The topics that this generation's members subscribe to, or null if unknown.</summary>
    public SortedSet<string>? SubscribedTopics { get; set; }

    /// <summary>The members, in join order unless some have left.</summary>
    public Dictionary<string, ClassicMember>.ValueCollection Members => _members.Values;

    /// <inheritdoc/>
    public override string Type => "classic";

    /// <inheritdoc/>
    public override string StateName => State.ToString();

    /// <inheritdoc/>
    public override string ProtocolTypeName => ProtocolType ?? "";

    /// <inheritdoc/>
    public override int MemberCount => _members.Count;

    /// <summary>Whether the members are consumers, whose subscriptions can be parsed.</summary>
    public bool HasConsumers => ProtocolType == "consumer";

    /// <inheritdoc/>
    public override bool CanDelete => State == ClassicState.Empty;

    /// <summary>Applies a classic group record to the coordinator's groups.</summary>
    public static void Replay(GroupCoordinator coordinator, GroupMetadataRecord record)
    {
        if (record.Value is null)
        {
            if (coordinator.Remove(record.GroupId) is ClassicGroup removed)
            {
                removed.Close(ErrorCode.RebalanceInProgress);
            }

            return;
        }

        // A live group already has the in-memory state that produced the record. Only a load rebuilds a group from its record.
        if (coordinator.IsActive && coordinator.FindClassic(record.GroupId) is { } existing)
        {
            existing.Recorded = record.Value;
            return;
        }

        var restored = RecordedGroup.Restore(record.GroupId, record.Value);
        restored.IsConverted =
            !restored.IsEmpty
            && coordinator.PreviousRecord is ConsumerEpochRecord { IsTombstone: true } previous
            && previous.GroupId == record.GroupId;
        if (coordinator.Converted is ClassicGroup converted && converted.Id == record.GroupId)
        {
            restored.CopyProtocols(converted);
        }

        coordinator.Converted = null;
        coordinator.Put(restored);
    }

    /// <inheritdoc/>
    public override StateSize Measure()
    {
        var memberBytes = Reserved.Measure();
        foreach (var member in Members)
        {
            memberBytes += member.Measure();
        }

        // The record holds the assignments, and retains the subscriptions of members that have since left or rejoined.
        if (Recorded is { Members.Count: > 0 })
        {
            memberBytes += Recorded.Members.Sum(member => GroupSizes.ItemBytes + member.Subscription.LongLength + member.Assignment.Length);
        }

        if (SubscribedTopics is { Count: > 0 })
        {
            memberBytes += SubscribedTopics.Sum(topic => GroupSizes.AssignedBytes + StateSize.Measure(topic));
        }

        var recordBytes = Recorded is null ? 0 : 2 * GroupSizes.ItemBytes;
        return new StateSize(GroupSizes.MeasureGroup(Id, isClassic: true) + recordBytes + StateSize.Measure(ProtocolType), memberBytes);
    }

    /// <inheritdoc/>
    public override void AddTombstones(Decision<GroupRecord> decision) => decision.Add(new GroupMetadataRecord(Id, null));

    /// <inheritdoc/>
    public override void OnLoaded(GroupCoordinator coordinator)
    {
        StartSessions(coordinator);
        if (IsConverted || MemberCount > coordinator.Config.MaxGroupSize)
        {
            JoinRound.Require(this, coordinator);
        }
    }

    /// <inheritdoc/>
    public override void OnUnloaded(ErrorCode error) => Close(error);

    public ClassicMember? Find(string memberId) => _members.GetValueOrDefault(memberId);

    /// <summary>Returns the member ID for an instance ID, or null.</summary>
    public string? FindStatic(string instanceId) => _staticMembers.GetValueOrDefault(instanceId);

    /// <summary>Validates a request's member ID and instance ID. Returns None, UnknownMemberId or FencedInstanceId.</summary>
    public ErrorCode Validate(string memberId, string? instanceId)
    {
        if (instanceId is not null)
        {
            var known = FindStatic(instanceId);
            if (known is null)
            {
                return ErrorCode.UnknownMemberId;
            }

            if (known != memberId)
            {
                return ErrorCode.FencedInstanceId;
            }
        }

        return _members.ContainsKey(memberId) ? ErrorCode.None : ErrorCode.UnknownMemberId;
    }

    /// <summary>Whether a member, or a newcomer if null, fits in the group. In a join round, only the members that joined count.</summary>
    public bool HasPlace(ClassicMember? member, int places) =>
        Round is JoinRound round
            ? round.RequestCount < places || (member is not null && round.HasRequest(member))
            : MemberCount < places || member is not null;

    /// <summary>Whether a member with this offer would share a protocol with all current members.</summary>
    public bool Accepts(string protocolType, MemberOffer offer) =>
        IsEmpty
            ? protocolType.Length > 0 && offer.Protocols.Count > 0
            : protocolType == ProtocolType && _votes.AllSupportAny(offer.Protocols, MemberCount);

    /// <summary>Adds a member without starting a timer. The first member becomes the leader and sets the protocol type.</summary>
    public void Add(ClassicMember member, string protocolType)
    {
        if (IsEmpty)
        {
            LeaderId = member.Id;
            ProtocolType = protocolType;
        }

        Index(member);
        _votes.Add(member);
    }

    /// <summary>Removes a member with its session and its open request. The group must rebalance in the same decision.</summary>
    public void Remove(ClassicMember member)
    {
        Round?.Dismiss(member, ErrorCode.UnknownMemberId);
        member.Session?.Deadline.Cancel();
        _votes.Remove(member);
        _members.Remove(member.Id);
        if (member.InstanceId is not null)
        {
            _staticMembers.Remove(member.InstanceId);
        }

        if (LeaderId == member.Id)
        {
            LeaderId = _members.Keys.FirstOrDefault();
        }
    }

    /// <summary>Gives a static member another ID, and fences the request that is open under its current ID.</summary>
    public void Rename(ClassicMember member, string memberId)
    {
        Round?.Dismiss(member, ErrorCode.FencedInstanceId);
        if (LeaderId == member.Id)
        {
            LeaderId = memberId;
        }

        _members.Remove(member.Id);
        member.Id = memberId;
        Index(member);
    }

    public void SetOffer(ClassicMember member, MemberOffer offer)
    {
        _votes.Remove(member);
        member.Offer = offer;
        _votes.Add(member);
    }

    /// <summary>Returns the member's session, which is created on first use because groups are restored without a coordinator.</summary>
    public ClassicSession GetSession(ClassicMember member, GroupCoordinator coordinator) =>
        member.Session ??= new ClassicSession(this, member, coordinator);

    public void StartSessions(GroupCoordinator coordinator)
    {
        foreach (var member in Members)
        {
            GetSession(member, coordinator).Renew();
        }
    }

    /// <summary>Starts a rebalance after departures, and ends its join round if no more requests are expected.</summary>
    public void Rebalance(in GroupContext turn) => JoinRound.Require(this, turn.Coordinator).EndIfComplete(turn);

    /// <summary>Replaces a round that has ended.</summary>
    public void SetRound(Round? round, long nowMs)
    {
        Round = round;
        StateTimestampMs = nowMs;
    }

    /// <summary>Forms the next generation from the current members. The leader is null if there are none.</summary>
    public void StartGeneration(ClassicMember? leader)
    {
        Generation++;
        IsConverted = false;
        LeaderId = leader?.Id;
        ProtocolName = leader is null ? null : SelectProtocol();
        SubscribedTopics = Subscription.GetTopics(this);
    }

    /// <summary>Copies the members' protocols and timeouts from an earlier instance of the group.</summary>
    public void CopyProtocols(ClassicGroup before)
    {
        foreach (var member in Members)
        {
            if (before.Find(member.Id) is { } known)
            {
                SetOffer(member, known.Offer);
            }
        }
    }

    /// <summary>Returns the protocol that the members vote for.</summary>
    public string SelectProtocol() => _votes.Select(_members.Values, _members[LeaderId!]);

    /// <inheritdoc/>
    public override bool Subscribes(string topic) => HasConsumers && (SubscribedTopics is null || SubscribedTopics.Contains(topic));

    /// <inheritdoc/>
    public override IEnumerable<string> ConsumedTopics => IsEmpty ? [] : SubscribedTopics ?? [];

    private void Index(ClassicMember member)
    {
        _members[member.Id] = member;
        if (member.InstanceId is not null)
        {
            _staticMembers[member.InstanceId] = member.Id;
        }
    }

    private void Close(ErrorCode error)
    {
        Round?.Abort(error);
        Reserved.Clear();
        foreach (var member in Members)
        {
            member.Session?.Deadline.Cancel();
        }
    }
}
