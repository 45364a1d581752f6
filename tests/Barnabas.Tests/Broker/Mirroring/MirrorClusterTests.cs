using Barnabas.Base;
using Barnabas.Broker.Faults;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Operations.Mirroring;
using Barnabas.Protocol.Mirroring;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.App.Commands;
using static Barnabas.Tests.Broker.Mirroring.MirrorSite;

namespace Barnabas.Tests.Broker.Mirroring;

/// <summary>Tests mirrors whose source or target has three nodes.</summary>
[Trait("Category", "Slow")]
public sealed class MirrorClusterTests
{
    private const string Replicated = "default.replication.factor=3 min.insync.replicas=2";

    [Fact]
    public async Task Log_start_does_not_overshoot_after_a_leader_change_and_every_replica_forgets_the_producers()
    {
        await using var east = await StartAsync();
        await using var west = await StartAsync(Replicated, count: 3);
        var producer = new BatchOptions
        {
            ProducerId = 0,
            ProducerEpoch = 0,
            BaseSequence = 0,
        };
        await east.CreateTopicAsync();
        east.Write("a=0", "b=1");
        east.Produce(east.CreateBatch(producer, "c=2"));
        await west.MirrorAsync(east);
        await east.DeleteRecordsAsync(1);
        Polling.Until(() => west.GetStart() == 1);

        await MoveLeaderAsync(west);
        east.Write("d=3");
        await west.AwaitCaughtUpAsync(east);
        Assert.Equal(1, west.GetStart());
        Assert.Equal(east.ReadBatches(), west.ReadBatches());

        await west.PromoteAsync(isForced: true);
        await MoveLeaderAsync(west);
        Assert.Equal(4, west.Produce(west.CreateBatch(producer, "e=4")).BaseOffset);
    }

    [Fact]
    public async Task Fetching_and_promotion_wait_for_the_minimum_ISR()
    {
        await using var east = await StartAsync();
        await using var west = await StartAsync("default.replication.factor=3 min.insync.replicas=3", count: 3);
        await east.CreateTopicAsync();
        await west.MirrorAsync(east);
        await west.KillAsync(3);
        await west.AwaitTopicAsync(topic => topic.Problem?.Contains("min.insync.replicas", StringComparison.Ordinal) == true);

        east.Write("a=0");
        await west.SetTopicAsync("barnabas.mirror.state=promoting barnabas.mirror.forced=true");
        var waiting = await west.AwaitTopicAsync(topic => topic.Partitions is [{ State: (sbyte)MirrorState.Promoting }]);
        Assert.Equal((false, 0), (waiting.Partitions[0].IsSettled, waiting.Partitions[0].LogEndOffset));
        await west.SetTopicAsync("min.insync.replicas=2");
        await west.AwaitPromotedAsync();
    }

    [Fact]
    public async Task Planned_promotion_waits_while_a_new_source_leader_has_a_stale_high_watermark()
    {
        await using var east = await StartAsync("default.replication.factor=3 min.insync.replicas=3", count: 3);
        await using var west = await StartAsync();
        await east.CreateTopicAsync();
        east.Write("a=0");
        await west.MirrorAsync(east);

        // The high watermark stays below this record until all three replicas are in sync again.
        var leader = (await east.Admin.Topics.DescribeAsync(Topic)).Partitions[0].Leader!.Value;
        var follower = (leader % 3) + 1;
        await east.KillAsync(follower);
        await OperatedCluster.UntilAsync(async () => (await east.Admin.Topics.DescribeAsync(Topic)).Partitions[0].Isr.Count == 2);
        Assert.Equal(ErrorCode.None, east.Produce(east.CreateBatch(new BatchOptions(), "b=1"), acks: 1).ErrorCode);
        using (var successor = new WireClient(east.Nodes.GetPort((follower % 3) + 1)))
        {
            // With this replica ID, a follower reports its log end offset.
            var request = new ListOffsetsRequest
            {
                ReplicaId = -2,
                Topics = [new() { Name = Topic, Partitions = [new() { Timestamp = -1 }] }],
            };
            Polling.Until(() => successor.Call<ListOffsetsResponse>(request, 7).Topics[0].Partitions[0].Offset == 2);
        }

        await east.Nodes.StopAsync(leader);
        await east.RestartAsync(leader);
        await west.AwaitTopicAsync(topic =>
            topic.Problem?.Contains("above its high watermark", StringComparison.Ordinal) == true
            && topic is { SourceAgeMs: > 3_000, BehindMs: > 3_000 }
        );

        var promotion = InProcessCommands.RunAsync([
            "mirror",
            "promote",
            MirrorSite.Mirror,
            "--idle-seconds",
            "0",
            "--execute",
            "--brokers",
            west.Nodes.BootstrapServers,
        ]);
        await east.RestartAsync(follower);
        Assert.True((await promotion).Code == 0, (await promotion).Errors);
        Assert.Equal(2, west.CountRecords());
    }

