using Barnabas.Client.Partitioners;
using Barnabas.Protocol.Records;

namespace Barnabas.Client.Options;

/// <summary>The configuration keys of a producer. Stateless.</summary>
internal static class ProducerKeys
{
    /// <summary>The Java serializers that write the same bytes as the built-in serializer for their type.</summary>
    private static readonly string[] JavaSerializers =
    [
        "String",
        "ByteArray",
        "Bytes",
        "Short",
        "Integer",
        "Long",
        "Float",
        "Double",
        "UUID",
    ];

    public static ClientKeyTable CreateTable() =>
        CommonKeys
            .CreateTable()
            .Add<ProducerOptions>("acks request.required.acks", SetAcks, isCritical: true)
            .Add<ProducerOptions>("enable.idempotence", (options, value) => options.EnableIdempotence = value.Bool(), isCritical: true)
            .Add<ProducerOptions>("transactional.id", (options, value) => options.TransactionalId = value.Text, isCritical: true)
            .Add<ProducerOptions>("transaction.timeout.ms", (options, value) => options.TransactionTimeoutMs = value.Int(1))
            .Add<ProducerOptions>("linger.ms queue.buffering.max.ms", (options, value) => options.LingerMs = value.Number(0, 900_000))
            .Add<ProducerOptions>("batch.size", (options, value) => options.BatchBytes = value.Int(0))
            .Add<ProducerOptions>("buffer.memory", (options, value) => options.BufferBytes = value.Long(1))
            .Add<ProducerOptions>("queue.buffering.max.kbytes", (options, value) =>
                options.BufferBytes = value.Long(1, int.MaxValue) * 1024
            )
            .Add<ProducerOptions>("max.block.ms", (options, value) => options.MaxBlockMs = value.Milliseconds(0))
            .Add<ProducerOptions>("delivery.timeout.ms message.timeout.ms", (options, value) =>
                options.DeliveryTimeoutMs = value.Int(0) is > 0 and var ms ? ms : int.MaxValue
            )
            .Add<ProducerOptions>("max.in.flight.requests.per.connection max.in.flight", (options, value) =>
                options.MaxInFlight = value.Int(1)
            )
            .Add<ProducerOptions>("compression.type compression.codec", (options, value) =>
                options.Compression = value.OneOf(
                    ("none", CompressionType.None),
                    ("gzip", CompressionType.Gzip),
                    ("snappy", CompressionType.Snappy),
                    ("lz4", CompressionType.Lz4),
                    ("zstd", CompressionType.Zstd)
                )
            )
            .Add<ProducerOptions>("compression.level", SetCompressionLevel)
            .Add<ProducerOptions>("compression.gzip.level", (options, value) =>
                options.CodecLevels[CompressionType.Gzip] = value.Int(int.MinValue)
            )
            .Add<ProducerOptions>("compression.lz4.level", (options, value) =>
                options.CodecLevels[CompressionType.Lz4] = value.Int(int.MinValue)
            )
            .Add<ProducerOptions>("compression.zstd.level", (options, value) =>
                options.CodecLevels[CompressionType.Zstd] = value.Int(int.MinValue)
            )
            .Add<ProducerOptions>("retries message.send.max.retries", (options, value) => options.MaxRetries = value.Int(0))
            .Add<ProducerOptions>("max.request.size message.max.bytes", (options, value) => options.MaxRequestBytes = value.Int(1))
            .Add<ProducerOptions>("partitioner partitioner.class", SetPartitioner)
            .Add<ProducerOptions>("partitioner.ignore.keys", SetIgnoreKeys)
            .Reject("enable.gapless.guarantee", "this producer continues after a failed record; use a transaction to avoid gaps", "false")
            .Reject("transaction.two.phase.commit.enable", "this producer has no two-phase commit; remove the key", "false")
            .IgnoreWithWarning(
                "key.serializer value.serializer",
                [.. JavaSerializers.Select(type => $"org.apache.kafka.common.serialization.{type}Serializer")]
            )
            .IgnoreWithWarning("partitioner.adaptive.partitioning.enable", "true")
            .IgnoreWithWarning("partitioner.availability.timeout.ms", "0")
            .IgnoreWithAdvice("batch.num.messages", "in this client: set batch.size instead")
            .IgnoreWithAdvice("queue.buffering.max.messages", "in this client: set queue.buffering.max.kbytes instead")
            .IgnoreWithWarning("queue.buffering.backpressure.threshold sticky.partitioning.linger.ms metadata.max.idle.ms")
            .IgnoreWithWarning("dotnet.producer.enable.background.poll dotnet.producer.enable.delivery.reports", "true")
            .IgnoreWithWarning("dotnet.producer.delivery.report.fields")
            .IgnoreWithWarning("delivery.report.only.error", "false");

    private static void SetAcks(ProducerOptions options, ClientSetting value) =>
        options.Acks = value.OneOf(("all", Acks.All), ("-1", Acks.All), ("1", Acks.Leader), ("0", Acks.None));

    /// <summary>In librdkafka, -1 selects the default level of any codec.</summary>
    private static void SetCompressionLevel(ProducerOptions options, ClientSetting value) =>
        options.CompressionLevel = value.Int(int.MinValue) is not -1 and var level ? level : CompressionLevels.Default;

    private static void SetIgnoreKeys(ProducerOptions options, ClientSetting value)
    {
        if (value.Bool())
        {
            options.KeyHash = KeyHash.None;
        }
    }

    private static void SetPartitioner(ProducerOptions options, ClientSetting value)
    {
        if (value.Text.Length == 0)
        {
            return;
        }

        (options.KeyHash, options.KeylessSpread) = value.OneOf(
            ("random", (KeyHash.None, KeylessSpread.Sticky)),
            ("consistent", (KeyHash.Crc32, KeylessSpread.SinglePartition)),
            ("consistent_random", (KeyHash.Crc32, KeylessSpread.Sticky)),
            ("murmur2", (KeyHash.Murmur2, KeylessSpread.SinglePartition)),
            ("murmur2_random", (KeyHash.Murmur2, KeylessSpread.Sticky)),
            ("fnv1a", (KeyHash.Fnv1a, KeylessSpread.SinglePartition)),
            ("fnv1a_random", (KeyHash.Fnv1a, KeylessSpread.Sticky)),
            ("org.apache.kafka.clients.producer.UniformStickyPartitioner", (KeyHash.None, KeylessSpread.Sticky)),
            ("org.apache.kafka.clients.producer.internals.DefaultPartitioner", (KeyHash.Murmur2, KeylessSpread.Sticky)),
            ("org.apache.kafka.clients.producer.RoundRobinPartitioner", (KeyHash.None, KeylessSpread.RoundRobin))
        );
    }
}
