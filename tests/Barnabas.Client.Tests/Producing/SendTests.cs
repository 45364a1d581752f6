using Barnabas.Client.Producing;
using Barnabas.Client.Tests.Support;
using Barnabas.Protocol.Records;

namespace Barnabas.Client.Tests.Producing;

/// <summary>Checks that sent records arrive once and in order.</summary>
[Collection(BrokersCollection.Name)]
public sealed class SendTests(BrokersFixture brokers)
{
    [Theory, OnBarnabas, OnKafka]
    public async Task Record_round_trips_unchanged(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind);
        await using var producer = Producers.To(brokers.Port(kind));
        var before = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        Assert.Equal(new RecordPlace(topic, 0, 0), await producer.SendAsync(topic, "k", "v"));
        Assert.Equal(1, (await producer.SendAsync(topic, null, "")).Offset);
        Assert.Equal(2, (await producer.SendAsync(topic, "ключ", null)).Offset);
        var records = TopicReader.ReadAll(brokers.Port(kind), topic);
        Assert.Equal([("k", "v"), (null, ""), ("ключ", null)], records.Select(record => (record.Key, record.Value)));
        Assert.All(records, record => Assert.InRange(record.TimestampMs, before, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()));
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Records_from_many_threads_arrive_once_and_in_order_per_thread(BrokerKind kind)
    {
        const int threads = 4,
            perThread = 20_000;
        var topic = brokers.NewTopic(kind, partitions: 3);
        await using (var producer = Producers.To(brokers.Port(kind), new ProducerSettings { BatchBytes = 20_000, LingerMs = 1 }))
        {
            await Task.WhenAll(
                Enumerable
                    .Range(0, threads)
                    .Select(thread =>
                        Task.Run(() =>
                        {
                            for (var i = 0; i < perThread; i++)
                            {
                                _ = producer.SendAsync(topic, $"{thread}", $"{i}");
                            }
                        })
                    )
            );
            await producer.FlushAsync();
        }

        var records = Enumerable.Range(0, 3).SelectMany(partition => TopicReader.ReadAll(brokers.Port(kind), topic, partition)).ToList();
        Assert.Equal(threads * perThread, records.Count);
        foreach (var thread in records.GroupBy(record => record.Key))
        {
            Assert.Equal(Enumerable.Range(0, perThread).Select(i => $"{i}"), thread.Select(record => record.Value));
        }
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Missing_topic_is_created_and_record_order_is_kept(BrokerKind kind)
    {
        var topic = $"new-{Guid.NewGuid():N}";
        await using var producer = Producers.To(brokers.Port(kind));
        var sent = Enumerable.Range(0, 100).Select(i => producer.SendAsync(topic, null, $"{i}").AsTask()).ToArray();
        var results = await Task.WhenAll(sent);
        Assert.Equal(Enumerable.Range(0, 100).Select(i => (long)i), results.Select(result => result.Offset));
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Broker_accepts_every_compression_codec(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind);
        foreach (var codec in Enum.GetValues<CompressionType>())
        {
            await using var producer = Producers.To(brokers.Port(kind), new ProducerSettings { Compression = codec });
            await Task.WhenAll(Enumerable.Range(0, 100).Select(i => producer.SendAsync(topic, $"{codec}", new string('a', 500)).AsTask()));
        }

        var records = TopicReader.ReadAll(brokers.Port(kind), topic);
        Assert.Equal(500, records.Count);
        Assert.All(records.Skip(1), record => Assert.True(record.Batch.RecordCount == 1 || $"{record.Batch.Compression}" == record.Key));
        Assert.Equal(5, records.Select(record => record.Batch.Compression).Distinct().Count());
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Batch_above_max_message_bytes_is_split(BrokerKind kind)
    {
        const int count = 500;
        var topic = brokers.NewTopic(kind, config: new() { ["max.message.bytes"] = "5000" });
        await using var producer = Producers.To(brokers.Port(kind), new ProducerSettings { LingerMs = 1e9 });
        var sent = Enumerable.Range(0, count).Select(i => producer.SendAsync(topic, $"{i}", new string('x', 100))).ToArray();
        await producer.FlushAsync();
        for (var i = 0; i < count; i++)
        {
            Assert.Equal(i, (await sent[i]).Offset);
        }

        Assert.Equal(
            Enumerable.Range(0, count).Select(i => $"{i}"),
            TopicReader.ReadAll(brokers.Port(kind), topic).Select(record => record.Key)
        );
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Size_limit_applies_to_the_compressed_record(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind);
        var value = new string('A', 1_500_000);
        await using (var compressing = Producers.To(brokers.Port(kind), new ProducerSettings { Compression = CompressionType.Lz4 }))
        {
            await compressing.SendAsync(topic, null, value);
        }

        await using var plain = Producers.To(brokers.Port(kind));
        var error = await Assert.ThrowsAsync<BarnabasException>(async () => await plain.SendAsync(topic, null, value));
        Assert.Equal(Barnabas.Base.ErrorCode.MessageTooLarge, error.Error);
        Assert.Contains("a record of 1500", error.Message, StringComparison.Ordinal);
        Assert.Contains("max.message.bytes of the topic", error.Message, StringComparison.Ordinal);
        Assert.Equal(1, (await plain.SendAsync(topic, null, "after")).Offset);
    }
}
