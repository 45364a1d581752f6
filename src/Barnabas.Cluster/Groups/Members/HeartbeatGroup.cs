using System.Collections.Immutable;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Groups.Records;

namespace Barnabas.Cluster.Groups.Members;

/// <summary>
/// A group whose members only send heartbeats and whose coordinator computes the assignment: a consumer, share or streams group. Replicated
/// state changes only by replay. Owned by the coordinator's loop.
/// </summary>
internal abstract class HeartbeatGroup(string id) : Group(id)
{
    // Member epoch 0 means that a member is joining, so a new group starts at epoch 1.
    private const int FirstEpoch = 1;

    /// <summary>The group epoch. Increases when the input of the assignor changes.</summary>
    public int Epoch { get; protected set; } = FirstEpoch;

    /// <summary>The hash of the topics' metadata at the last epoch bump.</summary>
    public long TopicsHash { get; protected set; }

    /// <summary>The group epoch of the target assignment.</summary>
    public int TargetEpoch { get; protected set; } = FirstEpoch;

    /// <summary>The time of the target assignment in wall-clock milliseconds, or 0 if unknown.</summary>
    public long TargetTimestampMs { get; protected set; }

    /// <summary>Tracks the metadata image that the group's topics were last checked against. Soft state.</summary>
    public TopicWatch Watch { get; } = new();

    /// <inheritdoc/>
    public sealed override string ProtocolTypeName => Type;

    /// <inheritdoc/>
    public sealed override bool CanDelete => IsEmpty;

    /// <summary>
    /// Returns the group that a record belongs to. Compaction can put any record first, so any value creates the group, and replaces a
    /// group of another protocol. Returns null for a tombstone without its group, which may already have changed to another protocol.
    /// </summary>
    public static TGroup? FindForReplay<TGroup>(
        GroupCoordinator coordinator,
        GroupStateRecord record,
        bool isTombstone,
        Func<string, TGroup> create
    )
        where TGroup : HeartbeatGroup
    {
        var group = coordinator.Find(record.GroupId) as TGroup;
        if (group is null && !isTombstone)
        {
            coordinator.Put(group = create(record.GroupId));
        }

        return group;
    }

    public abstract GroupMember? FindMember(string memberId);

    /// <summary>Estimates the memory of a known member without its assignment, or returns null for an unknown one.</summary>
    public abstract long? MeasureMember(string memberId, string? instanceId);

    /// <summary>Adds the records that remove an existing member permanently.</summary>
    public abstract void RemoveMember(string memberId, in GroupContext turn);

    /// <summary>Whether the member has owned a partition without interruption since a member epoch.</summary>
    public virtual bool HasOwnedSince(string memberId, string topic, TopicIdPartition partition, int memberEpoch) => false;

    /// <summary>Reads the group's timeouts from the current metadata.</summary>
    public MembershipSettings GetSettings(GroupCoordinator coordinator) =>
        MembershipSettings.From(coordinator.Image, GetConfig(coordinator.Config), Id);

    protected abstract MembershipConfig GetConfig(GroupConfig config);
}