    [Fact]
    public async Task Source_leader_that_is_cut_off_from_its_cluster_is_replaced_and_cannot_fail_the_topic()
    {
        // Without healing, the deposed leader still responds from its shorter log, as earlier releases do.
        await using var east = await StartAsync($"{Replicated} barnabas.healing.enable=false", count: 3);
        await using var west = await StartAsync();
        await east.CreateTopicAsync();
        east.Write("a=0");
        await west.MirrorAsync(east);

        var leader = (await east.Admin.Topics.DescribeAsync(Topic)).Partitions[0].Leader;
        east.Isolate(leader!.Value);
        east.Write("b=1", "c=2");
        await west.AwaitCaughtUpAsync(east);
        Assert.Equal(3, west.CountRecords());
        using (var client = new WireClient(east.Nodes.GetPort((leader.Value % 3) + 1)))
        {
            var topic = new CreateTopicsRequest.CreatableTopic
            {
                Name = "late",
                NumPartitions = 1,
                ReplicationFactor = 2,
            };
            var request = new CreateTopicsRequest { TimeoutMs = 60_000, Topics = [topic] };
            Assert.Equal(ErrorCode.None, client.Call<CreateTopicsResponse>(request, 7).Topics[0].ErrorCode);
        }

        // A healthy broker that lags would confirm that the topic is missing.
        var others = Enumerable.Range(1, 3).Where(node => node != leader).ToList();
        foreach (var node in others)
        {
            using var client = new WireClient(east.Nodes.GetPort(node));
            var request = new MetadataRequest { Topics = [new() { Name = "late" }], AllowAutoTopicCreation = false };
            Polling.Until(() => client.Call<MetadataResponse>(request, 12).Topics[0].ErrorCode == ErrorCode.None);
        }

        await west.SetMirrorAsync("topics=.*");
        await west.AwaitTopicAsync(_ => true, "late");

        // With new addresses, as after a restart, the mirror knows no later leader epoch. It reaches only the deposed leader with its
        // shorter log, under two names.
        await Task.WhenAll(others.Select(east.KillAsync));
        var aliases = east.Nodes.BootstrapServers.Replace("127.0.0.1", "localhost", StringComparison.Ordinal);
        await west.SetMirrorAsync($"bootstrap.servers={aliases}");
        var waiting = await west.AwaitTopicAsync(topic =>
            topic.State == MirrorState.Failed || topic.Problem?.Contains("confirms", StringComparison.Ordinal) == true
        );
        Assert.Equal(MirrorState.Mirroring, waiting.State);

        // That broker has also missed the creation of a topic.
        var status = await west.AwaitStatusAsync(status =>
            status.FindNote("late") is not null || status.Topics.Any(topic => topic.State == MirrorState.Failed)
        );
        Assert.All(status.Topics, topic => Assert.Equal(MirrorState.Mirroring, topic.State));
    }

    [Fact]
    public async Task Fenced_synchronizer_that_still_reaches_the_coordinator_copies_no_offset()
    {
        // Healing would replace the active controller, and thereby end the fault.
        await using var east = await StartAsync();
        await using var west = await StartAsync(
            "default.replication.factor=3 min.insync.replicas=1 offsets.topic.replication.factor=1 broker.session.timeout.ms=3000 "
                + "broker.heartbeat.interval.ms=200 barnabas.healing.enable=false",
            count: 3
        );
        int controller;
        while ((controller = (await west.Admin.Quorum.DescribeAsync()).Leader ?? 1) == 1)
        {
            await west.Nodes.StopAsync(1);
            await west.RestartAsync(1);
        }

        var other = controller == 2 ? 3 : 2;
        await west.Admin.Topics.CreateAsync(
            new NewTopic("__consumer_offsets")
            {
                ReplicaAssignment =
                [
                    [other],
                ],
            }
        );
        await east.CreateTopicAsync();
        east.Write("a=0", "b=1");
        await east.CommitAsync("g", new GroupOffset(1));
        await west.MirrorAsync(east);
        await west.AwaitOffsetAsync("g", new GroupOffset(1));
        await west.Admin.Replicas.ReassignAsync(new Dictionary<TopicPartition, IReadOnlyList<int>?> { [new(Topic, 0)] = [other] });
        await OperatedCluster.UntilAsync(async () => (await west.Admin.Topics.DescribeAsync(Topic)).Partitions[0].Replicas.Count == 1);
        await west.AwaitSynchronizationAsync();

        // Node 1 learns neither that it is no longer the synchronizer, nor that the mirror omits the group.
        west.Nodes.Isolate(1, controller);
        Polling.Until(() => west.Call<MetadataResponse>(other, new MetadataRequest(), 12).Brokers.Count == 2);
        await using var admin = new Admin(new AdminOptions { BootstrapServers = $"127.0.0.1:{west.Nodes.GetPort(other)}" });
        await new MirrorAdmin(admin).SetAsync(MirrorSite.Mirror, Parse("groups=none"), default);
        AwaitRounds();
        await east.CommitAsync("g", new GroupOffset(2));
        AwaitRounds();
        Assert.Equal(new GroupOffset(1), (await admin.Groups.GetOffsetsAsync("g"))[new(Topic, 0)]);
        Assert.Equal("broker 1 has no session with the active controller", DescribeOnNode1(west).Error);
        west.Nodes.Heal();

        // Each round of a synchronizer requests the source's metadata.
        void AwaitRounds()
        {
            var faults = east.Nodes.GetFaults(1);
            faults.Add(ApiKey.Metadata, new RequestFault(), times: 40);
            Polling.Until(() => faults.Pending == 0);
        }
    }

