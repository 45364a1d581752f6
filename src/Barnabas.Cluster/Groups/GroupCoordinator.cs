using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Groups.Classic;
using Barnabas.Cluster.Groups.Consumer.Patterns;
using Barnabas.Cluster.Groups.Members;
using Barnabas.Cluster.Groups.Offsets;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Cluster.Groups.Streams;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.ShareState;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Cluster.Groups;

/// <summary>
/// The groups and committed offsets of one <c>__consumer_offsets</c> partition, built by replaying its records. This class holds the state;
/// the operations and <see cref="Group"/> subclasses hold the logic. Owned by the loop of the partition's shard.
/// </summary>
public sealed class GroupCoordinator : IStateMachine<GroupRecord>
{
    /// <summary>The length of the suffix that <see cref="NewMemberId"/> adds: a hyphen and a UUID.</summary>
    internal const int MemberIdSuffixBytes = 37;

    private readonly Dictionary<string, Group> _groups = [];
    private readonly Randomness _random;
    private readonly LoopTimer _expiry;
    private readonly Func<MetadataImage> _image;
    private Action<Operation<GroupCoordinator, GroupRecord>>? _submit;
    private AgeClock? _ages;

    /// <summary>Creates an empty coordinator.</summary>
    /// <param name="config">The configuration.</param>
    /// <param name="loop">The owning loop, which runs the timers.</param>
    /// <param name="random">Generates member IDs.</param>
    /// <param name="image">Returns the current metadata. Defaults to an empty image.</param>
    /// <param name="background">A loop for long-running work. Defaults to the owning loop.</param>
    /// <param name="shareState">Reaches the share coordinators. By default, they are unavailable.</param>
    public GroupCoordinator(
        GroupConfig config,
        Loop loop,
        Randomness random,
        Func<MetadataImage>? image = null,
        Loop? background = null,
        ShareStateSender? shareState = null
    )
    {
        _image = image ?? (() => MetadataImage.Empty);
        Sessions = new MemberTimers(this);
        InitialDelays = new InitialDelays(this);
        ShareState = new ShareStateChanges(this, shareState ?? NoShareState);
        Patterns = new PatternMatching(this, background);
        Config = config;
        Loop = loop;
        _random = random;
        _expiry = new LoopTimer(Loop, () => Submit(new ExpireOffsetsOperation(this)));
    }

    /// <summary>Fails every request with COORDINATOR_NOT_AVAILABLE.</summary>
    public static ShareStateSender NoShareState { get; } = (_, done) => done(new ShareStateResult(ErrorCode.CoordinatorNotAvailable));

    /// <summary>
    /// The classic group that the current decision creates in a downgrade, or null. Replay copies the members' supported protocols from it,
    /// because the group's record stores only the selected protocol.
    /// </summary>
    internal Group? Converted { get; set; }

    /// <summary>The record replayed before the current record. A protocol conversion is recognized by two adjacent records.</summary>
    internal GroupRecord? PreviousRecord { get; private set; }

    internal GroupConfig Config { get; }

    internal Loop Loop { get; }

    /// <summary>The time used for offset expiration, in wall-clock milliseconds. Valid only while active.</summary>
    internal long AgeClockMs => _ages!.NowMs(Loop.NowWallMs, Loop.NowUs);

    /// <summary>The current metadata. Read it once per decision, because it can change between reads.</summary>
    internal MetadataImage Image => _image();

    internal OffsetStore Offsets { get; } = new();

    /// <summary>The timers of the members of consumer, share and streams groups.</summary>
    internal MemberTimers Sessions { get; }

    /// <summary>The initial rebalance delays of streams groups.</summary>
    internal InitialDelays InitialDelays { get; }

    /// <summary>Initializes and deletes the state of share groups.</summary>
    internal ShareStateChanges ShareState { get; }

    /// <summary>Resolves the regular expressions of consumer groups.</summary>
    internal PatternMatching Patterns { get; }

    /// <summary>All groups, in unspecified order.</summary>
    internal IReadOnlyCollection<Group> Groups => _groups.Values;

    /// <summary>True from the end of loading until the leadership is lost.</summary>
    internal bool IsActive { get; private set; }

    /// <summary>Sets the function that submits internal operations to the host. Call once, before the first load.</summary>
    public void Attach(Action<Operation<GroupCoordinator, GroupRecord>> submit) => _submit = submit;