/// <summary>The members and target assignments of a <see cref="HeartbeatGroup"/>. Owned by the coordinator's loop.</summary>
/// <typeparam name="TMember">The protocol's member.</typeparam>
/// <typeparam name="TUnit">The unit of assignment: a partition or a task.</typeparam>
internal abstract class HeartbeatGroup<TMember, TUnit>(string id) : HeartbeatGroup(id)
    where TMember : GroupMember
{
    private readonly SortedDictionary<string, TMember> _members = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _staticMembers = [];

    /// <summary>The members, ordered by ID.</summary>
    public SortedDictionary<string, TMember>.ValueCollection Members => _members.Values;

    /// <inheritdoc/>
    public sealed override int MemberCount => _members.Count;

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

    /// <summary>The sorted target assignments by member ID.</summary>
    protected Dictionary<string, ImmutableArray<TUnit>> Targets { get; } = [];

    public TMember? Find(string memberId) => _members.GetValueOrDefault(memberId);

    /// <inheritdoc/>
    public sealed override GroupMember? FindMember(string memberId) => Find(memberId);

    /// <summary>Returns the static member with this instance ID, or null.</summary>
    public TMember? FindStatic(string instanceId) => _staticMembers.TryGetValue(instanceId, out var memberId) ? Find(memberId) : null;

    /// <inheritdoc/>
    public override long? MeasureMember(string memberId, string? instanceId) =>
        (Find(memberId) ?? (instanceId is null ? null : FindStatic(instanceId)))?.Measure();

    /// <inheritdoc/>
    public override StateSize Measure()
    {
        var memberBytes = IsEmpty ? 0 : Members.Sum(member => member.Measure() + ((long)member.HeldCount * GroupSizes.AssignedBytes));
        foreach (var target in Targets.Values)
        {
            memberBytes += (long)target.Length * GroupSizes.AssignedBytes;
        }

        return new StateSize(GroupSizes.MeasureGroup(Id, isClassic: false), memberBytes);
    }

    /// <summary>Returns an error if the group is full, unless the member ID or the instance ID already has a place in it.</summary>
    public GroupError? CheckCapacity(string memberId, string? instanceId, GroupConfig config) =>
        GetConfig(config).MaxGroupSize is var maxSize
        && MemberCount >= maxSize
        && Find(memberId) is null
        && (instanceId is null || FindStatic(instanceId) is null)
            ? GroupError.Full(Type, maxSize)
            : null;

    /// <summary>Returns the member's target assignment, or null if it has none yet.</summary>
    public ImmutableArray<TUnit>? GetTarget(string memberId) => Targets.TryGetValue(memberId, out var target) ? target : null;

    /// <summary>Returns the members, ordered by ID, after a decision that adds or changes one member.</summary>
    /// <param name="member">The new or changed member.</param>
    /// <param name="replacedId">The previous ID of a returning static member, or null.</param>
    public List<TMember> GetMembersWith(TMember member, string? replacedId = null)
    {
        var members = new List<TMember>(MemberCount + 1);
        members.AddRange(Members.Where(other => other.Id != member.Id && other.Id != replacedId));
        members.Insert(~members.BinarySearch(member, Comparer<TMember>.Create((a, b) => string.CompareOrdinal(a.Id, b.Id))), member);
        return members;
    }

    /// <summary>Adds a record for each target that is new or changed, and one for the target epoch.</summary>
    /// <param name="members">The members after this decision.</param>
    /// <param name="targets">Their targets, in the same order.</param>
    /// <param name="getPrevious">Returns a member's previous target.</param>
    /// <param name="epoch">The group epoch of the targets.</param>
    /// <param name="turn">Receives the records.</param>
    public void AddTargetRecords(
        List<TMember> members,
        ImmutableArray<TUnit>[] targets,
        Func<string, ImmutableArray<TUnit>?> getPrevious,
        int epoch,
        in GroupContext turn
    )
    {
        foreach (var (member, target) in members.Zip(targets))
        {
            if (getPrevious(member.Id) is not { } previous || !previous.SequenceEqual(target))
            {
                turn.Decision.Add(CreateTargetRecord(member.Id, target));
            }
        }

        turn.Decision.Add(CreateTargetEpochRecord(epoch, turn.NowMs));
    }

    public abstract GroupRecord CreateTargetRecord(string memberId, ImmutableArray<TUnit> target);

    public abstract GroupRecord CreateTargetEpochRecord(int epoch, long timestampMs);

    /// <summary>Gives every member a full session timeout, and a full rebalance timeout for any pending revocation.</summary>
    public override void OnLoaded(GroupCoordinator coordinator)
    {
        var timeoutMs = GetSettings(coordinator).SessionTimeoutMs;
        foreach (var member in Members)
        {
            coordinator.Sessions.Renew(Id, member.Id, member.SessionTimeoutMs ?? timeoutMs);
            coordinator.Sessions.TrackRevocation(Id, member);
        }
    }

    /// <summary>Adds <paramref name="delta"/> to a count, and removes a count that reaches zero.</summary>
    protected static void Count<TKey>(IDictionary<TKey, int> counts, TKey key, int delta)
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

    /// <summary>Adds a member to the group's aggregates (1), or removes it from them (-1).</summary>
    protected abstract void Count(TMember member, int delta);

    protected void Put(TMember member)
    {
        Remove(member.Id);
        _members[member.Id] = member;
        Count(member, 1);
        if (member.InstanceId is { } instanceId)
        {
            _staticMembers[instanceId] = member.Id;
        }
    }

    protected void Remove(string memberId)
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
}
