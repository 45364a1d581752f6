namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Tests controlled shutdown: leadership moves, and the other brokers learn of it, before the broker exits.</summary>
public sealed class ControlledShutdownTests : IDisposable
{
    private readonly QuorumFixture _fixture = new QuorumFixture().Format().Start();
    private readonly OtherBrokers _others;

    public ControlledShutdownTests() => _others = new OtherBrokers(_fixture);

    public void Dispose()
    {
        _fixture.Stop();
        _fixture.Dispose();
    }

    [Fact]
    public void Leader_may_shut_down_once_all_brokers_know_the_new_leaders()
    {
        _others.Start(2, 3, 4);
        _others.Create("t", [2, 3], [3, 2]);
        Assert.Equal((false, false), AskToGo(2));
        Assert.Equal((true, false), (_others.Find(2)!.IsInControlledShutdown, _others.Find(2)!.IsFenced));
        Assert.Equal("leader 3 epoch 1 isr 3", _others.Partition("t"));
        Assert.Equal("leader 3 epoch 0 isr 3", _others.Partition("t", 1));

        var end = _fixture.Image.EndOffset;
        Assert.Equal((false, false), AskToGo(2));
        _others.Beat(3);
        Assert.Equal((false, false), AskToGo(2));
        _others.Beat(4, beat => beat.CurrentMetadataOffset = end - 2);
        Assert.Equal((false, false), AskToGo(2));
        Assert.Equal(end, _fixture.Image.EndOffset);
        _others.Beat(4);
        Assert.Equal((true, true), AskToGo(2));
        Assert.True(_others.Find(2)!.IsFenced);
    }

    [Fact]
    public void Shutdown_does_not_wait_for_later_metadata_changes()
    {
        _others.Start(2, 3);
        _others.Create("t", [2, 3]);
        AskToGo(2);
        _others.Beat(3);
        _others.Create("u", [3]);
        Assert.Equal((true, true), AskToGo(2));
    }

    [Fact]
    public void Heartbeat_does_not_cancel_a_controlled_shutdown()
    {
        _others.Start(2, 3);
        _others.Create("t", [2, 3]);
        AskToGo(2);
        _others.Beat(2);
        Assert.True(_others.Find(2)!.IsInControlledShutdown);
        Assert.Equal("leader 3 epoch 1 isr 3", _others.Partition("t"));
    }

    [Fact]
    public void New_controller_delays_shutdown_until_brokers_have_its_metadata()
    {
        _others.Start(2, 3);
        _others.Create("t", [2, 3]);
        AskToGo(2);
        _others.Beat(3);
        _fixture.Stop();
        _fixture.Start();
        Assert.Equal((false, false), AskToGo(2));
        _others.Beat(3);
        Assert.Equal((true, true), AskToGo(2));
    }

    [Fact]
    public void Broker_without_leaderships_shuts_down_immediately()
    {
        _others.Start(2, 3);
        _others.Create("t", [3, 2]);
        Assert.Equal((true, true), AskToGo(2));
        Assert.Equal("leader 3 epoch 0 isr 3", _others.Partition("t"));
    }

    [Fact]
    public void Last_broker_shuts_down_immediately()
    {
        _others.Start(2, 3);
        _others.Create("t", [2, 3]);
        _others.Beat(3, beat => beat.WantFence = true);
        Assert.Equal((true, true), AskToGo(2));
        Assert.Equal("leader -1 epoch 1 isr ", _others.Partition("t"));
    }

    [Fact]
    public void Colocated_broker_waits_for_others_but_does_not_delay_them()
    {
        var epoch = _fixture.Register();
        _others.Start(2);
        _others.Create("t", [1, 2]);
        Assert.False(_fixture.Beat(epoch, beat => beat.WantShutDown = true).ShouldShutDown);
        _others.Beat(2);
        Assert.True(_fixture.Beat(epoch, beat => beat.WantShutDown = true).ShouldShutDown);

        _fixture.Stop();
        _fixture.Start();
        _fixture.Register();
        _others.Create("u", [2, 1]);
        Assert.Equal((false, false), AskToGo(2));
        Assert.Equal((true, true), AskToGo(2));
    }

    private (bool IsFenced, bool ShouldShutDown) AskToGo(int id)
    {
        var answer = _others.Beat(id, beat => beat.WantShutDown = true);
        return (answer.IsFenced, answer.ShouldShutDown);
    }
}
