using Barnabas.Base;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Cluster.Partitions.Extensions;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Broker.Budgets;

/// <summary>
/// Floods real nodes with each kind of client state. The budgets are smaller than the throttle's burst, so no result depends on time.
/// </summary>
public sealed class ClientStateTests : IAsyncDisposable
{
    private const string Percent = "barnabas.client.state.budget.percent";
    private const ErrorCode Rejected = ErrorCode.CoordinatorLoadInProgress;
    private const int Partitions = 4;

    private readonly Stack<TestNode> _nodes = [];
    private TestNode _node = null!;
    private TestClient _client = null!;
    private Uuid _topicId;

    public async ValueTask DisposeAsync()
    {
        _client?.Dispose();
        foreach (var node in _nodes)
        {
            await node.DisposeAsync();
        }
    }

    [Fact]
    public async Task Flood_of_groups_is_rejected_while_existing_groups_continue_and_can_be_deleted()
    {
        await StartAsync();
        var count = Flood(ClientStateKind.Groups, i => Commit($"g{i}"));
        Assert.Equal(Rejected, Join("new").ErrorCode);
        Assert.Equal(Rejected, Heartbeat("new", "m").ErrorCode);
        Assert.Contains("groups and committed offsets from principal User:ANONYMOUS, client ID 'test', host 127.0.0.1", _node.Log);
        var report = _client.Call<DescribeStatisticsResponse>(new DescribeStatisticsRequest { Kind = (sbyte)StatisticsKind.Conditions }, 0);
        var reached = Assert.Single(report.Conditions, condition => condition.Kind == (sbyte)ConditionKind.BudgetReached);
        Assert.Contains("groups and committed offsets, and rejects principal User:ANONYMOUS, client ID 'test'", reached.Cause);
        Assert.Equal(ErrorCode.None, Commit("g0"));
        Assert.Equal(ErrorCode.None, Commit("g0", partition: 1));
        Assert.Equal(ErrorCode.None, Heartbeat("g1", "m").ErrorCode);

        var names = Enumerable.Range(2, count - 2).Select(i => $"g{i}").Append("unknown");
        var deleted = _client.Call<DeleteGroupsResponse>(new DeleteGroupsRequest { GroupsNames = [.. names] }, 2).Results;
        Assert.Equal(ErrorCode.GroupIdNotFound, Assert.Single(deleted, result => result.ErrorCode != ErrorCode.None).ErrorCode);
        Polling.Until(() => GetStatus(ClientStateKind.Groups).UsedBytes < 5000);
        Assert.Equal(ErrorCode.None, Commit("new"));
    }

    [Fact]
    [ConfigKey("barnabas.client.state.budget.percent")]
    public async Task State_above_an_explicit_budget_loads_but_gets_no_allowance()
    {
        await StartAsync($"{Percent}=100");
        Assert.All(Enumerable.Range(0, 300), i => Assert.Equal(ErrorCode.None, Commit($"g{i}")));
        Assert.False(File.Exists(Path.Join(_node.Data, "barnabas-budgets")));
        await RestartAsync($"{Percent}=1");
        Polling.Until(() => Commit("g299") == ErrorCode.None);
        Assert.Equal(300, _client.Call<ListGroupsResponse>(new ListGroupsRequest(), 4).Groups.Count);
        Assert.Equal(Rejected, Commit("new"));
        Assert.Equal(Rejected, Commit("g0", partition: 1));
        Assert.Equal(Rejected, Commit("g0", metadata: new string('x', 1000)));
        Assert.Equal(ErrorCode.None, Commit("g0", metadata: "host-17"));
        Assert.Equal(ErrorCode.None, Heartbeat("g0", "m").ErrorCode);
    }

    [Fact]
    public async Task Flood_of_offset_metadata_in_existing_groups_is_rejected()
    {
        await StartAsync();
        var metadata = new string('x', 4000);
        Assert.All(Enumerable.Range(0, 40), i => Assert.Equal(ErrorCode.None, Commit($"g{i}")));
        Flood(ClientStateKind.Groups, i => Commit($"g{i}", metadata: metadata), eighths: 12);
        Assert.Equal(ErrorCode.None, Commit("g0", metadata: metadata));
    }

    [Fact]
    public async Task Failed_requests_leave_no_charge()
    {
        await StartAsync();
        Assert.Equal(ErrorCode.None, Commit("g"));
        _node.Set(2, GroupPartition.Topic, "max.message.bytes", "100");
        Assert.All(Enumerable.Range(0, 300), i => Assert.Equal(ErrorCode.InvalidCommitOffsetSize, Commit($"g{i}")));
        Polling.Until(() => GetStatus(ClientStateKind.Groups).UsedBytes < 2000);
    }

