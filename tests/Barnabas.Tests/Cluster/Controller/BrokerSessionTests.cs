using Barnabas.Base;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Tests broker session expiry, and registrations that reuse a broker ID.</summary>
public sealed class BrokerSessionTests : IDisposable
{
    private readonly QuorumFixture _fixture = new QuorumFixture().Format().Start();
    private readonly OtherBrokers _others;

    public BrokerSessionTests() => _others = new OtherBrokers(_fixture);

    public void Dispose()
    {
        _fixture.Stop();
        _fixture.Dispose();
    }

    [Fact]
    public void Broker_is_fenced_and_loses_leadership_when_its_session_expires()
    {
        _others.Start(2, 3);
        _others.Create("t", [2, 3], [3, 2]);
        _others.Pass(8, alive: 3);
        Assert.False(_others.Find(2)!.IsFenced);
        _others.Pass(3, alive: 3);
        Assert.Equal((true, false), (_others.Find(2)!.IsFenced, _others.Find(3)!.IsFenced));
        Assert.Equal("leader 3 epoch 1 isr 3", _others.Partition("t"));
        Assert.Equal("leader 3 epoch 0 isr 3", _others.Partition("t", 1));

        // A fenced broker is not fenced again.
        var end = _fixture.Image.EndOffset;
        _others.Pass(30, alive: 3);
        Assert.Equal(end, _fixture.Image.EndOffset);
    }

    [Fact]
    public void Brokers_that_expire_together_do_not_take_over_from_each_other()
    {
        _others.Start(2, 3, 4);
        _others.Create("t", [2, 3, 4]);
        _others.Pass(12, alive: 4);
        Assert.Equal("leader 4 epoch 1 isr 4", _others.Partition("t"));
    }

    [Fact]
    public void Paused_controller_processes_pending_heartbeats_before_fencing()
    {
        _others.Start(2, 3);
        _fixture.Host.Advance(60_000);
        Assert.Equal((false, false), (_others.Find(2)!.IsFenced, _others.Find(3)!.IsFenced));
        _others.Beat(3);
        _fixture.Host.Advance(1000);
        Assert.Equal((true, false), (_others.Find(2)!.IsFenced, _others.Find(3)!.IsFenced));
    }

    [Fact]
    public void New_active_controller_gives_every_broker_a_full_session()
    {
        _others.Start(2, 3);
        _others.Pass(8);
        _fixture.Stop();
        _fixture.Start();
        Assert.Equal(ErrorCode.DuplicateBrokerRegistration, _others.Register(_others.Registration(2)));
        _others.Pass(8, alive: 3);
        Assert.False(_others.Find(2)!.IsFenced);
        _others.Pass(3, alive: 3);
        Assert.Equal((true, false), (_others.Find(2)!.IsFenced, _others.Find(3)!.IsFenced));
    }

    [Fact]
    public void Colocated_broker_needs_no_heartbeats_and_no_timer()
    {
        using var alone = new QuorumFixture(log: new MetadataLogConfig { SnapshotAfterMs = 0 }).Format().Start();
        alone.Register();
        alone.Start(); // As after a crash, the metadata still lists the broker as unfenced.
        alone.Register();
        var end = alone.Image.EndOffset;
        Assert.Equal(long.MaxValue, alone.Driver.Loop.NextDueUs);
        alone.Host.Advance(60_000);
        Assert.Equal((false, end), (alone.Image.Brokers.Find(QuorumFixture.NodeId)!.IsFenced, alone.Image.EndOffset));
        alone.Stop();
    }

    [Fact]
    public void Broker_ID_can_be_reused_after_its_session_expires()
    {
        _others.Start(2);
        Assert.Equal(ErrorCode.DuplicateBrokerRegistration, _others.Register(_others.Registration(2)));
        _others.Pass(8);
        Assert.Equal(ErrorCode.DuplicateBrokerRegistration, _others.Register(_others.Registration(2)));
        _others.Pass(1);
        Assert.Equal(ErrorCode.None, _others.Register(_others.Registration(2)));

        // The new incarnation has not sent a heartbeat yet.
        Assert.Equal(ErrorCode.None, _others.Register(_others.Registration(2)));
        _others.Beat(2, beat => beat.WantFence = true);
        Assert.Equal(ErrorCode.DuplicateBrokerRegistration, _others.Register(_others.Registration(2)));
    }

