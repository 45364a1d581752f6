using System.ComponentModel;
using Barnabas.Client.Consuming;
using Barnabas.Client.Consuming.Assignors;
using Barnabas.Client.Consuming.Membership;
using Barnabas.Client.Options;

namespace Barnabas.Client;

/// <summary>Where a consumer begins in a partition for which its group has no offset, or whose log does not have that offset any more.</summary>
public enum OffsetReset
{
    /// <summary>At the first record that there is.</summary>
    Earliest,

    /// <summary>Behind the last record. A partition that is added to a topic later is read from its first record all the same.</summary>
    Latest,

    /// <summary>At the first record that is not older than <see cref="ConsumerOptions.ResetDuration"/>.</summary>
    Duration,

    /// <summary>Nowhere: reading ends with an error.</summary>
    None,
}

/// <summary>Which transactional records a consumer reads (<c>isolation.level</c>).</summary>
/// <remarks>The type is not named <c>IsolationLevel</c>, which would be ambiguous in files that import <c>System.Data</c>.</remarks>
public enum ConsumerIsolationLevel
{
    /// <summary>Reads all records, including those of open and aborted transactions.</summary>
    ReadUncommitted,

    /// <summary>Reads up to the last stable offset, and skips the records of aborted transactions.</summary>
    ReadCommitted,
}

/// <summary>How the members of a group agree on who reads what.</summary>
public enum GroupProtocol
{
    /// <summary>One member shares the partitions out, and all stop for it, or let go of what moves: every client speaks it.</summary>
    Classic,

    /// <summary>The broker shares the partitions out, and only what moves is let go (KIP-848).</summary>
    Consumer,
}

/// <summary>How a member of the classic protocol that leads its group shares the partitions out.</summary>
public enum GroupAssignor
{
    /// <summary>Ranges of each topic, so that partitions of one number in topics of one size go to one member.</summary>
    Range,

    /// <summary>In turn.</summary>
    RoundRobin,

    /// <summary>As equal as can be, and with few changes; all members stop meanwhile.</summary>
    Sticky,

    /// <summary>As <see cref="Sticky"/>, while members go on with what stays theirs. Only where all members have nothing but this one.</summary>
    CooperativeSticky,
}

/// <summary>How a <see cref="Consumer{TKey,TValue}"/> reads.</summary>
public sealed class ConsumerOptions : ClientOptions
{
    private static readonly KeyTable Table = ConsumerKeys.NewTable();

    private OffsetReset? _offsetReset;

    /// <summary>The group to be a member of, or to keep offsets for; null for neither.</summary>
    public string? GroupId { get; set; }

    /// <summary>A name that this member alone has. It keeps its partitions over a restart that is shorter than the session's timeout.</summary>
    public string? GroupInstanceId { get; set; }

    /// <summary>How the group shares the partitions out. Members of both protocols can be in one group.</summary>
    public GroupProtocol GroupProtocol { get; set; }

    /// <summary>For the classic protocol, the preferred one first. The group takes one that all its members have.</summary>
    public IReadOnlyList<GroupAssignor> Assignors { get; set; } = [GroupAssignor.Range, GroupAssignor.CooperativeSticky];

    /// <summary>For the consumer protocol: <c>uniform</c> or <c>range</c>; null for the broker's choice.</summary>
    public string? RemoteAssignor { get; set; }

    /// <summary>Without a heartbeat for so long, a member of the classic protocol is taken for dead.</summary>
    public int SessionTimeoutMs { get; set; } = 45_000;

    /// <summary>Between the heartbeats of the classic protocol; with the other one, brokers say it.</summary>
    public int HeartbeatIntervalMs { get; set; } = 3000;

    /// <summary>
    /// How long a record may be worked on before its partition, and all others of this consumer, go to other members. A handler is cancelled then.
    /// </summary>
    public int MaxPollIntervalMs { get; set; } = 300_000;

    /// <summary>Where to start without a committed offset, or when the offset is out of range. The default is the end.</summary>
    public OffsetReset OffsetReset
    {
        get => _offsetReset ?? OffsetReset.Latest;
        set => _offsetReset = value;
    }

    /// <summary>For <see cref="OffsetReset.Duration"/>.</summary>
    public TimeSpan ResetDuration { get; set; }

    /// <summary>False to commit with <see cref="Consumer{TKey,TValue}.CommitAsync(CancellationToken)"/> alone.</summary>
    public bool EnableAutoCommit { get; set; } = true;

    /// <summary>Between two commits of what is done.</summary>
    public int AutoCommitIntervalMs { get; set; } = 5000;

    /// <summary>
    /// True, as with librdkafka, to read no records of transactions that are open or were aborted; Java's client reads them when nothing is said.
    /// </summary>
    public ConsumerIsolationLevel IsolationLevel { get; set; } = ConsumerIsolationLevel.ReadCommitted;

