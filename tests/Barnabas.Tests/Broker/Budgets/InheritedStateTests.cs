using Barnabas.Base;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Groups;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Broker.Budgets;

/// <summary>
/// Starts real nodes with default budgets on state that exceeds them. A very large explicit budget stands for a release without budgets,
/// because it writes no file either.
/// </summary>
public sealed class InheritedStateTests : IAsyncDisposable
{
    private const string Unlimited = "barnabas.client.state.budget.percent=10000";
    private const int Partitions = 128;

    private readonly Stack<TestNode> _nodes = [];
    private readonly int _controllerPort = Ports.Take();
    private TestNode _node = null!;
    private TestClient _client = null!;
    private Uuid _topicId;
    private int _next;

    private string StoredPath => Path.Join(_node.Data, "barnabas-budgets");

    public async ValueTask DisposeAsync()
    {
        _client?.Dispose();
        foreach (var node in _nodes)
        {
            await node.DisposeAsync();
        }
    }

    [Theory]
    [InlineData(ClientStateKind.Groups, 8)]
    [InlineData(ClientStateKind.Members, 2)]
    [InlineData(ClientStateKind.TransactionalIds, 4)]
    [InlineData(ClientStateKind.ShareState, 1)]
    [InlineData(ClientStateKind.ProducerIds, 8)]
    public async Task Inherited_state_can_grow_and_restarts_after_a_flood_do_not_raise_its_limit(ClientStateKind kind, int budgetMiB)
    {
        await StartAsync(Unlimited);
        var bytes = Fill(kind, (2L * budgetMiB) << 20);
        await RestartAsync(kind);
        Assert.Equal(budgetMiB << 20, GetBudget(kind).ConfiguredBytes);
        AssertHeadroom(kind, bytes);

        var limit = GetBudget(kind).BudgetBytes;
        for (var i = 0; i < 2; i++)
        {
            Flood(kind);
            await RestartAsync(kind);
            Assert.Equal(limit, GetBudget(kind).BudgetBytes);
        }
    }

