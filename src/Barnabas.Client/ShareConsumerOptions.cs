using Barnabas.Client.Consuming;
using Barnabas.Client.Consuming.Sharing;
using Barnabas.Client.Options;

namespace Barnabas.Client;

/// <summary>Who acknowledges the records of a share consumer's read loop (<c>share.acknowledgement.mode</c>).</summary>
public enum ShareAcknowledgementMode
{
    /// <summary>The loop accepts a record when the next is requested, unless the application has acknowledged the record.</summary>
    Implicit,

    /// <summary>The application acknowledges every record, at any time and from any thread.</summary>
    Explicit,
}

/// <summary>How many records a share consumer's fetch acquires (<c>share.acquire.mode</c>). The values are the protocol's.</summary>
public enum ShareAcquireMode
{
    /// <summary>Whole batches, from all brokers concurrently. This is faster, but can lock many more records than requested.</summary>
    BatchOptimized = 0,

    /// <summary>No more records than requested, from one broker at a time.</summary>
    RecordLimit = 1,
}

/// <summary>Options of a <see cref="ShareConsumer{TKey,TValue}"/>.</summary>
/// <remarks>The start position, the isolation level, the lock duration and the delivery limit are configurations of the group. Set them
/// with <see cref="Admin.Configs"/>.</remarks>
public sealed class ShareConsumerOptions : ClientOptions
{
    private static readonly ClientKeyTable Table = ShareConsumerKeys.CreateTable();

    /// <summary>The share group (<c>group.id</c>). Required. A group of another type must not have the same ID.</summary>
    public string? GroupId { get; set; }

    /// <summary>
    /// Who acknowledges the records of a read loop (<c>share.acknowledgement.mode</c>). The default is
    /// <see cref="ShareAcknowledgementMode.Implicit"/>.
    /// </summary>
    public ShareAcknowledgementMode AcknowledgementMode { get; set; }

    /// <summary>
    /// How many records a fetch acquires (<c>share.acquire.mode</c>). The default is <see cref="ShareAcquireMode.RecordLimit"/>, unlike in
    /// the Java client, because every acquisition counts toward a record's delivery limit.
    /// </summary>
    public ShareAcquireMode AcquireMode { get; set; } = ShareAcquireMode.RecordLimit;

    /// <summary>
    /// The maximum number of records that a fetch requests (<c>max.poll.records</c>). A slow read loop requests fewer. Must be positive.
    /// The default is 500.
    /// </summary>
    public int MaxPollRecords { get; set; } = 500;

    /// <summary>
    /// Whether the locks of unacknowledged records are renewed while a loop is reading, for up to <see cref="MaxPollIntervalMs"/>. The
    /// default is true.
    /// </summary>
    public bool EnableAutoRenew { get; set; } = true;

    /// <summary>
    /// The time after which a consumer counts as stuck, in milliseconds (<c>max.poll.interval.ms</c>). Automatic renewal ends this long
    /// after a record was delivered. A consumer that requests no record for this long leaves its group until the next read. Must be
    /// positive. The default is 300,000.
    /// </summary>
    public int MaxPollIntervalMs { get; set; } = 300_000;

    /// <inheritdoc cref="ConsumerOptions.MaxFetchWaitMs"/>
    public int MaxFetchWaitMs { get; set; } = 500;

    /// <inheritdoc cref="ConsumerOptions.MinFetchBytes"/>
    public int MinFetchBytes { get; set; } = 1;

    /// <inheritdoc cref="ConsumerOptions.MaxFetchBytes"/>
    public int MaxFetchBytes { get; set; } = 50 << 20;

    /// <inheritdoc cref="ConsumerOptions.CheckCrcs"/>
    public bool CheckCrcs { get; set; } = true;

    /// <summary>The rack or zone of this consumer (<c>client.rack</c>), for the group's assignor. The default is null.</summary>
    public string? Rack
    {
        get;
        set => field = ClientSetting.NullIfEmpty(value);
    }

