namespace Barnabas.Compare.Brokers;

/// <summary>How the brokers of a workload run. Consecutive workloads with equal setups share their brokers. Immutable.</summary>
/// <param name="Group">Distinguishes setups that must not share brokers.</param>
internal sealed record BrokerSetup(string Group)
{
    /// <summary>The number of nodes, which is also the replication factor. Each is a broker and a controller.</summary>
    public int Nodes { get; init; } = 1;

    /// <summary>Whether the Java clients and the replication use TLS.</summary>
    public bool UsesTls { get; init; }

    /// <summary>Space-separated NAME:PROTOCOL pairs of additional listeners.</summary>
    public string Listeners { get; init; } = "";

    /// <summary>Space-separated KEY=VALUE settings.</summary>
    public string Settings { get; init; } = "";

    /// <inheritdoc cref="Settings"/>
    public string BarnabasSettings { get; init; } = "";

    /// <inheritdoc cref="Settings"/>
    public string KafkaSettings { get; init; } = "";

    /// <summary>The heap of each JVM.</summary>
    public int HeapMiB { get; init; } = 2048;

    /// <summary>Whether Barnabas has the heap that it gets in a container of 256 MiB, and --kafka-heap does not apply.</summary>
    public bool LimitsHeap { get; init; }

    /// <summary>The memory limit of each broker at scale 1, or 0 for none.</summary>
    public long MemoryLimitBytes { get; init; }

    /// <summary>False if the workload starts the brokers.</summary>
    public bool IsStarted { get; init; } = true;

    /// <summary>Whether only one contender is up at a time, because even an idle one would disturb the other.</summary>
    public bool RunsAlone { get; init; }

    /// <summary>What Barnabas is compared with, or null for nothing. A peer other than Kafka is a client of a Barnabas broker.</summary>
    public string? Peer { get; init; } = "Kafka";

    public bool IncludesKafka => Peer == "Kafka";

    /// <summary>Returns a setup in which Kafka, and a baseline of version 0.3.0, also acknowledge a write only after fsync.</summary>
    public BrokerSetup WithFsync() =>
        this with
        {
            BarnabasSettings = $"{BarnabasSettings} barnabas.flush.on.ack=true",
            KafkaSettings = $"{KafkaSettings} log.flush.interval.messages=1",
        };

    /// <summary>Returns a setup whose brokers have 1 GiB of memory, including the page cache.</summary>
    public BrokerSetup WithMemoryLimit() => this with { MemoryLimitBytes = 1 << 30, HeapMiB = 512 };
}
