namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>The intervals and sizes of the pipeline. Only tests change them. Immutable.</summary>
internal sealed record PipelineLimits
{
    /// <summary>The minimum time between the starts of two commits. A change after a quiet period is committed immediately.</summary>
    public int CommitIntervalMs { get; init; } = 100;

    /// <summary>How often a position that advances without records is stored.</summary>
    public int IdleIntervalMs { get; init; } = 1000;

    /// <summary>The maximum age of the stored status.</summary>
    public int StatusIntervalMs { get; init; } = 5000;

    /// <summary>The age at which a Kafka transaction is committed within a database transaction.</summary>
    public int SplitAfterMs { get; init; } = 10_000;

    /// <summary>The size at which a Kafka transaction is committed within a database transaction.</summary>
    public long SplitAfterBytes { get; init; } = 64 << 20;

    /// <summary>How long a snapshot view stays open. Only a table without a key extends it indefinitely.</summary>
    public int ViewLifetimeMs { get; init; } = 30_000;

    /// <summary>How long a view waits for a lagging stream to reach its position.</summary>
    public int ViewWaitMs { get; init; } = 30_000;

    /// <summary>How often the source lists its tables.</summary>
    public int DiscoveryIntervalMs { get; init; } = 5000;

    /// <summary>The first delay after a failure. It doubles up to <see cref="MaxBackoffMs"/>.</summary>
    public int MinBackoffMs { get; init; } = 200;

    public int MaxBackoffMs { get; init; } = 3000;

    /// <summary>How long a call may wait for Kafka before the status reports the outage. The client retries for longer.</summary>
    public int StallMs { get; init; } = 5000;

    /// <summary>How long a shutdown waits for its last commit.</summary>
    public int ShutdownMs { get; init; } = 5000;
}
