using Barnabas.Base;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Raft;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Tests broker session expiry, and registrations that reuse a broker ID.</summary>
public sealed class BrokerSessionTests : IDisposable
{
    private readonly QuorumFixture _fixture = new QuorumFixture().Format().Start();
    private readonly SimulatedBrokers _brokers;

    public BrokerSessionTests() => _brokers = new SimulatedBrokers(_fixture);

    public void Dispose()
    {
        _fixture.Stop();
        _fixture.Dispose();
    }

    [Fact]
    public void Broker_is_fenced_and_loses_leadership_when_its_session_expires()
    {
        _brokers.Start(2, 3);
        _brokers.Create("t", [2, 3], [3, 2]);
        _brokers.AdvanceSeconds(8, alive: 3);
        Assert.False(_brokers.Find(2)!.IsFenced);
        _brokers.AdvanceSeconds(3, alive: 3);
        Assert.Equal((true, false), (_brokers.Find(2)!.IsFenced, _brokers.Find(3)!.IsFenced));
        Assert.Equal("leader 3 epoch 1 isr 3", _brokers.DescribePartition("t"));
        Assert.Equal("leader 3 epoch 0 isr 3", _brokers.DescribePartition("t", 1));

        // A fenced broker is not fenced again.
        var end = _fixture.Image.EndOffset;
        _brokers.AdvanceSeconds(30, alive: 3);
        Assert.Equal(end, _fixture.Image.EndOffset);
    }

    [Fact]
    public void Brokers_that_expire_together_do_not_take_over_from_each_other()
    {
        _brokers.Start(2, 3, 4);
        _brokers.Create("t", [2, 3, 4]);
        _brokers.AdvanceSeconds(12, alive: 4);
        Assert.Equal("leader 4 epoch 1 isr 4", _brokers.DescribePartition("t"));
    }

    [Fact]
    public void Paused_controller_processes_pending_heartbeats_before_fencing()
    {
        _brokers.Start(2, 3);
        _fixture.Host.Advance(60_000);
        Assert.Equal((false, false), (_brokers.Find(2)!.IsFenced, _brokers.Find(3)!.IsFenced));
        _brokers.SendHeartbeat(3);
        _fixture.Host.Advance(1000);
        Assert.Equal((true, false), (_brokers.Find(2)!.IsFenced, _brokers.Find(3)!.IsFenced));
    }

    [Fact]
    public void New_active_controller_gives_every_broker_a_full_session()
    {
        _brokers.Start(2, 3);
        _brokers.AdvanceSeconds(8);
        _fixture.Stop();
        _fixture.Start();
        Assert.Equal(ErrorCode.DuplicateBrokerRegistration, _brokers.Register(_brokers.CreateRegistration(2)));
        _brokers.AdvanceSeconds(8, alive: 3);
        Assert.False(_brokers.Find(2)!.IsFenced);
        _brokers.AdvanceSeconds(3, alive: 3);
        Assert.Equal((true, false), (_brokers.Find(2)!.IsFenced, _brokers.Find(3)!.IsFenced));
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
        _brokers.Start(2);
        Assert.Equal(ErrorCode.DuplicateBrokerRegistration, _brokers.Register(_brokers.CreateRegistration(2)));
        _brokers.AdvanceSeconds(8);
        Assert.Equal(ErrorCode.DuplicateBrokerRegistration, _brokers.Register(_brokers.CreateRegistration(2)));
        _brokers.AdvanceSeconds(1);
        Assert.Equal(ErrorCode.None, _brokers.Register(_brokers.CreateRegistration(2)));

        // The new incarnation has not sent a heartbeat yet.
        Assert.Equal(ErrorCode.None, _brokers.Register(_brokers.CreateRegistration(2)));
        _brokers.SendHeartbeat(2, heartbeat => heartbeat.WantFence = true);
        Assert.Equal(ErrorCode.DuplicateBrokerRegistration, _brokers.Register(_brokers.CreateRegistration(2)));
    }

