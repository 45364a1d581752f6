using Barnabas.Base;
using Barnabas.Cluster.Controller.Partitions;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Brokers 2, 3 and 4 have crashed, and 4 was the last leader. A log is written as the epoch of each record.</summary>
public sealed class LogComparisonTests : IDisposable
{
    private readonly QuorumFixture _fixture = new QuorumFixture().Format();
    private readonly SimulatedBrokers _brokers;
    private readonly List<string> _warnings = [];

    public LogComparisonTests()
    {
        _fixture.Settings = _fixture.Settings with { Warn = _warnings.Add };
        _brokers = new SimulatedBrokers(_fixture.Start());
        _brokers.Start(2, 3, 4);
        _brokers.Create("t", [2, 3, 4]);
        Array.ForEach([2, 3, 4], id => Restart(id));
    }

    private TopicImage Topic => _fixture.Image.Topics.Find("t")!;

    private PartitionImage Partition => Topic.Partitions[0];

    public void Dispose() => _fixture.Dispose();

    [Theory]
    [InlineData("000", "000", "000", 4), InlineData("000", "0000", "00", 3), InlineData("000", "000", "", 2)]
    [InlineData("00000", "001", "00", 3), InlineData("0", "00", "000", 4), InlineData("00000", "0", "011", 4)]
    [InlineData("0111", "0", "00", 4), InlineData("---11", "0", "00", 2), InlineData("---00", "0", "01", 4)]
    public void Latest_log_that_continues_the_last_leader_wins(string second, string third, string last, int leader)
    {
        Report(4, last);
        Report(2, second);
        Assert.Equal(PartitionImage.NoLeader, Partition.Leader);
        Report(3, third);
        Assert.Equal(
            (leader, leader, true, true),
            (Partition.Leader, Assert.Single(Partition.Isr), Partition.IsRecovering, Partition.IsReelected)
        );
        Assert.Empty(Partition.LastKnownElr);
        Assert.Contains(leader == 4 ? "electing the last leaders" : $"electing broker {leader}", Assert.Single(_warnings));
    }

    [Theory, InlineData(false, 30), InlineData(true, 300)]
    public void Wait_for_other_replicas_is_bounded(bool isRunning, int seconds)
    {
        int[] alive = isRunning ? [2, 3, 4] : [2, 4];
        Report(2, "00");
        _brokers.AdvanceSeconds(20, alive);
        Report(4, "0");
        _brokers.AdvanceSeconds(seconds - 1, alive);
        Assert.Equal(PartitionImage.NoLeader, Partition.Leader);
        _brokers.AdvanceSeconds(1, alive);
        Assert.Equal(2, Partition.Leader);
        Assert.Contains("absent brokers (3)", Assert.Single(_warnings));
    }

    [Fact]
    public void Only_an_operator_elects_without_the_last_leader()
    {
        Report(2, "0");
        Report(3, "00");
        _brokers.AdvanceSeconds(400, 2, 3);
        Assert.Equal(PartitionImage.NoLeader, Partition.Leader);
        _fixture.Send<ElectLeadersResponse>(new ElectLeadersRequest { ElectionType = 1, TopicPartitions = null });
        Assert.Equal((3, false), (Partition.Leader, Partition.IsReelected));
    }

    [Fact]
    public void Reports_of_an_earlier_start_or_leader_epoch_are_ignored()
    {
        Report(2, "000");
        Restart(2);
        Report(2, "000", Partition.LeaderEpoch - 1);
        Report(3, "0");
        Report(4, "00");
        Assert.Equal(PartitionImage.NoLeader, Partition.Leader);
        Report(2, "0");
        Assert.Equal(4, Partition.Leader);
    }

    [Fact]
    public void Outdated_replicas_and_other_programs_are_neither_awaited_nor_elected()
    {
        Report(2, "000");
        _fixture.Send<AssignReplicasToDirsResponse>(
            new AssignReplicasToDirsRequest
            {
                BrokerId = 2,
                BrokerEpoch = _brokers.GetEpoch(2),
                Directories = [new() { Id = DirectoryIds.Outdated, Topics = [new() { TopicId = Topic.Id, Partitions = [new()] }] }],
            }
        );
        Restart(3, reportsLogs: false);
        Report(4, "0");
        Assert.Equal(4, Partition.Leader);
    }

    [Fact]
    public void Last_leader_that_runs_another_program_is_elected_immediately()
    {
        Restart(4, reportsLogs: false);
        _brokers.SendHeartbeat(4);
        Assert.Equal(4, Partition.Leader);
    }

    [Theory, InlineData("min.insync.replicas", "2", ConfigKind.Topic), InlineData("min.insync.replicas", "2", ConfigKind.Broker)]
    [InlineData("unclean.leader.election.enable", "true", ConfigKind.Topic)]
    public void Changed_setting_does_not_prolong_the_wait(string key, string value, ConfigKind kind)
    {
        Report(2, "00");
        Report(4, "0");
        Set(kind, key, value);
        _brokers.AdvanceSeconds(30, 2, 4);
        Assert.Equal(2, Partition.Leader);
    }

