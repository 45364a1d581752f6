using System.Collections.Immutable;
using Barnabas.Cluster.Groups.Consumer.Patterns;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>
/// A group of the consumer protocol, whose coordinator computes the assignment. All state except <see cref="Watch"/> changes only by
/// replay. Owned by the coordinator's loop.
/// </summary>
internal sealed class ConsumerGroup(string id) : Group(id)
{
    // Member epoch 0 means that a member is joining, so a new group starts at epoch 1.
    private const int FirstEpoch = 1;

    private readonly SortedDictionary<string, ConsumerMember> _members = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _staticMembers = [];
    private readonly Dictionary<string, ImmutableArray<TopicIdPartition>> _targets = [];
    private readonly SortedDictionary<string, ResolvedPattern> _patterns = new(StringComparer.Ordinal);
    private readonly HashSet<TopicIdPartition> _held = [];
    private readonly Dictionary<string, int> _topicMembers = [];
    private readonly Dictionary<string, int> _patternMembers = [];
    private readonly SortedDictionary<string, int> _assignorVotes = new(StringComparer.Ordinal);

    /// <summary>The group epoch. Increases when the members, their subscriptions or the topics change.</summary>
    public int Epoch { get; private set; } = FirstEpoch;

    /// <summary>The hash of the subscribed topics' metadata at the last epoch bump.</summary>
    public long TopicsHash { get; private set; }

    /// <summary>The group epoch of the target assignment.</summary>
    public int TargetEpoch { get; private set; } = FirstEpoch;

    /// <summary>The time of the target assignment in wall-clock milliseconds, or 0 if unknown.</summary>
    public long TargetTimestampMs { get; private set; }

    /// <summary>Whether the group has a partition metadata record, as written by Kafka before 4.1.</summary>
    public bool HasTopicsRecord { get; private set; }

    /// <summary>The members, ordered by ID.</summary>
    public SortedDictionary<string, ConsumerMember>.ValueCollection Members => _members.Values;

    /// <summary>The number of members that use the classic protocol.</summary>
    public int ClassicMemberCount { get; private set; }

    /// <summary>Tracks the metadata image that the topic hash was last checked against. Soft state.</summary>
    public TopicWatch Watch { get; } = new();

    /// <inheritdoc/>
    public override string Type => "consumer";

    /// <inheritdoc/>
    public override string ProtocolTypeName => "consumer";

    /// <inheritdoc/>
    public override int MemberCount => _members.Count;

    /// <inheritdoc/>
    public override string StateName
    {
        get
        {
            if (IsEmpty)
            {
                return "Empty";
            }

            if (Epoch > TargetEpoch)
            {
                return "Assigning";
            }

            foreach (var member in _members.Values)
            {
                if (!member.IsReconciled(TargetEpoch))
                {
                    return "Reconciling";
                }
            }

            return "Stable";
        }
    }

    /// <summary>The topics that members subscribe to by name, in unspecified order.</summary>
    public IReadOnlyCollection<string> NamedTopics => _topicMembers.Keys;

    /// <summary>The members' regular expressions, in unspecified order.</summary>
    public IReadOnlyCollection<string> MemberPatterns => _patternMembers.Keys;

    /// <summary>The resolved regular expressions, in ordinal order.</summary>
    public IReadOnlyDictionary<string, ResolvedPattern> Patterns => _patterns;

    /// <inheritdoc/>
    public override bool CanDelete => IsEmpty;

    /// <summary>Applies a consumer group record to the coordinator's groups.</summary>
    public static void Replay(GroupCoordinator coordinator, ConsumerGroupRecord record)
    {
        var group = coordinator.Find(record.GroupId) as ConsumerGroup;
        if (group is null)
        {
            // A tombstone must not remove a group that has already changed to another protocol.
            if (record.IsTombstone)
            {
                return;
            }

            coordinator.Put(group = new ConsumerGroup(record.GroupId));
        }

        if (record is ConsumerEpochRecord { IsTombstone: true })
        {
            coordinator.Remove(record.GroupId);
            return;
        }

        group.Replay(record);
        if (record is ConsumerMemberRecord { IsTombstone: true } removed)
        {
            coordinator.Sessions.Remove(removed.GroupId, removed.MemberId);
        }
    }

    /// <inheritdoc/>
    public override void AddTombstones(Decision<GroupRecord> decision)
    {
        foreach (var pattern in _patterns.Keys)
        {
            decision.Add(new ConsumerPatternRecord(Id, pattern, null));
        }

        decision.Add(new ConsumerTargetEpochRecord(Id, null));
        decision.Add(new ConsumerTopicsRecord(Id, IsTombstone: true));
        decision.Add(new ConsumerEpochRecord(Id, null));
    }

    /// <summary>Gives every member a full session timeout, and a full rebalance timeout for any pending revocation.</summary>
    public override void OnLoaded(GroupCoordinator coordinator)
    {
        var timeoutMs = ConsumerSettings.From(coordinator, Id).SessionTimeoutMs;
        foreach (var member in Members)
        {
            coordinator.Sessions.Renew(Id, member.Id, member.Classic?.SessionTimeoutMs ?? timeoutMs);
            if (member.Progress == MemberProgress.Unrevoked)
            {
                coordinator.Sessions.ExpectRevocation(Id, member.Id, member.Epoch, member.RebalanceTimeoutMs);
            }
        }
    }

