using System.Collections.Concurrent;
using Barnabas.Base;
using Barnabas.Client.Administering;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming.Reading;

/// <summary>Positions that the log does not have: out of range, truncated, or of a deleted topic.</summary>
[Collection(BrokersCollection.Name)]
public sealed class ResetTests(BrokersFixture brokers)
{
    [Theory, OnBarnabas, OnKafka]
    public async Task Offset_beyond_the_end_resets_to_earliest_with_a_warning(BrokerKind kind)
    {
        var (port, at) = WriteAndCommitBeyondEnd(kind, leaderEpoch: -1);
        var warnings = new ConcurrentQueue<string>();
        await using var consumer = Consumers.Create(port, at.Topic, options => options.OnWarning = warnings.Enqueue);
        consumer.Assign(at);
        Assert.Equal(["a", "b", "c"], await consumer.TakeAsync(3));
        warnings.WaitFor("auto.offset.reset");
    }

    [Theory, OnBarnabas(-1), OnBarnabas(0), OnKafka(-1), OnKafka(0)]
    public async Task Offset_beyond_the_end_or_truncated_fails_without_a_policy_until_a_seek(BrokerKind kind, int leaderEpoch)
    {
        var (port, at) = WriteAndCommitBeyondEnd(kind, leaderEpoch);
        await using var consumer = Consumers.Create(port, at.Topic, options => options.OffsetReset = OffsetReset.None);
        consumer.Assign(at);
        Assert.Equal(ErrorCode.OffsetOutOfRange, (await consumer.FailsAsync()).Error);
        Assert.Contains("1000", (await consumer.FailsAsync()).Message);
        await consumer.CommitAsync();
        Assert.Equal(1000, await consumer.GetCommittedOffsetAsync(at));
        consumer.Seek(at, 1);
        Assert.Equal(["b", "c"], await consumer.TakeAsync(2));
    }