    /// <inheritdoc/>
    public void Replay(in GroupRecord record, long offset)
    {
        switch (record)
        {
            case OffsetRecord committed:
                Offsets.Replay(committed, offset);
                if (committed.Value is not null && Find(committed.GroupId) is null)
                {
                    // A client that commits offsets without joining gets an empty classic group, as in Kafka.
                    _groups.Add(committed.GroupId, new ClassicGroup(committed.GroupId));
                }

                break;
            case TransactionEndRecord end:
                Offsets.Replay(end);
                break;
            case GroupStateRecord state:
                state.ReplayInto(this);
                break;
        }

        PreviousRecord = record;
    }

    /// <inheritdoc/>
    public void Reset()
    {
        _groups.Clear();
        _groups.TrimExcess();
        Offsets.Clear();
        Patterns.Clear();
        PreviousRecord = null;
        Converted = null;
    }

    /// <inheritdoc/>
    public void OnLoaded(long nowMs)
    {
        IsActive = true;
        _ages = new AgeClock(nowMs, Loop.NowUs);
        _expiry.Set(Config.OffsetsRetentionCheckIntervalMs);
        foreach (var group in _groups.Values)
        {
            group.OnLoaded(this);
        }
    }

    /// <inheritdoc/>
    public void OnUnloaded(ErrorCode error)
    {
        IsActive = false;
        _expiry.Cancel();
        Sessions.StopAll();
        InitialDelays.StopAll();
        ShareState.FailAll(error);
        Patterns.Clear();
        foreach (var group in _groups.Values)
        {
            group.OnUnloaded(error);
        }
    }

    /// <summary>Whether the group exists, with members or only offsets. Call on the owning loop.</summary>
    public bool Contains(string groupId) => _groups.ContainsKey(groupId);

    /// <summary>Estimates the memory of all groups, members and offsets. Call on the owning loop.</summary>
    public StateSize Measure()
    {
        var size = Offsets.Measure();
        foreach (var group in _groups.Values)
        {
            size = size.Plus(group.Measure());
        }

        return size;
    }

    /// <summary>Returns all committed offsets, without those of open transactions. Enumerate it on the owning loop.</summary>
    public IEnumerable<OffsetRecord> ListOffsets() =>
        from id in _groups.Keys
        from topic in Offsets.Find(id)?.Topics ?? []
        from partition in topic.Value
        select new OffsetRecord(id, topic.Key, partition.Key, partition.Value.Value);

    internal Group? Find(string groupId) => _groups.GetValueOrDefault(groupId);

    internal ClassicGroup? FindClassic(string groupId) => Find(groupId) as ClassicGroup;

    /// <summary>Adds a group, replacing any group with the same ID. Call only during replay.</summary>
    internal void Put(Group group)
    {
        // An empty classic group that has no record is replaced without a tombstone.
        FindClassic(group.Id)?.Reserved.Clear();
        _groups[group.Id] = group;
    }

    /// <summary>Removes a group and returns it, or null if it does not exist. Call only during replay.</summary>
    internal Group? Remove(string groupId) => _groups.Remove(groupId, out var group) ? group : null;

    /// <summary>Submits an internal operation. Must not be called during another decision.</summary>
    internal void Submit(Operation<GroupCoordinator, GroupRecord> operation) => _submit!(operation);

    /// <summary>Submits an internal operation in a separate turn, so that other requests can run in between.</summary>
    internal void SubmitLater(Operation<GroupCoordinator, GroupRecord> operation) => Loop.Post(new ActionTask(() => Submit(operation)));

    /// <summary>Deletes the offsets of a deleted topic, and removes it from share groups. Call on the owning loop.</summary>
    public void OnTopicDeleted(string topic, Uuid topicId)
    {
        if (IsActive)
        {
            Submit(new DeleteTopicOffsetsOperation(this, topic, topicId));
            ForgetShareTopicOperation.SubmitAll(this, topicId);
        }
    }

    /// <summary>Schedules the next check for expired offsets.</summary>
    internal void ScheduleExpiry() => _expiry.Set(Config.OffsetsRetentionCheckIntervalMs);

    internal Uuid NewUuid() => _random.NextUuid();

    /// <summary>Creates a member ID from an instance ID or client ID, and a random UUID.</summary>
    internal string NewMemberId(string prefix)
    {
        var id = _random.NextUuid();
        return $"{prefix}-{id.High >> 32:x8}-{(ushort)(id.High >> 16):x4}-{(ushort)id.High:x4}"
            + $"-{id.Low >> 48:x4}-{id.Low & 0xFFFF_FFFF_FFFF:x12}";
    }
}
