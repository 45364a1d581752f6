using Barnabas.Client.Consuming;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming;

/// <summary>Checks when a record counts as processed, and which offsets are committed.</summary>
[Collection(BrokersCollection.Name)]
public sealed class ProcessedOffsetTests(BrokersFixture brokers)
{
    [Theory, OnBarnabas, OnKafka]
    public async Task Record_is_redelivered_if_its_handler_throws(BrokerKind kind)
    {
        var topic = CreateTopicWithRecords(kind, 10);
        var settings = Reader.Member("g-" + topic) with { AutoCommitIntervalMs = 20 };
        await using (
            var failing = new Reader(Subscribe(kind, settings, topic), record =>
                record.Value == "5" ? throw new InvalidOperationException("5 is too much") : default
            )
        )
        {
            await Assert.ThrowsAsync<InvalidOperationException>(() => failing.Loop);
            Assert.Equal(["0", "1", "2", "3", "4"], failing.Handled);

            // The record is also redelivered to a new loop on the same consumer.
            Assert.Equal(["5"], await Reader.Take(failing.Consumer, 1));
            Polling.Until(() => failing.Consumer.GetCommittedOffsetAsync(new TopicPartition(topic, 0)).Result == 5);
        }

        await using var next = Subscribe(kind, settings, topic);
        Assert.Equal(["5", "6"], await Reader.Take(next, 2));
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Manual_commit_includes_the_current_record_and_a_restart_resumes_mid_batch(BrokerKind kind)
    {
        var topic = CreateTopicWithRecords(kind, 100);
        var settings = Reader.Member("g-" + topic) with { AutoCommitIntervalMs = 0 };
        await using (var first = Subscribe(kind, settings, topic))
        {
            await foreach (var record in first.ReadAsync())
            {
                if (record.Offset == 49)
                {
                    await first.CommitAsync();
                }
                else if (record.Offset == 70)
                {
                    break;
                }
            }
        }

        await using var second = Subscribe(kind, settings, topic);
        Assert.Equal(Enumerable.Range(50, 50).Select(n => n.ToString()), await Reader.Take(second, 50));
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Batch_counts_as_processed_when_the_next_one_is_requested(BrokerKind kind)
    {
        var topic = CreateTopicWithRecords(kind, 10);
        await using var consumer = Subscribe(kind, Reader.Member("g-" + topic), topic);
        var sizes = new List<int>();
        await foreach (var records in consumer.ReadBatchesAsync(countMax: 4))
        {
            Assert.Equal(sizes.Sum(), consumer.GetPosition(records[0].Partition));
            sizes.Add(records.Count);
            if (sizes.Sum() == 10)
            {
                break;
            }
        }

        Assert.Equal([4, 4, 2], sizes);
        Assert.Equal(8, consumer.GetPosition(new TopicPartition(topic, 0)));
    }

    [Fact]
    public async Task Failed_commit_is_retried_without_new_progress()
    {
        await using var broker = await Barnabas.Broker.EmbeddedBroker.StartAsync();
        BrokersFixture.CreateTopic(broker.Port, "t");
        WrittenRecords.Write(broker.Port, "t", 0, "a", "b");
        broker.Faults.Add(
            Messages.ApiKey.OffsetCommit,
            new Barnabas.Broker.Faults.RequestFault { Error = Base.ErrorCode.UnknownServerError },
            times: 2
        );
        await using var reader = new Reader(Subscribe(broker.Port, Reader.Member("g") with { AutoCommitIntervalMs = 20 }, "t"));
        Polling.Until(() => reader.Consumer.GetCommittedOffsetAsync(new TopicPartition("t", 0)).Result == 2);
        Assert.Equal(0, broker.Faults.Pending);
    }

    private string CreateTopicWithRecords(BrokerKind kind, int count)
    {
        var topic = brokers.NewTopic(kind);
        WrittenRecords.Write(brokers.Port(kind), topic, 0, Enumerable.Range(0, count).Select(n => n.ToString()));
        return topic;
    }

    private Consumer<string, string> Subscribe(BrokerKind kind, ConsumerSettings settings, string topic) =>
        Subscribe(brokers.Port(kind), settings, topic);

    private static Consumer<string, string> Subscribe(int port, ConsumerSettings settings, string topic)
    {
        var consumer = new Consumer<string, string>(new(BrokersFixture.CreateSettings(port)), settings);
        consumer.Subscribe(topic);
        return consumer;
    }
}
