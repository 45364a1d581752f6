using Barnabas.Protocol.Records;

namespace Barnabas.Compare.Workloads.Encoded;

/// <summary>The workloads of the pre-encoding load generator, on one node. Immutable.</summary>
internal static class EncodedCatalog
{
    private const long MB = 1_000_000;
    private const int Partitions = 6,
        SpreadRecordsPerRequest = 8192;

    private static readonly BrokerSetup Default = new("default"),
        Sweep = Default with { HeapMiB = 4096 },
        Durable = Default.WithFsync();

    private static readonly ProduceShape Small = new(ValueBytes: 100, RecordsPerBatch: 600, BatchesPerRequest: Partitions);
    private static readonly ProduceShape Large = new(ValueBytes: 1000, RecordsPerBatch: 64, BatchesPerRequest: Partitions);
    private static readonly int[] TopicCounts = [8, 64, 256, 1024];

    public static Section[] Sections { get; } =
    [
        new(
            Section.Encoded,
            "produce",
            [
                new ProduceWorkload("small", "Produce 100 B records", Default, Partitions, Small),
                new ProduceWorkload(
                    "idempotent",
                    "Produce 1 kB records, idempotent",
                    Default,
                    Partitions,
                    Large with
                    {
                        IsIdempotent = true,
                    }
                ),
                Compressed(CompressionType.Lz4),
                Compressed(CompressionType.Zstd),
                Compressed(CompressionType.Snappy),
                Compressed(CompressionType.Gzip),
                new ProduceWorkload("chatty", "Produce 100 B records, 16 kB per request", Default, Partitions, new(100, 140, 1)),
                new ProduceWorkload("producers", "32 producers, 5 kB per request", Default, Partitions, new(100, 50, 1) { Producers = 32 }),
                Spread("partitions", "Produce to 1,000 partitions", Default, 10, 100),
            ]
        ),
        new(
            Section.Encoded,
            "consume",
            [
                new ConsumeWorkload("read", "Consume 100 B records", Default, new("read", 1, Partitions), Small, 1000 * MB),
                new ConsumeWorkload("fanout", "Four consumers, 1 kB records", Default, new("fanout", 1, Partitions), Large, 500 * MB)
                {
                    Consumers = 4,
                },
                new ConsumeWorkload("read-wide", "Consume 1,000 partitions", Default, new("wide", 10, 100), new(100, 80, 100), 500 * MB),
            ]
        ),
        new(
            Section.Encoded,
            "latency",
            [
                new StreamWorkload("steady", "End to end, 10,000 records/s of 1 kB", Default, Partitions, 1000, 10_000),
                new StreamWorkload("trickle", "End to end, 200 records/s of 100 B", Default, Partitions, 100, 200),
                new StreamWorkload("steady-wide", "End to end, 1,000 partitions", Default, 1000, 1000, 10_000),
            ]
        ),
        new(
            Section.Encoded,
            "disk",
            [
                new ColdWorkload("cold", "Consume a backlog from disk", Default, usesJava: false),
                new CatchUpWorkload("catch-up", "Tail latency while four consumers catch up"),
            ]
        ),
        new(
            Section.Encoded,
            "topics",
            [.. TopicCounts.Select(count => Spread($"topics-{count}", $"Produce to {count:N0} topics of 8 partitions", Sweep, count, 8))]
        ),
        new(
            Section.Encoded,
            "durable",
            [
                new ProduceWorkload(
                    "fsync",
                    "32 producers, acknowledged after fsync",
                    Durable,
                    100,
                    new(1000, 8, 4) { Producers = 32, IsIdempotent = true }
                ),
                new StreamWorkload("fsync-steady", "End to end with fsync, 2,000 records/s", Durable, 100, 1000, 2000),
            ]
        ),
    ];

    /// <summary>Returns a load of many small requests, which prepares a new JVM for all workloads.</summary>
    public static Workload CreateJvmWarmUp(BrokerSetup setup) =>
        new StreamWorkload("warm-up", "Warm up the JVM", setup, Partitions, 100, 100_000);

    private static ProduceWorkload Compressed(CompressionType codec)
    {
        var name = codec.ToString().ToLowerInvariant();
        return new ProduceWorkload(name, $"Produce 1 kB records, {name}", Default, Partitions, Large with { Compression = codec });
    }

    // Each request is spread evenly over all partitions, as keyed records are. Its response can exceed the socket's buffers, so a blocking
    // producer must read it before it sends the next request.
    private static ProduceWorkload Spread(string name, string title, BrokerSetup setup, int topics, int partitions)
    {
        var shape = new ProduceShape(ValueBytes: 100, SpreadRecordsPerRequest / (topics * partitions), topics * partitions);
        return new ProduceWorkload(name, title, setup, partitions, shape with { Producers = 2, InFlight = 1 }, topics);
    }
}