    [Fact]
    public async Task Synchronization_that_has_skipped_steps_does_not_count_as_complete()
    {
        await using var east = await StartAsync();
        await using var west = await StartAsync("broker.session.timeout.ms=3000 broker.heartbeat.interval.ms=200", count: 3);
        await east.CreateTopicAsync();
        await west.MirrorAsync(east);
        await west.SetMirrorAsync("sync.interval.ms=3600000");
        await west.AwaitStatusAsync(status => !status.IsSynchronizedWithin(2_000));

        // The session expires while the next round waits for the settings of the new topic.
        await east.CreateTopicAsync(topic: "late");
        var faults = east.Nodes.GetFaults(1);
        faults.Add(ApiKey.DescribeConfigs, new RequestFault { Delay = TimeSpan.FromSeconds(9) });
        await west.SetMirrorAsync("topics=.*");
        Polling.Until(() => faults.Pending == 0);
        west.Nodes.Isolate(1);
        west.Nodes.Isolate(2);
        Polling.Until(() => DescribeOnNode1(west).Error.Contains("no session", StringComparison.Ordinal));
        Assert.InRange(DescribeOnNode1(west).SyncAgeMs, 11_000, long.MaxValue);

        west.Nodes.Heal();
        await west.AwaitTopicAsync(_ => true, "late");
    }

    [Theory, InlineData("mirroring"), InlineData("promoting")]
    public async Task Retry_of_a_completed_promotion_succeeds_although_a_broker_lags(string laggingState)
    {
        await using var east = await StartAsync();
        await using var west = await StartAsync("default.replication.factor=1 min.insync.replicas=1 broker.session.timeout.ms=600000", 3);
        await east.CreateTopicAsync();
        await west.MirrorAsync(east);

        // Node 1 is the synchronizer. Without the source, it completes a promotion only when that is forced.
        var lagging = (await west.Admin.Topics.DescribeAsync(Topic)).Partitions[0].Leader == 2 ? 3 : 2;
        await east.KillAsync();
        await west.SetTopicAsync($"barnabas.mirror.state={laggingState}");
        await AwaitStateAsync(lagging, laggingState);
        west.Nodes.GetFaults(lagging).Add(ApiKey.IncrementalAlterConfigs, new RequestFault { DropsConnection = true }, int.MaxValue);
        west.Isolate(lagging);
        await ForceAsync();
        await AwaitStateAsync(1, "promoted");

        // The lagging broker responds first. If it knows the requested state, its response is enough.
        var fault =
            laggingState == "promoting"
                ? RequestFault.WithError(ErrorCode.UnknownServerError)
                : new RequestFault { DropsConnection = true };
        foreach (var node in Enumerable.Range(1, 3).Where(node => node != lagging))
        {
            west.Nodes.GetFaults(node).Add(ApiKey.DescribeConfigs, fault, 2);
        }

        await ForceAsync();
        await AwaitStateAsync(lagging, laggingState);

        Task ForceAsync() =>
            new MirrorAdmin(west.Admin).SetStateAsync(
                [Topic],
                MirrorState.Promoting,
                _ => [new(MirrorTopicSettings.ForcedKey, "true")],
                default
            );

        Task AwaitStateAsync(int node, string state) =>
            OperatedCluster.UntilAsync(async () =>
                (await west.Admin.Configs.GetTopicValuesAsync([Topic], [MirrorTopicSettings.StateKey], default, node)).ContainsValue(state)
            );
    }

    private static DescribeStatisticsResponse.Mirror DescribeOnNode1(MirrorSite site)
    {
        var request = new DescribeStatisticsRequest { Kind = (sbyte)StatisticsKind.Mirrors, Name = MirrorSite.Mirror };
        return site.Call<DescribeStatisticsResponse>(1, request, 0).Mirrors[0];
    }

    private static async Task MoveLeaderAsync(MirrorSite site)
    {
        await OperatedCluster.UntilAsync(async () => (await site.Admin.Topics.DescribeAsync(Topic)).Partitions[0].Isr.Count == 3);
        var leader = (await site.Admin.Topics.DescribeAsync(Topic)).Partitions[0].Leader!.Value;
        await site.Nodes.StopAsync(leader);
        await site.RestartAsync(leader);
    }
}
