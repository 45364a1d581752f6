using Barnabas.Client.Consuming.Membership;

namespace Barnabas.Client.Consuming;

/// <summary>What a consumer goes by. Immutable.</summary>
internal sealed record ConsumerSettings
{
    /// <summary>Null for a consumer without group.</summary>
    public MemberSettings? Member { get; init; }

    /// <summary>True for the consumer protocol, false for the classic one.</summary>
    public bool UsesConsumerProtocol { get; init; }

    public OffsetReset Reset { get; init; } = OffsetReset.Latest;

    /// <summary>True when the application did not choose <see cref="Reset"/>, and may not expect existing records to be skipped.</summary>
    public bool IsResetDefault { get; init; }

    /// <summary>The upper bound for the records of one batch.</summary>
    public int MaxPollRecords { get; init; } = int.MaxValue;

    /// <summary>True to have brokers create missing topics, where they allow it.</summary>
    public bool AllowAutoCreateTopics { get; init; }

    /// <summary>False to let patterns of the classic protocol match internal topics.</summary>
    public bool ExcludeInternalTopics { get; init; } = true;

    public long ResetDurationMs { get; init; }

    /// <summary>Between two commits of what is done; 0 for none but those by hand.</summary>
    public int AutoCommitIntervalMs { get; init; } = 5000;

    public bool ReadsCommitted { get; init; }

    public bool CheckCrcs { get; init; } = true;

    /// <summary>How long a user may work on a record before the group gives his partitions to others.</summary>
    public int MaxPollIntervalMs { get; init; } = 300_000;

    public int MaxFetchWaitMs { get; init; } = 500;

    public int MinFetchBytes { get; init; } = 1;

    public int MaxFetchBytes { get; init; } = 50 << 20;

    public int MaxPartitionFetchBytes { get; init; } = 1 << 20;

    /// <summary>Of all that is fetched ahead, for all partitions together. One batch more may come, since brokers send no half ones.</summary>
    public int BufferedBytesMax { get; init; } = 64 << 20;

    /// <summary>Of one batch when it is unpacked.</summary>
    public int UnpackedBytesMax { get; init; } = 256 << 20;

    public string? Rack { get; init; }

    /// <summary>For calls of the user that have no limit of their own.</summary>
    public int CallTimeoutMs { get; init; } = 60_000;

    /// <summary>How long the end may take.</summary>
    public int CloseTimeoutMs { get; init; } = 5000;
}
