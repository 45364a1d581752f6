using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Tests ISR changes through AlterPartition. The expected responses are those of Kafka 4.3.1.</summary>
public sealed class IsrChangesTests : IDisposable
{
    private readonly QuorumFixture _fixture = new QuorumFixture().Format().Start();
    private readonly SimulatedBrokers _brokers;

    public IsrChangesTests()
    {
        _brokers = new SimulatedBrokers(_fixture);
        _brokers.Start(1, 2, 3, 4);
    }

    public void Dispose()
    {
        _fixture.Stop();
        _fixture.Dispose();
    }

    [Fact]
    public void Leader_shrinks_and_expands_the_ISR_and_receives_the_new_state()
    {
        _brokers.Create("t", [1, 2, 3]);
        AssertAccepted([1, 2], partitionEpoch: 1);
        AssertAccepted([1, 2], partitionEpoch: 1, requestEpoch: 1); // The ISR is unchanged.
        AssertAccepted([3, 2, 1], partitionEpoch: 2, requestEpoch: 1);

        void AssertAccepted(int[] isr, int partitionEpoch, int requestEpoch = 0)
        {
            var response = Alter(CreateProposal(isr, partitionEpoch: requestEpoch));
            Assert.Equal(
                (ErrorCode.None, 1, 0, (sbyte)0, partitionEpoch),
                (response.ErrorCode, response.LeaderId, response.LeaderEpoch, response.LeaderRecoveryState, response.PartitionEpoch)
            );
            Assert.Equal(isr, response.Isr);
            Assert.Equal($"leader 1 epoch 0 isr {string.Join(',', isr)}", _brokers.DescribePartition("t"));
            Assert.Equal(partitionEpoch, _fixture.Image.Topics.Find("t")!.Partitions[0].PartitionEpoch);
        }
    }

    [Fact]
    public void Replica_removed_below_min_ISR_stays_eligible_until_min_ISR_is_restored()
    {
        _brokers.Create("t", [1, 2, 3]);
        _fixture.Send<IncrementalAlterConfigsResponse>(
            new IncrementalAlterConfigsRequest
            {
                Resources =
                [
                    new()
                    {
                        ResourceType = 2,
                        ResourceName = "t",
                        Configs = [new() { Name = "min.insync.replicas", Value = "2" }],
                    },
                ],
            }
        );
        AssertEligible([1, 2], 0, []);
        AssertEligible([1], 1, [2]);
        AssertEligible([1, 3], 2, []);
        AssertEligible([1], 3, [3]);

        void AssertEligible(int[] isr, int epoch, int[] eligible)
        {
            Assert.Equal(ErrorCode.None, Alter(CreateProposal(isr, partitionEpoch: epoch)).ErrorCode);
            Assert.Equal(eligible, _fixture.Image.Topics.Find("t")!.Partitions[0].EligibleLeaderReplicas);
        }
    }

    [Theory]
    [InlineData(5, 99, new[] { 1, 9 }, 0, ErrorCode.NotController)]
    [InlineData(0, 99, new[] { 1, 9 }, 0, ErrorCode.NotController)]
    [InlineData(-1, 99, new[] { 1, 9 }, 0, ErrorCode.NotController)]
    [InlineData(-1, 0, new[] { 1, 9 }, 0, ErrorCode.FencedLeaderEpoch)]
    [InlineData(0, 0, new[] { 1, 9 }, 0, ErrorCode.InvalidUpdateVersion)]
    [InlineData(0, 1, new[] { 1, 4 }, 0, ErrorCode.InvalidRequest)]
    [InlineData(0, 1, new[] { 2 }, 0, ErrorCode.InvalidRequest)]
    [InlineData(0, 1, new int[0], 0, ErrorCode.InvalidRequest)]
    [InlineData(0, 1, new[] { 1, 1 }, 0, ErrorCode.InvalidRequest)]
    [InlineData(0, 1, new[] { 1 }, 1, ErrorCode.InvalidRequest)]
    [InlineData(0, 1, new[] { 1 }, 7, ErrorCode.InvalidRequest)]
    [InlineData(0, 1, new[] { 1, 2, 3 }, 0, ErrorCode.IneligibleReplica)]
    [InlineData(0, 1, new[] { 1 }, 0, ErrorCode.None)]
    public void Invalid_ISR_change_returns_the_first_applicable_error(
        int leaderEpoch,
        int partitionEpoch,
        int[] isr,
        sbyte recovery,
        ErrorCode expected
    )
    {
        _brokers.Create("t", [1, 2, 3]);
        _brokers.SendHeartbeat(3, heartbeat => heartbeat.WantFence = true);
        var before = _fixture.Image.EndOffset;
        var proposal = CreateProposal(isr, leaderEpoch, partitionEpoch);
        proposal.LeaderRecoveryState = recovery;
        Assert.Equal(expected, Alter(proposal).ErrorCode);
        Assert.Equal(expected == ErrorCode.None, _fixture.Image.EndOffset > before);
    }