    [Theory, InlineData("classic"), InlineData("consumer"), InlineData("share"), InlineData("streams")]
    public async Task Flood_of_members_in_one_group_is_rejected(string type)
    {
        await StartAsync();
        ErrorCode Add(int i) =>
            type switch
            {
                "classic" => Join("g").ErrorCode is var error and not ErrorCode.MemberIdRequired ? error : ErrorCode.None,
                "consumer" => Heartbeat("g", $"m{i}").ErrorCode,
                "share" => _client
                    .Call<ShareGroupHeartbeatResponse>(
                        new ShareGroupHeartbeatRequest
                        {
                            GroupId = "g",
                            MemberId = $"m{i}",
                            SubscribedTopicNames = ["absent"],
                        },
                        1
                    )
                    .ErrorCode,
                _ => _client
                    .Call<StreamsGroupHeartbeatResponse>(
                        new StreamsGroupHeartbeatRequest
                        {
                            GroupId = "g",
                            MemberId = $"m{i}",
                            ProcessId = "p",
                            RebalanceTimeoutMs = 60_000,
                            ActiveTasks = [],
                            StandbyTasks = [],
                            WarmupTasks = [],
                            Topology = new() { Subtopologies = [new() { SubtopologyId = "0", SourceTopics = ["t"] }] },
                        },
                        0
                    )
                    .ErrorCode,
            };
        Flood(ClientStateKind.Members, Add, eighths: 12);
    }

    [Fact]
    public async Task Existing_member_continues_at_the_limit_but_cannot_inflate_its_subscription()
    {
        await StartAsync();
        var epoch = Heartbeat("app", "m").MemberEpoch;
        Flood(ClientStateKind.Members, i => Heartbeat("g", $"m{i}").ErrorCode, eighths: 12);
        Assert.Equal(ErrorCode.None, Heartbeat("app", "m", epoch, topics: 5).ErrorCode);
        Assert.Equal(Rejected, Heartbeat("app", "m", epoch, topics: 500).ErrorCode);
        Assert.Equal(ErrorCode.None, Heartbeat("app", "m", epoch: -1).ErrorCode);
    }

