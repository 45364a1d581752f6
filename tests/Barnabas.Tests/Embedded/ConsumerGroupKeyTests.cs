using System.Net;
using System.Runtime.CompilerServices;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Cluster.Groups;

namespace Barnabas.Tests.Embedded;

/// <summary>Tests the effect of consumer group keys as a client observes it, with a manual clock.</summary>
public sealed class ConsumerGroupKeyTests
{
    private readonly ManualTime _time = new();

    [Fact]
    [ConfigKey("group.consumer.heartbeat.interval.ms")]
    [ConfigKey("group.consumer.assignors")]
    [ConfigKey("group.consumer.max.size")]
    public async Task Heartbeat_interval_assignors_and_group_size_follow_the_configuration()
    {
        await using var broker = await Start(
            ("group.consumer.heartbeat.interval.ms", "7000"),
            ("group.consumer.assignors", "range"),
            ("group.consumer.max.size", "1")
        );
        using var client = Connect(broker);
        Assert.Equal(7_000, Join(client, "m1").HeartbeatIntervalMs);
        Assert.Equal("range", Describe(client).AssignorName);
        Assert.Equal("The broker has no assignor 'uniform'. Choose from range.", Join(client, "m1", "uniform").ErrorMessage);
        Assert.Equal(ErrorCode.GroupMaxSizeReached, Join(client, "m2").ErrorCode);
    }

    [Fact]
    [ConfigKey("group.consumer.session.timeout.ms")]
    [ConfigKey("group.consumer.min.session.timeout.ms")]
    public async Task Member_is_removed_after_the_session_timeout()
    {
        await using var broker = await Start(
            ("group.consumer.session.timeout.ms", "6000"),
            ("group.consumer.min.session.timeout.ms", "5500")
        );
        using var client = Connect(broker);
        Join(client, "m1");
        _time.Advance(TimeSpan.FromMilliseconds(5_900));
        Assert.Single(Describe(client).Members);
        await AdvanceUntil(() => Describe(client).Members.Count == 0, TimeSpan.FromMilliseconds(100));
        Assert.Equal("consumer.session.timeout.ms is 5400. Use 5500 to 60000.", Alter(client, "consumer.session.timeout.ms", "5400"));
    }

    [Fact]
    [ConfigKey("consumer.session.timeout.ms")]
    [ConfigKey("consumer.heartbeat.interval.ms")]
    [ConfigKey("consumer.assignment.interval.ms")]
    [ConfigKey("group.consumer.min.heartbeat.interval.ms")]
    [ConfigKey("group.consumer.max.heartbeat.interval.ms")]
    [ConfigKey("group.consumer.max.session.timeout.ms")]
    [ConfigKey("group.consumer.min.assignment.interval.ms")]
    [ConfigKey("group.consumer.max.assignment.interval.ms")]
    public async Task Group_overrides_apply_within_the_brokers_bounds()
    {
        await using var broker = await Start(
            ("group.consumer.min.heartbeat.interval.ms", "2000"),
            ("group.consumer.max.heartbeat.interval.ms", "9000"),
            ("group.consumer.max.session.timeout.ms", "50000"),
            ("group.consumer.min.assignment.interval.ms", "10"),
            ("group.consumer.max.assignment.interval.ms", "7000")
        );
        using var client = Connect(broker);
        foreach (
            var (key, value) in new[]
            {
                ("consumer.heartbeat.interval.ms", "1999"),
                ("consumer.heartbeat.interval.ms", "9001"),
                ("consumer.session.timeout.ms", "50001"),
                ("consumer.assignment.interval.ms", "9"),
                ("consumer.assignment.interval.ms", "7001"),
            }
        )
        {
            Assert.StartsWith(key, Alter(client, key, value));
        }

        Assert.Null(Alter(client, "consumer.heartbeat.interval.ms", "2000"));
        Assert.Null(Alter(client, "consumer.session.timeout.ms", "46000"));
        Assert.Null(Alter(client, "consumer.assignment.interval.ms", "7000"));
        Assert.Equal(2_000, Join(client, "m1").HeartbeatIntervalMs);
        Assert.Equal(2, Join(client, "m2").MemberEpoch);
        _time.Advance(TimeSpan.FromMilliseconds(6_900));
        Assert.Equal(2, Heartbeat(client, "m2", 2).MemberEpoch);
        await AdvanceUntil(() => Heartbeat(client, "m2", 2).MemberEpoch == 3, TimeSpan.FromMilliseconds(100));
        Heartbeat(client, "m1", 2);
        _time.Advance(TimeSpan.FromMilliseconds(45_500));
        Assert.Equal(2, Describe(client).Members.Count);
        await AdvanceUntil(() => Describe(client).Members.Count == 0, TimeSpan.FromMilliseconds(1_000));
    }

    [Fact]
    [ConfigKey("group.consumer.assignment.interval.ms")]
    public async Task Assignment_interval_can_be_changed_dynamically()
    {
        await using var broker = await Start(("group.consumer.assignment.interval.ms", "10000"));
        using var client = Connect(broker);
        Join(client, "m1");
        Assert.Equal(2, Join(client, "m2").MemberEpoch);
        Assert.Null(Alter(client, "group.consumer.assignment.interval.ms", "0", resourceType: 4, resource: ""));
        await TestServer.Until(() => Heartbeat(client, "m2", 2).MemberEpoch == 3);
    }

