using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming.Reading;

/// <summary>Tests the consumer's position under seeks, pauses, retention and truncation.</summary>
[Collection(BrokersCollection.Name)]
public sealed class PositionTests(BrokersFixture brokers)
{
    [Theory, OnBarnabas, OnKafka]
    [Trait("Category", "Slow")]
    public async Task No_buffered_record_is_delivered_after_a_seek(BrokerKind kind)
    {
        var (topic, topicPartition) = CreateTopicWithRecords(kind, 100);
        await using var consumer = Assign(kind, topic);
        var read = new List<long>();
        await foreach (var record in consumer.ReadAsync())
        {
            read.Add(record.Offset);
            if (read.Count == 3)
            {
                consumer.Seek(topicPartition, 90);
            }
            else if (read.Count == 6)
            {
                consumer.Seek(topicPartition, 10);
            }
            else if (read.Count == 8)
            {
                break;
            }
        }

        Assert.Equal([0, 1, 2, 90, 91, 92, 10, 11], read);
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Seek_by_timestamp_finds_the_first_later_record(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind);
        WrittenRecords.Write(brokers.Port(kind), topic, 0, "old");
        var topicPartition = new TopicPartition(topic, 0);
        await using var consumer = Assign(kind, topic);
        await consumer.SeekAsync(topicPartition, DateTimeOffset.FromUnixTimeMilliseconds(WrittenRecords.TimestampMs + 1));
        Assert.Equal(1, consumer.GetPosition(topicPartition));
        await consumer.SeekAsync(topicPartition, DateTimeOffset.FromUnixTimeMilliseconds(WrittenRecords.TimestampMs - 1));
        Assert.Equal(["old"], await Reader.Take(consumer, 1));
        Assert.Equal((0, 1), (await consumer.GetBeginningOffsetAsync(topicPartition), await consumer.GetEndOffsetAsync(topicPartition)));
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Resume_continues_after_the_last_delivered_record(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind, partitions: 2);
        for (var partition = 0; partition < 2; partition++)
        {
            WrittenRecords.Write(brokers.Port(kind), topic, partition, Enumerable.Range(0, 50).Select(n => $"{partition}:{n}"));
        }

        TopicPartition[] both = [new(topic, 0), new(topic, 1)];
        await using var consumer = new Consumer<string, string>(
            brokers.Connect(kind),
            new ConsumerSettings { Reset = OffsetReset.Earliest }
        );
        consumer.Assign(both);
        var read = new List<string>();
        var paused = -1;
        await foreach (var record in consumer.ReadAsync())
        {
            Assert.NotEqual(paused, record.Partition.Partition);
            read.Add(record.Value);
            if (read.Count == 5)
            {
                paused = record.Partition.Partition;
                consumer.Pause(record.Partition);
            }
            else if (read.Count == 55)
            {
                consumer.Resume(both[paused]);
                consumer.Resume(both[1 - paused]); // Resuming an unpaused partition must redeliver nothing.
                paused = -1;
            }
            else if (read.Count == 100)
            {
                break;
            }
        }

        for (var partition = 0; partition < 2; partition++)
        {
            Assert.Equal(Enumerable.Range(0, 50).Select(n => $"{partition}:{n}"), read.Where(value => value[0] == '0' + partition));
        }
    }