    [Fact]
    public async Task Flood_of_a_new_broker_gets_no_allowance_after_a_restart_without_one_copy_of_the_file()
    {
        const ClientStateKind Kind = ClientStateKind.Groups;
        await StartAsync();
        await _node.Stop();
        _node.SetDirectories("data", "second");
        await _node.Start();
        Connect(_node);
        Flood(Kind);
        await RestartAsync(Kind, () => File.Delete(StoredPath));
        Assert.Equal(8 << 20, GetBudget(Kind).BudgetBytes);
        Assert.Empty(GetWarnings());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Allowance_is_reported_until_the_state_fits_and_then_ends_for_good()
    {
        const ClientStateKind Kind = ClientStateKind.Groups;
        await StartAsync(Unlimited);
        Fill(Kind, 10 << 20);
        await RestartAsync(Kind);
        var warning = Assert.Single(GetWarnings());
        Assert.Contains($"committed offsets than its memory budget allows: they use {GetBudget(Kind).UsedBytes} bytes", warning.Cause);
        Assert.Equal("delete unused groups, or raise the memory limit", warning.Remedy);
        Polling.Until(() => _node.Log.Contains($"{warning.Cause}; {warning.Remedy}"));

        _client.Call<DeleteGroupsResponse>(new DeleteGroupsRequest { GroupsNames = [.. Enumerable.Range(0, 200).Select(GetName)] }, 2);
        var nowUs = 0L;
        Polling.Until(() =>
        {
            GetBudget(Kind).ReviewAllowance(nowUs += 86_400_000_000);
            return GetBudget(Kind).BudgetBytes == 8 << 20;
        });
        Assert.Empty(GetWarnings());
        Flood(Kind);
        await RestartAsync(Kind);
        Assert.Equal(8 << 20, GetBudget(Kind).BudgetBytes);
    }

    [Fact]
    public async Task Corrupt_and_unwritable_file_causes_a_new_measurement_and_a_warning()
    {
        await StartAsync(Unlimited);
        var bytes = Fill(ClientStateKind.Groups, 10 << 20);
        File.WriteAllText(StoredPath, "Groups\n\0\u00ff 1\nGroups fin\nGroups final 0=-1\nGroups open 0=9223372036854775807\n");
        File.CreateSymbolicLink($"{StoredPath}.tmp", _node.At("absent/file"));
        await RestartAsync(ClientStateKind.Groups);
        AssertHeadroom(ClientStateKind.Groups, bytes);
        Polling.Until(() => _node.Log.Contains($"cannot write {StoredPath}"));
    }

    [Fact]
    public async Task Producers_of_logs_that_recover_in_the_background_are_inherited()
    {
        await StartAsync(Unlimited, "barnabas.log.recovery.background=on");
        var bytes = Fill(ClientStateKind.ProducerIds, 12 << 20);
        await RestartAsync(ClientStateKind.ProducerIds, () => File.Delete(Path.Join(_node.Data, ".kafka_cleanshutdown")));
        Assert.Contains("logs in the background", _node.Log);
        AssertHeadroom(ClientStateKind.ProducerIds, bytes);
    }

    [Theory, InlineData(ClientStateKind.Groups), InlineData(ClientStateKind.ProducerIds)]
    [Trait("Category", "Slow")]
    public async Task Empty_broker_inherits_the_state_that_is_reassigned_to_it(ClientStateKind kind)
    {
        await StartAsync(Unlimited);
        var bytes = Fill(kind, 12 << 20);
        var other = await StartOtherAsync();
        var (topic, count) = kind == ClientStateKind.Groups ? (GroupPartition.Topic, 1) : ("t", Partitions);
        var request = new AlterPartitionReassignmentsRequest { TimeoutMs = 30_000, Topics = [new() { Name = topic }] };
        foreach (var index in Enumerable.Range(0, count))
        {
            request.Topics[0].Partitions.Add(new() { PartitionIndex = index, Replicas = [2] });
        }

        _client.Call<AlterPartitionReassignmentsResponse>(request, 0);
        Connect(other);
        Polling.Until(() => Enumerable.Range(0, count).All(i => other.Replicas.Find(topic, i) is { State.IsLeader: true }));
        AssertHeadroom(kind, bytes);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Follower_that_saw_a_partition_empty_does_not_inherit_its_flood()
    {
        const ClientStateKind Kind = ClientStateKind.Groups;
        await StartAsync();
        var first = _node;
        var other = await StartOtherAsync();
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = GroupPartition.Topic,
            NumPartitions = -1,
            ReplicationFactor = -1,
            Assignments = [new() { BrokerIds = [2, 1] }],
        };
        _client.Call<CreateTopicsResponse>(new CreateTopicsRequest { Topics = [topic], TimeoutMs = 30_000 }, 7);
        Polling.Until(() => first.Replicas.Find(GroupPartition.Topic, 0) is not null);
        Connect(other);
        var bytes = Flood(Kind);
        Connect(first);
        await other.Stop();
        Polling.Until(() => GetBudget(Kind).UsedBytes > bytes / 2);
        Assert.Equal(8 << 20, GetBudget(Kind).BudgetBytes);
    }

    // Long names fill a budget with few requests.
    private static string GetName(int index) => $"{index}".PadRight(15_000, 'x');

    private void AssertHeadroom(ClientStateKind kind, long inheritedBytes)
    {
        Polling.Until(() => GetBudget(kind).BudgetBytes > inheritedBytes / 100 * 121);
        Assert.InRange(GetBudget(kind).BudgetBytes, 0, inheritedBytes / 100 * 130);
        Fill(kind, inheritedBytes / 10 * 12);
    }

    private long Fill(ClientStateKind kind, long bytes)
    {
        Polling.Until(() => Add(kind) == ErrorCode.None);
        while (GetBudget(kind).UsedBytes < bytes)
        {
            Assert.Equal(ErrorCode.None, Add(kind));
        }

        return GetBudget(kind).UsedBytes;
    }

    private long Flood(ClientStateKind kind)
    {
        var budget = GetBudget(kind);
        Polling.Until(() => Enumerable.Range(0, 100).Any(_ => Add(kind) != ErrorCode.None) && budget.GetStatus().Rejections > 0);
        Assert.InRange(budget.UsedBytes, budget.BudgetBytes / 10 * 9, budget.BudgetBytes + (budget.ConfiguredBytes / 16 * 9));
        return budget.UsedBytes;
    }

    private StateBudget GetBudget(ClientStateKind kind) => _node.Running.Core.Broker!.Budgets[kind];

    private List<DescribeStatisticsResponse.Condition> GetWarnings() =>
        _client
            .Call<DescribeStatisticsResponse>(new DescribeStatisticsRequest { Kind = (sbyte)StatisticsKind.Conditions }, 0)
            .Conditions.FindAll(condition => condition is { Kind: (sbyte)ConditionKind.BudgetRaised, EndedMs: -1 });

    private async Task<TestNode> StartNodeAsync(bool opensController, params string[] settings)
    {
        var node = TestNode.With(
            ["data"],
            [
                "offsets.topic.num.partitions=1",
                "transaction.state.log.num.partitions=1",
                "share.coordinator.state.topic.num.partitions=1",
                "group.consumer.max.session.timeout.ms=3600000",
                "group.consumer.session.timeout.ms=3600000",
                .. settings,
            ]
        );
        (node.MemoryBytes, node.OpensController) = (32 << 20, opensController);
        _nodes.Push(node);
        await node.Start();
        return node;
    }

    private async Task StartAsync(params string[] settings)
    {
        var listeners = $"listeners=PLAINTEXT://127.0.0.1:{Ports.Take()},CONTROLLER://127.0.0.1:{_controllerPort}";
        Connect(await StartNodeAsync(opensController: true, [listeners, .. settings]));
        _topicId = _node.CreateTopic("t", Partitions);
    }

    private Task<TestNode> StartOtherAsync() =>
        StartNodeAsync(
            opensController: false,
            "process.roles=broker",
            "node.id=2",
            $"listeners=PLAINTEXT://127.0.0.1:{Ports.Take()}",
            $"controller.quorum.bootstrap.servers=127.0.0.1:{_controllerPort}"
        );

    private async Task RestartAsync(ClientStateKind kind, Action? whileStopped = null)
    {
        var bytes = GetBudget(kind).UsedBytes;
        await _node.Stop();
        whileStopped?.Invoke();
        _node.Settings.Remove(Unlimited);
        await _node.Start();
        Connect(_node);
        Polling.Until(() => GetBudget(kind).UsedBytes > bytes / 10 * 9 && _node.Running.Core.Broker!.Logs.RecoveringCount == 0);
    }

    private void Connect(TestNode node)
    {
        _client?.Dispose();
        (_node, _client) = (node, node.Connect());
    }

    private ErrorCode Add(ClientStateKind kind)
    {
        var name = GetName(_next++);
        var (keyType, error) = kind switch
        {
            ClientStateKind.Groups => (0, Commit(name)),
            ClientStateKind.Members => (0, Join(name)),
            ClientStateKind.TransactionalIds => (1, Init(name)),
            ClientStateKind.ShareState => (2, InitializeShare(name)),
            _ => (0, Produce()),
        };
        if (error == ErrorCode.NotCoordinator)
        {
            var request = new FindCoordinatorRequest { KeyType = (sbyte)keyType, CoordinatorKeys = [$"g:{_topicId}:0"] };
            _client.Call<FindCoordinatorResponse>(request, 6);
        }

        return error;
    }

    private ErrorCode Commit(string group)
    {
        var request = new OffsetCommitRequest { GroupId = group, Topics = [new() { Name = "t", Partitions = [new()] }] };
        return _client.Call<OffsetCommitResponse>(request, 8).Topics[0].Partitions[0].ErrorCode;
    }

    private ErrorCode Join(string member)
    {
        var request = new ConsumerGroupHeartbeatRequest
        {
            GroupId = $"g{_next}",
            MemberId = member,
            RebalanceTimeoutMs = 60_000,
            TopicPartitions = [],
            SubscribedTopicNames = ["absent"],
        };
        return _client.Call<ConsumerGroupHeartbeatResponse>(request, 1).ErrorCode;
    }

    private ErrorCode Init(string id) =>
        _client
            .Call<InitProducerIdResponse>(new InitProducerIdRequest { TransactionalId = id, TransactionTimeoutMs = 60_000 }, 4)
            .ErrorCode;

    private ErrorCode InitializeShare(string group)
    {
        var request = new InitializeShareGroupStateRequest
        {
            GroupId = group,
            Topics = [new() { TopicId = _topicId, Partitions = [new()] }],
        };
        return _client.Call<InitializeShareGroupStateResponse>(request, 0).Results[0].Partitions[0].ErrorCode;
    }

    private ErrorCode Produce()
    {
        var options = new BatchOptions
        {
            ProducerId = _next,
            ProducerEpoch = 0,
            BaseSequence = 0,
        };
        var batch = LogFixture.Batch(1, options, timestampMs: DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        var request = new ProduceRequest
        {
            Acks = 1,
            TimeoutMs = 30_000,
            TopicData = [new() { Name = "t" }],
        };
        foreach (var index in Enumerable.Range(0, Partitions))
        {
            request.TopicData[0].PartitionData.Add(new() { Index = index, Records = batch });
        }

        return _client.Call<ProduceResponse>(request, 9).Responses[0].PartitionResponses.Max(partition => partition.ErrorCode);
    }
}
