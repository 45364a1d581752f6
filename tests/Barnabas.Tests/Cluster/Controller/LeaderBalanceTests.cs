using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Raft.ControllerRuntime;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>Tests the controller's periodic leader elections.</summary>
public sealed class LeaderBalanceTests : IDisposable
{
    private readonly QuorumFixture _fixture = new();
    private readonly SimulatedBrokers _brokers;

    public LeaderBalanceTests() => _brokers = new SimulatedBrokers(_fixture);

    public void Dispose()
    {
        _fixture.Stop();
        _fixture.Dispose();
    }

    [Theory]
    [InlineData(true, "leader 2 epoch 2 isr 3,2")]
    [InlineData(false, "leader 3 epoch 1 isr 3,2")]
    [ConfigKey("auto.leader.rebalance.enable"), ConfigKey("leader.imbalance.check.interval.seconds")]
    public void Preferred_replica_regains_leadership_once_it_is_in_the_ISR(bool isEnabled, string expected)
    {
        Start(isEnabled);
        _brokers.Create("t", [2, 3], [2, 3]);
        _brokers.SendHeartbeat(2, heartbeat => heartbeat.WantFence = true);
        _brokers.SendHeartbeat(2);
        _brokers.AlterIsr("t", 0, [3, 2]);
        _brokers.AdvanceSeconds(11, 2, 3);
        Assert.Equal(expected, _brokers.DescribePartition("t"));
        Assert.Equal("leader 3 epoch 1 isr 3", _brokers.DescribePartition("t", 1));

        var end = _fixture.Image.EndOffset;
        _brokers.AdvanceSeconds(30, 2, 3);
        Assert.Equal(end, _fixture.Image.EndOffset);
    }

    [Fact]
    [ConfigKey("unclean.leader.election.enable")]
    public void Leaderless_partition_gets_a_leader_after_unclean_election_is_enabled()
    {
        Start(isEnabled: true);
        _brokers.Create("t", [2, 3]);
        _brokers.SendHeartbeat(3, heartbeat => heartbeat.WantFence = true);
        _brokers.SendHeartbeat(2, heartbeat => heartbeat.WantFence = true);
        _brokers.SendHeartbeat(3);
        _fixture.Send<IncrementalAlterConfigsResponse>(
            new IncrementalAlterConfigsRequest
            {
                Resources =
                [
                    new()
                    {
                        ResourceType = 2,
                        ResourceName = "t",
                        Configs = [new() { Name = "unclean.leader.election.enable", Value = "true" }],
                    },
                ],
            }
        );
        Assert.Equal("leader -1 epoch 1 isr ", _brokers.DescribePartition("t"));
        _brokers.AdvanceSeconds(11, 3);
        Assert.Equal("leader 3 epoch 2 isr 3", _brokers.DescribePartition("t"));
    }

    private void Start(bool isEnabled)
    {
        var config = BrokerConfig.FromSettings(
            KeyValuePair.Create("auto.leader.rebalance.enable", isEnabled ? "true" : "false"),
            KeyValuePair.Create("leader.imbalance.check.interval.seconds", "10")
        );
        var configured = ControllerSettingsFactory.Create(config, new LiveConfig(config), _fixture.Settings.Random, "", default);
        _fixture.Settings = _fixture.Settings with
        {
            AutoLeaderRebalanceEnabled = configured.AutoLeaderRebalanceEnabled,
            LeaderImbalanceCheckIntervalMs = configured.LeaderImbalanceCheckIntervalMs,
        };
        _fixture.Format().Start();
        _brokers.Start(2, 3);
    }
}
