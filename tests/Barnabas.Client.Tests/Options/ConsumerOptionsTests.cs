using Barnabas.Client.Tests.Support;

namespace Barnabas.Client.Tests.Options;

/// <summary>Tests consumer settings that use the keys of other clients.</summary>
[Collection(BrokersCollection.Name)]
public sealed class ConsumerOptionsTests(BrokersFixture brokers)
{
    [Fact]
    public void Java_and_librdkafka_keys_produce_the_same_settings()
    {
        var java = CreateOptions(
            ("group.id", "g"),
            ("fetch.max.wait.ms", "7"),
            ("max.partition.fetch.bytes", "1000"),
            ("auto.offset.reset", "earliest"),
            (
                "partition.assignment.strategy",
                "org.apache.kafka.clients.consumer.RangeAssignor, org.apache.kafka.clients.consumer.CooperativeStickyAssignor"
            ),
            ("key.deserializer", "x"),
            ("enable.auto.commit", "false"),
            ("isolation.level", "read_uncommitted")
        );
        var librdkafka = CreateOptions(
            ("group.id", "g"),
            ("fetch.wait.max.ms", "7"),
            ("fetch.message.max.bytes", "1000"),
            ("auto.offset.reset", "smallest"),
            ("partition.assignment.strategy", "range,cooperative-sticky"),
            ("auto.commit.interval.ms", "0"),
            ("isolation.level", "read_uncommitted")
        );
        Assert.Empty(java.UnknownKeys.Concat(librdkafka.UnknownKeys));
        foreach (var settings in new[] { java.ToSettings(), librdkafka.ToSettings() })
        {
            Assert.Equal(
                (7, 1000, OffsetReset.Earliest, 0, false),
                (
                    settings.MaxFetchWaitMs,
                    settings.MaxPartitionFetchBytes,
                    settings.Reset,
                    settings.AutoCommitIntervalMs,
                    settings.ReadsCommitted
                )
            );
            Assert.Equal(["range", "cooperative-sticky"], settings.Member!.Assignors.Select(assignor => assignor.Name));
        }
    }

    [Theory]
    [InlineData("auto.offset.reset", "by_duration:soon", "by_duration")]
    [InlineData("auto.offset.reset", "first", "earliest")]
    [InlineData("partition.assignment.strategy", "range,fair", "'fair'")]
    [InlineData("isolation.level", "serializable", "read_committed")]
    [InlineData("offset.store.method", "file", "broker")]
    [InlineData("group.protocol.type", "connect", "consumer")]
    [InlineData("max.poll.records", "0", "from 1")]
    public void Invalid_value_is_rejected_with_the_valid_values(string key, string value, string part) =>
        Assert.Contains(part, Assert.Throws<ArgumentException>(() => CreateOptions((key, value))).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("2097151", int.MaxValue - 1023)]
    [InlineData("2097152", int.MaxValue)]
    [InlineData("18014398509481985", int.MaxValue)]
    [InlineData("9223372036854775807", int.MaxValue)]
    public void Queue_size_in_kilobytes_is_capped_without_overflow(string kilobytes, int bytes) =>
        Assert.Equal(bytes, CreateOptions(("queued.max.messages.kbytes", kilobytes)).BufferBytes);

    [Fact]
    public void Manual_offset_store_is_rejected_only_with_automatic_commits()
    {
        var options = CreateOptions(("group.id", "g"), ("enable.auto.offset.store", "false"));
        Assert.Contains("CommitAsync", Assert.Throws<ArgumentException>(options.ToSettings).Message, StringComparison.Ordinal);
        options.EnableAutoCommit = false;
        Assert.Equal(0, options.ToSettings().AutoCommitIntervalMs);
    }

    [Fact]
    public async Task Allow_auto_create_topics_creates_a_subscribed_topic()
    {
        var topic = brokers.NewTopic(BrokerKind.Barnabas) + "-created";
        await using var reader = new Reader(
            Consuming.Consumers.Create(brokers.Port(BrokerKind.Barnabas), topic, options => options.Set("allow.auto.create.topics", "true"))
        );
        reader.Consumer.Subscribe(topic);
        Barnabas.Shared.Polling.Until(() => reader.Consumer.Assignment.Count > 0);
    }

    [Fact]
    public async Task Pattern_matches_internal_topics_on_request_with_an_infinite_poll_interval()
    {
        var group = brokers.NewTopic(BrokerKind.Barnabas);
        await using var reader = new Reader(Consuming.Consumers.Create(brokers.Port(BrokerKind.Barnabas), group, options =>
            {
                options.Set("exclude.internal.topics", "false");
                (options.MaxPollInterval, options.OffsetReset) = (Timeout.InfiniteTimeSpan, OffsetReset.Latest);
            }));
        await reader.Consumer.GetCommittedOffsetAsync(new(group, 0));
        reader.Consumer.SubscribePattern("__consumer.*");
        Barnabas.Shared.Polling.Until(() => reader.Consumer.Assignment.Count > 0);
    }

    [Fact]
    public void Reset_duration_is_parsed_in_Java_format() =>
        Assert.Equal(5_400_000, CreateOptions(("auto.offset.reset", "by_duration:PT1H30M")).ToSettings().ResetDurationMs);

    [Fact]
    public void Session_timeout_not_above_the_heartbeat_interval_is_rejected() =>
        Assert.Contains(
            "session.timeout.ms",
            Assert.Throws<ArgumentException>(() => CreateOptions(("session.timeout.ms", "3000")).ToSettings()).Message,
            StringComparison.Ordinal
        );

    [Theory, OnBarnabas, OnKafka]
    public async Task Producer_and_consumer_created_from_options_round_trip_records(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind);
        var servers = "127.0.0.1:" + brokers.Port(kind);
        await using var producer = new Producer<Guid, long?>(new ProducerOptions { BootstrapServers = servers });
        var key = Guid.NewGuid();
        KeyValuePair<string, byte[]?>[] headers = [new("trace", [1]), new("trace", null), new("other", [])];
        var metadata = await producer.SendAsync(new ProduceRecord<Guid, long?>(topic, key, 42) { Headers = headers });
        await producer.SendAsync(topic, key, null);
        await using var consumer = new Consumer<Guid, long?>(
            new ConsumerOptions
            {
                BootstrapServers = servers,
                GroupId = "g-" + topic,
                OffsetReset = OffsetReset.Earliest,
            }
        );
        consumer.Subscribe(topic);
        var values = new List<long?>();
        await foreach (var record in consumer.ReadAsync())
        {
            Assert.Equal(key, record.Key);
            values.Add(record.Value);
            if (values.Count == 2)
            {
                Assert.Equal(0, record.Headers.Count);
                break;
            }

            Assert.Equal(metadata.Offset, record.Offset);
            Assert.Equal(headers, record.Headers.ToArray());
            Assert.True(record.Headers.TryGetLast("trace", out var last));
            Assert.False(last.HasValue);
        }

        Assert.Equal([42, null], values);
    }

    private static ConsumerOptions CreateOptions(params (string Key, string Value)[] settings) =>
        ConsumerOptions.FromProperties(settings.Select(setting => KeyValuePair.Create(setting.Key, setting.Value)));
}
