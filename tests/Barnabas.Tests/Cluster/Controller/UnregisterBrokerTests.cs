using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Controller;

public sealed class UnregisterBrokerTests
{
    [Fact]
    public void Unregistered_broker_is_removed_and_loses_leadership()
    {
        using var fixture = new QuorumFixture().Format().Start();
        fixture.Register();
        fixture.Create("t", partitions: 2);
        Assert.Equal(QuorumFixture.NodeId, fixture.Image.Topics.Find("t")!.Partitions[1].Leader);

        Assert.Equal(ErrorCode.None, Unregister(fixture, QuorumFixture.NodeId).ErrorCode);
        Assert.Null(fixture.Image.Brokers.Find(QuorumFixture.NodeId));
        Assert.All(fixture.Image.Topics.Find("t")!.Partitions, partition => Assert.Equal(-1, partition.Leader));
        fixture.Stop();
    }

    [Fact]
    public void Unregistering_an_unknown_broker_fails()
    {
        using var fixture = new QuorumFixture().Format().Start();
        var response = Unregister(fixture, 77);
        Assert.Equal(ErrorCode.BrokerIdNotRegistered, response.ErrorCode);
        Assert.Equal("There is no broker 77. Check the ID.", response.ErrorMessage);
        fixture.Stop();
    }

    private static UnregisterBrokerResponse Unregister(QuorumFixture fixture, int id) =>
        fixture.Send<UnregisterBrokerResponse>(new UnregisterBrokerRequest { BrokerId = id });
}