    /// <summary>False to believe that batches come as they were sent.</summary>
    public bool CheckCrcs { get; set; } = true;

    /// <summary>The rack, zone or data centre of this consumer: a replica there is read from where brokers allow it.</summary>
    public string? Rack { get; set; }

    /// <summary>How long a broker waits for <see cref="MinFetchBytes"/>.</summary>
    public int MaxFetchWaitMs { get; set; } = 500;

    /// <summary>Bytes that make an answer worth sending before <see cref="MaxFetchWaitMs"/>.</summary>
    public int MinFetchBytes { get; set; } = 1;

    /// <summary>Bytes of one answer.</summary>
    public int MaxFetchBytes { get; set; } = 50 << 20;

    /// <summary>Bytes of one partition in one answer.</summary>
    public int MaxPartitionFetchBytes { get; set; } = 1 << 20;

    /// <summary>Bytes that are fetched ahead, of all partitions together, as they come over the wire.</summary>
    public int BufferBytes { get; set; } = 64 << 20;

    /// <summary>How long a call may take that asks brokers something.</summary>
    public int CallTimeoutMs { get; set; } = 60_000;

    /// <summary>How long disposing may take to end the record in hand, commit and leave the group.</summary>
    public int DisposeTimeoutMs { get; set; } = 5000;

    /// <summary>Told which partitions this consumer has.</summary>
    public IRebalanceListener? RebalanceListener { get; set; }

    /// <summary>The upper bound for the records of one batch (<c>max.poll.records</c>), at least 1. The default is no bound.</summary>
    public int MaxPollRecords { get; set; } = int.MaxValue;

    /// <summary>True to have brokers create a missing topic, where they allow it (<c>allow.auto.create.topics</c>).</summary>
    public bool AllowAutoCreateTopics { get; set; }

    /// <summary>False to let a pattern match internal topics with the classic protocol (<c>exclude.internal.topics</c>).</summary>
    public bool ExcludeInternalTopics { get; set; } = true;

    /// <summary><see cref="SessionTimeoutMs"/> as a duration: positive.</summary>
    public TimeSpan SessionTimeout
    {
        get => TimeSpan.FromMilliseconds(SessionTimeoutMs);
        set => SessionTimeoutMs = Durations.ToMs(value, 1);
    }

    /// <summary><see cref="HeartbeatIntervalMs"/> as a duration: positive.</summary>
    public TimeSpan HeartbeatInterval
    {
        get => TimeSpan.FromMilliseconds(HeartbeatIntervalMs);
        set => HeartbeatIntervalMs = Durations.ToMs(value, 1);
    }

    /// <summary><see cref="MaxPollIntervalMs"/> as a duration: positive.</summary>
    public TimeSpan MaxPollInterval
    {
        get => TimeSpan.FromMilliseconds(MaxPollIntervalMs);
        set => MaxPollIntervalMs = Durations.ToMs(value, 1);
    }

    /// <summary><see cref="AutoCommitIntervalMs"/> as a duration: not negative.</summary>
    public TimeSpan AutoCommitInterval
    {
        get => TimeSpan.FromMilliseconds(AutoCommitIntervalMs);
        set => AutoCommitIntervalMs = Durations.ToMs(value, 0);
    }

    /// <summary><see cref="MaxFetchWaitMs"/> as a duration: not negative.</summary>
    public TimeSpan MaxFetchWait
    {
        get => TimeSpan.FromMilliseconds(MaxFetchWaitMs);
        set => MaxFetchWaitMs = Durations.ToMs(value, 0);
    }

    /// <summary><see cref="CallTimeoutMs"/> as a duration: positive.</summary>
    public TimeSpan CallTimeout
    {
        get => TimeSpan.FromMilliseconds(CallTimeoutMs);
        set => CallTimeoutMs = Durations.ToMs(value, 1);
    }

    /// <summary><see cref="DisposeTimeoutMs"/> as a duration: not negative.</summary>
    public TimeSpan DisposeTimeout
    {
        get => TimeSpan.FromMilliseconds(DisposeTimeoutMs);
        set => DisposeTimeoutMs = Durations.ToMs(value, 0);
    }

    /// <summary>True after <c>enable.auto.offset.store=false</c>.</summary>
    internal bool ExpectsManualOffsetStore { get; set; }

    internal override KeyTable Keys => Table;

    /// <summary>Options from the keys of a Java or librdkafka client.</summary>
    /// <exception cref="ArgumentException">As <see cref="ClientOptions.Set"/>.</exception>
    public static ConsumerOptions FromProperties(IEnumerable<KeyValuePair<string, string>> properties)
    {
        var options = new ConsumerOptions();
        options.SetAll(properties);
        return options;
    }

    /// <summary>As <see cref="FromProperties"/>, from a file such as <c>client.properties</c>.</summary>
    public static ConsumerOptions FromFile(string path)
    {
        var options = new ConsumerOptions();
        options.SetFile(path);
        return options;
    }

