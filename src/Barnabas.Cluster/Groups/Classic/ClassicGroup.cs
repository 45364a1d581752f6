using Barnabas.Base;
using Barnabas.Base.Loops;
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

    public ClassicState State { get; private set; }

    /// <summary>The previous state. A group that was empty applies the initial rebalance delay.</summary>
    public ClassicState PreviousState { get; private set; }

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

    /// <summary>The member IDs that were issued but have not rejoined yet, with their expiration timers.</summary>
    public Dictionary<string, LoopTimer> PendingMembers { get; } = [];

    /// <summary>Members of this generation that have not synced yet.</summary>
    public HashSet<string> PendingSync { get; } = [];

    /// <summary>The number of members with a parked JoinGroup request.</summary>
    public int AwaitingJoinCount { get; private set; }

    /// <summary>Whether a member joined during the initial rebalance delay, which extends the delay.</summary>
    public bool NewMemberAdded { get; set; }

    /// <summary>The remaining time by which the initial delay may be extended.</summary>
    public int RemainingInitialDelayMs { get; set; }

    /// <summary>The timer that ends the join phase.</summary>
    public LoopTimer? JoinTimer { get; set; }

    /// <summary>The timer that ends the sync phase.</summary>
    public LoopTimer? SyncTimer { get; set; }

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

    /// <summary>The longest rebalance timeout of any member.</summary>
    public int RebalanceTimeoutMs
    {
        get
        {
            var longest = 0;
            foreach (var member in _members.Values)
            {
                longest = Math.Max(longest, member.RebalanceTimeoutMs);
            }

            return longest;
        }
    }

    public bool HasAllJoined => AwaitingJoinCount == _members.Count && PendingMembers.Count == 0;

    /// <inheritdoc/>
    public override bool CanDelete => State == ClassicState.Empty;

    /// <summary>Applies a classic group record to the coordinator's groups.</summary>
    public static void Replay(GroupCoordinator coordinator, GroupMetadataRecord record)
    {
        if (record.Value is null)
        {
            if (coordinator.Remove(record.GroupId) is ClassicGroup removed)
            {
                removed.CancelTimers();
                Membership.Dissolve(removed);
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
        restored.IsConverted = !restored.IsEmpty
            && coordinator.PreviousRecord is ConsumerEpochRecord { IsTombstone: true } previous && previous.GroupId == record.GroupId;
        if (coordinator.Converted is ClassicGroup converted && converted.Id == record.GroupId)
        {
            restored.CopyProtocols(converted);
        }

        coordinator.Converted = null;
        coordinator.Put(restored);
    }

    /// <inheritdoc/>
    public override void AddTombstones(Decision<GroupRecord> decision) => decision.Add(new GroupMetadataRecord(Id, null));

    /// <inheritdoc/>
    public override void OnLoaded(GroupCoordinator coordinator)
    {
        foreach (var member in Members)
        {
            MemberSessions.Start(coordinator, this, member, member.SessionTimeoutMs);
        }

        if (MemberCount > coordinator.Config.MaxGroupSize || IsConverted)
        {
            // A rebalance is needed in two cases. If group.max.size was lowered, it rejects the excess members. If the previous coordinator
            // downgraded the group, it reassigns the partitions of the last consumer-protocol member.
            coordinator.Submit(new StartRebalanceOperation(this, Generation));
        }
    }

    /// <inheritdoc/>
    public override void OnUnloaded(ErrorCode error)
    {
        CancelTimers();
        foreach (var member in Members)
        {
            member.Session?.Cancel();
            member.AwaitingJoin?.Finish(error);
            member.AwaitingSync?.Finish(error);
        }
    }

    public void MoveTo(ClassicState state, long nowMs)
    {
        PreviousState = State;
        State = state;
        StateTimestampMs = nowMs;
    }

    public ClassicMember? Find(string memberId) => _members.GetValueOrDefault(memberId);

    /// <summary>Returns the member ID for an instance ID, or null.</summary>
    public string? FindStatic(string instanceId) => _staticMembers.GetValueOrDefault(instanceId);

    /// <summary>Whether a member with these protocols may join.</summary>
    public bool Accepts(string protocolType, List<JoinGroupRequest.JoinGroupRequestProtocol> protocols) => IsEmpty
        ? protocolType.Length > 0 && protocols.Count > 0
        : protocolType == ProtocolType && _votes.AllSupportAny(protocols, _members.Count);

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

    public void Add(ClassicMember member, string protocolType)
    {
        if (_members.Count == 0)
        {
            ProtocolType = protocolType;
        }

        LeaderId ??= member.Id;
        _members.Add(member.Id, member);
        _votes.Add(member);
        if (member.InstanceId is { } instanceId)
        {
            _staticMembers[instanceId] = member.Id;
        }
    }

    /// <summary>Removes a member. The caller must first respond to its parked requests.</summary>
    public void Remove(ClassicMember member)
    {
        Check.That(member.AwaitingJoin is null && member.AwaitingSync is null);
        member.Session?.Cancel();
        _members.Remove(member.Id);
        _votes.Remove(member);
        if (member.InstanceId is { } instanceId)
        {
            _staticMembers.Remove(instanceId);
        }

        PendingSync.Remove(member.Id);
        if (LeaderId == member.Id)
        {
            LeaderId = FirstMember(_ => true)?.Id;
        }
    }

    /// <summary>Gives a static member a new member ID.</summary>
    public void Rename(ClassicMember member, string newId)
    {
        Check.That(member.InstanceId is not null && member.AwaitingJoin is null && member.AwaitingSync is null);
        _members.Remove(member.Id);
        if (LeaderId == member.Id)
        {
            LeaderId = newId;
        }

        PendingSync.Remove(member.Id);
        member.Id = newId;
        _members.Add(newId, member);
        _staticMembers[member.InstanceId] = newId;
    }

    /// <summary>Updates a rejoining member's protocols and timeouts.</summary>
    public void Update(ClassicMember member, List<JoinGroupRequest.JoinGroupRequestProtocol> protocols, int rebalanceMs, int sessionMs)
    {
        _votes.Remove(member);
        member.Protocols = protocols;
        _votes.Add(member);
        member.RebalanceTimeoutMs = rebalanceMs;
        member.SessionTimeoutMs = sessionMs;
    }

    /// <summary>Copies the members' protocols and timeouts from an earlier instance of the group.</summary>
    public void CopyProtocols(ClassicGroup before)
    {
        foreach (var member in Members)
        {
            if (before.Find(member.Id) is { } known)
            {
                Update(member, known.Protocols, known.RebalanceTimeoutMs, known.SessionTimeoutMs);
            }
        }
    }

    /// <summary>Sets or clears the member's parked JoinGroup request.</summary>
    public void SetAwaitingJoin(ClassicMember member, JoinGroupOperation? operation)
    {
        AwaitingJoinCount += (operation is null ? 0 : 1) - (member.AwaitingJoin is null ? 0 : 1);
        member.AwaitingJoin = operation;
    }

    /// <summary>Ensures that the leader is a member that has joined. Returns false if none has.</summary>
    public bool ElectJoinedLeader()
    {
        if (LeaderId is { } leader && _members.TryGetValue(leader, out var member) && member.AwaitingJoin is not null)
        {
            return true;
        }

        if (FirstMember(other => other.AwaitingJoin is not null) is not { } joined)
        {
            return false;
        }

        LeaderId = joined.Id;
        return true;
    }

    /// <summary>Returns the protocol that the members vote for.</summary>
    public string SelectProtocol() => _votes.Select(_members.Values, _members[LeaderId!]);

    /// <summary>Starts the next generation with the current members.</summary>
    public void BeginGeneration(long nowMs)
    {
        Generation++;
        IsConverted = false;
        PendingSync.Clear();
        ProtocolName = IsEmpty ? null : SelectProtocol();
        SubscribedTopics = Subscription.GetTopics(this);
        MoveTo(IsEmpty ? ClassicState.Empty : ClassicState.CompletingRebalance, nowMs);
    }

    /// <inheritdoc/>
    public override bool Subscribes(string topic) => HasConsumers && (SubscribedTopics is null || SubscribedTopics.Contains(topic));

    /// <inheritdoc/>
    public override IEnumerable<string> ConsumedTopics => IsEmpty ? [] : SubscribedTopics ?? [];

    private void CancelTimers()
    {
        JoinTimer?.Cancel();
        SyncTimer?.Cancel();
        foreach (var pending in PendingMembers.Values)
        {
            pending.Cancel();
        }
    }

    private ClassicMember? FirstMember(Func<ClassicMember, bool> predicate)
    {
        foreach (var member in _members.Values)
        {
            if (predicate(member))
            {
                return member;
            }
        }

        return null;
    }
}