    /// <summary>
    /// The time limit of disposal, in milliseconds. Records in progress get half of it to finish. Must not be negative. The default is
    /// 5,000.
    /// </summary>
    public int DisposeTimeoutMs { get; set; } = 5000;

    /// <summary>
    /// Decides what happens to a record that cannot be deserialized: accept, release or reject. It runs in the read loop, which continues
    /// with the next record unless the function throws. By default, the record is released with a warning, so that another consumer can try
    /// until the delivery limit.
    /// </summary>
    public Func<RecordException, AcknowledgeType>? OnUnreadableRecord { get; set; }

    /// <summary>
    /// Receives the acknowledgements that fail, as after a leader change or an expired lock. It runs on the client's threads and must not
    /// block. By default, failures are reported as warnings.
    /// </summary>
    public Action<AcknowledgementFailure>? OnAcknowledgementFailed { get; set; }

    /// <summary><see cref="MaxPollIntervalMs"/> as a duration. The default is 5 minutes.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is not positive.</exception>
    public TimeSpan MaxPollInterval
    {
        get => TimeSpan.FromMilliseconds(MaxPollIntervalMs);
        set => MaxPollIntervalMs = Durations.ToMs(value, 1);
    }

    /// <summary><see cref="MaxFetchWaitMs"/> as a duration. The default is 500 milliseconds.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is negative.</exception>
    public TimeSpan MaxFetchWait
    {
        get => TimeSpan.FromMilliseconds(MaxFetchWaitMs);
        set => MaxFetchWaitMs = Durations.ToMs(value, 0);
    }

    /// <summary><see cref="DisposeTimeoutMs"/> as a duration. The default is 5 seconds.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is negative.</exception>
    public TimeSpan DisposeTimeout
    {
        get => TimeSpan.FromMilliseconds(DisposeTimeoutMs);
        set => DisposeTimeoutMs = Durations.ToMs(value, 0);
    }

    internal override ClientKeyTable Keys => Table;

    /// <inheritdoc cref="ConsumerOptions.FromProperties"/>
    public static ShareConsumerOptions FromProperties(IEnumerable<KeyValuePair<string, string>> properties)
    {
        var options = new ShareConsumerOptions();
        options.SetAll(properties);
        return options;
    }

    /// <inheritdoc cref="ConsumerOptions.FromFile"/>
    public static ShareConsumerOptions FromFile(string path)
    {
        var options = new ShareConsumerOptions();
        options.SetFile(path);
        return options;
    }

    internal ShareSettings ToSettings()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxPollRecords, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxPollIntervalMs, 1);
        ArgumentOutOfRangeException.ThrowIfNegative(MaxFetchWaitMs);
        ArgumentOutOfRangeException.ThrowIfNegative(MinFetchBytes);
        ArgumentOutOfRangeException.ThrowIfNegative(MaxFetchBytes);
        ArgumentOutOfRangeException.ThrowIfNegative(DisposeTimeoutMs);
        if (string.IsNullOrWhiteSpace(GroupId))
        {
            throw new ArgumentException($"{nameof(GroupId)} (group.id) is empty: a share consumer needs a group");
        }

        var consumer = new ConsumerSettings
        {
            MaxPollRecords = MaxPollRecords,
            MaxPollIntervalMs = MaxPollIntervalMs,
            MaxFetchWaitMs = MaxFetchWaitMs,
            MinFetchBytes = MinFetchBytes,
            MaxFetchBytes = MaxFetchBytes,
            CheckCrcs = CheckCrcs,
            Rack = Rack,
            CloseTimeoutMs = DisposeTimeoutMs,
        };
        return new ShareSettings(GroupId, consumer)
        {
            AcknowledgementMode = AcknowledgementMode,
            AcquireMode = AcquireMode,
            EnableAutoRenew = EnableAutoRenew,
            OnUnreadableRecord = OnUnreadableRecord,
            OnAcknowledgementFailed = OnAcknowledgementFailed,
        };
    }
}
