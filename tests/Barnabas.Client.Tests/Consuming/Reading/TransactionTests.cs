using Barnabas.Base;
using Barnabas.Client.Consuming;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming.Reading;

/// <summary>Tests reading committed, aborted and open transactions.</summary>
[Collection(BrokersCollection.Name)]
public sealed class TransactionTests(BrokersFixture brokers)
{
    [Theory, OnBarnabas, OnKafka]
    public async Task Read_committed_skips_aborted_records_and_advances_past_markers(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind);
        var topicPartition = new TopicPartition(topic, 0);
        using var first = new RawTransaction(brokers.Port(kind), "first-" + topic);
        using var second = new RawTransaction(brokers.Port(kind), "second-" + topic);

        // The second producer's records are interleaved with the first producer's aborted transaction, after which the first commits
        // another.
        first.Write(topic, "taken back 1");
        second.Write(topic, "kept 1");
        WrittenRecords.Write(brokers.Port(kind), topic, 0, "plain");
        first.Write(topic, "taken back 2");
        first.End(commits: false);
        first.Write(topic, "kept 2");
        first.End(commits: true);
        second.End(commits: true);
        await using (var consumer = Assign(kind, topicPartition, readsCommitted: true))
        {
            await using var reader = new Reader(consumer);
            Polling.Until(() => reader.Handled.Count >= 3 && consumer.GetPosition(topicPartition) == 8);
            Assert.Equal(["kept 1", "plain", "kept 2"], reader.Handled);
            Assert.Equal(8, await consumer.GetEndOffsetAsync(topicPartition));
        }

        await using var other = Assign(kind, topicPartition, readsCommitted: false);
        Assert.Equal(["taken back 1", "kept 1", "plain", "taken back 2", "kept 2"], await Reader.Take(other, 5));
    }

    [Theory, OnBarnabas, OnKafka]
    public async Task Open_transaction_blocks_later_records(BrokerKind kind)
    {
        var topic = brokers.NewTopic(kind);
        var topicPartition = new TopicPartition(topic, 0);
        using var transaction = new RawTransaction(brokers.Port(kind), "open-" + topic);
        WrittenRecords.Write(brokers.Port(kind), topic, 0, "before");
        transaction.Write(topic, "inside");
        WrittenRecords.Write(brokers.Port(kind), topic, 0, "behind");
        await using var consumer = Assign(kind, topicPartition, readsCommitted: true);
        await using var reader = new Reader(consumer);
        Polling.Until(() => reader.Handled.Count == 1);
        Assert.Equal(1, await consumer.GetEndOffsetAsync(topicPartition));
        transaction.End(commits: true);
        Polling.Until(() => reader.Handled.Count == 3);
        Assert.Equal(["before", "inside", "behind"], reader.Handled);
    }

    private Consumer<string, string> Assign(BrokerKind kind, TopicPartition topicPartition, bool readsCommitted)
    {
        var consumer = new Consumer<string, string>(
            brokers.Connect(kind),
            new ConsumerSettings { Reset = OffsetReset.Earliest, ReadsCommitted = readsCommitted }
        );
        consumer.Assign(topicPartition);
        return consumer;
    }

    /// <summary>A transactional producer that sends raw protocol requests.</summary>
    private sealed class RawTransaction : IDisposable
    {
        private readonly WireClient _client;
        private readonly int _port;
        private readonly string _id;
        private readonly InitProducerIdResponse _producer;
        private int _sequence;

        public RawTransaction(int port, string id)
        {
            (_port, _id, _client) = (port, id, new WireClient(port));
            Polling.Until(() =>
                _client
                    .Call<FindCoordinatorResponse>(new FindCoordinatorRequest { KeyType = 1, CoordinatorKeys = [id] }, 4)
                    .Coordinators[0]
                    .ErrorCode == ErrorCode.None
            );
            _producer = Polling.Retry(
                () =>
                    _client.Call<InitProducerIdResponse>(
                        new InitProducerIdRequest { TransactionalId = id, TransactionTimeoutMs = 60_000 },
                        4
                    ),
                response => response.ErrorCode.IsRetriable()
            );
            Assert.Equal(ErrorCode.None, _producer.ErrorCode);
        }

        public void Write(string topic, string value)
        {
            var added = Polling.Retry(
                () =>
                    _client
                        .Call<AddPartitionsToTxnResponse>(
                            new AddPartitionsToTxnRequest
                            {
                                V3AndBelowTransactionalId = _id,
                                V3AndBelowProducerId = _producer.ProducerId,
                                V3AndBelowProducerEpoch = _producer.ProducerEpoch,
                                V3AndBelowTopics = [new() { Name = topic, Partitions = [0] }],
                            },
                            3
                        )
                        .ResultsByTopicV3AndBelow[0]
                        .ResultsByPartition[0]
                        .PartitionErrorCode,
                error => error.IsRetriable()
            );
            Assert.Equal(ErrorCode.None, added);
            WrittenRecords.Write(
                _port,
                topic,
                0,
                new BatchOptions
                {
                    ProducerId = _producer.ProducerId,
                    ProducerEpoch = _producer.ProducerEpoch,
                    BaseSequence = _sequence++,
                    IsTransactional = true,
                },
                [value],
                _id
            );
        }

        public void End(bool commits) =>
            Assert.Equal(
                ErrorCode.None,
                Polling.Retry(
                    () =>
                        _client
                            .Call<EndTxnResponse>(
                                new EndTxnRequest
                                {
                                    TransactionalId = _id,
                                    ProducerId = _producer.ProducerId,
                                    ProducerEpoch = _producer.ProducerEpoch,
                                    Committed = commits,
                                },
                                3
                            )
                            .ErrorCode,
                    error => error.IsRetriable()
                )
            );

        public void Dispose() => _client.Dispose();
    }
}