    internal ConsumerSettings ToSettings()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxPollRecords, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(ResetDuration, TimeSpan.Zero);
        if (ExpectsManualOffsetStore && EnableAutoCommit && GroupId is not null)
        {
            throw new ArgumentException(
                "enable.auto.offset.store=false is not supported with automatic commits, which cover a record once the "
                + "next one is requested. Remove the key, or set enable.auto.commit=false and call CommitAsync with the processed offsets");
        }

        if (GroupProtocol == GroupProtocol.Classic && HeartbeatIntervalMs >= SessionTimeoutMs)
        {
            throw new ArgumentException(
                $"{nameof(HeartbeatIntervalMs)} (heartbeat.interval.ms) is {HeartbeatIntervalMs}: it has to be less than the {SessionTimeoutMs} of "
                + $"{nameof(SessionTimeoutMs)} (session.timeout.ms), a third of it at most");
        }

        if (Assignors.Count == 0)
        {
            throw new ArgumentException($"{nameof(Assignors)} (partition.assignment.strategy) names none");
        }

        return new ConsumerSettings
        {
            Member = GroupId is null ? null : new MemberSettings
            {
                GroupId = GroupId, InstanceId = GroupInstanceId, Rack = Rack, SessionTimeoutMs = SessionTimeoutMs,
                HeartbeatIntervalMs = HeartbeatIntervalMs, RebalanceTimeoutMs = MaxPollIntervalMs, ServerAssignor = RemoteAssignor,
                Assignors = [.. Assignors.Select(Find)],
            },
            UsesConsumerProtocol = GroupProtocol == GroupProtocol.Consumer, Reset = OffsetReset,
            ResetDurationMs = (long)ResetDuration.TotalMilliseconds, AutoCommitIntervalMs = EnableAutoCommit ? Math.Max(AutoCommitIntervalMs, 1) : 0,
            ReadsCommitted = IsolationLevel != ConsumerIsolationLevel.ReadUncommitted,
            CheckCrcs = CheckCrcs, MaxPollIntervalMs = MaxPollIntervalMs, MaxFetchWaitMs = MaxFetchWaitMs,
            MinFetchBytes = MinFetchBytes, MaxFetchBytes = MaxFetchBytes, MaxPartitionFetchBytes = MaxPartitionFetchBytes, BufferedBytesMax = BufferBytes,
            Rack = Rack, CallTimeoutMs = CallTimeoutMs, CloseTimeoutMs = DisposeTimeoutMs, IsResetDefault = _offsetReset is null,
            MaxPollRecords = MaxPollRecords, AllowAutoCreateTopics = AllowAutoCreateTopics, ExcludeInternalTopics = ExcludeInternalTopics,
        };
    }

    private static Assignor Find(GroupAssignor assignor) => assignor switch
    {
        GroupAssignor.Range => new RangeAssignor(),
        GroupAssignor.RoundRobin => new RoundRobinAssignor(),
        GroupAssignor.Sticky => new StickyAssignor(),
        _ => new CooperativeStickyAssignor(),
    };

    /// <summary>The former name of <see cref="MaxPollIntervalMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int PollIntervalMsMax { get => MaxPollIntervalMs; set => MaxPollIntervalMs = value; }

    /// <summary>The former name of <see cref="EnableAutoCommit"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool CommitsByItself { get => EnableAutoCommit; set => EnableAutoCommit = value; }

    /// <summary>The former name of <see cref="AutoCommitIntervalMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int CommitIntervalMs { get => AutoCommitIntervalMs; set => AutoCommitIntervalMs = value; }

    /// <summary>The former name of <see cref="CheckCrcs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool ChecksCrcs { get => CheckCrcs; set => CheckCrcs = value; }

    /// <summary>The former name of <see cref="MaxFetchWaitMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int FetchWaitMsMax { get => MaxFetchWaitMs; set => MaxFetchWaitMs = value; }

    /// <summary>The former name of <see cref="MinFetchBytes"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int FetchBytesMin { get => MinFetchBytes; set => MinFetchBytes = value; }

    /// <summary>The former name of <see cref="MaxFetchBytes"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int FetchBytesMax { get => MaxFetchBytes; set => MaxFetchBytes = value; }

    /// <summary>The former name of <see cref="MaxPartitionFetchBytes"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int PartitionBytesMax { get => MaxPartitionFetchBytes; set => MaxPartitionFetchBytes = value; }

    /// <summary>The former name of <see cref="DisposeTimeoutMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int DisposeMsMax { get => DisposeTimeoutMs; set => DisposeTimeoutMs = value; }

    /// <summary>The former, Boolean form of <see cref="IsolationLevel"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool ReadsCommitted
    {
        get => IsolationLevel != ConsumerIsolationLevel.ReadUncommitted;
        set => IsolationLevel = value ? ConsumerIsolationLevel.ReadCommitted : ConsumerIsolationLevel.ReadUncommitted;
    }
}