    [Fact]
    [ConfigKey("group.coordinator.rebalance.protocols")]
    public async Task Consumer_protocol_can_be_disabled()
    {
        await using var broker = await Start(("group.coordinator.rebalance.protocols", "classic"));
        using var client = Connect(broker);
        Assert.Equal(ErrorCode.UnsupportedVersion, Join(client, "m1").ErrorCode);
        Assert.Equal(ErrorCode.UnsupportedVersion, Describe(client).ErrorCode);
    }

    [Theory]
    [ConfigKey("group.consumer.migration.policy")]
    [InlineData("bidirectional", ErrorCode.None)]
    [InlineData("upgrade", ErrorCode.None)]
    [InlineData("Downgrade", ErrorCode.GroupIdNotFound)]
    [InlineData("disabled", ErrorCode.GroupIdNotFound)]
    [Trait("Category", "Slow")]
    public async Task Classic_group_is_upgraded_only_if_the_migration_policy_allows_it(string policy, ErrorCode error)
    {
        await using var broker = await Start(("group.consumer.migration.policy", policy));
        using var client = Connect(broker);
        client.SendMessage(GroupFixture.Request("g", sessionMs: 1_800_000, rebalanceMs: 1_800_000), 3);
        using var observer = Connect(broker);
        await AdvanceUntil(() => State(observer) == "CompletingRebalance", TimeSpan.FromMilliseconds(1));
        Assert.Equal(error, Join(observer, "m1").ErrorCode);
    }

    [Fact]
    public async Task Group_version_can_be_lowered_and_raised_at_run_time()
    {
        await using var broker = await Start();
        using var client = Connect(broker);
        Assert.Equal(ErrorCode.None, Join(client, "m1").ErrorCode);
        Assert.Equal(ErrorCode.None, SetGroupVersion(client, 0, 2));
        Assert.Equal(ErrorCode.UnsupportedVersion, Heartbeat(client, "m1", 2).ErrorCode);
        Assert.Equal(ErrorCode.None, SetGroupVersion(client, 1, 1));
        Assert.Equal(ErrorCode.None, Heartbeat(client, "m1", 2).ErrorCode);
    }

    private static string State(TestClient client) =>
        client.Call<DescribeGroupsResponse>(new DescribeGroupsRequest { Groups = ["g"] }, 6).Groups[0].GroupState;

    private static ErrorCode SetGroupVersion(TestClient client, short level, sbyte type)
    {
        var request = new UpdateFeaturesRequest { TimeoutMs = 5_000 };
        request.FeatureUpdates.Add(
            new()
            {
                Feature = "group.version",
                MaxVersionLevel = level,
                UpgradeType = type,
            }
        );
        return client.Call<UpdateFeaturesResponse>(request, 1).ErrorCode;
    }

    private static ConsumerGroupHeartbeatResponse Join(TestClient client, string member, string? assignor = null) =>
        client.Call<ConsumerGroupHeartbeatResponse>(
            new ConsumerGroupHeartbeatRequest
            {
                GroupId = "g",
                MemberId = member,
                RebalanceTimeoutMs = 100_000,
                TopicPartitions = [],
                SubscribedTopicNames = ["t"],
                ServerAssignor = assignor,
            },
            1
        );

    private static ConsumerGroupHeartbeatResponse Heartbeat(TestClient client, string member, int epoch) =>
        client.Call<ConsumerGroupHeartbeatResponse>(
            new ConsumerGroupHeartbeatRequest
            {
                GroupId = "g",
                MemberId = member,
                MemberEpoch = epoch,
            },
            1
        );

    private static ConsumerGroupDescribeResponse.DescribedGroup Describe(TestClient client) =>
        client.Call<ConsumerGroupDescribeResponse>(new ConsumerGroupDescribeRequest { GroupIds = ["g"] }, 1).Groups[0];

    private static string? Alter(TestClient client, string key, string value, sbyte resourceType = 32, string resource = "g")
    {
        var request = new IncrementalAlterConfigsRequest();
        request.Resources.Add(
            new()
            {
                ResourceType = resourceType,
                ResourceName = resource,
                Configs =
                [
                    new()
                    {
                        Name = key,
                        Value = value,
                        ConfigOperation = 0,
                    },
                ],
            }
        );
        return client.Call<IncrementalAlterConfigsResponse>(request, 1).Responses[0].ErrorMessage;
    }

    // Starts a broker with a topic "t", and waits until its coordinators have loaded.
    private async Task<EmbeddedBroker> Start(params (string Key, string Value)[] settings)
    {
        var config = settings.ToDictionary(setting => setting.Key, setting => setting.Value);
        config["connections.max.idle.ms"] = "-1";
        var broker = await EmbeddedBroker.StartAsync(new EmbeddedBrokerOptions { TimeProvider = _time, Config = config });
        using var client = Connect(broker);
        EmbeddedBrokerTests.CreateTopic(client, "t", partitions: 1);
        var find = new FindCoordinatorRequest { CoordinatorKeys = ["g"] };
        await TestServer.Until(() => client.Call<FindCoordinatorResponse>(find, 6).Coordinators[0].ErrorCode == ErrorCode.None);
        await TestServer.Until(() => Describe(client).ErrorCode is ErrorCode.GroupIdNotFound or ErrorCode.UnsupportedVersion);
        return broker;
    }

    private static TestClient Connect(EmbeddedBroker broker) => new(new IPEndPoint(IPAddress.Loopback, broker.Port));

    // The timer is set in a turn that this thread cannot observe, so time advances until it has fired.
    private Task AdvanceUntil(Func<bool> condition, TimeSpan step, [CallerArgumentExpression(nameof(condition))] string description = "") =>
        Polling.Until(condition, () => _time.Advance(step), description);
}