    [Fact]
    public void Broker_can_register_immediately_after_a_clean_shutdown()
    {
        _brokers.Start(2);
        Assert.True(_brokers.SendHeartbeat(2, heartbeat => heartbeat.WantShutDown = true).ShouldShutDown);
        Assert.Equal(ErrorCode.None, _brokers.Register(_brokers.CreateRegistration(2, isClean: true)));
    }

    [Fact]
    public void ID_of_the_colocated_broker_cannot_be_taken()
    {
        _fixture.Register();
        _brokers.AdvanceSeconds(60);
        Assert.Equal(ErrorCode.DuplicateBrokerRegistration, _brokers.Register(_brokers.CreateRegistration(QuorumFixture.NodeId)));
    }

    [Fact]
    public void Repeated_registration_keeps_the_broker_epoch_and_state()
    {
        var request = _brokers.CreateRegistration(2);
        _brokers.Register(request);
        _brokers.SendHeartbeat(2);
        var epoch = _brokers.GetEpoch(2);
        request.Listeners[0].Port = 7777;
        Assert.Equal(ErrorCode.None, _brokers.Register(request));
        Assert.Equal(
            (epoch, epoch, false, (ushort)7777),
            (_brokers.GetEpoch(2), _brokers.Find(2)!.Epoch, _brokers.Find(2)!.IsFenced, _brokers.Find(2)!.Endpoints[0].Port)
        );
    }

    [Fact]
    public void Registration_errors_have_the_same_precedence_as_in_Kafka()
    {
        _brokers.Start(2);
        var request = _brokers.CreateRegistration(2);
        (request.ClusterId, request.IsMigratingZkBroker, request.LogDirs) = ("another", true, []);
        request.Features.RemoveAll(feature => feature.Name == SupportedFeatures.GroupVersion);
        AssertRegistrationError(ErrorCode.InconsistentClusterId);
        request.ClusterId = QuorumFixture.ClusterId;
        AssertRegistrationError(ErrorCode.DuplicateBrokerRegistration);
        request.BrokerId = 3;
        AssertRegistrationError(ErrorCode.BrokerIdNotRegistered);
        request.IsMigratingZkBroker = false;
        AssertRegistrationError(ErrorCode.InvalidRegistration);
        request.LogDirs = [new Uuid(77, 3)];
        AssertRegistrationError(ErrorCode.UnsupportedVersion);
        request.Features.Add(
            new()
            {
                Name = SupportedFeatures.GroupVersion,
                MinSupportedVersion = 0,
                MaxSupportedVersion = 1,
            }
        );
        AssertRegistrationError(ErrorCode.None);

        void AssertRegistrationError(ErrorCode expected) => Assert.Equal(expected, _brokers.Register(request));
    }

    [Theory]
    [InlineData("metadata.version", 7, 29, ErrorCode.UnsupportedVersion)]
    [InlineData("metadata.version", 7, 30, ErrorCode.None)]
    [InlineData("kraft.version", 0, 0, ErrorCode.UnsupportedVersion)]
    [InlineData("group.version", 0, 0, ErrorCode.UnsupportedVersion)]
    [InlineData("share.version", 2, 2, ErrorCode.UnsupportedVersion)]
    [InlineData("unheard.of", 0, 2, ErrorCode.None)]
    [InlineData("unheard.of", 1, 2, ErrorCode.UnsupportedVersion)]
    public void Registration_requires_support_for_every_finalized_feature_level(
        string feature,
        short lowest,
        short highest,
        ErrorCode expected
    )
    {
        var request = _brokers.CreateRegistration(2);
        request.Features.RemoveAll(range => range.Name == feature);
        request.Features.Add(
            new()
            {
                Name = feature,
                MinSupportedVersion = lowest,
                MaxSupportedVersion = highest,
            }
        );
        Assert.Equal(expected, _brokers.Register(request));
    }

    [Fact]
    public void Registration_without_metadata_version_is_rejected()
    {
        var request = _brokers.CreateRegistration(2);
        request.Features.RemoveAll(range => range.Name is "metadata.version" or "group.version");
        Assert.Equal(ErrorCode.InvalidRegistration, _brokers.Register(request));
    }
}
