namespace Barnabas.Connect.Runtime;

/// <summary>The intervals that captures and mirrors have in common. Only tests change them. Immutable.</summary>
internal record InstanceLimits
{
    /// <summary>How often a position that advances without records is stored.</summary>
    public int IdleIntervalMs { get; init; } = 1000;

    /// <summary>The maximum age of the stored status.</summary>
    public int StatusIntervalMs { get; init; } = 5000;

    /// <summary>How often the tables or topics of the source are listed.</summary>
    public int DiscoveryIntervalMs { get; init; } = 5000;

    /// <summary>The first delay after a failure. It doubles up to <see cref="MaxBackoffMs"/>.</summary>
    public int MinBackoffMs { get; init; } = 200;

    public int MaxBackoffMs { get; init; } = 3000;

    /// <summary>How long a call may wait for Kafka before the status reports the outage. The client retries for longer.</summary>
    public int StallMs { get; init; } = 5000;

    /// <summary>How long a shutdown waits for its last commit.</summary>
    public int ShutdownMs { get; init; } = 5000;
}
