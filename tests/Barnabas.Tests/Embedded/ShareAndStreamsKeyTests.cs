using System.Net;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Cluster.Groups;

namespace Barnabas.Tests.Embedded;

/// <summary>Tests the membership keys of share groups and streams groups as a client observes them, with a manual clock.</summary>
public sealed class ShareAndStreamsKeyTests : IAsyncLifetime
{
    private readonly ManualTime _time = new();
    private EmbeddedBroker? _broker;
    private TestClient _client = null!;

    [Theory]
    [InlineData("share")]
    [InlineData("streams")]
    [ConfigKey("group.share.heartbeat.interval.ms"), ConfigKey("group.streams.heartbeat.interval.ms")]
    [ConfigKey("group.share.session.timeout.ms"), ConfigKey("group.streams.session.timeout.ms")]
    [ConfigKey("group.share.min.session.timeout.ms"), ConfigKey("group.streams.min.session.timeout.ms")]
    [ConfigKey("group.share.assignment.interval.ms"), ConfigKey("group.streams.assignment.interval.ms")]
    [ConfigKey("group.share.max.size"), ConfigKey("group.streams.max.size")]
    public async Task Broker_defaults_apply(string kind)
    {
        await Start(
            $"group.{kind}.heartbeat.interval.ms=7000",
            $"group.{kind}.session.timeout.ms=9000",
            $"group.{kind}.min.session.timeout.ms=8000",
            $"group.{kind}.assignment.interval.ms=0",
            $"group.{kind}.max.size=2"
        );
        Assert.Equal((ErrorCode.None, 2, 7_000), Join(kind, "a"));
        Assert.Equal((ErrorCode.None, 3, 7_000), Join(kind, "b"));
        Assert.Equal(ErrorCode.GroupMaxSizeReached, Join(kind, "c").Error);
        await AssertSessionEnds(9_000);
    }

    [Theory]
    [InlineData("share")]
    [InlineData("streams")]
    [ConfigKey("share.heartbeat.interval.ms"), ConfigKey("streams.heartbeat.interval.ms")]
    [ConfigKey("share.session.timeout.ms"), ConfigKey("streams.session.timeout.ms")]
    [ConfigKey("share.assignment.interval.ms"), ConfigKey("streams.assignment.interval.ms")]
    [ConfigKey("group.share.min.heartbeat.interval.ms"), ConfigKey("group.streams.min.heartbeat.interval.ms")]
    [ConfigKey("group.share.max.heartbeat.interval.ms"), ConfigKey("group.streams.max.heartbeat.interval.ms")]
    [ConfigKey("group.share.max.session.timeout.ms"), ConfigKey("group.streams.max.session.timeout.ms")]
    [ConfigKey("group.share.min.assignment.interval.ms"), ConfigKey("group.streams.min.assignment.interval.ms")]
    [ConfigKey("group.share.max.assignment.interval.ms"), ConfigKey("group.streams.max.assignment.interval.ms")]
    public async Task Group_overrides_apply_within_the_brokers_bounds(string kind)
    {
        await Start(
            $"group.{kind}.min.heartbeat.interval.ms=2000",
            $"group.{kind}.max.heartbeat.interval.ms=48000",
            $"group.{kind}.max.session.timeout.ms=50000",
            $"group.{kind}.assignment.interval.ms=10",
            $"group.{kind}.min.assignment.interval.ms=10",
            $"group.{kind}.max.assignment.interval.ms=7000"
        );
        Assert.EndsWith("Use 2000 to 48000.", Alter($"{kind}.heartbeat.interval.ms", "1999"));
        Assert.EndsWith("Use 45000 to 50000.", Alter($"{kind}.session.timeout.ms", "50001"));
        Assert.EndsWith("Use 10 to 7000.", Alter($"{kind}.assignment.interval.ms", "9"));
        Assert.EndsWith($"greater than {kind}.heartbeat.interval.ms", Alter($"{kind}.heartbeat.interval.ms", "45000"));
        Assert.Null(Alter($"{kind}.heartbeat.interval.ms", "2000"));
        Assert.Null(Alter($"{kind}.session.timeout.ms", "48000"));
        Assert.Null(Alter($"{kind}.assignment.interval.ms", "7000"));
        Assert.Equal((ErrorCode.None, 2, 2_000), Join(kind, "a"));
        _time.Advance(TimeSpan.FromMilliseconds(100));
        Assert.Equal(2, Join(kind, "b").Epoch);
        await AssertSessionEnds(48_000);
    }

