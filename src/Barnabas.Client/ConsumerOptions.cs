using System.ComponentModel;
using Barnabas.Client.Consuming;
using Barnabas.Client.Consuming.Assignors;
using Barnabas.Client.Consuming.Membership;
using Barnabas.Client.Options;

namespace Barnabas.Client;

/// <summary>
/// Where a consumer starts when a partition has no committed offset, or when the offset is out of range (<c>auto.offset.reset</c>).
/// </summary>
public enum OffsetReset
{
    /// <summary>At the log start offset.</summary>
    Earliest,

    /// <summary>At the end of the log. A partition that is added while the consumer runs is still read from its beginning.</summary>
    Latest,

    /// <summary>At the first record that is no older than <see cref="ConsumerOptions.ResetDuration"/> (<c>by_duration</c>).</summary>
    Duration,

    /// <summary>The consumer does not reset, and reading fails with a <see cref="BarnabasException"/>.</summary>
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

/// <summary>The rebalance protocol of a consumer group (<c>group.protocol</c>).</summary>
public enum GroupProtocol
{
    /// <summary>The classic protocol, in which a member computes the assignment. All Kafka clients and brokers support it.</summary>
    Classic,

    /// <summary>
    /// The consumer protocol (KIP-848), in which the coordinator computes the assignment and rebalances incrementally. Requires Kafka 4.0
    /// or later.
    /// </summary>
    Consumer,
}

/// <summary>A partition assignor of the classic protocol (<c>partition.assignment.strategy</c>).</summary>
public enum GroupAssignor
{
    /// <summary>Assigns contiguous ranges of each topic, so that co-partitioned topics share their consumers.</summary>
    Range,

    /// <summary>Assigns the partitions of all topics in round-robin order.</summary>
    RoundRobin,

    /// <summary>Balances partitions with as few moves as possible. All members stop consuming during a rebalance.</summary>
    Sticky,

    /// <summary>
    /// Balances like <see cref="Sticky"/>, but members keep consuming the partitions that do not move. A member rebalances cooperatively
    /// only if this is its sole assignor.
    /// </summary>
    CooperativeSticky,
}

/// <summary>Options of a <see cref="Consumer{TKey,TValue}"/>.</summary>
public sealed class ConsumerOptions : ClientOptions
{
    private static readonly ClientKeyTable Table = ConsumerKeys.CreateTable();

    private WarnedDefault<OffsetReset> _offsetReset = new(OffsetReset.Latest);

    // The configuration binder sets properties in the order of declaration. The aliases come first, so that the current names win.

    /// <summary>The former name of <see cref="MaxPollIntervalMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int PollIntervalMsMax
    {
        get => MaxPollIntervalMs;
        set => MaxPollIntervalMs = value;
    }

    /// <summary>The former name of <see cref="EnableAutoCommit"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool CommitsByItself
    {
        get => EnableAutoCommit;
        set => EnableAutoCommit = value;
    }

    /// <summary>The former name of <see cref="AutoCommitIntervalMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int CommitIntervalMs
    {
        get => AutoCommitIntervalMs;
        set => AutoCommitIntervalMs = value;
    }

    /// <summary>The former name of <see cref="CheckCrcs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool ChecksCrcs
    {
        get => CheckCrcs;
        set => CheckCrcs = value;
    }

    /// <summary>The former name of <see cref="MaxFetchWaitMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int FetchWaitMsMax
    {
        get => MaxFetchWaitMs;
        set => MaxFetchWaitMs = value;
    }

    /// <summary>The former name of <see cref="MinFetchBytes"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int FetchBytesMin
    {
        get => MinFetchBytes;
        set => MinFetchBytes = value;
    }

    /// <summary>The former name of <see cref="MaxFetchBytes"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int FetchBytesMax
    {
        get => MaxFetchBytes;
        set => MaxFetchBytes = value;
    }

    /// <summary>The former name of <see cref="MaxPartitionFetchBytes"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int PartitionBytesMax
    {
        get => MaxPartitionFetchBytes;
        set => MaxPartitionFetchBytes = value;
    }

    /// <summary>The former name of <see cref="DisposeTimeoutMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int DisposeMsMax
    {
        get => DisposeTimeoutMs;
        set => DisposeTimeoutMs = value;
    }

    /// <summary>The former, Boolean form of <see cref="IsolationLevel"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool ReadsCommitted
    {
        get => IsolationLevel != ConsumerIsolationLevel.ReadUncommitted;
        set => IsolationLevel = value ? ConsumerIsolationLevel.ReadCommitted : ConsumerIsolationLevel.ReadUncommitted;
    }

    /// <summary>The consumer group (<c>group.id</c>), which is required to subscribe or to commit offsets. The default is null.</summary>
    public string? GroupId { get; set; }