    [Fact]
    public async Task Oversized_classic_subscription_or_assignment_is_rejected()
    {
        await StartAsync("group.initial.rebalance.delay.ms=0");
        Assert.Equal(Rejected, Join("g", version: 3, metadataBytes: 100_000).ErrorCode);
        var joined = Join("g", version: 3);
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, Sync(joined, 100_000));
        Assert.Equal(ErrorCode.None, Sync(joined, 100));
    }

    [Fact]
    public async Task Interrupted_rebalance_completes_at_the_limit_with_an_assignment_of_the_same_size()
    {
        await StartAsync("group.initial.rebalance.delay.ms=0");
        var joined = Join("g", version: 3);
        Assert.Equal(ErrorCode.None, Sync(joined, 10_000));
        Flood(ClientStateKind.Members, i => Heartbeat("flood", $"m{i}").ErrorCode, eighths: 12);
        Assert.Equal(ErrorCode.None, Join("g", version: 3, metadataBytes: 1, joined.MemberId).ErrorCode);
        Assert.Equal(ErrorCode.None, Sync(Join("g", version: 3, metadataBytes: 2, joined.MemberId), 10_000));
    }

    [Fact]
    public async Task Flood_of_transactional_ids_is_rejected_while_existing_ones_continue()
    {
        await StartAsync();
        LoadCoordinator(1, ClientStateKind.TransactionalIds);
        Flood(ClientStateKind.TransactionalIds, i => Init($"t{i}").ErrorCode);
        var producer = Init("t0");
        Assert.Equal(ErrorCode.None, Commit("g"));
        Assert.Equal(ErrorCode.None, CommitInTransaction("t0", producer, "g", ""));
    }

    [Fact]
    public async Task Oldest_transactional_ids_expire_early_at_the_limit()
    {
        await StartAsync("transactional.id.expiration.ms=70000", "transaction.remove.expired.transaction.cleanup.interval.ms=4000");
        LoadCoordinator(1, ClientStateKind.TransactionalIds);
        var ids = new List<long>();
        var count = Flood(ClientStateKind.TransactionalIds, i =>
        {
            var producer = Init($"t{i}");
            ids.Add(producer.ProducerId);
            return producer.ErrorCode;
        });
        Polling.Until(() => Init("new").ErrorCode == ErrorCode.None);
        Assert.Equal(ids[count - 1], Init($"t{count - 1}").ProducerId);
        Assert.NotEqual(ids[0], Init("t0").ProducerId);
        Assert.Contains("unused transactional IDs expired early", _node.Log);
    }

    [Fact]
    public async Task Large_transaction_is_rejected_at_the_limit_and_a_small_one_is_not()
    {
        await StartAsync();
        LoadCoordinator(1, ClientStateKind.TransactionalIds);
        var topic = new string('x', 249);
        _node.CreateTopic(topic, 70);
        var producers = new[] { Init("t0"), Init("t1") };
        ErrorCode Add(int index, int count) =>
            _client
                .Call<AddPartitionsToTxnResponse>(
                    new AddPartitionsToTxnRequest
                    {
                        V3AndBelowTransactionalId = $"t{index}",
                        V3AndBelowProducerId = producers[index].ProducerId,
                        V3AndBelowProducerEpoch = producers[index].ProducerEpoch,
                        V3AndBelowTopics = [new() { Name = topic, Partitions = [.. Enumerable.Range(0, count)] }],
                    },
                    3
                )
                .ResultsByTopicV3AndBelow[0]
                .ResultsByPartition[0]
                .PartitionErrorCode;
        Assert.Equal(ErrorCode.None, Add(0, 70));
        Assert.Equal(Rejected, Add(1, 70));
        Assert.Equal(ErrorCode.None, Add(1, 64));
    }

    [Fact]
    public async Task Flood_of_pending_offsets_is_rejected_while_an_existing_application_commits()
    {
        await StartAsync();
        LoadCoordinator(1, ClientStateKind.TransactionalIds);
        var metadata = new string('x', 1000);
        Assert.Equal(ErrorCode.None, Commit("app", metadata: metadata));
        Assert.Equal(ErrorCode.None, Commit("g", metadata: metadata));
        Flood(ClientStateKind.Members, i => CommitInTransaction($"t{i}", Init($"t{i}"), "g", metadata), eighths: 12);
        Assert.Equal(ErrorCode.None, CommitInTransaction("app", Init("app"), "app", metadata));
    }

    [Fact]
    public async Task Flood_of_share_state_is_rejected()
    {
        await StartAsync();
        LoadCoordinator(2, ClientStateKind.ShareState);
        ErrorCode Initialize(int i) =>
            _client
                .Call<InitializeShareGroupStateResponse>(
                    new InitializeShareGroupStateRequest
                    {
                        GroupId = $"g{i}",
                        Topics = [new() { TopicId = _topicId, Partitions = [new()] }],
                    },
                    0
                )
                .Results[0]
                .Partitions[0]
                .ErrorCode;
        Flood(ClientStateKind.ShareState, Initialize);
        Assert.Equal(ErrorCode.None, Initialize(0));
    }

    [Fact]
    public async Task Flood_of_producers_gets_no_ids_while_existing_producers_continue()
    {
        await StartAsync();
        var existing = Init(null).ProducerId;
        Assert.Equal(ErrorCode.None, Produce(existing, 0).ErrorCode);
        Flood(ClientStateKind.ProducerIds, i =>
            Init(null) is var id && id.ErrorCode == ErrorCode.None ? Produce(id.ProducerId, i % Partitions).ErrorCode : id.ErrorCode
        );
        Assert.Equal(ErrorCode.None, Produce(existing, 1).ErrorCode);

        // A client that needs no InitProducerId is stopped by the leader.
        Flood(ClientStateKind.ProducerIds, i => Produce(1_000_000 + i, i % Partitions).ErrorCode, eighths: 12, ErrorCode.NotEnoughReplicas);
        Assert.Equal(0, Produce(existing, 0).BaseOffset);
        Assert.Equal(ErrorCode.None, Produce(existing, 0, sequence: 1).ErrorCode);

        _client.Call<DeleteTopicsResponse>(new DeleteTopicsRequest { TopicNames = ["t"], TimeoutMs = 30_000 }, 4);
        Polling.Until(() => GetStatus(ClientStateKind.ProducerIds).UsedBytes == 0);
        Assert.Equal(ErrorCode.None, Init(null).ErrorCode);
    }

    [Fact]
    [ConfigKey("barnabas.producer.id.min.idle.ms")]
    public async Task Idle_producers_are_evicted_and_a_recovery_does_not_restore_them()
    {
        await StartAsync($"{Percent}=100");
        Assert.All(Enumerable.Range(0, 600), id => Assert.Equal(ErrorCode.None, Produce(id, 0).ErrorCode));
        await RestartAsync($"{Percent}=1", "barnabas.producer.id.min.idle.ms=20");
        var snapshot = Path.Join(_node.Data, "t-0", $"{600:D20}.snapshot");
        var log = _node.Replicas.Find("t", 0)!.Log;
        Polling.Until(() => log.ProducerCount == 0 && GetStatus(ClientStateKind.ProducerIds).UsedBytes == 0);
        Assert.Equal(ErrorCode.None, Init(null).ErrorCode);

        // A snapshot without producers has only its header.
        Polling.Until(() => new FileInfo(snapshot) is { Exists: true, Length: 10 });
    }

    [Fact]
    public async Task Fetch_beyond_the_budget_is_served_without_a_session()
    {
        await StartAsync();
        Produce(1, 0);
        var first = Fetch(0, 0, count: 40);
        Assert.NotEqual(0, first.SessionId);
        var second = Fetch(0, 0, count: 40);
        Assert.Equal((ErrorCode.None, 0), (second.ErrorCode, second.SessionId));
        Assert.Equal(40, second.Responses[0].Partitions.Count);
        Assert.NotEmpty(second.Responses[0].Partitions[0].Records!);

        Assert.Equal(ErrorCode.None, Fetch(first.SessionId, 1, count: 80).ErrorCode);
        Assert.Equal(ErrorCode.FetchSessionIdNotFound, Fetch(first.SessionId, 2, count: 200).ErrorCode);
        Assert.Equal(0, GetStatus(ClientStateKind.FetchSessions).UsedBytes);
    }

    [Fact]
    public async Task Share_sessions_are_limited_by_their_partitions()
    {
        await StartAsync();
        ErrorCode ShareFetch(string member, int epoch, int count) =>
            _client
                .Call<ShareFetchResponse>(
                    new ShareFetchRequest
                    {
                        GroupId = "g",
                        MemberId = member,
                        ShareSessionEpoch = epoch,
                        Topics =
                        [
                            new()
                            {
                                TopicId = _topicId,
                                Partitions =
                                [
                                    .. Enumerable
                                        .Range(100, count)
                                        .Select(i => new ShareFetchRequest.FetchPartition { PartitionIndex = i }),
                                ],
                            },
                        ],
                    },
                    1
                )
                .ErrorCode;
        Assert.Equal(ErrorCode.None, ShareFetch("a", 0, count: 30));
        Assert.Equal(ErrorCode.ShareSessionLimitReached, ShareFetch("b", 0, count: 30));
        Assert.Equal(ErrorCode.ShareSessionLimitReached, ShareFetch("a", 1, count: 100));
        Assert.Equal(ErrorCode.None, ShareFetch("a", 1, count: 30));
        _client.Dispose();
        Polling.Until(() => GetStatus(ClientStateKind.ShareSessions).UsedBytes == 0);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Follower_reserves_memory_for_a_failover_and_counts_replicated_producers()
    {
        var port = Ports.Take();
        await StartAsync(
            opensController: true,
            loadsGroups: false,
            [$"listeners=PLAINTEXT://127.0.0.1:{Ports.Take()},CONTROLLER://127.0.0.1:{port}"]
        );
        var other = Create(
            "process.roles=broker",
            "node.id=2",
            $"listeners=PLAINTEXT://127.0.0.1:{Ports.Take()}",
            $"controller.quorum.bootstrap.servers=127.0.0.1:{port}"
        );
        await other.Start();
        var whole = GetStatus(ClientStateKind.Groups).BudgetBytes;
        CreateReplicated(GroupPartition.Topic, [1, 2], [2, 1]);
        CreateReplicated("replicated", [2, 1]);
        Polling.Until(() =>
            GetStatus(ClientStateKind.Groups).BudgetBytes == whole / 2 && GetStatus(ClientStateKind.Groups, other).BudgetBytes == whole / 2
        );

        // All members of a group are in one partition, so a fraction of their budget would limit the size of a group.
        Assert.Equal(whole / 4, GetStatus(ClientStateKind.Members).BudgetBytes);

        var names = Enumerable.Range(0, 2000).Select(i => $"g{i}").ToLookup(name => CoordinatorPartition.GetPartition(name, 2));
        Flood(ClientStateKind.Groups, i => Commit(names[0].ElementAt(i)));
        var firstBytes = GetStatus(ClientStateKind.Groups).UsedBytes;
        var first = _node;
        Connect(other);
        Flood(ClientStateKind.Groups, i => Commit(names[1].ElementAt(i)));
        Polling.Until(() => Produce(0, 0, topic: "replicated").ErrorCode == ErrorCode.None);
        Assert.All(Enumerable.Range(1, 99), id => Assert.Equal(ErrorCode.None, Produce(id, 0, topic: "replicated").ErrorCode));

        Connect(first);
        Polling.Until(() => GetStatus(ClientStateKind.ProducerIds).UsedBytes == 100 * ProducerMeter.EntryBytes);
        await other.Stop();
        Polling.Until(() => GetStatus(ClientStateKind.Groups) is var status && status.BudgetBytes == whole && status.UsedBytes > whole);
        Assert.InRange(GetStatus(ClientStateKind.Groups).UsedBytes, whole, whole / 8 * 9);

        await other.Start();
        var election = new ElectLeadersRequest
        {
            TopicPartitions = [new() { Topic = GroupPartition.Topic, Partitions = [1] }],
            TimeoutMs = 30_000,
        };
        Polling.Until(() =>
            _client.Call<ElectLeadersResponse>(election, 2).ReplicaElectionResults[0].PartitionResult[0].ErrorCode
            != ErrorCode.PreferredLeaderNotAvailable
        );
        Polling.Until(() =>
            GetStatus(ClientStateKind.Groups) is var status && status.BudgetBytes == whole / 2 && status.UsedBytes <= firstBytes
        );
        var resigned = first
            .Replicas.Find(GroupPartition.Topic, 1)!
            .Extensions.Find<PartitionStateMachine<GroupCoordinator, GroupRecord>>()!;
        Assert.Equal(default, resigned.Host.StateMachine.Measure());
    }

    // Returns the number of admitted requests, after checking that the flood was stopped near the limit.
    private int Flood(ClientStateKind kind, Func<int, ErrorCode> add, int eighths = 9, ErrorCode expected = Rejected)
    {
        var (count, error) = (0, ErrorCode.None);
        while (count < 1000 && (error = add(count)) == ErrorCode.None)
        {
            count++;
        }

        Assert.Equal(expected, error);
        var status = GetStatus(kind);
        Assert.Equal("test", status.LastRejected?.ClientId ?? "none");
        Assert.InRange(status.UsedBytes, status.BudgetBytes / 8 * (eighths - 1), status.BudgetBytes / 8 * (eighths + 1));
        return count;
    }

    private StateBudgetStatus GetStatus(ClientStateKind kind, TestNode? node = null) =>
        (node ?? _node).Running.Core.Broker!.Budgets.GetStatus().Single(status => status.Kind == kind);

    private TestNode Create(params string[] settings)
    {
        var node = TestNode.With(
            ["data"],
            [
                $"{Percent}=1",
                "offsets.topic.num.partitions=1",
                "transaction.state.log.num.partitions=1",
                "share.coordinator.state.topic.num.partitions=1",
                .. settings,
            ]
        );
        node.MemoryBytes = 32 << 20;
        _nodes.Push(node);
        return node;
    }

    private Task StartAsync(params string[] settings) => StartAsync(opensController: false, loadsGroups: true, settings);

    private async Task StartAsync(bool opensController, bool loadsGroups, string[] settings)
    {
        var node = Create(settings);
        node.OpensController = opensController;
        await node.Start();
        Connect(node);
        _topicId = node.CreateTopic("t", Partitions);
        if (loadsGroups)
        {
            LoadCoordinator(0, ClientStateKind.Groups);
        }
    }

    private async Task RestartAsync(params string[] settings)
    {
        await _node.Stop();
        _node.Settings.AddRange(settings);
        await _node.Start();
        Connect(_node);
    }

    private void Connect(TestNode node)
    {
        _client?.Dispose();
        (_node, _client) = (node, node.Connect());
    }

    private void LoadCoordinator(sbyte keyType, ClientStateKind kind)
    {
        var request = new FindCoordinatorRequest { KeyType = keyType, CoordinatorKeys = [$"g:{_topicId}:0"] };
        Polling.Until(() => _client.Call<FindCoordinatorResponse>(request, 6).Coordinators[0].ErrorCode == ErrorCode.None);
        var topic = new[] { GroupPartition.Topic, "__transaction_state", "__share_group_state" }[keyType];
        Polling.Until(() =>
            _node.Replicas.Find(topic, 0)?.Extensions.Find<ReplicaExtension>() is not null && GetStatus(kind).BudgetBytes > 0
        );
    }

    private void CreateReplicated(string name, params int[][] replicas)
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = name,
            NumPartitions = -1,
            ReplicationFactor = -1,
        };
        topic.Assignments.AddRange(
            replicas.Select((ids, i) => new CreateTopicsRequest.CreatableReplicaAssignment { PartitionIndex = i, BrokerIds = [.. ids] })
        );
        Assert.Equal(
            ErrorCode.None,
            _client.Call<CreateTopicsResponse>(new CreateTopicsRequest { Topics = [topic], TimeoutMs = 30_000 }, 7).Topics[0].ErrorCode
        );
    }

    private ErrorCode Commit(string group, int partition = 0, string metadata = "") =>
        _client
            .Call<OffsetCommitResponse>(
                new OffsetCommitRequest
                {
                    GroupId = group,
                    Topics = [new() { Name = "t", Partitions = [new() { PartitionIndex = partition, CommittedMetadata = metadata }] }],
                },
                8
            )
            .Topics[0]
            .Partitions[0]
            .ErrorCode;

    private ErrorCode CommitInTransaction(string id, InitProducerIdResponse producer, string group, string metadata) =>
        _client
            .Call<TxnOffsetCommitResponse>(
                new TxnOffsetCommitRequest
                {
                    TransactionalId = id,
                    GroupId = group,
                    ProducerId = producer.ProducerId,
                    ProducerEpoch = producer.ProducerEpoch,
                    Topics = [new() { Name = "t", Partitions = [new() { CommittedMetadata = metadata }] }],
                },
                5
            )
            .Topics[0]
            .Partitions[0]
            .ErrorCode;

    private ErrorCode Sync(JoinGroupResponse joined, int bytes) =>
        _client
            .Call<SyncGroupResponse>(
                new SyncGroupRequest
                {
                    GroupId = "g",
                    MemberId = joined.MemberId,
                    GenerationId = joined.GenerationId,
                    Assignments = [new() { MemberId = joined.MemberId, Assignment = new byte[bytes] }],
                },
                3
            )
            .ErrorCode;

    private JoinGroupResponse Join(string group, short version = 5, int metadataBytes = 0, string member = "") =>
        _client.Call<JoinGroupResponse>(
            new JoinGroupRequest
            {
                GroupId = group,
                MemberId = member,
                SessionTimeoutMs = 600_000,
                RebalanceTimeoutMs = 600_000,
                ProtocolType = "connect",
                Protocols = [new() { Name = "p", Metadata = new byte[metadataBytes] }],
            },
            version
        );

    private ConsumerGroupHeartbeatResponse Heartbeat(string group, string member, int epoch = 0, int topics = 1) =>
        _client.Call<ConsumerGroupHeartbeatResponse>(
            new ConsumerGroupHeartbeatRequest
            {
                GroupId = group,
                MemberId = member,
                MemberEpoch = epoch,
                RebalanceTimeoutMs = 60_000,
                TopicPartitions = [],
                SubscribedTopicNames = [.. Enumerable.Range(0, topics).Select(i => $"absent-{i}")],
            },
            1
        );

    private InitProducerIdResponse Init(string? transactionalId) =>
        _client.Call<InitProducerIdResponse>(
            new InitProducerIdRequest { TransactionalId = transactionalId, TransactionTimeoutMs = 600_000 },
            4
        );

    private ProduceResponse.PartitionProduceResponse Produce(long producerId, int partition, int sequence = 0, string topic = "t")
    {
        var options = new BatchOptions
        {
            ProducerId = producerId,
            ProducerEpoch = 0,
            BaseSequence = sequence,
        };
        return _client.Produce(topic, partition, LogFixture.Batch(1, options, timestampMs: DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()));
    }

    private FetchResponse Fetch(int sessionId, int epoch, int count) =>
        _client.Call<FetchResponse>(
            new FetchRequest
            {
                SessionId = sessionId,
                SessionEpoch = epoch,
                Topics =
                [
                    new()
                    {
                        Topic = "t",
                        Partitions =
                        [
                            .. Enumerable
                                .Range(0, count)
                                .Select(i => new FetchRequest.FetchPartition { Partition = i, PartitionMaxBytes = 1000 }),
                        ],
                    },
                ],
            },
            12
        );
}
