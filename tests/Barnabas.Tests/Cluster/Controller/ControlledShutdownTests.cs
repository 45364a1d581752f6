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
    public void A_broker_that_leads_goes_when_every_other_one_knows_who_leads_now()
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
    public void A_broker_that_leaves_does_not_wait_until_others_know_what_happened_since()
    {
        _others.Start(2, 3);
        _others.Create("t", [2, 3]);
        AskToGo(2);
        _others.Beat(3);
        _others.Create("u", [3]);
        Assert.Equal((true, true), AskToGo(2));
    }

    [Fact]
    public void A_broker_that_leaves_does_not_come_back_by_a_beat()
    {
        _others.Start(2, 3);
        _others.Create("t", [2, 3]);
        AskToGo(2);
        _others.Beat(2);
        Assert.True(_others.Find(2)!.IsInControlledShutdown);
        Assert.Equal("leader 3 epoch 1 isr 3", _others.Partition("t"));
    }

    [Fact]
    public void A_controller_that_takes_over_waits_until_all_know_what_it_knows()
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
    public void A_broker_that_leads_nothing_goes_at_once()
    {
        _others.Start(2, 3);
        _others.Create("t", [3, 2]);
        Assert.Equal((true, true), AskToGo(2));
        Assert.Equal("leader 3 epoch 0 isr 3", _others.Partition("t"));
    }

    [Fact]
    public void The_last_broker_goes_at_once()
    {
        _others.Start(2, 3);
        _others.Create("t", [2, 3]);
        _others.Beat(3, beat => beat.WantFence = true);
        Assert.Equal((true, true), AskToGo(2));
        Assert.Equal("leader -1 epoch 1 isr ", _others.Partition("t"));
    }

    [Fact]
    public void The_broker_of_the_controllers_own_node_waits_for_the_others_and_they_not_for_it()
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
