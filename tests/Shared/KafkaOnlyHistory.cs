using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Shared;

/// <summary>
/// Supplements a <see cref="BrokerHistory"/> with steps that run against a single broker. The steps run transactions through the
/// coordinator, including offset commits, leave one transaction open, and use a KIP-848 consumer group. Not thread-safe.
/// </summary>
public sealed class KafkaOnlyHistory(int port) : IDisposable
{
    private const string Topic = "transactional",
        Group = "transactional-group",
        ConsumerProtocolGroup = "newer-group";
    private readonly WireClient _client = new(port);
    private long _nowMs = DateTimeOffset.UtcNow.AddMinutes(-20).ToUnixTimeMilliseconds();

    /// <summary>Commits and aborts transactions and leaves one open. Then joins a group, commits and leaves.</summary>
    public void Run()
    {
        using (var brokers = new HistoryBrokers([port]))
        {
            brokers.CreateTopic(Topic, 2, [("segment.ms", "20000")]);
            brokers.Produce(Topic, 0, CreateBatch(new BatchOptions()), null);
            brokers.Produce(Topic, 1, CreateBatch(new BatchOptions()), null);
        }

        for (var i = 0; i < 6; i++)
        {
            RunTransaction($"id-{i % 2}", isCommit: i % 3 != 1);
        }

        RunTransaction("open", isCommit: null);
        RunConsumerGroup();
    }

    public void Dispose() => _client.Dispose();

    private void RunTransaction(string id, bool? isCommit)
    {
        var producer = Polling.Retry(
            () =>
                _client.Call<InitProducerIdResponse>(
                    new InitProducerIdRequest
                    {
                        TransactionalId = id,
                        TransactionTimeoutMs = 600_000,
                        ProducerId = -1,
                        ProducerEpoch = -1,
                    },
                    4
                ),
            response => IsRetriable(response.ErrorCode) && RequestCoordinator(id, 1)
        );
        Assert.Equal(ErrorCode.None, producer.ErrorCode);
        for (var i = 0; i < 4; i++)
        {
            _nowMs += 6000;
            Produce(id, producer, partition: i % 2, sequence: i / 2);
        }

        CommitOffset(id, producer);
        if (isCommit is { } committed)
        {
            var request = new EndTxnRequest
            {
                TransactionalId = id,
                ProducerId = producer.ProducerId,
                ProducerEpoch = producer.ProducerEpoch,
                Committed = committed,
            };
            var ended = Polling.Retry(() => _client.Call<EndTxnResponse>(request, 4), response => IsRetriable(response.ErrorCode));
            Assert.Equal(ErrorCode.None, ended.ErrorCode);
        }
    }

    private void Produce(string id, InitProducerIdResponse producer, int partition, int sequence)
    {
        var added = new AddPartitionsToTxnRequest
        {
            V3AndBelowTransactionalId = id,
            V3AndBelowProducerId = producer.ProducerId,
            V3AndBelowProducerEpoch = producer.ProducerEpoch,
            V3AndBelowTopics = [new AddPartitionsToTxnRequest.AddPartitionsToTxnTopic { Name = Topic, Partitions = [partition] }],
        };
        var response = Polling.Retry(
            () => _client.Call<AddPartitionsToTxnResponse>(added, 3).ResultsByTopicV3AndBelow[0].ResultsByPartition[0].PartitionErrorCode,
            IsRetriable
        );
        Assert.Equal(ErrorCode.None, response);
        using var brokers = new HistoryBrokers([port]);
        var options = new BatchOptions
        {
            ProducerId = producer.ProducerId,
            ProducerEpoch = producer.ProducerEpoch,
            BaseSequence = sequence * 3,
            IsTransactional = true,
            Compression = (CompressionType)(sequence % 5),
        };
        brokers.Produce(Topic, partition, CreateBatch(options), id);
    }