    /// <summary>
    /// The unique ID of a static member (<c>group.instance.id</c>). A static member keeps its partitions if it restarts within the session
    /// timeout. The default is null, and an empty string counts as null.
    /// </summary>
    public string? GroupInstanceId
    {
        get;
        set => field = ClientSetting.NullIfEmpty(value);
    }

    /// <summary>
    /// The rebalance protocol (<c>group.protocol</c>). A group can have members of both protocols. The default is
    /// <see cref="GroupProtocol.Classic"/>.
    /// </summary>
    public GroupProtocol GroupProtocol { get; set; }

    /// <summary>
    /// The assignors of the classic protocol, in order of preference (<c>partition.assignment.strategy</c>). The group uses one that all
    /// members support. Must not be empty. The default is range, then cooperative-sticky.
    /// </summary>
    public IReadOnlyList<GroupAssignor> Assignors { get; set; } = [GroupAssignor.Range, GroupAssignor.CooperativeSticky];

    /// <summary>
    /// The assignor of the consumer protocol, <c>uniform</c> or <c>range</c> (<c>group.remote.assignor</c>). Null, the default, lets the
    /// broker choose.
    /// </summary>
    public string? RemoteAssignor
    {
        get;
        set => field = ClientSetting.NullIfEmpty(value);
    }

    /// <summary>
    /// The time without a heartbeat after which a classic member is removed from its group, in milliseconds (<c>session.timeout.ms</c>). It
    /// must be within the broker's limits. The default is 45,000.
    /// </summary>
    public int SessionTimeoutMs { get; set; } = 45_000;

    /// <summary>
    /// The heartbeat interval of the classic protocol, in milliseconds (<c>heartbeat.interval.ms</c>). Must be positive and less than
    /// <see cref="SessionTimeoutMs"/>. The default is 3,000. With the consumer protocol, the broker sets the interval.
    /// </summary>
    public int HeartbeatIntervalMs { get; set; } = 3000;

    /// <summary>
    /// The maximum time between reads, in milliseconds (<c>max.poll.interval.ms</c>). A consumer that exceeds it leaves its group until the
    /// next read, and a handler that runs longer is canceled. Must be positive. The default is 300,000.
    /// </summary>
    public int MaxPollIntervalMs { get; set; } = 300_000;

    /// <summary>
    /// Where to start without a committed offset, or when the offset is out of range (<c>auto.offset.reset</c>). The default is
    /// <see cref="OffsetReset.Latest"/>.
    /// </summary>
    public OffsetReset OffsetReset
    {
        get => _offsetReset.Value;
        set => _offsetReset.Value = value;
    }

    /// <summary>
    /// How far back <see cref="OffsetReset.Duration"/> starts (<c>auto.offset.reset=by_duration:PT1H</c>). Must not be negative. The
    /// default is zero.
    /// </summary>
    public TimeSpan ResetDuration { get; set; }

    /// <summary>
    /// Whether processed records are committed automatically: periodically, before a rebalance and on disposal (<c>enable.auto.commit</c>).
    /// The default is true.
    /// </summary>
    public bool EnableAutoCommit { get; set; } = true;

    /// <summary>
    /// The interval between automatic commits, in milliseconds (<c>auto.commit.interval.ms</c>). Must not be negative. The default is
    /// 5,000.
    /// </summary>
    public int AutoCommitIntervalMs { get; set; } = 5000;

    /// <summary>
    /// Which transactional records the consumer reads (<c>isolation.level</c>). The default is
    /// <see cref="ConsumerIsolationLevel.ReadCommitted"/>, as in librdkafka and unlike in the Java client.
    /// </summary>
    public ConsumerIsolationLevel IsolationLevel { get; set; } = ConsumerIsolationLevel.ReadCommitted;

    /// <summary>Whether the checksum of each batch is verified (<c>check.crcs</c>). The default is true.</summary>
    public bool CheckCrcs { get; set; } = true;

    /// <summary>
    /// The rack or zone of this consumer (<c>client.rack</c>). It enables fetching from a follower in the same rack, if the brokers allow
    /// that. The default is null.
    /// </summary>
    public string? Rack
    {
        get;
        set => field = ClientSetting.NullIfEmpty(value);
    }

    /// <summary>
    /// How long a broker waits for <see cref="MinFetchBytes"/>, in milliseconds (<c>fetch.max.wait.ms</c>). Must not be negative. The
    /// default is 500.
    /// </summary>
    public int MaxFetchWaitMs { get; set; } = 500;

    /// <summary>
    /// The number of bytes that a broker accumulates before it responds to a fetch (<c>fetch.min.bytes</c>). Must not be negative. The
    /// default is 1.
    /// </summary>
    public int MinFetchBytes { get; set; } = 1;

