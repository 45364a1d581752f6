using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Broker.Handlers.Transactions;

/// <summary>Helpers for the requests of a transactional producer.</summary>
internal static class TransactionClient
{
    /// <summary>Initializes a transactional ID, retrying while the topic is created or loaded and while markers are written.</summary>
    public static InitProducerIdResponse Begin(this TestClient client, string id, int timeoutMs = 60_000, short version = 5)
    {
        var begun = Polling.Retry(
            () =>
            {
                client.Call<FindCoordinatorResponse>(new FindCoordinatorRequest { KeyType = 1, CoordinatorKeys = [id] }, 4);
                return client.Call<InitProducerIdResponse>(
                    new InitProducerIdRequest { TransactionalId = id, TransactionTimeoutMs = timeoutMs },
                    version
                );
            },
            response =>
                response.ErrorCode
                    is ErrorCode.CoordinatorLoadInProgress
                        or ErrorCode.CoordinatorNotAvailable
                        or ErrorCode.NotCoordinator
                        or ErrorCode.ConcurrentTransactions
        );
        Assert.Equal(ErrorCode.None, begun.ErrorCode);
        return begun;
    }

    public static ProduceResponse.PartitionProduceResponse ProduceTransactional(
        this TestClient client,
        string id,
        long producerId,
        short epoch,
        int sequence,
        int partition = 0,
        short version = 12
    ) => client.Call<ProduceResponse>(Request(id, producerId, epoch, sequence, partition), version).Responses[0].PartitionResponses[0];

    /// <summary>Returns a Produce request for topic "t" with one record, whose value is "v" and the sequence number.</summary>
    public static ProduceRequest Request(string id, long producerId, short epoch, int sequence, int partition = 0) =>
        new()
        {
            TransactionalId = id,
            Acks = -1,
            TimeoutMs = 30_000,
            TopicData =
            [
                new()
                {
                    Name = "t",
                    PartitionData =
                    [
                        new()
                        {
                            Index = partition,
                            Records = PartitionServer.Batch(
                                new BatchOptions
                                {
                                    ProducerId = producerId,
                                    ProducerEpoch = epoch,
                                    BaseSequence = sequence,
                                    IsTransactional = true,
                                },
                                $"v{sequence}"
                            ),
                        },
                    ],
                },
            ],
        };

    public static EndTxnResponse End(this TestClient client, string id, long producerId, short epoch, bool commit, short version = 5) =>
        client.Call<EndTxnResponse>(
            new EndTxnRequest
            {
                TransactionalId = id,
                ProducerId = producerId,
                ProducerEpoch = epoch,
                Committed = commit,
            },
            version
        );

    /// <summary>Adds a partition explicitly, as producers do before transaction version 2.</summary>
    public static ErrorCode AddPartition(
        this TestClient client,
        string id,
        long producerId,
        short epoch,
        string topic = "t",
        int partition = 0,
        short version = 3
    ) =>
        client
            .Call<AddPartitionsToTxnResponse>(
                new AddPartitionsToTxnRequest
                {
                    V3AndBelowTransactionalId = id,
                    V3AndBelowProducerId = producerId,
                    V3AndBelowProducerEpoch = epoch,
                    V3AndBelowTopics = [new() { Name = topic, Partitions = [partition] }],
                },
                version
            )
            .ResultsByTopicV3AndBelow[0]
            .ResultsByPartition[0]
            .PartitionErrorCode;

    public static DescribeTransactionsResponse.TransactionStateData Describe(this TestClient client, string id) =>
        client.Call<DescribeTransactionsResponse>(new DescribeTransactionsRequest { TransactionalIds = [id] }, 0).TransactionStates[0];

    /// <summary>Waits until the markers are written, and returns the transaction's state.</summary>
    public static string AwaitMarkers(this TestClient client, string id) =>
        Polling.Retry(() => client.Describe(id).TransactionState, state => state.StartsWith("Prepare", StringComparison.Ordinal));

    /// <summary>Returns the end offset of partition 0 of topic "t" at the isolation level.</summary>
    public static long EndOffset(this TestClient client, bool committed) =>
        client
            .Call<ListOffsetsResponse>(
                new ListOffsetsRequest
                {
                    ReplicaId = -1,
                    IsolationLevel = committed ? (sbyte)1 : (sbyte)0,
                    Topics = [new() { Name = "t", Partitions = [new() { CurrentLeaderEpoch = -1, Timestamp = -1 }] }],
                },
                7
            )
            .Topics[0]
            .Partitions[0]
            .Offset;

    public static ErrorCode CommitOffset(
        this TestClient client,
        string id,
        string group,
        long producerId,
        short epoch,
        long offset,
        short version = 5
    ) =>
        client
            .Call<TxnOffsetCommitResponse>(
                new TxnOffsetCommitRequest
                {
                    TransactionalId = id,
                    GroupId = group,
                    ProducerId = producerId,
                    ProducerEpoch = epoch,
                    GenerationIdOrMemberEpoch = -1,
                    MemberId = "",
                    Topics = [new() { Name = "t", Partitions = [new() { CommittedOffset = offset, CommittedMetadata = "" }] }],
                },
                version
            )
            .Topics[0]
            .Partitions[0]
            .ErrorCode;

    public static OffsetFetchResponse.OffsetFetchResponsePartition FetchOffset(this TestClient client, string group, bool stable = false) =>
        client
            .Call<OffsetFetchResponse>(
                new OffsetFetchRequest
                {
                    GroupId = group,
                    RequireStable = stable,
                    Topics = [new() { Name = "t", PartitionIndexes = [0] }],
                },
                7
            )
            .Topics[0]
            .Partitions[0];
}
