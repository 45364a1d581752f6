namespace Barnabas.Broker.Config;

/// <summary>The settings for replicating partitions from other brokers. Immutable and thread-safe.</summary>
public sealed class ReplicationConfig
{
    private const string RackAware = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

    internal ReplicationConfig(BrokerConfig config)
    {
        IsRackAware = config.Text("replica.selector.class") == RackAware;
        MaxFetchWaitMs = config.Int("replica.fetch.wait.max.ms");
        MinFetchBytes = config.Int("replica.fetch.min.bytes");
        MaxResponseBytes = config.Int("replica.fetch.response.max.bytes");
        MaxPartitionBytes = config.Int("replica.fetch.max.bytes");
        BackoffMs = config.Int("replica.fetch.backoff.ms");
        SocketTimeoutMs = config.Int("replica.socket.timeout.ms");
        MaxLagTimeMs = config.Long("replica.lag.time.max.ms");
        MaxCatchUpPartitions = config.Int("barnabas.replica.catchup.max.partitions");
        CatchUpBackoffRatio = config.Int("barnabas.replica.catchup.backoff.ratio");
        MaxCatchUpBackoffMs = config.Int("barnabas.replica.catchup.backoff.max.ms");
        Listener = config.Text("inter.broker.listener.name")?.ToUpperInvariant() ?? config.Text("security.inter.broker.protocol")!;
    }

    /// <summary>Whether consumers are redirected to a replica in their rack.</summary>
    public bool IsRackAware { get; }

    /// <summary>The maximum time that a follower's fetch waits for new records.</summary>
    public int MaxFetchWaitMs { get; }

    /// <summary>The minimum number of bytes that a follower's fetch waits for.</summary>
    public int MinFetchBytes { get; }

    /// <summary>The maximum size of a fetch response, unless its first batch is larger.</summary>
    public int MaxResponseBytes { get; }

    /// <summary>The maximum number of bytes per partition in a fetch response, unless the first batch is larger.</summary>
    public int MaxPartitionBytes { get; }

    /// <summary>The maximum backoff before a partition is fetched again after an error.</summary>
    public int BackoffMs { get; }

    /// <summary>The timeout for a fetch response.</summary>
    public int SocketTimeoutMs { get; }

    /// <summary>How long a follower may fail to catch up before it is removed from the ISR.</summary>
    public long MaxLagTimeMs { get; }

    /// <summary>The maximum number of lagging partitions that catch up concurrently from one leader.</summary>
    public int MaxCatchUpPartitions { get; }

    /// <summary>The backoff of a lagging partition while producers write, as a multiple of its last fetch time.</summary>
    public int CatchUpBackoffRatio { get; }

    /// <summary>The maximum backoff between two fetches of a lagging partition.</summary>
    public int MaxCatchUpBackoffMs { get; }

    /// <summary>The name of the inter-broker listener.</summary>
    public string Listener { get; }

    /// <summary>Returns an error message if <c>replica.selector.class</c> is unsupported; otherwise null.</summary>
    internal static string? ValidateSelector(BrokerConfig config) =>
        config.Text("replica.selector.class") is null or "" or RackAware or "org.apache.kafka.common.replica.LeaderSelector"
            ? null
            : $"replica.selector.class is {config.Text("replica.selector.class")}, a Java plugin that Barnabas cannot load; remove it, "
                + $"or use {RackAware}";
}