    [Fact]
    [ConfigKey("group.streams.initial.rebalance.delay.ms"), ConfigKey("streams.initial.rebalance.delay.ms")]
    [ConfigKey("group.streams.rack.aware.assignment.tags"), ConfigKey("streams.rack.aware.assignment.tags")]
    public async Task Initial_delay_and_missing_tags_are_reported()
    {
        await Start("group.streams.initial.rebalance.delay.ms=100", "group.streams.rack.aware.assignment.tags=zone");
        Assert.Equal([5, 3, 6], JoinStreams("a", "other").Status!.Select(status => status.StatusCode));
        Assert.Null(Alter("streams.initial.rebalance.delay.ms", "0"));
        Assert.Null(Alter("streams.rack.aware.assignment.tags", ""));
        Assert.DoesNotContain(JoinStreams("a").Status!, status => status.StatusCode is 5 or 6);
    }

    [Fact]
    [ConfigKey("group.streams.num.standby.replicas"), ConfigKey("streams.num.standby.replicas")]
    [ConfigKey("group.streams.max.standby.replicas"), ConfigKey("streams.assignor.name")]
    public async Task Internal_topics_are_created_and_standby_tasks_follow_the_configuration()
    {
        await Start(
            "group.streams.num.standby.replicas=1",
            "group.streams.max.standby.replicas=1",
            "group.streams.assignment.interval.ms=0"
        );
        await TestServer.Until(() => JoinStreams("a").Status is []);
        JoinStreams("b");
        Assert.Equal(2, CountStandbyTasks());
        Assert.EndsWith("Use 1 or less.", Alter("streams.num.standby.replicas", "2"));
        Assert.EndsWith("The only assignor is sticky.", Alter("streams.assignor.name", "other"));
        Assert.Null(Alter("streams.num.standby.replicas", "0"));
        JoinStreams("a");
        Assert.Equal(0, CountStandbyTasks());

        int CountStandbyTasks() =>
            _client
                .Call<StreamsGroupDescribeResponse>(new StreamsGroupDescribeRequest { GroupIds = ["g"] }, 1)
                .Groups[0]
                .Members.SelectMany(member => member.TargetAssignment.StandbyTasks)
                .Sum(tasks => tasks.Partitions.Count);
    }

    [Fact]
    [ConfigKey("streams.acceptable.recovery.lag"), ConfigKey("streams.task.offset.interval.ms")]
    public async Task Members_receive_the_settings_for_their_task_offsets()
    {
        await Start();
        Assert.Null(Alter("streams.acceptable.recovery.lag", "7"));
        Assert.Null(Alter("streams.task.offset.interval.ms", "20000"));
        Assert.True(JoinStreams("a") is { AcceptableRecoveryLag: 7, TaskOffsetIntervalMs: 20_000 });
    }

    [Fact]
    public async Task Failed_creation_of_an_internal_topic_is_reported_to_the_members()
    {
        await Start();
        var join = StreamsFixture.CreateJoin("a");
        join.Topology!.Subtopologies[1].StateChangelogTopics[0].TopicConfigs[0].Value = "invalid";
        await TestServer.Until(() =>
            _client
                .Call<StreamsGroupHeartbeatResponse>(join, 1)
                .Status!.Exists(status => status.StatusDetail.Contains("could not create changelog (", StringComparison.Ordinal))
        );
    }