    /// <summary>
    /// The maximum size of a fetch response in bytes (<c>fetch.max.bytes</c>). The first batch is returned even if it is larger. Must not
    /// be negative. The default is 50 MiB.
    /// </summary>
    public int MaxFetchBytes { get; set; } = 50 << 20;

    /// <summary>
    /// The maximum number of bytes per partition in a fetch response (<c>max.partition.fetch.bytes</c>). Must be positive. The default is 1
    /// MiB.
    /// </summary>
    public int MaxPartitionFetchBytes { get; set; } = 1 << 20;

    /// <summary>
    /// The limit of prefetched data for all partitions together, in bytes before decompression (librdkafka's
    /// <c>queued.max.messages.kbytes</c>). Must be positive. The default is 64 MiB.
    /// </summary>
    public int BufferBytes { get; set; } = 64 << 20;

    /// <summary>
    /// The time limit of a call such as a commit or an offset lookup, in milliseconds (<c>default.api.timeout.ms</c>). Must be positive.
    /// The default is 60,000.
    /// </summary>
    public int CallTimeoutMs { get; set; } = 60_000;

    /// <summary>
    /// The time limit of disposal, which finishes the current record, commits and leaves the group, in milliseconds. Must not be negative.
    /// The current record gets half of it. The default is 5,000.
    /// </summary>
    public int DisposeTimeoutMs { get; set; } = 5000;

    /// <summary>The listener that is notified when partitions are assigned, revoked or lost. The default is null.</summary>
    public IRebalanceListener? RebalanceListener { get; set; }

    /// <summary>
    /// Which records <c>HandleAsync</c> and hosted consumers process in offset order. A concurrency of 1 always keeps the order of each
    /// partition. The default is <see cref="HandlerOrder.Key"/>.
    /// </summary>
    public HandlerOrder HandlerOrder { get; set; }

    /// <summary>
    /// Called when the consumer has processed a partition up to its end, with the offset of the next record. That is an end which a fetch
    /// has reached; later records may have arrived since. It is also called for an empty partition, after a seek or a rebalance, and for
    /// each later end. The default is null.
    /// </summary>
    /// <remarks>Calls run on the thread pool, one at a time, while reading continues. An exception is reported as a warning.</remarks>
    public Action<TopicPartition, long>? OnPartitionEnd { get; set; }

    /// <summary>The maximum number of records in a batch (<c>max.poll.records</c>). Must be positive. The default is unlimited.</summary>
    public int MaxPollRecords { get; set; } = int.MaxValue;

    /// <summary>
    /// Whether a missing topic is created, if the broker allows that (<c>allow.auto.create.topics</c>). The default is false.
    /// </summary>
    public bool AllowAutoCreateTopics { get; set; }

    /// <summary>
    /// Whether patterns skip internal topics with the classic protocol (<c>exclude.internal.topics</c>). The default is true.
    /// </summary>
    public bool ExcludeInternalTopics { get; set; } = true;

    /// <summary><see cref="SessionTimeoutMs"/> as a duration. The default is 45 seconds.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is not positive.</exception>
    public TimeSpan SessionTimeout
    {
        get => TimeSpan.FromMilliseconds(SessionTimeoutMs);
        set => SessionTimeoutMs = Durations.ToMs(value, 1);
    }

    /// <summary><see cref="HeartbeatIntervalMs"/> as a duration. The default is 3 seconds.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is not positive.</exception>
    public TimeSpan HeartbeatInterval
    {
        get => TimeSpan.FromMilliseconds(HeartbeatIntervalMs);
        set => HeartbeatIntervalMs = Durations.ToMs(value, 1);
    }

    /// <summary><see cref="MaxPollIntervalMs"/> as a duration. The default is 5 minutes.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is not positive.</exception>
    public TimeSpan MaxPollInterval
    {
        get => TimeSpan.FromMilliseconds(MaxPollIntervalMs);
        set => MaxPollIntervalMs = Durations.ToMs(value, 1);
    }

    /// <summary><see cref="AutoCommitIntervalMs"/> as a duration. The default is 5 seconds.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is negative.</exception>
    public TimeSpan AutoCommitInterval
    {
        get => TimeSpan.FromMilliseconds(AutoCommitIntervalMs);
        set => AutoCommitIntervalMs = Durations.ToMs(value, 0);
    }

    /// <summary><see cref="MaxFetchWaitMs"/> as a duration. The default is 500 milliseconds.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is negative.</exception>
    public TimeSpan MaxFetchWait
    {
        get => TimeSpan.FromMilliseconds(MaxFetchWaitMs);
        set => MaxFetchWaitMs = Durations.ToMs(value, 0);
    }

