using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Tests the placement of new replicas on brokers.</summary>
public sealed class ReplicaPlacementSpreadTests : IDisposable
{
    private readonly QuorumFixture _fixture = new QuorumFixture().Format().Start();
    private readonly SimulatedBrokers _brokers;

    public ReplicaPlacementSpreadTests() => _brokers = new SimulatedBrokers(_fixture);

    public void Dispose()
    {
        _fixture.Stop();
        _fixture.Dispose();
    }

    [Theory]
    [InlineData(12, 3, "A", "A", "B", "B", "C", "C")]
    [InlineData(12, 2, "A", "A", "B", "B", null, null)]
    [InlineData(18, 4, "A", "A", "A", "B", "B", "B")]
    [InlineData(30, 3, null, null, null, null, null)]
    [InlineData(10, 3, "A", "A", "A", "A", "B")]
    public void Replicas_are_spread_across_racks_and_evenly_across_brokers(int partitions, short replicationFactor, params string?[] racks)
    {
        var rackOf = racks.Select((rack, i) => (Id: i + 1, Rack: rack)).ToDictionary(b => b.Id, b => b.Rack ?? "-");
        for (var i = 0; i < racks.Length; i++)
        {
            Start(i + 1, racks[i]);
        }

        var placed = Create(partitions, replicationFactor);
        Assert.All(placed, replicas => Assert.Equal(replicationFactor, replicas.Distinct().Count()));
        var expectedRacks = Math.Min(replicationFactor, rackOf.Values.Distinct().Count());
        Assert.All(placed, replicas => Assert.Equal(expectedRacks, replicas.Select(id => rackOf[id]).Distinct().Count()));
        AssertEven(placed.Select(replicas => replicas[0]), racks.Length);
        if (rackOf.Values.GroupBy(rack => rack).Select(rack => rack.Count()).Distinct().Count() == 1)
        {
            AssertEven(placed.SelectMany(replicas => replicas), racks.Length, difference: 2);
        }
    }

    [Fact]
    public void Followers_of_one_leader_are_spread_across_all_other_brokers()
    {
        for (var id = 1; id <= 4; id++)
        {
            Start(id, null);
        }

        var followers = Create(24, 2).Where(replicas => replicas[0] == 1).Select(replicas => replicas[1]);
        AssertEven(followers, 3);
    }

    [Fact]
    public void Fenced_broker_gets_follower_replicas_when_its_rack_is_needed()
    {
        Start(1, "A");
        Start(2, "A");
        Assert.Equal(ErrorCode.None, _brokers.Register(Registration(3, "B")));
        Assert.All(Create(6, 2), replicas => Assert.Equal(3, replicas[1]));
        _brokers.AdvanceSeconds(12, alive: 1);
        Assert.All(Create(6, 2), replicas => Assert.Equal([1, 3], replicas));
    }

    [Fact]
    public void Fenced_broker_gets_replicas_only_when_too_few_brokers_are_active()
    {
        Start(1, null);
        Start(2, null);
        Start(3, null);
        Assert.Equal(ErrorCode.None, _brokers.Register(Registration(4, null)));
        Assert.All(Create(12, 3), replicas => Assert.DoesNotContain(4, replicas));
        Assert.All(Create(12, 4), replicas => Assert.Equal(4, replicas[3]));
    }

    private static void AssertEven(IEnumerable<int> brokers, int count, int difference = 1)
    {
        var shares = brokers.GroupBy(id => id).Select(broker => broker.Count()).ToList();
        Assert.Equal(count, shares.Count);
        Assert.InRange(shares.Max() - shares.Min(), 0, difference);
    }

    private void Start(int id, string? rack)
    {
        Assert.Equal(ErrorCode.None, _brokers.Register(Registration(id, rack)));
        _brokers.SendHeartbeat(id);
    }

    private BrokerRegistrationRequest Registration(int id, string? rack)
    {
        var request = _brokers.CreateRegistration(id);
        request.Rack = rack;
        return request;
    }

    private List<List<int>> Create(int partitions, short replicationFactor)
    {
        var name = $"t{_fixture.Image.Topics.All.Count()}";
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = name,
            NumPartitions = partitions,
            ReplicationFactor = replicationFactor,
        };
        Assert.Equal(ErrorCode.None, _fixture.Send<CreateTopicsResponse>(new CreateTopicsRequest { Topics = [topic] }).Topics[0].ErrorCode);
        return [.. _fixture.Image.Topics.Find(name)!.Partitions.Select(partition => partition.Replicas.ToList())];
    }
}
