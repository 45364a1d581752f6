using Barnabas.Base;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Membership;
using Barnabas.Cluster.Controller.Brokers;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Tests how heartbeats change the state of a broker.</summary>
public sealed class BrokerHeartbeatTests : IDisposable
{
    private static readonly Uuid A = QuorumFixture.DirectoryId;
    private static readonly Uuid B = new(0x4321, 0x8765);
    private readonly QuorumFixture _fixture = new QuorumFixture().Format().Start();

    private BrokerImage Broker => _fixture.Image.Brokers.Find(QuorumFixture.NodeId)!;

    public void Dispose()
    {
        _fixture.Stop();
        _fixture.Dispose();
    }

    [Fact]
    public void Broker_is_unfenced_only_when_caught_up_and_not_requesting_fencing()
    {
        var epoch = Register();
        AssertResponse(_fixture.SendHeartbeat(epoch, heartbeat => heartbeat.WantFence = true), isCaughtUp: true, isFenced: true);
        AssertResponse(
            _fixture.SendHeartbeat(epoch, heartbeat => heartbeat.CurrentMetadataOffset = epoch - 1),
            isCaughtUp: false,
            isFenced: true
        );
        Assert.True(Broker.IsFenced);
        AssertResponse(_fixture.SendHeartbeat(epoch), isCaughtUp: true, isFenced: false);
        Assert.False(Broker.IsFenced);
        AssertResponse(_fixture.SendHeartbeat(epoch, heartbeat => heartbeat.WantFence = true), isCaughtUp: true, isFenced: true);
        Assert.True(Broker.IsFenced);
    }

    [Fact]
    public void Broker_is_not_unfenced_until_it_has_replayed_the_loss_of_its_partitions()
    {
        var epoch = _fixture.Register();
        _fixture.Create("t");
        _fixture.Change((stateMachine, decision) => BrokerHeartbeats.FenceDead(stateMachine, QuorumFixture.NodeId, epoch, decision));
        AssertResponse(_fixture.SendHeartbeat(epoch, heartbeat => heartbeat.CurrentMetadataOffset--), isCaughtUp: true, isFenced: true);
        AssertResponse(_fixture.SendHeartbeat(epoch), isCaughtUp: true, isFenced: false);
    }

    [Fact]
    public void Heartbeat_without_changes_writes_no_records()
    {
        var epoch = _fixture.Register();
        var end = _fixture.Image.EndOffset;
        AssertResponse(_fixture.SendHeartbeat(epoch), isCaughtUp: true, isFenced: false);
        Assert.Equal(end, _fixture.Image.EndOffset);
    }

    [Fact]
    public void Directory_report_does_not_unfence_a_starting_or_stopping_broker()
    {
        var lifecycle = new BrokerLifecycle(QuorumFixture.NodeId, ControllerChannel.Local(_fixture.Driver), _fixture.Driver);
        var request = _fixture.CreateRegistration();
        request.LogDirs = [A, B, new Uuid(7, 7)];
        lifecycle.Register(request, remainingMs: 0, (_, _) => { });
        _fixture.Host.Pump();
        lifecycle.ReportOffline(B);
        _fixture.Host.Pump();
        Assert.Equal((true, 2), (Broker.IsFenced, Broker.Directories.Length));

        lifecycle.Unfence((_, _) => { });
        _fixture.Host.Pump();
        Assert.False(Broker.IsFenced);

        lifecycle.ShutDown((_, response) => Assert.True(response!.ShouldShutDown));
        lifecycle.ReportOffline(A);
        lifecycle.ReportCordoned([new Uuid(7, 7)]);
        _fixture.Host.Pump();
        Assert.Equal(
            (true, new Uuid(7, 7), new Uuid(7, 7)),
            (Broker.IsFenced, Broker.Directories.Single(), Broker.CordonedDirectories.Single())
        );
    }

    [Fact]
    public void Directory_failure_before_registration_is_reported_when_unfencing()
    {
        var lifecycle = new BrokerLifecycle(QuorumFixture.NodeId, ControllerChannel.Local(_fixture.Driver), _fixture.Driver);
        var request = _fixture.CreateRegistration();
        request.LogDirs = [A, B];
        lifecycle.ReportOffline(B);
        lifecycle.Register(request, remainingMs: 0, (_, _) => { });
        _fixture.Host.Pump();
        lifecycle.Unfence((_, _) => { });
        _fixture.Host.Pump();
        Assert.Equal((false, A), (Broker.IsFenced, Broker.Directories.Single()));
    }

    [Fact]
    public void Broker_detects_that_its_session_expired()
    {
        var lifecycle = new BrokerLifecycle(
            QuorumFixture.NodeId,
            ControllerChannel.Local(_fixture.Driver),
            _fixture.Driver,
            intervalMs: 2000,
            isSingleNode: false,
            sessionTimeoutMs: 9000
        );
        lifecycle.Register(_fixture.CreateRegistration(), remainingMs: 0, (_, _) => { });
        _fixture.Host.Pump();
        Assert.False(lifecycle.HasValidSession);
        lifecycle.Unfence((_, _) => { });
        _fixture.Host.Pump();
        Assert.True(lifecycle.HasValidSession);

        // The process hangs, and then resumes.
        _fixture.Host.Advance(8999, pumps: false);
        Assert.True(lifecycle.HasValidSession);
        _fixture.Host.Advance(1, pumps: false);
        Assert.False(lifecycle.HasValidSession);
        _fixture.Host.Pump();
        Assert.True(lifecycle.HasValidSession);
    }

    private long Register() => _fixture.Send<BrokerRegistrationResponse>(_fixture.CreateRegistration()).BrokerEpoch;

    private static void AssertResponse(BrokerHeartbeatResponse response, bool isCaughtUp, bool isFenced) =>
        Assert.Equal(
            (ErrorCode.None, isCaughtUp, isFenced, false),
            (response.ErrorCode, response.IsCaughtUp, response.IsFenced, response.ShouldShutDown)
        );
}
