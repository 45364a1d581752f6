using System.Collections.Immutable;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Groups.Consumer.Patterns;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Groups.Consumer;

/// <summary>A group of the consumer protocol. Owned by the coordinator's loop.</summary>
internal sealed class ConsumerGroup(string id) : HeartbeatGroup<ConsumerMember, TopicIdPartition>(id)
{
    public const string TypeName = "consumer";

    private readonly SortedDictionary<string, ResolvedPattern> _patterns = new(StringComparer.Ordinal);
    private readonly Dictionary<TopicIdPartition, int> _held = [];
    private readonly Dictionary<string, int> _topicMembers = [];
    private readonly Dictionary<string, int> _patternMembers = [];
    private readonly SortedDictionary<string, int> _assignorVotes = new(StringComparer.Ordinal);

    /// <summary>Whether the group has a partition metadata record, as written by Kafka before 4.1.</summary>
    public bool HasTopicsRecord { get; private set; }

    /// <summary>The number of members that use the classic protocol.</summary>
    public int ClassicMemberCount { get; private set; }

    /// <inheritdoc/>
    public override string Type => TypeName;

    /// <summary>The topics that members subscribe to by name, in unspecified order.</summary>
    public IReadOnlyCollection<string> NamedTopics => _topicMembers.Keys;

    /// <summary>The members' regular expressions, in unspecified order.</summary>
    public IReadOnlyCollection<string> MemberPatterns => _patternMembers.Keys;

    /// <summary>The resolved regular expressions, in ordinal order.</summary>
    public IReadOnlyDictionary<string, ResolvedPattern> Patterns => _patterns;

    /// <summary>Applies a consumer group record to the coordinator's groups.</summary>
    public static void Replay(GroupCoordinator coordinator, ConsumerGroupRecord record)
    {
        if (FindForReplay(coordinator, record, record.IsTombstone, id => new ConsumerGroup(id)) is not { } group)
        {
            return;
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
    public override StateSize Measure() =>
        _patterns.Count == 0
            ? base.Measure()
            : base.Measure()
                .Plus(new StateSize(0, _patterns.Sum(each => StateSize.Measure(each.Key) + GroupSizes.MeasureNames(each.Value.Topics))));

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

    /// <inheritdoc/>
    public override GroupRecord CreateTargetRecord(string memberId, ImmutableArray<TopicIdPartition> target) =>
        MemberRecords.CreateTargetRecord(Id, memberId, target);

    /// <inheritdoc/>
    public override GroupRecord CreateTargetEpochRecord(int epoch, long timestampMs) =>
        new ConsumerTargetEpochRecord(Id, new() { AssignmentEpoch = epoch, AssignmentTimestamp = timestampMs });

    /// <inheritdoc/>
    public override void RemoveMember(string memberId, in GroupContext turn) => MemberRemoval.Remove(this, [Find(memberId)!], turn);

    /// <inheritdoc/>
    public override bool HasOwnedSince(string memberId, string topic, TopicIdPartition partition, int memberEpoch) =>
        Find(memberId) is { } member && (member.Assigned.Find(partition) ?? member.Revoking.Find(partition))?.Epoch <= memberEpoch;

    /// <inheritdoc/>
    public override IEnumerable<string> ConsumedTopics => _topicMembers.Keys.Union(_patterns.Values.SelectMany(each => each.Topics));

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

    /// <summary>Whether no member owns the partition or has it pending revocation.</summary>
    public bool IsFree(TopicIdPartition partition) => !_held.ContainsKey(partition);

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
            var votes =
                _assignorVotes.GetValueOrDefault(name) + (after?.ServerAssignor == name ? 1 : 0) - (before?.ServerAssignor == name ? 1 : 0);
            if (votes > most)
            {
                best = name;
                most = votes;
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
                Targets[target.MemberId] = PartitionLists.From(value.TopicPartitions);
                break;
            case ConsumerTargetRecord target:
                Targets.Remove(target.MemberId);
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

    /// <inheritdoc/>
    protected override MembershipConfig GetConfig(GroupConfig config) => config.Consumer;

    /// <inheritdoc/>
    protected override void Count(ConsumerMember member, int delta)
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
            Count(_held, held.Partition, delta);
        }
    }
}
