using Barnabas.Base;
using Barnabas.Cluster.Controller.Brokers;
using Barnabas.Cluster.Controller.Partitions;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Brokers 2, 3 and 4 have a partition that 4 leads. A log is written as the epoch of each record.</summary>
public sealed class SyncedElectionTests : IDisposable
{
    private const int None = PartitionImage.NoLeader;
    private readonly QuorumFixture _fixture = new QuorumFixture().Format();
    private readonly SimulatedBrokers _brokers;

    public SyncedElectionTests()
    {
        _brokers = new SimulatedBrokers(_fixture.Start());
        foreach (var id in (int[])[2, 3, 4])
        {
            Register(id);
            _brokers.SendHeartbeat(id);
        }

        _brokers.Create("t", [4, 2, 3]);
    }

    private TopicImage Topic => _fixture.Image.Topics.Find("t")!;

    private PartitionImage Partition => Topic.Partitions[0];

    public void Dispose() => _fixture.Dispose();

    [Theory]
    [InlineData("00", 0, "000", 0, 3), InlineData("000", 0, "01", 0, 3), InlineData("00", 2, "00", 2, 2)]
    [InlineData("000", 3, "01", 0, 2), InlineData("00", 2, "01", 1, 2), InlineData("00", 2, "01", 2, None)]
    public void Latest_of_two_synced_logs_wins_unless_it_lacks_a_committed_record(
        string second,
        long secondCommitted,
        string third,
        long thirdCommitted,
        int leader
    )
    {
        CrashAll();
        Return(2, second, secondCommitted);
        Return(3, third, thirdCommitted);
        _brokers.AdvanceSeconds(29, 2, 3);
        Assert.Equal(None, Partition.Leader);
        _brokers.AdvanceSeconds(1, 2, 3);
        Assert.Equal(leader, Partition.Leader);
    }

    [Theory, InlineData(2, true, None), InlineData(4, true, 4), InlineData(4, false, None)]
    public void Only_a_synced_last_leader_is_elected_alone_while_eligible_replicas_are_absent(int id, bool isSynced, int leader)
    {
        CrashAll();
        Return(id, "00", isSynced: isSynced);
        _brokers.AdvanceSeconds(40, id);
        Assert.Equal(leader, Partition.Leader);
    }

    [Theory, InlineData(true, false), InlineData(false, true)]
    public void Second_replica_must_have_been_in_the_isr_and_synced(bool wasInIsr, bool isSynced)
    {
        _brokers.AlterIsr("t", 0, wasInIsr ? [4, 2, 3] : [4, 2]);
        CrashAll();
        Return(2, "00");
        Return(3, "00", isSynced: isSynced);
        _brokers.AdvanceSeconds(40, 2, 3);
        Assert.Equal(None, Partition.Leader);
    }

    [Fact]
    public void Replicas_that_restart_under_a_running_leader_do_not_qualify()
    {
        _brokers.AdvanceSeconds(12, 4);
        Return(2, "0");
        Return(3, "0");
        _brokers.AdvanceSeconds(12, 2, 3);
        Report(2, "0");
        Report(3, "0");
        _brokers.AdvanceSeconds(40, 2, 3);
        Assert.Equal((None, 4), (Partition.Leader, Assert.Single(Partition.LastComplete)));
    }

    [Fact]
    public void Synced_replicas_win_against_a_last_leader_that_is_not()
    {
        CrashAll();
        Return(4, "0000", isSynced: false);
        Return(2, "00");
        Return(3, "000");
        Assert.Equal(3, Partition.Leader);
        Assert.Empty(Partition.LastComplete);
    }

    [Fact]
    public void Sessions_that_expire_a_heartbeat_apart_end_together()
    {
        _brokers.AdvanceSeconds(1, 2, 3);
        _brokers.AdvanceSeconds(1, 3);
        CrashAll();
        Assert.Equal([4], Partition.LastKnownElr);
        Assert.Equal([4, 2, 3], Partition.LastComplete);
    }

    [Fact]
    public void Dead_broker_is_fenced_as_soon_as_another_is_heard()
    {
        _brokers.AdvanceSeconds(7);
        _fixture.Change((stateMachine, decision) => BrokerHeartbeats.FenceDead(stateMachine, 4, _brokers.GetEpoch(4), decision));
        Assert.Equal(4, Partition.Leader);
        _brokers.SendHeartbeat(2);
        _fixture.Host.Advance(100);
        Assert.Equal(2, Partition.Leader);
    }

    [Fact]
    public void Snapshot_keeps_the_complete_replicas_and_a_reassignment_removes_one()
    {
        CrashAll();
        var record = Partition.ToRecord(Topic.Id, 0, _fixture.Image.Features.MetadataVersion);
        var loaded = PartitionImage.From((PartitionRecord)record.Message);
        Assert.Equal([4, 2, 3], loaded.LastComplete);
        Assert.Equal([4, 2], loaded.Apply(new() { Replicas = [4, 2] }).Apply(new() { Replicas = [4, 2, 3] }).LastComplete);
    }

    private void CrashAll()
    {
        _brokers.AdvanceSeconds(12);
        Assert.Equal(None, Partition.Leader);
    }

    private void Register(int id)
    {
        var request = _brokers.CreateRegistration(id);
        request.Features.Add(new() { Name = LogEnds.Feature });
        Assert.Equal(ErrorCode.None, _brokers.Register(request));
    }

    private void Return(int id, string log, long highWatermark = 0, bool isSynced = true)
    {
        Register(id);
        Report(id, log, highWatermark, isSynced);
    }

    private void Report(int id, string log, long highWatermark = 0, bool isSynced = true)
    {
        var end = new BrokerHeartbeatRequest.LogEnd
        {
            TopicId = Topic.Id,
            LeaderEpoch = Partition.LeaderEpoch,
            EndOffset = log.Length,
            HighWatermark = highWatermark,
            IsSynced = isSynced,
            LastEpochs =
            [
                .. log.Distinct()
                    .Select(epoch => new BrokerHeartbeatRequest.EpochStart { Epoch = epoch - '0', StartOffset = log.IndexOf(epoch) }),
            ],
        };
        _brokers.SendHeartbeat(id, heartbeat => heartbeat.LogEnds.Add(end));
    }
}