    /// <inheritdoc/>
    public override bool Subscribes(string topic)
    {
        if (_topicMembers.ContainsKey(topic))
        {
            return true;
        }

        foreach (var pattern in _patterns.Values)
        {
            if (pattern.Topics.BinarySearch(topic, StringComparer.Ordinal) >= 0)
            {
                return true;
            }
        }

        return false;
    }

    public ConsumerMember? Find(string memberId) => _members.GetValueOrDefault(memberId);

    /// <summary>Returns the static member with this instance ID, or null.</summary>
    public ConsumerMember? FindStatic(string instanceId) =>
        _staticMembers.TryGetValue(instanceId, out var memberId) ? Find(memberId) : null;

    /// <summary>Returns the member's target assignment, or null if it has none yet.</summary>
    public ImmutableArray<TopicIdPartition>? GetTarget(string memberId) => _targets.TryGetValue(memberId, out var target) ? target : null;

    /// <summary>Whether no member owns the partition or has it pending revocation.</summary>
    public bool IsFree(TopicIdPartition partition) => !_held.Contains(partition);

    /// <summary>
    /// Returns the assignor that most members request, or null if no member requests an assignor. Ties go to the first name in ordinal
    /// order. The vote of <paramref name="after"/> replaces the vote of <paramref name="before"/>.
    /// </summary>
    public string? PreferredAssignor(ConsumerMember? before = null, ConsumerMember? after = null)
    {
        string? best = null;
        var most = 0;
        var names = new SortedSet<string>(_assignorVotes.Keys, StringComparer.Ordinal);
        if (after?.ServerAssignor is { } requested)
        {
            names.Add(requested);
        }

        foreach (var name in names)
        {
            var votes = _assignorVotes.GetValueOrDefault(name) + (after?.ServerAssignor == name ? 1 : 0)
                - (before?.ServerAssignor == name ? 1 : 0);
            if (votes > most)
            {
                (best, most) = (name, votes);
            }
        }

        return best;
    }

    /// <summary>Returns the number of members that use the regular expression.</summary>
    public int PatternCount(string pattern) => _patternMembers.GetValueOrDefault(pattern);

    /// <summary>Applies a record other than the group's tombstone.</summary>
    public void Replay(ConsumerGroupRecord record)
    {
        switch (record)
        {
            case ConsumerEpochRecord { Value: { } value }:
                Epoch = value.Epoch;
                TopicsHash = value.MetadataHash;
                break;
            case ConsumerTopicsRecord topics:
                HasTopicsRecord = !topics.IsTombstone;
                break;
            case ConsumerTargetEpochRecord { Value: { } value }:
                TargetEpoch = value.AssignmentEpoch;
                TargetTimestampMs = value.AssignmentTimestamp;
                break;
            case ConsumerMemberRecord { Value: { } value } member:
                Put(MemberRecords.With(Find(member.MemberId) ?? new ConsumerMember(member.MemberId), value));
                break;
            case ConsumerMemberRecord member:
                Remove(member.MemberId);
                break;
            case ConsumerTargetRecord { Value: { } value } target:
                _targets[target.MemberId] = PartitionLists.From(value.TopicPartitions);
                break;
            case ConsumerTargetRecord target:
                _targets.Remove(target.MemberId);
                break;
            case ConsumerCurrentRecord { Value: { } value } current:
                Put(MemberRecords.With(Find(current.MemberId) ?? new ConsumerMember(current.MemberId), value));
                break;
            case ConsumerCurrentRecord current when Find(current.MemberId) is { } member:
                Put(MemberRecords.WithoutAssignment(member));
                break;
            case ConsumerPatternRecord { Value: { } value } pattern:
                _patterns[pattern.Pattern] = ResolvedPattern.From(value);
                break;
            case ConsumerPatternRecord pattern:
                _patterns.Remove(pattern.Pattern);
                break;
        }
    }

    private void Put(ConsumerMember member)
    {
        if (_members.TryGetValue(member.Id, out var before))
        {
            Count(before, -1);
        }

        _members[member.Id] = member;
        Count(member, 1);
        if (member.InstanceId is { } instanceId)
        {
            _staticMembers[instanceId] = member.Id;
        }
    }

    private void Remove(string memberId)
    {
        if (!_members.Remove(memberId, out var member))
        {
            return;
        }

        Count(member, -1);

        // The instance ID may already belong to the member's replacement.
        if (member.InstanceId is { } instanceId && _staticMembers.GetValueOrDefault(instanceId) == memberId)
        {
            _staticMembers.Remove(instanceId);
        }
    }

    // Maintains the aggregate counts as members are added and removed.
    private void Count(ConsumerMember member, int delta)
    {
        foreach (var topic in member.Topics)
        {
            Count(_topicMembers, topic, delta);
        }

        if (member.Pattern.Length > 0)
        {
            Count(_patternMembers, member.Pattern, delta);
        }

        if (member.ServerAssignor is { } assignor)
        {
            Count(_assignorVotes, assignor, delta);
        }

        ClassicMemberCount += member.Classic is null ? 0 : delta;
        foreach (var held in member.Assigned.Concat(member.Revoking))
        {
            if (delta > 0)
            {
                _held.Add(held.Partition);
            }
            else
            {
                _held.Remove(held.Partition);
            }
        }
    }

    private static void Count(IDictionary<string, int> counts, string key, int delta)
    {
        var count = (counts.TryGetValue(key, out var existing) ? existing : 0) + delta;
        if (count == 0)
        {
            counts.Remove(key);
        }
        else
        {
            counts[key] = count;
        }
    }
}
