using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Broker.Handlers.Transactions;

/// <summary>Tests transactions over real sockets, shards and logs, with partitions that are added implicitly or verified.</summary>
public sealed class TransactionHandlerTests : IAsyncLifetime
{
    private TestNode _node = null!;
    private TestClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _node = await TestNode.Start("transaction.state.log.num.partitions=2", "offsets.topic.num.partitions=2");
        _node.CreateTopic("t", partitions: 2);
        _client = _node.Connect();
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await _node.DisposeAsync();
    }

    [Fact]
    public void Records_become_visible_when_their_transaction_commits()
    {
        var producer = _client.Begin("a");
        Assert.Equal(ErrorCode.None, _client.ProduceTransactional("a", producer.ProducerId, 0, 0).ErrorCode);
        Assert.Equal((1L, 0L), (_client.EndOffset(committed: false), _client.EndOffset(committed: true)));
        Assert.Equal(1, _client.End("a", producer.ProducerId, 0, commit: true).ProducerEpoch);
        Assert.Equal("CompleteCommit", _client.AwaitMarkers("a"));
        Assert.Equal(2, _client.EndOffset(committed: true));
    }

    [Fact]
    public void Next_transaction_starts_without_a_producer_retry()
    {
        var producer = _client.Begin("a");
        for (short epoch = 0; epoch < 50; epoch++)
        {
            Assert.Equal(ErrorCode.None, _client.ProduceTransactional("a", producer.ProducerId, epoch, 0).ErrorCode);
            Assert.Equal(epoch + 1, _client.End("a", producer.ProducerId, epoch, commit: epoch % 2 == 0).ProducerEpoch);
        }
    }

    [Fact]
    public void Batches_stay_in_order_after_one_that_needs_verification()
    {
        var producer = _client.Begin("a");
        for (var sequence = 0; sequence < 5; sequence++)
        {
            _client.SendMessage(TransactionClient.Request("a", producer.ProducerId, 0, sequence), 12, correlationId: sequence);
        }

        for (var sequence = 0; sequence < 5; sequence++)
        {
            var response = _client.ReceiveMessage<ProduceResponse>(12).Responses[0].PartitionResponses[0];
            Assert.Equal((ErrorCode.None, sequence), (response.ErrorCode, response.BaseOffset));
        }
    }

    [Fact]
    public void Non_transactional_batch_does_not_overtake_one_that_needs_verification()
    {
        var transactional = TransactionClient.Request("a", _client.Begin("a").ProducerId, 0, 0);
        _client.Send(TestClientMessages.Frames(12, transactional, PartitionServer.Produce(-1, (0, PartitionServer.Batch("plain")))));
        var offsets = Enumerable
            .Range(0, 2)
            .Select(_ => _client.ReceiveMessage<ProduceResponse>(12).Responses[0].PartitionResponses[0].BaseOffset);
        Assert.Equal([0L, 1L], offsets);
    }

    [Fact]
    public void Batches_of_two_producers_in_one_request_are_all_rejected()
    {
        var (a, b) = (_client.Begin("a"), _client.Begin("b"));
        var request = TransactionClient.Request("a", a.ProducerId, 0, 0);
        var other = TransactionClient.Request("a", b.ProducerId, 0, 0, partition: 1);
        request.TopicData[0].PartitionData.AddRange(other.TopicData[0].PartitionData);
        var results = _client.Call<ProduceResponse>(request, 12).Responses[0].PartitionResponses;
        Assert.Equal(2, results.Count);
        Assert.All(results, response => Assert.Equal(ErrorCode.InvalidProducerIdMapping, response.ErrorCode));
        Assert.Equal(0, _client.EndOffset(committed: false));
    }

    [Theory]
    [InlineData(11, ErrorCode.TransactionAbortable)]
    [InlineData(10, ErrorCode.InvalidTxnState)]
    [InlineData(3, ErrorCode.InvalidTxnState)]
    public void Older_producers_must_add_a_partition_first(short version, ErrorCode expectedError)
    {
        var producer = _client.Begin("a");
        Assert.Equal(expectedError, _client.ProduceTransactional("a", producer.ProducerId, 0, 0, version: version).ErrorCode);
        Assert.Equal(ErrorCode.None, _client.AddPartition("a", producer.ProducerId, 0));
        Assert.Equal(ErrorCode.None, _client.ProduceTransactional("a", producer.ProducerId, 0, 0, version: version).ErrorCode);
        Assert.Equal(expectedError, _client.ProduceTransactional("a", producer.ProducerId, 0, 1, partition: 1, version: version).ErrorCode);
        Assert.Equal(ErrorCode.None, _client.End("a", producer.ProducerId, 0, commit: false, version: 4).ErrorCode);
        _client.AwaitMarkers("a");

        // A batch that arrived after the end of its transaction would block read_committed consumers forever.
        Assert.Equal(expectedError, _client.ProduceTransactional("a", producer.ProducerId, 0, 1, version: version).ErrorCode);
        Assert.Equal(2, _client.EndOffset(committed: true));
    }

    [Fact]
    public void Fenced_unknown_or_mismatched_producers_write_nothing()
    {
        var producer = _client.Begin("a");
        Assert.Equal(ErrorCode.InvalidProducerEpoch, _client.ProduceTransactional("a", producer.ProducerId, 1, 0).ErrorCode);
        Assert.Equal(ErrorCode.InvalidProducerIdMapping, _client.ProduceTransactional("a", producer.ProducerId + 100, 0, 0).ErrorCode);
        Assert.Equal(ErrorCode.InvalidProducerIdMapping, _client.ProduceTransactional("z", producer.ProducerId, 0, 0).ErrorCode);
        Assert.Equal(0, _client.EndOffset(committed: false));
        Assert.Equal("Empty", _client.Describe("a").TransactionState);
    }

    [Fact]
    public void Produce_without_a_coordinator_returns_a_retriable_error()
    {
        var response = _client.ProduceTransactional("a", 1, 0, 0);
        Assert.Equal(ErrorCode.NotEnoughReplicas, response.ErrorCode);
        Assert.Equal(
            "The transaction coordinator did not confirm this partition (NOT_COORDINATOR). Retry the request.",
            response.ErrorMessage
        );
    }

    [Fact]
    public void Offset_commit_joins_the_transaction_implicitly_and_applies_at_commit()
    {
        var producer = _client.Begin("a");
        CreateOffsetsTopic();
        Assert.Equal(ErrorCode.None, _client.CommitOffset("a", "g", producer.ProducerId, 0, 17));
        Assert.Equal("__consumer_offsets", _client.Describe("a").Topics.Single().Topic);
        Assert.Equal(ErrorCode.UnstableOffsetCommit, _client.FetchOffset("g", stable: true).ErrorCode);
        Assert.Equal(-1, _client.FetchOffset("g").CommittedOffset);
        _client.End("a", producer.ProducerId, 0, commit: true);
        _client.AwaitMarkers("a");
        Assert.Equal(17, _client.FetchOffset("g", stable: true).CommittedOffset);

        Assert.Equal(ErrorCode.None, _client.CommitOffset("a", "g", producer.ProducerId, 1, 99));
        _client.End("a", producer.ProducerId, 1, commit: false);
        _client.AwaitMarkers("a");
        Assert.Equal(17, _client.FetchOffset("g", stable: true).CommittedOffset);
    }

    [Theory]
    [InlineData(4, ErrorCode.TransactionAbortable)]
    [InlineData(3, ErrorCode.InvalidTxnState)]
    public void Older_producers_must_add_the_group_first(short version, ErrorCode expectedError)
    {
        var producer = _client.Begin("a");
        CreateOffsetsTopic();
        Assert.Equal(expectedError, _client.CommitOffset("a", "g", producer.ProducerId, 0, 17, version));
        Assert.Equal(
            ErrorCode.None,
            _client
                .Call<AddOffsetsToTxnResponse>(
                    new AddOffsetsToTxnRequest
                    {
                        TransactionalId = "a",
                        GroupId = "g",
                        ProducerId = producer.ProducerId,
                    },
                    3
                )
                .ErrorCode
        );
        Assert.Equal(ErrorCode.None, _client.CommitOffset("a", "g", producer.ProducerId, 0, 17, version));
        Assert.Equal(ErrorCode.InvalidProducerEpoch, _client.CommitOffset("a", "g", producer.ProducerId, 1, 17, version));
        Assert.Equal(ErrorCode.InvalidGroupId, _client.CommitOffset("a", "", producer.ProducerId, 0, 17, version));
    }

    [Fact]
    public void Unknown_or_internal_partition_fails_the_whole_AddPartitionsToTxn()
    {
        var producer = _client.Begin("a");
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, _client.AddPartition("a", producer.ProducerId, 0, partition: 7));
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, _client.AddPartition("a", producer.ProducerId, 0, "__transaction_state"));
        var response = _client
            .Call<AddPartitionsToTxnResponse>(
                new AddPartitionsToTxnRequest
                {
                    Transactions =
                    [
                        new()
                        {
                            TransactionalId = "a",
                            ProducerId = producer.ProducerId,
                            Topics = [new() { Name = "t", Partitions = [0, 7] }],
                        },
                        new()
                        {
                            TransactionalId = "",
                            ProducerId = producer.ProducerId,
                            Topics = [new() { Name = "t", Partitions = [0] }],
                        },
                        new()
                        {
                            TransactionalId = "a",
                            ProducerId = producer.ProducerId,
                            VerifyOnly = true,
                            Topics = [new() { Name = "t", Partitions = [1] }],
                        },
                    ],
                },
                5
            )
            .ResultsByTransaction.SelectMany(entry => entry.TopicResults.SelectMany(topic => topic.ResultsByPartition));
        Assert.Equal(
            [ErrorCode.OperationNotAttempted, ErrorCode.UnknownTopicOrPartition, ErrorCode.InvalidRequest, ErrorCode.TransactionAbortable],
            response.Select(entry => entry.PartitionErrorCode)
        );
        Assert.Equal("Empty", _client.Describe("a").TransactionState);
    }

    [Fact]
    public void Deleted_topic_does_not_block_its_transaction()
    {
        var producer = _client.Begin("a");
        _node.CreateTopic("gone");
        Assert.Equal(ErrorCode.None, _client.AddPartition("a", producer.ProducerId, 0, "gone"));
        _client.Call<DeleteTopicsResponse>(new DeleteTopicsRequest { TimeoutMs = 30_000, Topics = [new() { Name = "gone" }] }, 6);
        Assert.Equal(ErrorCode.None, _client.End("a", producer.ProducerId, 0, commit: true).ErrorCode);
        Assert.Equal("CompleteCommit", _client.AwaitMarkers("a"));
    }

    [Fact]
    public async Task Transaction_continues_after_a_restart()
    {
        var producer = _client.Begin("a");
        _client.ProduceTransactional("a", producer.ProducerId, 0, 0);
        await _node.Stop();
        await _node.Start();
        using var client = _node.Connect();
        Polling.Until(() => client.Describe("a").ErrorCode == ErrorCode.None);
        Assert.Equal("Ongoing", client.Describe("a").TransactionState);
        Assert.Equal(ErrorCode.None, client.ProduceTransactional("a", producer.ProducerId, 0, 1).ErrorCode);
        Assert.Equal(ErrorCode.None, client.End("a", producer.ProducerId, 0, commit: true).ErrorCode);
        Assert.Equal("CompleteCommit", client.AwaitMarkers("a"));
        Assert.Equal(3, client.EndOffset(committed: true));
    }

    [Fact]
    public void Transaction_version_can_be_downgraded_and_upgraded_at_runtime()
    {
        Assert.Equal(2, Level());
        Set(1, upgradeType: 2);
        var producer = _client.Begin("a");
        Assert.Equal(ErrorCode.None, _client.AddPartition("a", producer.ProducerId, 0));
        _client.Call<InitProducerIdResponse>(new InitProducerIdRequest { TransactionalId = "a", TransactionTimeoutMs = 1000 }, 5);

        // Below level 2, a producer cannot recover from an abort that the coordinator initiated.
        _client.AwaitMarkers("a");
        var retry = new InitProducerIdRequest
        {
            TransactionalId = "a",
            TransactionTimeoutMs = 1000,
            ProducerId = producer.ProducerId,
            ProducerEpoch = 0,
        };
        Assert.Equal(ErrorCode.ProducerFenced, _client.Call<InitProducerIdResponse>(retry, 5).ErrorCode);
        Assert.Equal(ErrorCode.InvalidProducerEpoch, _client.Call<InitProducerIdResponse>(retry, 3).ErrorCode);
        Set(0, upgradeType: 2);
        Assert.Equal(0, Level());
        producer = _client.Begin("b");
        Assert.Equal(ErrorCode.UnsupportedVersion, _client.ProduceTransactional("b", producer.ProducerId, 0, 0).ErrorCode);
        Set(2, upgradeType: 1);
        Assert.Equal(ErrorCode.None, _client.ProduceTransactional("b", producer.ProducerId, 0, 0).ErrorCode);
    }

    private void Set(short level, sbyte upgradeType) =>
        Assert.Equal(
            ErrorCode.None,
            _client
                .Call<UpdateFeaturesResponse>(
                    new UpdateFeaturesRequest
                    {
                        TimeoutMs = 30_000,
                        FeatureUpdates =
                        [
                            new()
                            {
                                Feature = "transaction.version",
                                MaxVersionLevel = level,
                                UpgradeType = upgradeType,
                            },
                        ],
                    },
                    2
                )
                .ErrorCode
        );

    private int Level() =>
        _client
            .Call<ApiVersionsResponse>(new ApiVersionsRequest { ClientSoftwareName = "t", ClientSoftwareVersion = "1" }, 4)
            .FinalizedFeatures.Find(feature => feature.Name == "transaction.version")
            ?.MaxVersionLevel
        ?? 0;

    private void CreateOffsetsTopic() =>
        Polling.Until(() =>
        {
            _client.Call<FindCoordinatorResponse>(new FindCoordinatorRequest { KeyType = 0, CoordinatorKeys = ["g"] }, 4);
            return _client
                    .Call<OffsetFetchResponse>(
                        new OffsetFetchRequest { GroupId = "g", Topics = [new() { Name = "t", PartitionIndexes = [0] }] },
                        7
                    )
                    .ErrorCode == ErrorCode.None;
        });
}