    [Fact]
    public void Broker_can_register_immediately_after_a_clean_shutdown()
    {
        _others.Start(2);
        Assert.True(_others.Beat(2, beat => beat.WantShutDown = true).ShouldShutDown);
        Assert.Equal(ErrorCode.None, _others.Register(_others.Registration(2, isClean: true)));
    }

    [Fact]
    public void ID_of_the_colocated_broker_cannot_be_taken()
    {
        _fixture.Register();
        _others.Pass(60);
        Assert.Equal(ErrorCode.DuplicateBrokerRegistration, _others.Register(_others.Registration(QuorumFixture.NodeId)));
    }

    [Fact]
    public void Repeated_registration_keeps_the_broker_epoch_and_state()
    {
        var request = _others.Registration(2);
        _others.Register(request);
        _others.Beat(2);
        var epoch = _others.EpochOf(2);
        request.Listeners[0].Port = 7777;
        Assert.Equal(ErrorCode.None, _others.Register(request));
        Assert.Equal((epoch, epoch, false, (ushort)7777), (_others.EpochOf(2), _others.Find(2)!.Epoch, _others.Find(2)!.IsFenced, _others.Find(2)!.Endpoints[0].Port));
    }

    [Fact]
    public void Registration_errors_have_the_same_precedence_as_in_Kafka()
    {
        _others.Start(2);
        var request = _others.Registration(2);
        (request.ClusterId, request.IsMigratingZkBroker, request.LogDirs) = ("another", true, []);
        request.Features.RemoveAll(feature => feature.Name == SupportedFeatures.GroupVersion);
        AssertRefused(ErrorCode.InconsistentClusterId);
        request.ClusterId = QuorumFixture.ClusterId;
        AssertRefused(ErrorCode.DuplicateBrokerRegistration);
        request.BrokerId = 3;
        AssertRefused(ErrorCode.BrokerIdNotRegistered);
        request.IsMigratingZkBroker = false;
        AssertRefused(ErrorCode.InvalidRegistration);
        request.LogDirs = [new Uuid(77, 3)];
        AssertRefused(ErrorCode.UnsupportedVersion);
        request.Features.Add(new() { Name = SupportedFeatures.GroupVersion, MinSupportedVersion = 0, MaxSupportedVersion = 1 });
        AssertRefused(ErrorCode.None);

        void AssertRefused(ErrorCode expected) => Assert.Equal(expected, _others.Register(request));
    }

    [Theory]
    [InlineData("metadata.version", 7, 29, ErrorCode.UnsupportedVersion)]
    [InlineData("metadata.version", 7, 30, ErrorCode.None)]
    [InlineData("kraft.version", 0, 0, ErrorCode.UnsupportedVersion)]
    [InlineData("group.version", 0, 0, ErrorCode.UnsupportedVersion)]
    [InlineData("share.version", 1, 2, ErrorCode.UnsupportedVersion)]
    [InlineData("unheard.of", 0, 2, ErrorCode.None)]
    [InlineData("unheard.of", 1, 2, ErrorCode.UnsupportedVersion)]
    public void Registration_requires_support_for_every_finalized_feature_level(string feature, short lowest, short highest, ErrorCode expected)
    {
        var request = _others.Registration(2);
        request.Features.RemoveAll(range => range.Name == feature);
        request.Features.Add(new() { Name = feature, MinSupportedVersion = lowest, MaxSupportedVersion = highest });
        Assert.Equal(expected, _others.Register(request));
    }

    [Fact]
    public void Registration_without_metadata_version_is_rejected()
    {
        var request = _others.Registration(2);
        request.Features.RemoveAll(range => range.Name is "metadata.version" or "group.version");
        Assert.Equal(ErrorCode.InvalidRegistration, _others.Register(request));
    }
}
