using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Client;
using Barnabas.Messages;
using Barnabas.Operations.Diagnosis;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Cluster.Groups;
using static Barnabas.Shared.ShareSessionClient;

namespace Barnabas.Tests.Embedded;

/// <summary>Tests the keys and metrics of share partitions, dead letters and the share coordinator.</summary>
public sealed class ShareKeyTests
{
    private const string State = "__share_group_state",
        OnePartition = "share.coordinator.state.topic.num.partitions=1";

    [Fact]
    [ConfigKey("share.coordinator.state.topic.num.partitions"), ConfigKey("share.coordinator.state.topic.replication.factor")]
    [ConfigKey("share.coordinator.state.topic.min.isr"), ConfigKey("share.coordinator.state.topic.segment.bytes")]
    public async Task State_topic_is_created_as_configured()
    {
        await using var broker = await ConfiguredBroker.Start(
            "share.coordinator.state.topic.num.partitions=3 share.coordinator.state.topic.replication.factor=1 "
                + "share.coordinator.state.topic.min.isr=1 share.coordinator.state.topic.segment.bytes=2000000"
        );
        using var member = Prepare(broker, records: 0);
        var topic = broker.Client.Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = State }] }, 12).Topics[0];
        Assert.Equal([1, 1, 1], topic.Partitions.Select(partition => partition.ReplicaNodes.Count));
        var request = new DescribeConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = 2,
                    ResourceName = State,
                    ConfigurationKeys = null,
                },
            ],
        };
        var configs = broker
            .Client.Call<DescribeConfigsResponse>(request, 4)
            .Results[0]
            .Configs.Select(each => $"{each.Name}={each.Value}");
        Assert.Superset(new HashSet<string> { "segment.bytes=2000000", "min.insync.replicas=1", "retention.ms=-1" }, configs.ToHashSet());
    }

    [Fact]
    [ConfigKey("share.coordinator.snapshot.update.records.per.snapshot"), ConfigKey("share.coordinator.state.topic.prune.interval.ms")]
    public async Task State_topic_is_trimmed_up_to_the_latest_snapshot()
    {
        await using var broker = await ConfiguredBroker.Start(
            $"{OnePartition} share.coordinator.snapshot.update.records.per.snapshot=2 "
                + $"share.coordinator.state.topic.prune.interval.ms=1000"
        );
        using var member = Prepare(broker, records: 4);
        member.Fetch();
        Assert.All(Enumerable.Range(0, 4), offset => Assert.Equal(ErrorCode.None, member.Acknowledge(offset, offset, Accept)));

        // The log has the first snapshot, two updates, the second snapshot and another update.
        await broker.AdvanceUntil(() => broker.Earliest(State) == 3, TimeSpan.FromMilliseconds(100), paceMs: 5);
    }

    [Fact]
    [ConfigKey("group.share.max.share.sessions")]
    public async Task Number_of_sessions_is_limited()
    {
        await using var broker = await ConfiguredBroker.Start($"{OnePartition} group.share.max.share.sessions=1 group.share.max.size=1");
        using var first = Prepare(broker, records: 1);
        using var second = new ShareSessionClient(broker.Broker.Port, "g", "b", Uuid.Zero);
        Assert.Equal("0-0#1", FormatAcquired(first.Fetch()));
        Assert.Equal(ErrorCode.ShareSessionLimitReached, second.Fetch(request => request.MaxWaitMs = 0).ErrorCode);
    }

    [Theory]
    [InlineData("errors.deadletterqueue.auto.create.topics.enable=true", "dlq.new", true)]
    [InlineData("", "dlq.new", false)]
    [InlineData("", "dlq.plain", false)]
    [InlineData("", "failed", false)]
    [InlineData("errors.deadletterqueue.topic.name.prefix=fail", "failed", true)]
    [ConfigKey("errors.deadletterqueue.auto.create.topics.enable"), ConfigKey("errors.deadletterqueue.topic.name.prefix")]
    [ConfigKey("errors.deadletterqueue.group.enable")]
    public async Task Dead_letters_go_only_to_topics_that_are_set_up_for_them(string settings, string topic, bool isWritten)
    {
        await using var broker = await ConfiguredBroker.Start($"{OnePartition} barnabas.http.listen=0 {settings}");
        var upgrade = new UpdateFeaturesRequest
        {
            TimeoutMs = 30_000,
            FeatureUpdates =
            [
                new()
                {
                    Feature = "share.version",
                    MaxVersionLevel = 2,
                    UpgradeType = 1,
                },
            ],
        };
        Assert.Equal(ErrorCode.None, broker.Client.Call<UpdateFeaturesResponse>(upgrade, 2).ErrorCode);
        broker.Create("failed", "errors.deadletterqueue.group.enable=true");
        broker.Create("dlq.plain");
        using var connection = new WireClient(broker.Broker.Port);
        Configure(connection, "g", ("errors.deadletterqueue.topic.name", topic));
        using var member = Prepare(broker, records: 1);
        member.Fetch();
        Assert.Equal(ErrorCode.None, member.Acknowledge(0, 0, Reject));

        // The state topic gets its third record, which archives the offset, once the letter is written or dropped.
        await broker.AdvanceUntil(() => GetOffset(connection, State) == 3, TimeSpan.FromMilliseconds(50), paceMs: 5);
        Assert.Equal(isWritten, GetOffset(connection, topic) == 1);

        member.Acknowledge(request => request.ShareSessionEpoch = -1);
        using var http = new HttpClient { BaseAddress = broker.Broker.HttpAddress };
        var metrics = await http.GetStringAsync("metrics");
        Assert.DoesNotContain("barnabas_share_sessions", metrics);
        Assert.Contains($"barnabas_dead_letters_dropped_total {(isWritten ? 0 : 1)}", metrics.Split('\n'));
    }

    [Fact]
    public async Task Metrics_count_the_outcomes_and_keep_the_lag_after_the_last_session()
    {
        await using var broker = await ConfiguredBroker.Start($"{OnePartition} offsets.topic.num.partitions=1 barnabas.http.listen=0");
        using var http = new HttpClient { BaseAddress = broker.Broker.HttpAddress };
        using var member = Prepare(broker, records: 5);
        member.Fetch();
        member.Acknowledge(null, (0, 3, [Accept, Accept, Reject, Release]));
        broker.Client.Call<FindCoordinatorResponse>(new FindCoordinatorRequest { CoordinatorKeys = ["app"] }, 6);
        var join = StreamsFixture.CreateJoin("a");
        join.Topology!.Subtopologies[0].SourceTopics = ["absent"];
        Polling.Until(() => broker.Client.Call<StreamsGroupHeartbeatResponse>(join, 1).ErrorCode == ErrorCode.None, "the coordinator");
        HashSet<string> expected =
        [
            Sample("lag", 2),
            Sample("in_flight", 2),
            Sample("acquired", 1),
            Sample("delivered_total", 5),
            Sample("accepted_total", 2),
            Sample("rejected_total", 1),
            Sample("released_total", 1),
            "barnabas_share_sessions 1",
            "barnabas_groups{type=\"streams\",state=\"NotReady\"} 1",
        ];
        Assert.Superset(expected, (await http.GetStringAsync("metrics")).Split('\n').ToHashSet());
        member.Acknowledge(request => request.ShareSessionEpoch = -1, (4, 4, [Accept]));
        Assert.Contains(Sample("lag", 1), (await http.GetStringAsync("metrics")).Split('\n'));

        static string Sample(string name, int value) => $"barnabas_share_{name}{{group=\"g\",topic=\"t\",partition=\"0\"}} {value}";
    }

    [Fact]
    public async Task Start_offset_beyond_the_log_end_is_reported_until_a_fetch_discards_it()
    {
        await using var broker = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions { Config = Schedules.ScheduleBroker.Parse($"{OnePartition} offsets.topic.num.partitions=1") }
        );
        using var connection = new WireClient(broker.Port);
        var topic = CreateTopic(connection, "lost");
        await using var admin = new Admin(new AdminOptions { BootstrapServers = broker.BootstrapServers });
        await admin.ShareGroups.SetOffsetsAsync("g", new Dictionary<TopicPartition, long> { [new("lost", 0)] = 10 });
        var diagnosis = new ClusterDiagnosis(admin);
        Assert.Contains("lost-0 (offset 10, end 0)", Assert.Single(await diagnosis.CheckGroupsAsync(default)).Message);
        using var member = new ShareSessionClient(broker.Port, "g", "a", topic);
        member.Fetch(request => request.MaxWaitMs = 0);
        var findings = -1;
        await Polling.Until(() => findings == 0, async Task () => findings = (await diagnosis.CheckGroupsAsync(default)).Count);
    }

    // Creates the topic "t" with records, initializes the group "g" at offset 0, and returns a member.
    private static ShareSessionClient Prepare(ConfiguredBroker broker, int records)
    {
        var topic = broker.Create("t");
        Assert.All(Enumerable.Range(0, records), _ => Assert.Equal(ErrorCode.None, broker.Produce("t").ErrorCode));
        using var connection = new WireClient(broker.Broker.Port);
        Initialize(connection, "g", topic, 0);
        return new ShareSessionClient(broker.Broker.Port, "g", "a", topic);
    }
}