    [Fact]
    public async Task Seek_before_the_first_read_needs_no_policy()
    {
        var (port, at) = WriteAndCommitBeyondEnd(BrokerKind.Barnabas, leaderEpoch: -1);
        await using var consumer = Consumers.Create(port, configure: options => options.OffsetReset = OffsetReset.None);
        consumer.Assign(at);
        consumer.Seek(at, 2);
        Assert.Equal(["c"], await consumer.TakeAsync(1));
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Busy_reader_reads_a_recreated_topic_from_its_start(BrokerKind kind)
    {
        var (port, at) = (brokers.Port(kind), new TopicPartition(brokers.NewTopic(kind), 0));
        WrittenRecords.Write(port, at.Topic, 0, "a", "b", "c");
        var client = new Client.Connections.ClientCore(
            BrokersFixture.CreateSettings(port) with
            {
                MaxMetadataAgeMs = 20,
                RetryBackoffMs = 1,
                MaxBackoffMs = 5,
            }
        );
        await using var consumer = new Consumer<string, string>(client, new() { Reset = OffsetReset.Earliest, MaxFetchWaitMs = 20 });
        consumer.Assign(at);
        Assert.Equal(["a"], await consumer.TakeAsync(1));
        var oldId = client.Metadata.View.Topics[at.Topic].Id;
        await RecreateAsync(port, at.Topic, "1", "2", "3", "4", "5");
        var requests = client.ReadOnLoop(() => client.Metadata.Requests);
        Polling.Until(() =>
            client.ReadOnLoop(() => client.Metadata.Requests) > requests + 10
            && client.Metadata.View.Topics[at.Topic] is { Partitions.Length: 1 } topic
            && topic.Id != oldId
        );
        Assert.Equal(["a", "b", "c", "1", "2", "3", "4", "5"], await consumer.TakeUntilAsync("5"));
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Offset_of_a_deleted_topic_is_not_committed_for_its_successor(BrokerKind kind)
    {
        var (port, at) = (brokers.Port(kind), new TopicPartition(brokers.NewTopic(kind), 0));
        WrittenRecords.Write(port, at.Topic, 0, "a", "b", "c");
        await using (var first = Consumers.Create(port, at.Topic, options => options.AutoCommitIntervalMs = int.MaxValue))
        {
            first.Assign(at);
            await first.TakeAsync(3);
            first.Pause(at);
            await RecreateAsync(port, at.Topic, "1", "2", "3");
        }

        await using var second = Consumers.Create(port, at.Topic);
        second.Assign(at);
        Assert.Equal(["1", "2", "3"], await second.TakeUntilAsync("3"));
    }

    [Theory, InlineData("3.9", false), InlineData("3.9", true), InlineData(null, true)]
    public async Task Commit_fails_before_the_consumer_has_noticed_the_recreated_topic(string? release, bool isTransactional)
    {
        var (port, at) = (brokers.Port(BrokerKind.Barnabas), new TopicPartition(brokers.NewTopic(BrokerKind.Barnabas), 0));
        WrittenRecords.Write(port, at.Topic, 0, "a", "b", "c");
        using var proxy = new ProtocolProxy(port) { Release = release is null ? null : new(release) };
        var hidesMetadata = false;
        proxy.Intercept = exchange =>
        {
            // A transaction omits the offsets of a topic that its consumer knows to be recreated.
            exchange.Forward();
            exchange.ClosesConnection = exchange is { Api: ApiKey.Metadata, ClientId: not "producer" } && Volatile.Read(ref hidesMetadata);
        };
        await using var producer = new Producer<string, string>(
            new ProducerOptions
            {
                BootstrapServers = proxy.BootstrapServers,
                ClientId = "producer",
                TransactionalId = at.Topic,
            }
        );
        await using var consumer = Consumers.Create(proxy.Port, at.Topic, options => options.EnableAutoCommit = false);
        consumer.Assign(at);
        await consumer.TakeAsync(3);
        consumer.Pause(at);
        Volatile.Write(ref hidesMetadata, isTransactional);
        await RecreateAsync(port, at.Topic, "1", "2", "3");
        await using (var transaction = isTransactional ? await producer.BeginTransactionAsync(consumer) : null)
        {
            var error = await Assert.ThrowsAsync<BarnabasException>(() => transaction?.CommitAsync() ?? consumer.CommitAsync());
            Assert.Equal(isTransactional ? ErrorCode.TransactionAbortable : ErrorCode.UnknownTopicId, error.Error);
        }

        Volatile.Write(ref hidesMetadata, false);
        Assert.Null(await consumer.GetCommittedOffsetAsync(at));
        consumer.Resume(at);
        Assert.Equal(["1", "2", "3"], await consumer.TakeAsync(3));
    }

    [Fact]
    public async Task Queued_records_of_handlers_are_processed_before_the_position_is_reset()
    {
        var (port, at) = (brokers.Port(BrokerKind.Barnabas), new TopicPartition(brokers.NewTopic(BrokerKind.Barnabas), 0));
        WrittenRecords.Write(port, at.Topic, 0, "a", "b", "c");
        var client = new Client.Connections.ClientCore(
            BrokersFixture.CreateSettings(port) with
            {
                MaxMetadataAgeMs = 20,
                RetryBackoffMs = 1,
                MaxBackoffMs = 5,
            }
        );
        await using var consumer = new Consumer<string, string>(client, new() { Reset = OffsetReset.Earliest, MaxFetchWaitMs = 20 });
        consumer.Assign(at);
        var handled = new ConcurrentQueue<string>();
        _ = consumer.HandleAsync(
            async (record, _) =>
            {
                if (record.Value == "a")
                {
                    await RecreateAsync(port, at.Topic, "new");
                    var requests = client.ReadOnLoop(() => client.Metadata.Requests);
                    Polling.Until(() => client.ReadOnLoop(() => client.Metadata.Requests) > requests + 10);
                }

                handled.Enqueue(record.Value);
            },
            concurrency: 1
        );
        handled.WaitFor("new");
        Assert.Equal(["a", "b", "c", "new"], handled);
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Explicit_commit_of_an_old_offset_fails_after_the_consumer_has_restarted(BrokerKind kind)
    {
        var (port, at) = (brokers.Port(kind), new TopicPartition(brokers.NewTopic(kind), 0));
        WrittenRecords.Write(port, at.Topic, 0, "a", "b", "c");
        await using var consumer = Consumers.Create(port, at.Topic, options => options.EnableAutoCommit = false);
        consumer.Assign(at);
        await consumer.TakeUntilAsync("c");
        await RecreateAsync(port, at.Topic, "1", "2", "3", "4");
        await consumer.TakeUntilAsync("1");
        var error = await Assert.ThrowsAsync<BarnabasException>(() => consumer.CommitAsync([new(at, 3)]));
        Assert.Equal(ErrorCode.UnknownTopicId, error.Error);
        Assert.Null(await consumer.GetCommittedOffsetAsync(at));

        await consumer.TakeUntilAsync("3");
        await consumer.CommitAsync([new(at, 3)]);
        Assert.Equal(3, await consumer.GetCommittedOffsetAsync(at));
    }

    [Theory, InlineData(GroupProtocol.Classic), InlineData(GroupProtocol.Consumer)]
    public async Task Explicit_commit_of_an_old_offset_fails_after_the_deletion_has_caused_a_rebalance(GroupProtocol protocol)
    {
        var (port, at) = (brokers.Port(BrokerKind.Barnabas), new TopicPartition(brokers.NewTopic(BrokerKind.Barnabas), 0));
        WrittenRecords.Write(port, at.Topic, 0, "a", "b", "c");
        await using var consumer = Consumers.Create(port, at.Topic, options =>
            (options.EnableAutoCommit, options.GroupProtocol) = (false, protocol)
        );
        consumer.Subscribe(at.Topic);
        await consumer.TakeUntilAsync("c");
        var reading = consumer.TakeUntilAsync("1");
        await using var admin = Admins.To(port);
        await admin.Topics.DeleteAsync(at.Topic);
        Polling.Until(() => consumer.Core.AssignedCount == 0);
        await admin.Topics.CreateAsync(new NewTopic(at.Topic, Partitions: 1));
        WrittenRecords.Write(port, at.Topic, 0, "1", "2", "3", "4");
        await reading;

        await Assert.ThrowsAsync<BarnabasException>(() => consumer.CommitAsync([new(at, 3)]));
        Assert.Null(await consumer.GetCommittedOffsetAsync(at));
    }

    [Fact]
    public void Offset_belongs_to_the_deleted_topic_if_only_that_topic_has_reached_it()
    {
        var (ledger, at, deleted, current) = (new CommitLedger(), new TopicPartition("orders", 0), new Uuid(1, 1), new Uuid(2, 2));
        ledger.Begin(new PartitionRun(at, 0, -1) { TopicId = deleted, DeliveredTo = 4 }, -1);
        ledger.End(at);
        Assert.Equal([Uuid.Zero, deleted, Uuid.Zero], FindTopics(0, 4, 5));

        // A seek back does not undo the progress in the new topic.
        ledger.Begin(new PartitionRun(at, 0, -1) { TopicId = current, DeliveredTo = 2 }, -1);
        ledger.Begin(new PartitionRun(at, 0, -1) { TopicId = current }, -1);
        Assert.Equal([current, current, deleted, deleted, current], FindTopics(0, 2, 3, 4, 5));

        IEnumerable<Uuid> FindTopics(params long[] offsets) => offsets.Select(offset => ledger.Attribute(at, offset).Topic.Id);
    }

    private static async Task RecreateAsync(int port, string topic, params string[] values)
    {
        await using var admin = Admins.To(port);
        await admin.Topics.DeleteAsync(topic);
        await admin.Topics.CreateAsync(new NewTopic(topic, Partitions: 1));
        WrittenRecords.Write(port, topic, 0, values);
    }

    private (int Port, TopicPartition At) WriteAndCommitBeyondEnd(BrokerKind kind, int leaderEpoch)
    {
        var (port, topic) = (brokers.Port(kind), brokers.NewTopic(kind));
        WrittenRecords.Write(port, topic, 0, "a", "b", "c");
        using var client = new WireClient(port);
        var commit = new OffsetCommitRequest
        {
            GroupId = topic,
            Topics = [new() { Name = topic, Partitions = [new() { CommittedOffset = 1000, CommittedLeaderEpoch = leaderEpoch }] }],
        };
        Polling.Until(() =>
            client.Call<FindCoordinatorResponse>(new FindCoordinatorRequest { CoordinatorKeys = [topic] }, 4).Coordinators[0].ErrorCode
            == ErrorCode.None
        );
        Polling.Until(() => client.Call<OffsetCommitResponse>(commit, 8).Topics[0].Partitions[0].ErrorCode == ErrorCode.None);
        return (port, new TopicPartition(topic, 0));
    }
}