    [Fact]
    public async Task Transient_offset_out_of_range_does_not_reset_the_position()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        BrokersFixture.CreateTopic(broker.Port, "t");
        WrittenRecords.Write(broker.Port, "t", 0, "a", "b", "c");
        var warnings = new List<string>();
        await using var consumer = new Consumer<string, string>(
            new(BrokersFixture.CreateSettings(broker.Port) with { OnWarning = warnings.Add }),
            new ConsumerSettings { Reset = OffsetReset.Earliest }
        );
        consumer.Assign(new TopicPartition("t", 0));
        await using var reader = new Reader(consumer);
        Polling.Until(() => reader.Handled.Count == 3);
        broker.Faults.Add(ApiKey.Fetch, new RequestFault { Error = ErrorCode.OffsetOutOfRange });
        Polling.Until(() => broker.Faults.Pending == 0);
        WrittenRecords.Write(broker.Port, "t", 0, "d");
        Polling.Until(() => reader.Handled.Count == 4);
        Assert.Equal(["a", "b", "c", "d"], reader.Handled);
        Assert.Empty(warnings);
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Position_below_the_log_start_is_reset_with_a_warning(BrokerKind kind)
    {
        var (topic, topicPartition) = CreateTopicWithRecords(kind, 10);
        using (var client = new WireClient(brokers.Port(kind)))
        {
            var deleted = client.Call<DeleteRecordsResponse>(
                new DeleteRecordsRequest
                {
                    TimeoutMs = 30_000,
                    Topics = [new() { Name = topic, Partitions = [new() { PartitionIndex = 0, Offset = 7 }] }],
                },
                2
            );
            Assert.Equal(7, deleted.Topics[0].Partitions[0].LowWatermark);
        }

        var warnings = new List<string>();
        await using var consumer = new Consumer<string, string>(
            new(BrokersFixture.CreateSettings(brokers.Port(kind)) with { OnWarning = warnings.Add }),
            new ConsumerSettings { Reset = OffsetReset.Earliest }
        );
        consumer.Assign(topicPartition);
        Polling.Until(() => consumer.GetPosition(topicPartition) is not null);
        consumer.Seek(topicPartition, 3);
        Assert.Equal(["7", "8"], await Reader.Take(consumer, 2));
        Assert.Contains(warnings, warning =>
            warning.Contains(
                $"{topicPartition}: offset 3 is out of range (the log has offsets 7 to 10). Reading continues at offset 7",
                StringComparison.Ordinal
            )
        );
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Consumer_resumes_at_the_truncation_point(BrokerKind kind)
    {
        // The group committed offset 100 in epoch 0, but the leader's log has only three records.
        var (topic, topicPartition) = CreateTopicWithRecords(kind, 3);
        using (var client = new WireClient(brokers.Port(kind)))
        {
            var commit = new OffsetCommitRequest
            {
                GroupId = "g-" + topic,
                Topics =
                [
                    new()
                    {
                        Name = topic,
                        Partitions =
                        [
                            new()
                            {
                                PartitionIndex = 0,
                                CommittedOffset = 100,
                                CommittedLeaderEpoch = 0,
                                CommittedMetadata = "",
                            },
                        ],
                    },
                ],
            };
            Polling.Until(() =>
                client
                    .Call<FindCoordinatorResponse>(new FindCoordinatorRequest { CoordinatorKeys = [commit.GroupId] }, 4)
                    .Coordinators[0]
                    .ErrorCode == ErrorCode.None
            );
            Polling.Until(() => client.Call<OffsetCommitResponse>(commit, 8).Topics[0].Partitions[0].ErrorCode == ErrorCode.None);
        }

        var warnings = new System.Collections.Concurrent.ConcurrentQueue<string>();
        await using var consumer = new Consumer<string, string>(
            new(BrokersFixture.CreateSettings(brokers.Port(kind)) with { OnWarning = warnings.Enqueue }),
            Reader.Member("g-" + topic)
        );
        consumer.Assign(topicPartition);
        await using var reader = new Reader(consumer);
        Polling.Until(() => consumer.GetPosition(topicPartition) == 3);
        WrittenRecords.Write(brokers.Port(kind), topic, 0, "behind the cut");
        Polling.Until(() => reader.Handled.Count == 1);
        Assert.Equal(["behind the cut"], reader.Handled);
        Assert.Contains($"{topicPartition}: the log was truncated before the position 100. Reading continues at offset 3", warnings);
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Latest_starts_at_the_end_but_reads_added_partitions_from_the_start(BrokerKind kind)
    {
        var (topic, _) = CreateTopicWithRecords(kind, 5);
        var settings = Reader.Member("g-" + topic) with { Reset = OffsetReset.Latest };
        var client = new ClientCore(BrokersFixture.CreateSettings(brokers.Port(kind)) with { MaxMetadataAgeMs = 50 });
        await using var reader = new Reader(new Consumer<string, string>(client, settings));
        reader.Consumer.Subscribe(topic);
        Polling.Until(() => reader.Consumer.GetPosition(new TopicPartition(topic, 0)) == 5);
        using (var wireClient = new WireClient(brokers.Port(kind)))
        {
            var created = wireClient.Call<CreatePartitionsResponse>(
                new CreatePartitionsRequest
                {
                    TimeoutMs = 30_000,
                    Topics =
                    [
                        new()
                        {
                            Name = topic,
                            Count = 2,
                            Assignments = null,
                        },
                    ],
                },
                3
            );
            Assert.Equal(ErrorCode.None, created.Results[0].ErrorCode);
        }

        WrittenRecords.Write(brokers.Port(kind), topic, 1, "first");
        Polling.Until(() => reader.Handled.Contains("first"));
    }

    [Fact]
    public async Task Missing_offset_without_a_reset_policy_fails_and_names_the_setting()
    {
        var (topic, topicPartition) = CreateTopicWithRecords(BrokerKind.Barnabas, 1);
        await using var consumer = new Consumer<string, string>(
            brokers.Connect(BrokerKind.Barnabas),
            new ConsumerSettings { Reset = OffsetReset.None }
        );
        consumer.Assign(topicPartition);
        var error = await Assert.ThrowsAsync<BarnabasException>(() => Reader.Take(consumer, 1));
        Assert.Contains("auto.offset.reset", error.Message);
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Undeserializable_record_reports_its_offset_and_can_be_skipped(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind);
        WrittenRecords.Write(brokers.Port(kind), topic, 0, "1", "x", "3");
        var topicPartition = new TopicPartition(topic, 0);
        await using var consumer = new Consumer<string, int>(
            brokers.Connect(kind),
            new ConsumerSettings { Reset = OffsetReset.Earliest },
            values: new DigitSerde()
        );
        consumer.Assign(topicPartition);
        var read = new List<int>();
        while (read.Count < 2)
        {
            try
            {
                await foreach (var record in consumer.ReadAsync())
                {
                    read.Add(record.Value);
                    if (read.Count == 2)
                    {
                        break;
                    }
                }
            }
            catch (RecordException unreadable)
            {
                Assert.Equal(
                    (topicPartition, 1, "x"),
                    (unreadable.Partition, unreadable.Offset, System.Text.Encoding.UTF8.GetString(unreadable.Value!))
                );
                consumer.Seek(topicPartition, unreadable.NextOffset);
            }
        }

        Assert.Equal([1, 3], read);
    }

    [Theory]
    [InlineData(true, "checksum")]
    [InlineData(false, "not valid Lz4")]
    public async Task Corrupt_batch_reports_its_offset_and_can_be_skipped(bool checksCrcs, string reason)
    {
        using var folder = new TempFolder();
        await using var broker = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions
            {
                DataDirectory = folder.Path,
                Config = new Dictionary<string, string> { ["barnabas.log.journal"] = "off" },
            }
        );
        BrokersFixture.CreateTopic(broker.Port, "t");
        WrittenRecords.Write(broker.Port, "t", 0, "a");
        using (
            var log = File.Open(
                Path.Join(folder.Path, "t-0", "00000000000000000000.log"),
                FileMode.Open,
                FileAccess.Write,
                FileShare.ReadWrite
            )
        )
        {
            var frame = log.Length + RecordBatchHeader.HeaderBytes;
            WrittenRecords.Write(broker.Port, "t", 0, new BatchOptions { Compression = CompressionType.Lz4 }, ["b", "c"]);
            log.Seek(frame, SeekOrigin.Begin);
            log.Write(new byte[4]);
        }

        WrittenRecords.Write(broker.Port, "t", 0, "d");
        var topicPartition = new TopicPartition("t", 0);
        await using var consumer = new Consumer<string, string>(
            new(BrokersFixture.CreateSettings(broker.Port)),
            new ConsumerSettings { Reset = OffsetReset.Earliest, CheckCrcs = checksCrcs }
        );
        consumer.Assign(topicPartition);
        var error = await Assert.ThrowsAsync<RecordException>(() => Reader.Take(consumer, 2));
        Assert.Equal((topicPartition, 1, 3), (error.Partition, error.Offset, error.NextOffset));
        Assert.Contains(reason, error.Message);
        consumer.Seek(topicPartition, error.NextOffset);
        Assert.Equal(["d"], await Reader.Take(consumer, 1));
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Duration_reset_starts_at_the_first_recent_record(BrokerKind kind)
    {
        var (topic, server) = (brokers.NewTopic(kind), $"127.0.0.1:{brokers.Port(kind)}");
        await using (var producer = new Producer<string, string>(new ProducerOptions { BootstrapServers = server }))
        {
            foreach (var hours in (int[])[3, 2, 0])
            {
                await producer.SendAsync(
                    new ProduceRecord<string, string>(topic, "k", $"{hours} hours old")
                    {
                        Timestamp = DateTimeOffset.UtcNow.AddHours(-hours),
                        Headers = [new("a", [1]), new("a", null), new("b", [2])],
                    }
                );
            }
        }

        await using var consumer = new Consumer<string, string>(
            new ConsumerOptions
            {
                BootstrapServers = server,
                GroupId = topic,
                OffsetReset = OffsetReset.Duration,
                ResetDuration = TimeSpan.FromHours(1),
            }
        );
        consumer.Subscribe(topic);
        await foreach (var record in consumer.ReadAsync())
        {
            Assert.Equal("0 hours old", record.Value);
            Assert.Equal(["a:1", "a:", "b:2"], record.Headers.ToArray().Select(header => $"{header.Key}:{header.Value?[0]}"));
            break;
        }
    }

    [Theory]
    [InlineData(CompressionType.Gzip)]
    [InlineData(CompressionType.Snappy)]
    [InlineData(CompressionType.Lz4)]
    [InlineData(CompressionType.Zstd)]
    [Trait("Category", "Slow")]
    public async Task Compressed_batches_can_be_read_from_the_middle(CompressionType codec)
    {
        var topic = brokers.NewTopic(BrokerKind.Barnabas);
        var values = Enumerable.Range(0, 200).Select(n => n + new string('a', n)).ToArray();
        WrittenRecords.Write(brokers.Port(BrokerKind.Barnabas), topic, 0, new BatchOptions { Compression = codec }, values);
        await using var consumer = Assign(BrokerKind.Barnabas, topic);
        Assert.Equal(values, await Reader.Take(consumer, 200));
        consumer.Seek(new TopicPartition(topic, 0), 150);
        Assert.Equal(values[150..], await Reader.Take(consumer, 50));
    }

    private (string Topic, TopicPartition At) CreateTopicWithRecords(BrokerKind kind, int count)
    {
        var topic = brokers.NewTopic(kind);
        WrittenRecords.Write(brokers.Port(kind), topic, 0, Enumerable.Range(0, count).Select(n => n.ToString()));
        return (topic, new TopicPartition(topic, 0));
    }

    private Consumer<string, string> Assign(BrokerKind kind, string topic)
    {
        var consumer = new Consumer<string, string>(brokers.Connect(kind), new ConsumerSettings { Reset = OffsetReset.Earliest });
        consumer.Assign(new TopicPartition(topic, 0));
        return consumer;
    }

    /// <summary>Parses a decimal number, and throws for anything else.</summary>
    private sealed class DigitSerde : Client.Serialization.IDeserializer<int>
    {
        public int Deserialize(ReadOnlySpan<byte> bytes, bool isNull) => int.Parse(bytes);
    }
}
