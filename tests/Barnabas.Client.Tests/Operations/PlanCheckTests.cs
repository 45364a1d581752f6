using Barnabas.Base;
using Barnabas.Client.Administering;
using Barnabas.Operations.ClusterMembership;
using Barnabas.Operations.Reassigning;

namespace Barnabas.Client.Tests.Operations;

/// <summary>Tests the checks of plans on cluster states that are hard to create with real brokers.</summary>
public sealed class PlanCheckTests
{
    private const long GiB = 1L << 30;
    private static readonly TopicPartition Orders = new("orders", 0);

    private readonly List<BrokerInfo> _brokers = [.. Enumerable.Range(1, 3).Select(id => new BrokerInfo(id, "host", 9092, null, false))];
    private readonly List<Reassignment> _running = [];
    private readonly List<LogDirInfo> _dirs =
    [
        .. Enumerable
            .Range(1, 3)
            .Select(id => new LogDirInfo(
                id,
                "/data",
                100 * GiB,
                50 * GiB,
                false,
                id < 3 ? [new ReplicaInfo(Orders, 10 * GiB, 0, false)] : []
            )),
    ];

    private PartitionInfo _partition = new(0, 1, 0, [1, 2], [1, 2], []);

    private MovePlanner Planner => new(CreateSnapshot());

    [Fact]
    public void Healthy_cluster_has_no_problem()
    {
        Assert.Empty(Assign(1, 3).Problems);
        Assert.Equal([1, 3], Assert.Single(Planner.Drain([2]).Moves).To);
        Assert.Equal(10 * GiB, Assert.Single(Planner.Reassign([Orders], null, 3).Moves).BytesToCopy);
    }

    [Fact]
    public void Down_broker_blocks_every_plan_that_needs_it_but_not_its_own_drain()
    {
        _brokers[1] = _brokers[1] with { IsFenced = true };
        Assert.All([Planner.Rebalance(false), Planner.Drain([1]), Planner.Reassign([Orders], null, 3), Assign(2, 3)], plan =>
            AssertProblem("broker 2 is down", plan)
        );
        AssertProblem("broker 2 is down", Planner.Reassign([Orders], null, factor: 2));
        Assert.Empty(Planner.Drain([2]).Problems);
        Assert.Empty(Assign(1, 3).Problems);
    }

    [Fact]
    public void Unknown_broker_partition_or_directory_is_rejected()
    {
        AssertProblem("no broker 7; it has 1, 2, 3", Assign(1, 7));
        AssertProblem("no partition orders-9", Planner.Assign([new(new("orders", 9), [1], new Dictionary<int, string>())]));
        AssertProblem("no log directory /other", Planner.Assign([new(Orders, [1, 2], new Dictionary<int, string> { [1] = "/other" })]));
    }

    [Fact]
    public void Target_without_space_is_rejected()
    {
        _dirs[2] = _dirs[2] with { UsableBytes = 11 * GiB };
        AssertProblem("broker 3 would receive 10 GiB, but has space for 9 GiB", Planner.Drain([2]));
    }

    [Fact]
    public void Cordoned_target_is_rejected()
    {
        _dirs[2] = _dirs[2] with { IsCordoned = true };
        AssertProblem("broker 3 accepts no replicas", Assign(1, 3));
        AssertProblem("can use only 1 (cordoned or without a working log directory: 3)", Planner.Drain([2]));
    }

    [Fact]
    public void Too_few_brokers_for_the_replication_factor_are_rejected() =>
        AssertProblem("replication factor 2 of orders needs 2 brokers", Planner.Drain([1, 2]));

    [Fact]
    public void Offline_partition_is_not_moved()
    {
        _partition = _partition with { Leader = null };
        AssertProblem("no leader to copy orders-0", Planner.Drain([2]));
    }

    [Fact]
    public void Broker_without_a_rack_is_rejected_unless_racks_are_ignored()
    {
        _brokers[0] = _brokers[0] with { Rack = "a" };
        AssertProblem("broker 2 has no rack", Planner.Rebalance(false));
        Assert.Empty(new MovePlanner(CreateSnapshot(), ignoresRacks: true).Rebalance(false).Problems);
    }

    [Fact]
    public void Running_move_blocks_other_plans_and_is_continued_by_its_own()
    {
        _partition = _partition with { Replicas = [1, 3, 2] };
        _running.Add(new(Orders, [1, 3, 2], [3], [2]));
        Assert.All([Planner.Rebalance(false), Planner.Drain([1]), Assign(2, 3)], plan => AssertProblem("another reassignment", plan));
        Assert.All([Planner.Drain([2]), Assign(1, 3)], plan => Assert.True(plan is { Problems: [], Moves: [{ IsRunning: true }] }));
    }

    [Theory]
    [InlineData("++-", 3, null)]
    [InlineData("+++", 3, null)]
    [InlineData("++", 2, null)]
    [InlineData("+-+", 3, "would lose its majority")]
    [InlineData("++--+", 5, "would lose its majority")]
    [InlineData("+", 1, "no voter")]
    public void Voter_is_removed_only_if_a_majority_remains(string voters, int removed, string? problem)
    {
        var found = QuorumChecks.CheckRemoval(CreateQuorum(voters), [removed]);
        Assert.True(problem is null ? found is null : found?.Contains(problem, StringComparison.Ordinal), found);
    }

    private static QuorumInfo CreateQuorum(string voters) =>
        new(
            1,
            1,
            0,
            [
                .. voters.Select(
                    (state, i) =>
                        new QuorumNode(i + 1, new Uuid(1, (ulong)i), 0, DateTimeOffset.UnixEpoch.AddMinutes(state == '+' ? 1 : 0), null)
                ),
            ],
            []
        );

    private static void AssertProblem(string expected, MovePlan plan) => Assert.Contains(expected, Assert.Single(plan.Problems));

    private ClusterSnapshot CreateSnapshot() =>
        new(new ClusterInfo("id", 1, _brokers), [new("orders", default, false, [_partition])], _dirs, _running);

    private MovePlan Assign(params int[] replicas) => Planner.Assign([new(Orders, replicas, new Dictionary<int, string>())]);
}
