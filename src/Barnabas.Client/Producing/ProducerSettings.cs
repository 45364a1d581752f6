using Barnabas.Client.Partitioners;
using Barnabas.Protocol.Records;

namespace Barnabas.Client.Producing;

/// <summary>The validated settings of a producer, other than those of its connections. Immutable.</summary>
internal sealed record ProducerSettings
{
    /// <summary>The value of <c>acks</c>: -1, 0 or 1.</summary>
    public short Acks { get; init; } = -1;

    public bool IsIdempotent { get; init; } = true;

    public string? TransactionalId { get; init; }

    public int TransactionTimeoutMs { get; init; } = 60_000;

    /// <summary>How long a batch waits for more records.</summary>
    public double LingerMs { get; init; } = 5;

    /// <summary>The maximum size of a batch before compression.</summary>
    public int BatchBytes { get; init; } = 256 * 1024;

    /// <summary>The request size at which no more batches are added.</summary>
    public int RequestBytes { get; init; } = 1 << 20;

    public long MemoryBytes { get; init; } = 64 << 20;

    public int MaxInFlight { get; init; } = 5;

    /// <summary>The maximum number of attempts after the first.</summary>
    public int MaxRetries { get; init; } = int.MaxValue;

    /// <summary>Larger records are rejected before they are sent.</summary>
    public int MaxRecordBytes { get; init; } = int.MaxValue;

    /// <summary>The time limit for delivering a batch, counted from when its first record was appended.</summary>
    public long DeliveryTimeoutMs { get; init; } = 120_000;

    /// <summary>The maximum wait for memory, metadata or the coordinator.</summary>
    public long MaxBlockMs { get; init; } = 60_000;

    /// <summary>The time limit of an EndTxn request, including retries.</summary>
    public long EndTxnTimeoutMs { get; init; } = 60_000;

    public int DisposeTimeoutMs { get; init; } = 10_000;

    public CompressionType Compression { get; init; }

    /// <summary>Whether a record that the broker finds too large is sent once more with strong compression.</summary>
    public bool CompressesOversizedRecords { get; init; }

    /// <summary>Whether a record that exceeds <see cref="MemoryBytes"/> is accepted when nothing else is buffered.</summary>
    public bool BuffersOversizedRecords { get; init; }

    public int CompressionLevel { get; init; } = CompressionLevels.Default;

    /// <inheritdoc cref="ProducerOptions.VerifyScheduleTopics"/>
    public bool VerifiesScheduleTopics { get; init; } = true;

    public KeyHash KeyHash { get; init; }

    public PartitionSelector? CustomPartitioner { get; init; }

    public KeylessSpread KeylessSpread { get; init; }
}
