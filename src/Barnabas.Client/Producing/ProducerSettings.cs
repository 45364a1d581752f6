using Barnabas.Client.Partitioners;
using Barnabas.Protocol.Records;

namespace Barnabas.Client.Producing;

/// <summary>What a producer goes by, besides its connections. Immutable.</summary>
internal sealed record ProducerSettings
{
    /// <summary>-1 for all replicas in sync, 1 for the leader, 0 for no answer.</summary>
    public short Acks { get; init; } = -1;

    public bool IsIdempotent { get; init; } = true;

    public string? TransactionalId { get; init; }

    public int TransactionTimeoutMs { get; init; } = 60_000;

    /// <summary>How long a batch waits for company.</summary>
    public double LingerMs { get; init; } = 5;

    /// <summary>Records of one partition that are sent together, as they are.</summary>
    public int BatchBytes { get; init; } = 256 * 1024;

    /// <summary>Most bytes of one request before the last batch is added.</summary>
    public int RequestBytes { get; init; } = 1 << 20;

    public long MemoryBytes { get; init; } = 64 << 20;

    public int MaxInFlight { get; init; } = 5;

    /// <summary>How often a batch is sent again after its first attempt.</summary>
    public int MaxRetries { get; init; } = int.MaxValue;

    /// <summary>Larger records are rejected before they are sent.</summary>
    public int MaxRecordBytes { get; init; } = int.MaxValue;

    /// <summary>From the first record of a batch to its end.</summary>
    public long DeliveryTimeoutMs { get; init; } = 120_000;

    /// <summary>For memory, and for a topic to be known.</summary>
    public long MaxBlockMs { get; init; } = 60_000;

    /// <summary>For the end of a transaction to be answered.</summary>
    public long EndMsMax { get; init; } = 60_000;

    public int DisposeTimeoutMs { get; init; } = 10_000;

    public CompressionType Compression { get; init; }

    public int CompressionLevel { get; init; } = CompressionLevels.Default;

    public KeyHash KeyHash { get; init; }

    public KeylessSpread KeylessSpread { get; init; }
}
