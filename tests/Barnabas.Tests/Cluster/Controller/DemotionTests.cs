using Barnabas.Base;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Tests how the controller handles reports of impaired disks and lost followers. Broker 2 leads topic t at first.</summary>
public sealed class DemotionTests : IDisposable
{
    private const string Unchanged = "2 of 2,3,4";

    private readonly QuorumFixture _fixture = new QuorumFixture().Format();
    private readonly SimulatedBrokers _brokers;

    public DemotionTests()
    {
        _brokers = new SimulatedBrokers(_fixture.Start());
        _brokers.Start(2, 3, 4);
        _brokers.Create("t", [2, 3, 4]);
    }

    public void Dispose() => _fixture.Dispose();

    [Theory, InlineData(Impairment.LowSpace), InlineData(Impairment.Full), InlineData(Impairment.Hung)]
    public void Impaired_leader_hands_over_and_returns_only_when_it_is_healthy(Impairment cause)
    {
        Report(2, cause);
        _fixture.Host.Advance(1000);
        Assert.Single(Report(2, cause).DemotedLogDirs);
        Assert.Equal("3 of 3,4", Describe());
        _brokers.AlterIsr("t", 0, [3, 4, 2], ErrorCode.IneligibleReplica);
        Assert.Empty(_brokers.SendHeartbeat(2).DemotedLogDirs);
        _brokers.AlterIsr("t", 0, [3, 4, 2]);
        Assert.Equal((ErrorCode.None, "2 of 3,4,2"), (ElectPreferred(), Describe()));
    }

    [Fact]
    public void Leadership_moves_only_after_the_broker_has_resigned()
    {
        Assert.Equal((true, Unchanged), (Report(2, Impairment.Full, hasResigned: false).ShouldResign, Describe()));
        Assert.Equal(Report(2, Impairment.Full).MetadataEndOffset, _fixture.Image.EndOffset);
        Assert.Equal((false, "3 of 3,4"), (Report(2, Impairment.Full, hasResigned: false).ShouldResign, Describe()));
    }

    [Fact]
    public void Isr_keeps_two_members_and_its_minimum()
    {
        _brokers.Create("single", [2]);
        _brokers.Create("pair", [2, 3]);
        _fixture.SetEligibleLeaderReplicas(isEnabled: false);
        _fixture.Send<IncrementalAlterConfigsResponse>(
            new IncrementalAlterConfigsRequest
            {
                Resources =
                [
                    new()
                    {
                        ResourceType = 2,
                        ResourceName = "t",
                        Configs = [new() { Name = "min.insync.replicas", Value = "3" }],
                    },
                ],
            }
        );
        Report(2, Impairment.Full);
        Assert.Equal(["2 of 2", "3 of 2,3", "3 of 2,3,4"], [Describe("single"), Describe("pair"), Describe()]);
        Assert.Equal(ErrorCode.PreferredLeaderNotAvailable, ElectPreferred());
    }

    [Fact]
    public void Impaired_replica_may_join_an_isr_that_needs_it()
    {
        Report(4, Impairment.Full);
        _brokers.AlterIsr("t", 0, [2]);
        _brokers.AlterIsr("t", 0, [2, 4]);
        Assert.Equal("2 of 2,4", Describe());
    }

    [Fact]
    public void Leader_stays_if_no_member_of_the_isr_is_healthy()
    {
        _brokers.AlterIsr("t", 0, [2, 3]);
        Report(3, Impairment.LowSpace);
        Report(2, Impairment.LowSpace);
        Assert.Equal("2 of 2,3", Describe());
    }

    [Theory, InlineData(Impairment.LowSpace, Unchanged), InlineData(Impairment.Full, "3 of 3,4")]
    public void Internal_topic_stays_while_the_reserve_lasts(Impairment cause, string expected)
    {
        _brokers.Create("__consumer_offsets", [2, 3, 4]);
        Report(2, cause);
        Assert.Equal(expected, Describe("__consumer_offsets"));
    }

    [Theory, InlineData(false, "3 of 3,4"), InlineData(true, Unchanged)]
    public void Slow_broker_is_demoted_only_if_it_stays_the_only_one(bool isShared, string expected)
    {
        for (var second = 0; second < 5; second++)
        {
            Assert.Equal(Unchanged, Describe());
            Report(2, Impairment.Slow);
            _ = isShared && second >= 2 ? Report(4, Impairment.Slow) : _brokers.SendHeartbeat(4);
            _brokers.AdvanceSeconds(1, 3);
        }

        Assert.Equal(expected, Describe());
    }

    [Fact]
    public void Stall_that_an_earlier_controller_has_confirmed_needs_no_confirmation()
    {
        BrokerHeartbeatRequest.Impaired slow = new() { DirectoryId = _brokers.Find(2)!.Directories[0], Cause = (sbyte)Impairment.Slow };
        slow.IsStallConfirmed = true;
        Assert.Single(_brokers.SendHeartbeat(2, heartbeat => heartbeat.ImpairedLogDirs = [slow]).DemotedLogDirs);
    }

    [Fact]
    public void Unreachable_leader_hands_over_once_a_follower_proves_to_be_alive()
    {
        Lose(2, 3, 4);
        Lose(2, 3, 4);
        Assert.Equal(Unchanged, Describe());
        _brokers.SendHeartbeat(4);
        Lose(2, 3, 4);
        Assert.Equal(("3 of 2,3,4", ErrorCode.PreferredLeaderNotAvailable), (Describe(), ElectPreferred()));
        _brokers.SendHeartbeat(2);
        Assert.Equal(ErrorCode.None, ElectPreferred());
    }

    [Fact]
    public void Only_one_end_of_a_broken_link_gives_up_its_leaderships()
    {
        _brokers.Create("other", [3, 2, 4]);
        for (var round = 0; round < 3; round++)
        {
            Lose(2, 3);
            Lose(3, 2);
        }

        Assert.Equal([Unchanged, "2 of 3,2,4"], [Describe(), Describe("other")]);
    }

    [Fact]
    public void Leader_is_not_blamed_for_a_follower_with_a_hung_disk()
    {
        for (var round = 0; round < 3; round++)
        {
            Report(3, Impairment.Hung);
            Report(4, Impairment.Hung);
            Lose(2, 3, 4);
        }

        _brokers.SendHeartbeat(3);
        Lose(2, 3, 4);
        Assert.Equal(Unchanged, Describe());
    }

    private BrokerHeartbeatResponse Report(int id, Impairment cause, bool hasResigned = true) => _brokers.SendHeartbeat(id, heartbeat =>
        {
            heartbeat.ImpairedLogDirs = [new() { DirectoryId = _brokers.Find(id)!.Directories[0], Cause = (sbyte)cause }];
            (heartbeat.MinInsyncReplicas, heartbeat.HasResigned) = (1, hasResigned);
        });

    private void Lose(int id, params int[] followers) =>
        _brokers.SendHeartbeat(id, heartbeat => (heartbeat.LostFollowers, heartbeat.HasResigned) = ([.. followers], true));

    private ErrorCode ElectPreferred() =>
        _fixture
            .Send<ElectLeadersResponse>(new ElectLeadersRequest { TopicPartitions = [new() { Topic = "t", Partitions = [0] }] })
            .ReplicaElectionResults[0]
            .PartitionResult[0]
            .ErrorCode;

    private string Describe(string topic = "t") =>
        _fixture.Image.Topics.Find(topic)!.Partitions[0] is var partition ? $"{partition.Leader} of {string.Join(',', partition.Isr)}" : "";
}
