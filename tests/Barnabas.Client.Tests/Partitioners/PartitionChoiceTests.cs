using System.Text;
using Barnabas.Client.Partitioners;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;
using Kafka = Confluent.Kafka;

namespace Barnabas.Client.Tests.Partitioners;

/// <summary>Tests where a producer places records with librdkafka's partitioners and with the application's.</summary>
[Collection(BrokersCollection.Name)]
public sealed class PartitionChoiceTests(BrokersFixture brokers)
{
    private const int Partitions = 7,
        Repeats = 40;

    private string Servers => $"127.0.0.1:{brokers.Port(BrokerKind.Barnabas)}";

    [Theory]
    [InlineData("random")]
    [InlineData("consistent")]
    [InlineData("consistent_random")]
    [InlineData("murmur2")]
    [InlineData("murmur2_random")]
    [InlineData("fnv1a")]
    [InlineData("fnv1a_random")]
    public async Task Records_go_to_the_partitions_that_Confluents_producer_chooses(string partitioner)
    {
        var topic = brokers.NewTopic(BrokerKind.Barnabas, Partitions);
        var config = new Kafka.ProducerConfig { BootstrapServers = Servers };
        config.Set("partitioner", partitioner);

        // Without stickiness, a key that has no fixed partition reaches several.
        config.StickyPartitioningLingerMs = partitioner.EndsWith("random", StringComparison.Ordinal) ? 0 : null;
        var options = ProducerOptions.FromProperties(config);
        options.BatchBytes = 1;
        using var theirs = new Kafka.ProducerBuilder<byte[]?, byte[]>(config).Build();
        await using var ours = new Producer<byte[]?, byte[]>(options);
        byte[]?[] repeated = [null, [], [1]];
        byte[]?[] keys =
        [
            .. repeated.SelectMany(key => Enumerable.Repeat(key, Repeats)),
            .. TestKeys.All().Take(200).Where(key => key.Length > 0),
        ];

        var expected = await Task.WhenAll(
                keys.Select(async key => (await theirs.ProduceAsync(topic, new() { Key = key, Value = [] })).Partition.Value)
            )
            .WaitAsync(Polling.Limit);
        var actual = await Task.WhenAll(keys.Select(async key => (await ours.SendAsync(topic, key, [])).Partition));

        Assert.Equal(Describe(expected), Describe(actual));
        if (partitioner != "random")
        {
            Assert.Equal(expected[(repeated.Length * Repeats)..], actual[(repeated.Length * Repeats)..]);
        }

        string[] Describe(int[] partitions) =>
            [.. partitions.Chunk(Repeats).Take(repeated.Length).Select(same => same.Distinct().Count() == 1 ? $"{same[0]}" : "spread")];
    }

    [Fact]
    public async Task Custom_partitioner_chooses_unless_it_declines_or_the_record_names_a_partition()
    {
        var topic = brokers.NewTopic(BrokerKind.Barnabas, Partitions);
        var calls = new List<(string, string?, int)>();
        await using var producer = CreateProducer(
            (name, key, count) =>
            {
                calls.Add((name, key.HasValue ? Encoding.UTF8.GetString(key.Span) : null, count));
                return key.Length == 1 ? null : key.Length + 1;
            }
        );
        ProduceRecord<string?, string>[] records =
        [
            new(topic, "four", "v"),
            new(topic, null, "v"),
            new(topic, "", "v"),
            new(topic, "k", "v"),
            new(topic, null, "v") { Id = "id" },
            new(topic, "four", "v") { Partition = 2 },
        ];

        var chosen = new List<int>();
        foreach (var record in records)
        {
            chosen.Add((await producer.SendAsync(record)).Partition);
        }

        Assert.Equal([5, 0, 1, KeyPartitioner.GetPartition("k"u8, KeyHash.Murmur2, Partitions), 3, 2], chosen);
        Assert.Equal(((string?[])["four", null, "", "k", "id"]).Select(key => (topic, key, Partitions)), calls);
    }

    [Theory]
    [InlineData("-1", "returned -1; return a partition from 0 to 6")]
    [InlineData("7", "returned 7; return a partition from 0 to 6")]
    [InlineData("x", "threw FormatException")]
    public async Task Failing_partitioner_fails_only_its_record_before_and_after_the_metadata_arrives(string key, string cause)
    {
        var topic = brokers.NewTopic(BrokerKind.Barnabas, Partitions);
        await using var producer = CreateProducer((_, bytes, _) => int.Parse(bytes.Span));
        for (var offset = 0; offset < 2; offset++)
        {
            var (failing, next) = (producer.SendAsync(topic, key, "v"), producer.SendAsync(topic, "6", "v"));
            var error = await Assert.ThrowsAsync<BarnabasException>(failing.AsTask);
            Assert.Contains($"{topic}: the record was not sent, because CustomPartitioner {cause}", error.Message);
            Assert.Equal((false, key == "x"), (error.IsRetriable, error.InnerException is FormatException));
            Assert.Equal(new RecordPlace(topic, 6, offset), await next);
        }

        _ = producer.SendAsync(topic, key, "v");
        Assert.Contains(cause, (await Assert.ThrowsAsync<BarnabasException>(() => producer.FlushAsync())).Message);
    }

    [Fact]
    public async Task Failing_partitioner_fails_the_transaction()
    {
        var topic = brokers.NewTopic(BrokerKind.Barnabas, Partitions);
        await using var producer = CreateProducer((_, bytes, _) => int.Parse(bytes.Span), transactionalId: topic);
        await using var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(topic, "0", "v");
        _ = producer.SendAsync(topic, "7", "v");
        Assert.Contains("returned 7", (await Assert.ThrowsAsync<BarnabasException>(() => transaction.CommitAsync())).Message);
    }

    private Producer<string?, string> CreateProducer(PartitionSelector partitioner, string? transactionalId = null) =>
        new(
            new ProducerOptions
            {
                BootstrapServers = Servers,
                CustomPartitioner = partitioner,
                TransactionalId = transactionalId,
            }
        );
}