    private void CommitOffset(string id, InitProducerIdResponse producer)
    {
        var added = Polling.Retry(
            () =>
                _client.Call<AddOffsetsToTxnResponse>(
                    new AddOffsetsToTxnRequest
                    {
                        TransactionalId = id,
                        ProducerId = producer.ProducerId,
                        ProducerEpoch = producer.ProducerEpoch,
                        GroupId = Group,
                    },
                    3
                ),
            response => IsRetriable(response.ErrorCode) && RequestCoordinator(Group, 0)
        );
        Assert.Equal(ErrorCode.None, added.ErrorCode);
        var offset = new TxnOffsetCommitRequest.TxnOffsetCommitRequestPartition
        {
            PartitionIndex = 0,
            CommittedOffset = _nowMs % 97,
            CommittedMetadata = id,
        };
        var request = new TxnOffsetCommitRequest
        {
            TransactionalId = id,
            GroupId = Group,
            ProducerId = producer.ProducerId,
            ProducerEpoch = producer.ProducerEpoch,
            MemberId = "",
            Topics = [new TxnOffsetCommitRequest.TxnOffsetCommitRequestTopic { Name = Topic, Partitions = [offset] }],
        };
        var committed = Polling.Retry(
            () => _client.Call<TxnOffsetCommitResponse>(request, 3).Topics[0].Partitions[0].ErrorCode,
            error => IsRetriable(error) && RequestCoordinator(Group, 0)
        );
        Assert.Equal(ErrorCode.None, committed);
    }

    /// <summary>Joins a KIP-848 group, commits an offset and leaves.</summary>
    private void RunConsumerGroup()
    {
        var member = "AAAAAAAAAAAAAAAAAAAAAw";
        var joined = Polling.Retry(
            () => Heartbeat(member, 0),
            response => IsRetriable(response.ErrorCode) && RequestCoordinator(ConsumerProtocolGroup, 0)
        );
        Assert.Equal(ErrorCode.None, joined.ErrorCode);
        var offset = new OffsetCommitRequest.OffsetCommitRequestPartition
        {
            PartitionIndex = 1,
            CommittedOffset = 3,
            CommittedLeaderEpoch = 0,
            CommittedMetadata = "newer",
        };
        var request = new OffsetCommitRequest
        {
            GroupId = ConsumerProtocolGroup,
            MemberId = member,
            GenerationIdOrMemberEpoch = joined.MemberEpoch,
            Topics = [new OffsetCommitRequest.OffsetCommitRequestTopic { Name = Topic, Partitions = [offset] }],
        };
        Assert.Equal(ErrorCode.None, _client.Call<OffsetCommitResponse>(request, 9).Topics[0].Partitions[0].ErrorCode);
        Assert.Equal(ErrorCode.None, Heartbeat(member, -1).ErrorCode);
    }

    private ConsumerGroupHeartbeatResponse Heartbeat(string member, int epoch) =>
        _client.Call<ConsumerGroupHeartbeatResponse>(
            new ConsumerGroupHeartbeatRequest
            {
                GroupId = ConsumerProtocolGroup,
                MemberId = member,
                MemberEpoch = epoch,
                RebalanceTimeoutMs = 60_000,
                SubscribedTopicNames = [Topic],
                TopicPartitions = [],
            },
            1
        );

    private bool RequestCoordinator(string key, sbyte kind)
    {
        _client.Call<FindCoordinatorResponse>(new FindCoordinatorRequest { KeyType = kind, CoordinatorKeys = [key] }, 6);
        return true;
    }

    private static bool IsRetriable(ErrorCode error) =>
        error
            is ErrorCode.CoordinatorNotAvailable
                or ErrorCode.NotCoordinator
                or ErrorCode.CoordinatorLoadInProgress
                or ErrorCode.ConcurrentTransactions
                or ErrorCode.UnknownTopicOrPartition;

    private byte[] CreateBatch(BatchOptions options)
    {
        using var output = new ByteWriter();
        using var builder = new RecordBatchBuilder(output);
        builder.Begin(options);
        for (var i = 0; i < 3; i++)
        {
            builder.Append(_nowMs + i, "k"u8.ToArray(), new byte[] { (byte)('a' + i) });
        }

        builder.End();
        return output.Written.ToArray();
    }
}
