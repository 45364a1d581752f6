namespace Barnabas.Compare.Workloads.Ordinary;

/// <summary>The workloads of Kafka's Java clients. Immutable.</summary>
internal static class OrdinaryCatalog
{
    private static readonly BrokerSetup Node = new("java"),
        NodeTls = Node with { UsesTls = true },
        Cluster = Node with { Nodes = 3 },
        ClusterTls = Cluster with { UsesTls = true },
        Synced = Cluster.WithFsync(),
        Alone = Cluster with { RunsAlone = true };

    private static readonly ClientShape Defaults = new(ValueBytes: 1000);
    private static readonly ClientShape Bulk = Defaults with { ProducerSettings = "batch.size=262144" };
    private static readonly ClientShape Steady = Defaults with { Consumers = 1, Rate = 5000, ProducerSettings = "linger.ms=1" };
    private static readonly ClientShape OpenMessaging = Steady with { Producers = 4, Consumers = 4, HasKeys = true };
    private static readonly ClientShape Wide = Steady with { Rate = 2000, HasKeys = true };
    private static readonly ClientShape Quiet = Steady with { Rate = 300, HasKeys = true, ProducerSettings = "linger.ms=0" };

    // Full default buffers of 32 producers would take longer to drain than a round lasts.
    private static readonly ClientShape Many = new(ValueBytes: 100)
    {
        Producers = 32,
        ProducerSettings = "linger.ms=1 buffer.memory=2097152",
    };

    // The buffer holds a batch for each partition. The producer waits for its retry backoff before it looks up each new topic.
    private static readonly ClientShape Spread = new(ValueBytes: 100)
    {
        HasKeys = true,
        ProducerSettings = "buffer.memory=167772160 retry.backoff.ms=1",
    };

    /// <summary>The shape of OpenMessaging at rising rates.</summary>
    public static RateWorkload[] Rates { get; } =
    [
        .. ((int[])[500, 1000, 2000, 5000, 10_000, 20_000, 40_000]).Select(rate => new RateWorkload(
            Cluster,
            100,
            OpenMessaging with
            {
                Rate = rate,
            }
        )),
    ];

    public static Section[] Sections { get; } =
    [
        new(
            Section.Cluster,
            "replicated",
            [
                Traffic("openmessaging", "100 partitions, 5,000 keyed records/s", Cluster, 100, OpenMessaging),
                Traffic("cluster-bulk", "Produce in batches of 256 KiB", Cluster, 12, Bulk),
                Traffic("cluster-defaults", "Produce with default batching", Cluster, 12, Defaults),
                Traffic("cluster-producers", "32 producers of 100 B records", Cluster, 48, Many),
                Traffic("cluster-steady", "48 partitions, 5,000 records/s", Cluster, 48, Steady),
                Traffic("cluster-wide", "500 partitions, 2,000 keyed records/s", Cluster, 500, Wide),
                new IdleWorkload("cluster-idle", "300 partitions without clients", Cluster, 300),
                Traffic("cluster-tls-produce", "Produce and replicate over TLS", ClusterTls, 12, Defaults),
                new BacklogWorkload("cluster-tls-consume", "Consume over TLS", ClusterTls, 12),
            ]
        ),
        new(
            Section.Cluster,
            "synced",
            [
                Traffic("synced-bulk", "Produce in batches of 256 KiB, both with fsync", Synced, 12, Bulk),
                Traffic("synced-defaults", "Produce with default batching, both with fsync", Synced, 12, Defaults),
                Traffic("synced-producers", "32 producers of 100 B records, both with fsync", Synced, 48, Many),
                Traffic("synced-steady", "48 partitions, 5,000 records/s, both with fsync", Synced, 48, Steady),
                Traffic("synced-wide", "500 partitions, 2,000 keyed records/s, both with fsync", Synced, 500, Wide),
                new FollowerReturnWorkload("follower-return", "A crashed follower of 2,000 active partitions returns", Alone, 2000, Wide),
            ]
        ),
        new(Section.Cluster, "rates", Rates),
        new(
            Section.Cluster,
            "idle-partitions",
            [
                Traffic("quiet", "300 records/s to six partitions", Alone, 6, Quiet),
                new TrafficWorkload("quiet-5000", "300 records/s with 5,000 idle partitions", Alone, 6, Quiet) { IdlePartitions = 5000 },
            ]
        ),
        new(
            Section.Cluster,
            "faults",
            [
                new FailoverWorkload("failover", "Lose a node of 1,000 partitions", Alone, 1000),
                new FailoverWorkload("failover-10000", "Lose a node of 10,000 partitions", Alone with { Peer = null }, 10_000),
                new FailoverWorkload("hang", "A node of 60 partitions hangs", Alone, 60) { Hangs = true },
                new RejoinWorkload("rejoin", "Produce while a node catches up on 3 GB", Alone, Bulk),
            ]
        ),
        new(
            Section.Node,
            "tls",
            [
                Traffic("tls-produce", "Produce over TLS", NodeTls, 6, Defaults),
                new BacklogWorkload("tls-consume", "Consume over TLS", NodeTls, 6),
                Traffic("plain-produce", "Produce in plaintext", Node, 6, Defaults),
                new BacklogWorkload("plain-consume", "Consume in plaintext", Node, 6),
            ]
        ),
        new(
            Section.Node,
            "shares",
            [
                new ShareWorkload("share-1", "8 share consumers, one partition", Node, partitions: 1),
                new ShareWorkload("share-16", "8 share consumers, 16 partitions", Node, partitions: 16),
            ]
        ),
        new(
            Section.Node,
            "storage",
            [
                new ColdWorkload("java-cold", "Consume a backlog from disk", Node, usesJava: true),
                new TrafficWorkload("java-partitions", "Produce to 1,000 partitions", Node, 100, Spread) { Topics = 10 },
                new TrafficWorkload("java-topics", "Produce to 1,024 topics of 8 partitions", Node with { HeapMiB = 4096 }, 8, Spread)
                {
                    Topics = 1024,
                },
                Traffic("java-fsync", "32 producers, acknowledged after fsync", Node.WithFsync(), 100, Many with { ValueBytes = 1000 }),
                new ReplayWorkload("java-catch-up", "Four consumers catch up", Node.WithMemoryLimit()),
            ]
        ),
    ];

    /// <summary>Returns a load of many small requests, which prepares new JVMs for all workloads.</summary>
    public static Workload CreateJvmWarmUp(BrokerSetup setup) =>
        Traffic("warm-up", "Warm up the JVM", setup, 12, Quiet with { Rate = 5000 });

    private static TrafficWorkload Traffic(string name, string title, BrokerSetup setup, int partitions, ClientShape shape) =>
        new(name, title, setup, partitions, shape);
}
