using Barnabas.Compare.Load;
using Barnabas.Protocol.Records;

namespace Barnabas.Compare.Workloads;

/// <summary>The workloads, in the order in which they run. bench/README.md describes them. Immutable.</summary>
internal static class Catalog
{
    private const long MB = 1_000_000;
    private const int Partitions = 6;

    private static readonly BrokerSetup Default = new("default"),
        Sweep = new("sweep"),
        Shares = new("shares"),
        Durable = new("fsync") { BarnabasSettings = "barnabas.flush.on.ack=true", KafkaSettings = "log.flush.interval.messages=1" };

    private static readonly ProduceShape Small = new(ValueBytes: 100, RecordsPerBatch: 600, BatchesPerRequest: Partitions);
    private static readonly ProduceShape Large = new(ValueBytes: 1000, RecordsPerBatch: 64, BatchesPerRequest: Partitions);
    private static readonly ProduceShape Idempotent = Large with { IsIdempotent = true };
    private static readonly int[] TopicCounts = [8, 64, 256, 1024];

    public static IReadOnlyList<Workload> All { get; } =
    [
        new StartWorkload("start", "Start with an empty directory"),
        new ProduceWorkload("small", "Produce 100 B records", Default, Partitions, Small, 500 * MB),
        new ProduceWorkload("idempotent", "Produce 1 kB records, idempotent", Default, Partitions, Idempotent, 800 * MB),
        Compressed(CompressionType.Lz4, 500 * MB),
        Compressed(CompressionType.Zstd, 300 * MB),
        Compressed(CompressionType.Snappy, 300 * MB),
        Compressed(CompressionType.Gzip, 100 * MB),
        new ProduceWorkload("chatty", "Produce 100 B records, 16 kB per request", Default, Partitions, new(100, 140, 1), 300 * MB),
        new ProduceWorkload(
            "producers",
            "32 producers, 5 kB per request",
            Default,
            Partitions,
            new(100, 50, 1) { Producers = 32 },
            200 * MB
        ),
        new ConsumeWorkload("read", "Consume 100 B records", Default, new("read", 1, Partitions), Small, 1000 * MB),
        new ConsumeWorkload("fanout", "Four consumers, 1 kB records", Default, new("fanout", 1, Partitions), Large, 500 * MB)
        {
            Consumers = 4,
        },
        new StreamWorkload("steady", "End to end, 10,000 records/s of 1 kB", Default, Partitions, 1000, 10_000),
        new StreamWorkload("trickle", "End to end, 200 records/s of 100 B", Default, Partitions, 100, 200),
        new ColdWorkload("cold", "Consume a backlog from disk", Default, 1000 * MB),
        new ConsumeWorkload("read-wide", "Consume 1,000 partitions", Default, new("wide", 10, 100), new(100, 80, 100), 500 * MB),
        new StreamWorkload("steady-wide", "End to end, 1,000 partitions", Default, 1000, 1000, 10_000),
        new SpreadWorkload("partitions", "Produce to 1,000 partitions", Default, new("partitions", 10, 100)),
        .. TopicCounts.Select(count => new SpreadWorkload(
            $"topics-{count}",
            $"Produce to {count:N0} topics of 8 partitions",
            Sweep,
            new("topics", count, 8)
        )),
        new ShareWorkload("share-1", "8 share consumers, one partition", Shares, partitions: 1, 1000 * MB),
        new ShareWorkload("share-16", "8 share consumers, 16 partitions", Shares, partitions: 16, 1000 * MB),
        new ProduceWorkload(
            "fsync",
            "32 producers, acknowledged after fsync",
            Durable,
            100,
            new(1000, 8, 4) { Producers = 32, IsIdempotent = true },
            500 * MB
        ),
        new StreamWorkload("fsync-steady", "End to end with fsync, 2,000 records/s", Durable, 100, 1000, 2000),
        new CatchUpWorkload("catch-up", "Tail latency while four consumers catch up"),
        new ManyPartitionsWorkload("many", "50,000 partitions", 50_000),
    ];

    /// <summary>Prepares a new JVM for all workloads.</summary>
    public static Workload JvmWarmUp { get; } = new JvmWarmUpWorkload(Default);

    private static ProduceWorkload Compressed(CompressionType codec, long bytes)
    {
        var name = codec.ToString().ToLowerInvariant();
        return new ProduceWorkload(name, $"Produce 1 kB records, {name}", Default, Partitions, Large with { Compression = codec }, bytes);
    }
}
