using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>The intervals and sizes of the pipeline. Only tests change them. Immutable.</summary>
internal sealed record PipelineLimits : InstanceLimits
{
    /// <summary>The minimum time between the starts of two commits. A change after a quiet period is committed immediately.</summary>
    public int CommitIntervalMs { get; init; } = 100;

    /// <summary>The age at which a Kafka transaction is committed within a database transaction.</summary>
    public int SplitAfterMs { get; init; } = 10_000;

    /// <summary>The size at which a Kafka transaction is committed within a database transaction.</summary>
    public long SplitAfterBytes { get; init; } = 64 << 20;

    /// <summary>How long a snapshot view stays open. Only a table without a key extends it indefinitely.</summary>
    public int ViewLifetimeMs { get; init; } = 30_000;

    /// <summary>How long a view may delay the changes of its tables. It doubles while that leaves a snapshot no time for a row.</summary>
    public int StreamWaitMs { get; init; } = 2000;

    /// <summary>How long a view waits for a lagging stream to reach its position.</summary>
    public int ViewWaitMs { get; init; } = 30_000;
}
