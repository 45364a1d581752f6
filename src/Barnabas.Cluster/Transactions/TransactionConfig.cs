namespace Barnabas.Cluster.Transactions;

/// <summary>The transaction coordinator's configuration, with Kafka's defaults. Immutable.</summary>
public sealed record TransactionConfig
{
    /// <summary><c>transaction.max.timeout.ms</c></summary>
    public int MaxTimeoutMs { get; init; } = 900_000;

    /// <summary><c>transaction.abort.timed.out.transaction.cleanup.interval.ms</c></summary>
    public int TimeoutCheckIntervalMs { get; init; } = 10_000;

    /// <summary><c>transactional.id.expiration.ms</c></summary>
    public long IdExpirationMs { get; init; } = 604_800_000;

    /// <summary><c>transaction.remove.expired.transaction.cleanup.interval.ms</c></summary>
    public int ExpirationCheckIntervalMs { get; init; } = 3_600_000;

    /// <summary>The maximum number of tombstones per decision. The rest follow in the next decision.</summary>
    public int MaxRecordsPerDecision { get; init; } = 500;
}
