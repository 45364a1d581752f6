using Barnabas.Cluster.Controller.Brokers;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Tests leadership when the only broker stops and starts. The expected metadata is that of Kafka 4.4.0.</summary>
public sealed class LeadershipTests : IDisposable
{
    private readonly QuorumFixture _fixture = new QuorumFixture().Format().Start();

    private PartitionImage Partition => _fixture.Image.Topics.Find("t")!.Partitions[0];

    private (int Leader, int[] Isr, int[] Eligible, int[] LastKnown, bool IsRecovering) State =>
        (Partition.Leader, [.. Partition.Isr], [.. Partition.EligibleLeaderReplicas], [.. Partition.LastKnownElr], Partition.IsRecovering);

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Stopped_or_starting_broker_leads_no_partition()
    {
        _fixture.SetEligibleLeaderReplicas(false);
        var epoch = _fixture.Register();
        _fixture.Create("t");
        Fence(epoch);
        AssertState(-1, [1], [], []);
        epoch = _fixture.Register();
        AssertState(1, [1], [], []);
        Assert.Equal(2, Partition.LeaderEpoch);

        // After a crash, the new registration first removes the broker's leadership.
        _fixture.Start();
        _fixture.Send<BrokerRegistrationResponse>(_fixture.CreateRegistration());
        Assert.Equal((-1, 3), (Partition.Leader, Partition.LeaderEpoch));
    }

    [Fact]
    public void Last_ISR_member_becomes_an_eligible_leader_replica()
    {
        var epoch = _fixture.Register();
        _fixture.Create("t");
        Fence(epoch);
        AssertState(-1, [], [1], [1]);
        _fixture.Start();
        AssertState(-1, [], [1], [1]);
        _fixture.Register(previousEpoch: epoch);
        AssertState(1, [1], [], []);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Broker_without_its_offline_replicas_stays_eligible_only_with_its_last_epoch(bool isStale)
    {
        var epoch = _fixture.Register();
        _fixture.Create("t");
        Fence(epoch);
        _fixture.Start();
        _fixture.Register(PreviousEpochs.WithoutOfflineReplicas(isStale ? epoch - 1 : epoch));
        AssertState(1, [1], [], [], isRecovering: isStale);
    }

    [Fact]
    public void Crashed_replica_is_not_eligible_but_is_elected_as_the_only_candidate()
    {
        _fixture.Register();
        _fixture.Create("t");
        _fixture.Start();
        _fixture.Send<BrokerRegistrationResponse>(_fixture.CreateRegistration());
        AssertState(-1, [], [], [1]);
        _fixture.Register();
        AssertState(1, [1], [], [], isRecovering: true);
    }

    [Fact]
    public void Last_known_leader_is_elected_when_no_replica_is_eligible()
    {
        var epoch = _fixture.Register();
        _fixture.Create("t");
        Fence(epoch);

        // Kafka writes this record when it starts after a crash, and may be killed immediately afterwards.
        _fixture.Change(
            (stateMachine, decision) =>
                decision.Add(
                    new MetadataRecord(
                        PartitionChangeRecord.RecordType,
                        2,
                        new PartitionChangeRecord
                        {
                            TopicId = stateMachine.Image.Topics.Find("t")!.Id,
                            PartitionId = 0,
                            EligibleLeaderReplicas = [],
                        }
                    )
                )
        );
        AssertState(-1, [], [], [1]);
        _fixture.Register();
        AssertState(1, [1], [], [], isRecovering: true);
    }

    private void Fence(long epoch) => _fixture.SendHeartbeat(epoch, heartbeat => heartbeat.WantShutDown = true);

    private void AssertState(int leader, int[] isr, int[] eligible, int[] lastKnown, bool isRecovering = false)
    {
        Assert.Equal((leader, isRecovering), (State.Leader, State.IsRecovering));
        Assert.Equal(isr, State.Isr);
        Assert.Equal(eligible, State.Eligible);
        Assert.Equal(lastKnown, State.LastKnown);
    }
}