    [Fact]
    public void ISR_change_requires_the_leader_and_its_current_broker_epoch()
    {
        _brokers.Create("t", [1, 2]);
        Assert.Equal(ErrorCode.InvalidRequest, Alter(CreateProposal([1, 2]), from: 2).ErrorCode);
        Assert.Equal(ErrorCode.InvalidRequest, Alter(CreateProposal([1, 2], partitionEpoch: -1), from: 2).ErrorCode);
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, Alter(new() { PartitionIndex = 1 }).ErrorCode);
        Assert.Equal(ErrorCode.UnknownTopicId, Alter(CreateProposal([1]), new Uuid(5, 5)).ErrorCode);
        var request = new AlterPartitionRequest { BrokerId = 1, BrokerEpoch = _brokers.GetEpoch(1) - 1 };
        Assert.Equal(ErrorCode.StaleBrokerEpoch, _fixture.Send<AlterPartitionResponse>(request).ErrorCode);
    }

    [Fact]
    public void Replica_with_a_stale_broker_epoch_cannot_join_the_ISR()
    {
        _brokers.Create("t", [1, 2]);
        var proposal = CreateProposal([1, 2]);
        proposal.NewIsrWithEpochs[1].BrokerEpoch--;
        Assert.Equal(ErrorCode.IneligibleReplica, Alter(proposal).ErrorCode);
        proposal.NewIsrWithEpochs[1].BrokerEpoch = -1;
        Assert.Equal(ErrorCode.None, Alter(proposal).ErrorCode);

        // Version 2 has no broker epochs.
        Assert.Equal(ErrorCode.None, Alter(new() { NewIsr = [1] }).ErrorCode);
        Assert.Equal("leader 1 epoch 0 isr 1", _brokers.DescribePartition("t"));
    }

    [Fact]
    public void Replica_in_a_failed_directory_cannot_join_the_ISR()
    {
        var request = _brokers.CreateRegistration(5);
        request.LogDirs = [new Uuid(5, 1), new Uuid(5, 2)];
        _brokers.Register(request);
        _brokers.SendHeartbeat(5);
        _brokers.Create("t", [1, 5]);
        var topic = _fixture.Image.Topics.Find("t")!.Id;
        _fixture.Send<AssignReplicasToDirsResponse>(
            new AssignReplicasToDirsRequest
            {
                BrokerId = 5,
                BrokerEpoch = _brokers.GetEpoch(5),
                Directories =
                [
                    new() { Id = new Uuid(5, 2), Topics = [new() { TopicId = topic, Partitions = [new() { PartitionIndex = 0 }] }] },
                ],
            }
        );
        _brokers.SendHeartbeat(5, heartbeat => heartbeat.OfflineLogDirs = [new Uuid(5, 2)]);
        Assert.Equal("leader 1 epoch 0 isr 1", _brokers.DescribePartition("t"));
        Assert.Equal(ErrorCode.IneligibleReplica, Alter(CreateProposal([1, 5], partitionEpoch: 2)).ErrorCode);
    }

    [Fact]
    public void Recovering_leader_must_finish_recovery_before_expanding_the_ISR()
    {
        _brokers.Create("t", [1, 2]);
        _brokers.SendHeartbeat(2, heartbeat => heartbeat.WantFence = true);
        _brokers.AdvanceSeconds(20, alive: 3);
        _brokers.Start(1, 2);
        var partition = _fixture.Image.Topics.Find("t")!.Partitions[0];
        Assert.True(partition.IsRecovering);

        var proposal = CreateProposal([1, 2], partition.LeaderEpoch, partition.PartitionEpoch);
        proposal.LeaderRecoveryState = 1;
        Assert.Equal(ErrorCode.InvalidRequest, Alter(proposal).ErrorCode);
        proposal.LeaderRecoveryState = 0;
        var response = Alter(proposal);
        Assert.Equal((ErrorCode.None, (sbyte)0), (response.ErrorCode, response.LeaderRecoveryState));
        Assert.False(_fixture.Image.Topics.Find("t")!.Partitions[0].IsRecovering);
    }

    private AlterPartitionRequest.PartitionData CreateProposal(int[] isr, int leaderEpoch = 0, int partitionEpoch = 0) =>
        new()
        {
            LeaderEpoch = leaderEpoch,
            PartitionEpoch = partitionEpoch,
            NewIsrWithEpochs =
            [
                .. isr.Select(id => new AlterPartitionRequest.BrokerState { BrokerId = id, BrokerEpoch = _brokers.Find(id)?.Epoch ?? 0 }),
            ],
        };

    private AlterPartitionResponse.PartitionData Alter(AlterPartitionRequest.PartitionData proposal, Uuid? topic = null, int from = 1)
    {
        var response = _fixture.Send<AlterPartitionResponse>(
            new AlterPartitionRequest
            {
                BrokerId = from,
                BrokerEpoch = _brokers.GetEpoch(from),
                Topics = [new() { TopicId = topic ?? _fixture.Image.Topics.Find("t")!.Id, Partitions = [proposal] }],
            }
        );
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        return response.Topics[0].Partitions[0];
    }
}
