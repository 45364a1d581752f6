namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Tests controlled shutdown: leadership moves, and the other brokers learn of it, before the broker exits.</summary>
public sealed class ControlledShutdownTests : IDisposable
{
    private readonly QuorumFixture _fixture = new QuorumFixture().Format().Start();
    private readonly SimulatedBrokers _brokers;

    public ControlledShutdownTests() => _brokers = new SimulatedBrokers(_fixture);

    public void Dispose()
    {
        _fixture.Stop();
        _fixture.Dispose();
    }

    [Fact]
    public void Leader_may_shut_down_once_all_brokers_know_the_new_leaders()
    {
        _brokers.Start(2, 3, 4);
        _brokers.Create("t", [2, 3], [3, 2]);
        Assert.Equal((false, false), RequestShutdown(2));
        Assert.Equal((true, false), (_brokers.Find(2)!.IsInControlledShutdown, _brokers.Find(2)!.IsFenced));
        Assert.Equal("leader 3 epoch 1 isr 3", _brokers.DescribePartition("t"));
        Assert.Equal("leader 3 epoch 0 isr 3", _brokers.DescribePartition("t", 1));

        var end = _fixture.Image.EndOffset;
        Assert.Equal((false, false), RequestShutdown(2));
        _brokers.SendHeartbeat(3);
        Assert.Equal((false, false), RequestShutdown(2));
        _brokers.SendHeartbeat(4, heartbeat => heartbeat.CurrentMetadataOffset = end - 2);
        Assert.Equal((false, false), RequestShutdown(2));
        Assert.Equal(end, _fixture.Image.EndOffset);
        _brokers.SendHeartbeat(4);
        Assert.Equal((true, true), RequestShutdown(2));
        Assert.True(_brokers.Find(2)!.IsFenced);
    }

    [Fact]
    public void Shutdown_does_not_wait_for_later_metadata_changes()
    {
        _brokers.Start(2, 3);
        _brokers.Create("t", [2, 3]);
        RequestShutdown(2);
        _brokers.SendHeartbeat(3);
        _brokers.Create("u", [3]);
        Assert.Equal((true, true), RequestShutdown(2));
    }

    [Fact]
    public void Heartbeat_does_not_cancel_a_controlled_shutdown()
    {
        _brokers.Start(2, 3);
        _brokers.Create("t", [2, 3]);
        RequestShutdown(2);
        _brokers.SendHeartbeat(2);
        Assert.True(_brokers.Find(2)!.IsInControlledShutdown);
        Assert.Equal("leader 3 epoch 1 isr 3", _brokers.DescribePartition("t"));
    }

    [Fact]
    public void New_controller_delays_shutdown_until_brokers_have_its_metadata()
    {
        _brokers.Start(2, 3);
        _brokers.Create("t", [2, 3]);
        RequestShutdown(2);
        _brokers.SendHeartbeat(3);
        _fixture.Stop();
        _fixture.Start();
        Assert.Equal((false, false), RequestShutdown(2));
        _brokers.SendHeartbeat(3);
        Assert.Equal((true, true), RequestShutdown(2));
    }

    [Fact]
    public void Broker_without_leaderships_shuts_down_immediately()
    {
        _brokers.Start(2, 3);
        _brokers.Create("t", [3, 2]);
        Assert.Equal((true, true), RequestShutdown(2));
        Assert.Equal("leader 3 epoch 0 isr 3", _brokers.DescribePartition("t"));
    }

    [Fact]
    public void Last_broker_shuts_down_immediately()
    {
        _brokers.Start(2, 3);
        _brokers.Create("t", [2, 3]);
        _brokers.SendHeartbeat(3, heartbeat => heartbeat.WantFence = true);
        Assert.Equal((true, true), RequestShutdown(2));
        Assert.Equal("leader -1 epoch 1 isr ", _brokers.DescribePartition("t"));
    }

    [Fact]
    public void Colocated_broker_waits_for_others_but_does_not_delay_them()
    {
        var epoch = _fixture.Register();
        _brokers.Start(2);
        _brokers.Create("t", [1, 2]);
        Assert.False(_fixture.SendHeartbeat(epoch, heartbeat => heartbeat.WantShutDown = true).ShouldShutDown);
        _brokers.SendHeartbeat(2);
        Assert.True(_fixture.SendHeartbeat(epoch, heartbeat => heartbeat.WantShutDown = true).ShouldShutDown);

        _fixture.Stop();
        _fixture.Start();
        _fixture.Register();
        _brokers.Create("u", [2, 1]);
        Assert.Equal((false, false), RequestShutdown(2));
        Assert.Equal((true, true), RequestShutdown(2));
    }

    private (bool IsFenced, bool ShouldShutDown) RequestShutdown(int id)
    {
        var response = _brokers.SendHeartbeat(id, heartbeat => heartbeat.WantShutDown = true);
        return (response.IsFenced, response.ShouldShutDown);
    }
}