    /// <summary><see cref="CallTimeoutMs"/> as a duration. The default is 1 minute.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is not positive.</exception>
    public TimeSpan CallTimeout
    {
        get => TimeSpan.FromMilliseconds(CallTimeoutMs);
        set => CallTimeoutMs = Durations.ToMs(value, 1);
    }

    /// <summary><see cref="DisposeTimeoutMs"/> as a duration. The default is 5 seconds.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is negative.</exception>
    public TimeSpan DisposeTimeout
    {
        get => TimeSpan.FromMilliseconds(DisposeTimeoutMs);
        set => DisposeTimeoutMs = Durations.ToMs(value, 0);
    }

    /// <summary>True after <c>enable.auto.offset.store=false</c>.</summary>
    internal bool ExpectsManualOffsetStore { get; set; }

    internal override ClientKeyTable Keys => Table;

    /// <summary>Creates options from the configuration keys of a Java or librdkafka client.</summary>
    /// <inheritdoc cref="ClientOptions.Set" path="/exception"/>
    public static ConsumerOptions FromProperties(IEnumerable<KeyValuePair<string, string>> properties)
    {
        var options = new ConsumerOptions();
        options.SetAll(properties);
        return options;
    }

    /// <summary>Creates options from a properties file, such as <c>client.properties</c>.</summary>
    /// <inheritdoc cref="ClientOptions.SetFile" path="/exception"/>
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
                    + "next one is requested. Remove the key, "
                    + "or set enable.auto.commit=false and call CommitAsync with the processed offsets"
            );
        }

        if (GroupProtocol == GroupProtocol.Classic && HeartbeatIntervalMs >= SessionTimeoutMs)
        {
            throw new ArgumentException(
                $"{nameof(HeartbeatIntervalMs)} (heartbeat.interval.ms) is {HeartbeatIntervalMs}: "
                    + $"it must be less than the {SessionTimeoutMs} ms of "
                    + $"{nameof(SessionTimeoutMs)} (session.timeout.ms), preferably at most a third of it"
            );
        }

        if (Assignors.Count == 0)
        {
            throw new ArgumentException($"{nameof(Assignors)} (partition.assignment.strategy) must contain at least one assignor");
        }

        return new ConsumerSettings
        {
            Member = GroupId is null
                ? null
                : new MemberSettings
                {
                    GroupId = GroupId,
                    InstanceId = GroupInstanceId,
                    Rack = Rack,
                    SessionTimeoutMs = SessionTimeoutMs,
                    HeartbeatIntervalMs = HeartbeatIntervalMs,
                    RebalanceTimeoutMs = MaxPollIntervalMs,
                    ServerAssignor = RemoteAssignor,
                    Assignors = [.. Assignors.Select(CreateAssignor)],
                },
            UsesConsumerProtocol = GroupProtocol == GroupProtocol.Consumer,
            Reset = _offsetReset.Current,
            ResetDurationMs = (long)ResetDuration.TotalMilliseconds,
            AutoCommitIntervalMs = EnableAutoCommit ? Math.Max(AutoCommitIntervalMs, 1) : 0,
            ReadsCommitted = IsolationLevel != ConsumerIsolationLevel.ReadUncommitted,
            CheckCrcs = CheckCrcs,
            MaxPollIntervalMs = MaxPollIntervalMs,
            MaxFetchWaitMs = MaxFetchWaitMs,
            MinFetchBytes = MinFetchBytes,
            MaxFetchBytes = MaxFetchBytes,
            MaxPartitionFetchBytes = MaxPartitionFetchBytes,
            MaxBufferedBytes = BufferBytes,
            Rack = Rack,
            CallTimeoutMs = CallTimeoutMs,
            CloseTimeoutMs = DisposeTimeoutMs,
            IsResetDefault = !_offsetReset.IsChosen,
            MaxPollRecords = MaxPollRecords,
            HandlerOrder = HandlerOrder,
            OnPartitionEnd = OnPartitionEnd,
            AllowAutoCreateTopics = AllowAutoCreateTopics,
            ExcludeInternalTopics = ExcludeInternalTopics,
        };
    }

    private protected override void ReportProblems(Action<string> warn)
    {
        if (GroupId is "")
        {
            warn(
                $"{nameof(GroupId)} (group.id) is empty, so the consumer cannot join a group; set a name, or null to read without a group"
            );
        }
    }

    private static Assignor CreateAssignor(GroupAssignor assignor) =>
        assignor switch
        {
            GroupAssignor.Range => new RangeAssignor(),
            GroupAssignor.RoundRobin => new RoundRobinAssignor(),
            GroupAssignor.Sticky => new StickyAssignor(),
            _ => new CooperativeStickyAssignor(),
        };
}
