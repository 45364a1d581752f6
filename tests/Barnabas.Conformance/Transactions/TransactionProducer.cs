using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;

namespace Barnabas.Conformance.Transactions;

/// <summary>A transactional producer that sends one request at a time, so that a test can stop at any point. Owned by the test.</summary>
internal sealed class TransactionProducer(WireClient connection)
{
    public void CreateTopic(string name, int partitions) =>
        Assert.Equal(
            ErrorCode.None,
            connection
                .Call<CreateTopicsResponse>(
                    new CreateTopicsRequest
                    {
                        TimeoutMs = 30_000,
                        Topics =
                        [
                            new()
                            {
                                Name = name,
                                NumPartitions = partitions,
                                ReplicationFactor = 1,
                            },
                        ],
                    },
                    7
                )
                .Topics[0]
                .ErrorCode
        );

    /// <summary>Initializes a transactional ID once its coordinator is available.</summary>
    public InitProducerIdResponse Begin(string id) =>
        Until(
            () =>
            {
                connection.Call<FindCoordinatorResponse>(new FindCoordinatorRequest { KeyType = 1, CoordinatorKeys = [id] }, 4);
                return connection.Call<InitProducerIdResponse>(
                    new InitProducerIdRequest { TransactionalId = id, TransactionTimeoutMs = 600_000 },
                    5
                );
            },
            initialized => initialized.ErrorCode == ErrorCode.None,
            $"the producer of {id}"
        );

    /// <summary>Produces the record "ID-SEQUENCE", which adds the partition to the transaction, if there is one.</summary>
    public ProduceResponse.PartitionProduceResponse Produce(
        string? id,
        InitProducerIdResponse producer,
        int sequence,
        int partition,
        bool asPlainBatch = false
    )
    {
        using var bytes = new ByteWriter();
        using var batch = new RecordBatchBuilder(bytes);
        batch.Begin(
            new BatchOptions
            {
                ProducerId = producer.ProducerId,
                ProducerEpoch = producer.ProducerEpoch,
                BaseSequence = sequence,
                IsTransactional = id is not null,
            }
        );
        batch.Append(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), default, Encoding.ASCII.GetBytes($"{id}-{sequence}"));
        batch.End();
        var request = new ProduceRequest
        {
            TransactionalId = id,
            Acks = -1,
            TimeoutMs = 30_000,
            TopicData = [new() { Name = "t", PartitionData = [new() { Index = partition, Records = bytes.Written.ToArray() }] }],
        };

        // The broker may not yet know a new topic, or the end of the previous transaction.
        return Until(
            () => connection.Call<ProduceResponse>(request, asPlainBatch ? (short)9 : (short)12).Responses[0].PartitionResponses[0],
            response =>
                response.ErrorCode
                    is not (ErrorCode.UnknownTopicOrPartition or ErrorCode.NotEnoughReplicas or ErrorCode.NotLeaderOrFollower),
            "a produce response"
        );
    }

    /// <summary>Adds a partition to the transaction, as clients do before Produce version 12.</summary>
    public void AddPartition(string id, InitProducerIdResponse producer, int partition)
    {
        var request = new AddPartitionsToTxnRequest
        {
            V3AndBelowTransactionalId = id,
            V3AndBelowProducerId = producer.ProducerId,
            V3AndBelowProducerEpoch = producer.ProducerEpoch,
            V3AndBelowTopics = [new() { Name = "t", Partitions = [partition] }],
        };
        Until(
            () => connection.Call<AddPartitionsToTxnResponse>(request, 3).ResultsByTopicV3AndBelow[0].ResultsByPartition[0],
            result => result.PartitionErrorCode == ErrorCode.None,
            "the added partition"
        );
    }

    public EndTxnResponse End(string id, InitProducerIdResponse producer, bool commit) =>
        connection.Call<EndTxnResponse>(
            new EndTxnRequest
            {
                TransactionalId = id,
                ProducerId = producer.ProducerId,
                ProducerEpoch = producer.ProducerEpoch,
                Committed = commit,
            },
            5
        );

    /// <summary>Returns the transaction's state once its coordinator has loaded and all markers are written.</summary>
    public DescribeTransactionsResponse.TransactionStateData WaitUntilSettled(string id) =>
        Until(
            () =>
                connection
                    .Call<DescribeTransactionsResponse>(new DescribeTransactionsRequest { TransactionalIds = [id] }, 0)
                    .TransactionStates[0],
            state => state.ErrorCode == ErrorCode.None && !state.TransactionState.StartsWith("Prepare", StringComparison.Ordinal),
            $"the end of {id}"
        );

    /// <summary>Returns the records of a partition that a read_committed consumer sees.</summary>
    public List<string> ReadCommitted(string topic, int partition)
    {
        var script = Checkout.At("tests/Barnabas.Conformance/clients/python/read_committed.py");
        var address = connection.Address;
        return
        [
            .. Command
                .Run("/usr/bin/python3", [script, address, topic, $"{partition}"])
                .Succeeded()
                .Text.Split('\n', StringSplitOptions.RemoveEmptyEntries),
        ];
    }

    private static T Until<T>(Func<T> send, Func<T, bool> isExpected, string what)
    {
        var response = Polling.Retry(send, response => !isExpected(response));
        Assert.True(isExpected(response), $"timed out waiting for {what}");
        return response;
    }
}