    [Theory]
    [InlineData("share")]
    [InlineData("streams")]
    public async Task Feature_can_be_disabled_and_enabled_at_run_time(string kind)
    {
        await Start();
        foreach (var (level, error) in new[] { (0, ErrorCode.UnsupportedVersion), (1, ErrorCode.None) })
        {
            var request = new UpdateFeaturesRequest { TimeoutMs = 5_000 };
            request.FeatureUpdates.Add(
                new()
                {
                    Feature = $"{kind}.version",
                    MaxVersionLevel = (short)level,
                    UpgradeType = (sbyte)(2 - level),
                }
            );
            Assert.Equal(ErrorCode.None, _client.Call<UpdateFeaturesResponse>(request, 1).ErrorCode);
            Assert.Equal(error, Join(kind, "a").Error);
        }
    }

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        _client?.Dispose();
        await (_broker?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    // The share members subscribe to a missing topic, so that no initialization changes the epoch.
    private (ErrorCode Error, int Epoch, int IntervalMs) Join(string kind, string member)
    {
        if (kind == "streams")
        {
            var streams = JoinStreams(member, source: "missing");
            return (streams.ErrorCode, streams.MemberEpoch, streams.HeartbeatIntervalMs);
        }

        var share = _client.Call<ShareGroupHeartbeatResponse>(
            new ShareGroupHeartbeatRequest
            {
                GroupId = "g",
                MemberId = member,
                SubscribedTopicNames = ["missing"],
            },
            1
        );
        return (share.ErrorCode, share.MemberEpoch, share.HeartbeatIntervalMs);
    }

    private StreamsGroupHeartbeatResponse JoinStreams(string member, string group = "g", string source = "t")
    {
        var request = StreamsFixture.CreateJoin(member);
        (request.GroupId, request.Topology!.Subtopologies[0].SourceTopics) = (group, [source]);
        return _client.Call<StreamsGroupHeartbeatResponse>(request, 1);
    }

    private async Task AssertSessionEnds(int timeoutMs)
    {
        _time.Advance(TimeSpan.FromMilliseconds(timeoutMs - 500));
        Assert.NotEqual("Empty", GetState());
        _time.Advance(TimeSpan.FromMilliseconds(1_000));
        await TestServer.Until(() => GetState() == "Empty");

        string GetState() => _client.Call<ListGroupsResponse>(new ListGroupsRequest(), 5).Groups[0].GroupState;
    }

    private string? Alter(string key, string value)
    {
        var request = new IncrementalAlterConfigsRequest();
        request.Resources.Add(
            new()
            {
                ResourceType = 32,
                ResourceName = "g",
                Configs = [new() { Name = key, Value = value }],
            }
        );
        return _client.Call<IncrementalAlterConfigsResponse>(request, 1).Responses[0].ErrorMessage;
    }

    // Starts a broker with a topic "t", and waits until its coordinator has loaded.
    private async Task Start(params string[] settings)
    {
        var config = settings.Select(setting => setting.Split('=')).ToDictionary(parts => parts[0], parts => parts[1]);
        config.TryAdd("group.streams.initial.rebalance.delay.ms", "0");
        (config["connections.max.idle.ms"], config["offsets.topic.num.partitions"]) = ("-1", "1");
        _broker = await EmbeddedBroker.StartAsync(new EmbeddedBrokerOptions { TimeProvider = _time, Config = config });
        _client = new TestClient(new IPEndPoint(IPAddress.Loopback, _broker.Port));
        EmbeddedBrokerTests.CreateTopic(_client, "t", partitions: 2);
        var find = new FindCoordinatorRequest { CoordinatorKeys = ["g"] };
        await TestServer.Until(() => _client.Call<FindCoordinatorResponse>(find, 6).Coordinators[0].ErrorCode == ErrorCode.None);
        var describe = new ShareGroupDescribeRequest { GroupIds = ["g"] };
        await TestServer.Until(() =>
            _client.Call<ShareGroupDescribeResponse>(describe, 1).Groups[0].ErrorCode == ErrorCode.GroupIdNotFound
        );
    }
}