    [Theory, InlineData(ConfigKind.Topic), InlineData(ConfigKind.Broker)]
    public void Offline_partition_keeps_its_eligible_replica_when_the_minimum_changes(ConfigKind kind)
    {
        LoseLeaderWithoutRestart();
        Set(kind, "min.insync.replicas", "2");
        Report(2, "0");
        Report(3, "00");
        _brokers.AdvanceSeconds(400, 2, 3);
        Assert.Equal((PartitionImage.NoLeader, 4), (Partition.Leader, Assert.Single(Partition.EligibleLeaderReplicas)));
        _brokers.SendHeartbeat(4);
        Assert.Equal(4, Partition.Leader);
    }

    [Fact]
    public void Operator_elects_the_latest_log_while_the_eligible_replica_is_absent()
    {
        LoseLeaderWithoutRestart();
        Report(2, "0");
        Report(3, "00");
        _brokers.AdvanceSeconds(5, 2, 3);
        _fixture.Send<ElectLeadersResponse>(new ElectLeadersRequest { ElectionType = 1, TopicPartitions = null });
        Assert.Equal(3, Partition.Leader);
    }

    [Fact]
    public void Unfencing_with_unclean_elections_elects_only_once()
    {
        Report(2, "00");
        Report(4, "0");
        Set(ConfigKind.Topic, "unclean.leader.election.enable", "true");
        var epoch = Partition.LeaderEpoch;
        Report(3, "0");
        Assert.Equal(epoch + 1, Partition.LeaderEpoch);
    }

    [Fact]
    public void Work_of_a_heartbeat_is_bounded_while_many_partitions_wait()
    {
        const int Count = 6000;
        _brokers.AdvanceSeconds(1, 2, 3, 4);
        _brokers.Create("many", [.. Enumerable.Repeat<int[]>([2, 3, 4], Count)]);
        Array.ForEach([2, 3, 4], id => Restart(id));
        var topic = _fixture.Image.Topics.Find("many")!;
        ReportAll(2, endOffset: 1);
        ReportAll(4, endOffset: 0);

        var before = GC.GetAllocatedBytesForCurrentThread();
        _brokers.SendHeartbeat(2);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Count * 20);

        ReportAll(3, endOffset: 0);
        Assert.InRange(CountElected(), 1, Count - 1);
        ReportAll(3, endOffset: 0);
        Assert.Equal(Count, CountElected());

        int CountElected() => _fixture.Image.Topics.Find("many")!.Partitions.Count(partition => partition.Leader == 2);

        void ReportAll(int id, long endOffset)
        {
            var logs = topic.Partitions.Select(
                (partition, index) =>
                    new BrokerHeartbeatRequest.LogEnd
                    {
                        TopicId = topic.Id,
                        PartitionIndex = index,
                        LeaderEpoch = partition.LeaderEpoch,
                        EndOffset = endOffset,
                    }
            );
            _brokers.SendHeartbeat(id, heartbeat => heartbeat.LogEnds.AddRange(logs));
        }
    }

    private void LoseLeaderWithoutRestart()
    {
        Array.ForEach([4, 2, 3], id => Report(id, "0"));
        _brokers.AdvanceSeconds(20, 2, 3);
        Assert.Equal((PartitionImage.NoLeader, 4), (Partition.Leader, Assert.Single(Partition.EligibleLeaderReplicas)));
    }

    private void Set(ConfigKind kind, string key, string value)
    {
        var resource = new IncrementalAlterConfigsRequest.AlterConfigsResource
        {
            ResourceType = (sbyte)kind,
            ResourceName = kind == ConfigKind.Topic ? "t" : "",
            Configs = [new() { Name = key, Value = value }],
        };
        var response = _fixture.Send<IncrementalAlterConfigsResponse>(new IncrementalAlterConfigsRequest { Resources = [resource] });
        Assert.Equal(ErrorCode.None, response.Responses[0].ErrorCode);
    }

    private void Restart(int id, bool reportsLogs = true)
    {
        _fixture.Change((stateMachine, _) => stateMachine.Sessions.End(id));
        var request = _brokers.CreateRegistration(id);
        request.Features.AddRange(reportsLogs ? [new() { Name = LogEnds.Feature }] : (BrokerRegistrationRequest.Feature[])[]);
        Assert.Equal(ErrorCode.None, _brokers.Register(request));
    }

    // A hyphen is a record that retention has deleted.
    private void Report(int id, string log, int? leaderEpoch = null) => _brokers.SendHeartbeat(id, heartbeat => heartbeat.LogEnds.Add(
                new()
                {
                    TopicId = Topic.Id,
                    LeaderEpoch = leaderEpoch ?? Partition.LeaderEpoch,
                    EndOffset = log.Length,
                    LastEpochs =
                    [
                        .. log.TrimStart('-')
                            .Distinct()
                            .Select(epoch => new BrokerHeartbeatRequest.EpochStart
                            {
                                Epoch = epoch - '0',
                                StartOffset = log.IndexOf(epoch),
                            }),
                    ],
                }
            ));
}
