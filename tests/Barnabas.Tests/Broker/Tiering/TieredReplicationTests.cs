using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Operations.Mirroring;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Mirroring;
using Barnabas.Tests.Embedded.Schedules;

namespace Barnabas.Tests.Broker.Tiering;

/// <summary>Tests followers, elections and mirrors of tiered partitions.</summary>
[Trait("Category", "Slow")]
public sealed class TieredReplicationTests : TieredNodes
{
    [ConfigKey("follower.fetch.last.tiered.offset.enable")]
    [Theory]
    [InlineData("", 4), InlineData("barnabas.log.journal=on", 4), InlineData("follower.fetch.last.tiered.offset.enable=true", 6)]
    public async Task Follower_starts_from_the_tier_then_leads_and_deduplicates(string settings, long localStart)
    {
        await StartAsync("local.retention.bytes=1000");
        Partition.Write("a", options: Idempotent);
        Partition.Write("bcdefg");
        Polling.Until(() => Partition is { LocalStart: 4, UploadedEnd: 6 });
        var second = await JoinAsync(settings);
        await ReassignAsync(2);
        var moved = new TieredPartition(() => second.Port);
        Assert.Equal((localStart, 0), (moved.LocalStart, moved.Write("a", options: Idempotent)));
        moved.Write("hijk");
        Polling.Until(() => moved is { LocalStart: 8, UploadedEnd: 10 });
        Assert.Equal(("abcdefghijk", 15), (moved.Read(), ListObjects().Length));
    }

    [Fact]
    public async Task Follower_starts_after_DeleteRecords_when_no_record_is_local()
    {
        await StartWithHistoryAsync();
        await SetAsync("local.retention.ms=1");
        Polling.Until(() => Partition.LocalStart == 7);
        Partition.DeleteBefore(3);
        var second = await JoinAsync();
        await ReassignAsync(2);
        Assert.Equal("defg", new TieredPartition(() => second.Port).Read());
    }

    [Fact]
    public async Task Follower_that_missed_local_segments_rejoins_and_applies_local_retention()
    {
        await StartWithHistoryAsync(OneMetadataReplica);
        var second = await JoinAsync();
        await ReassignAsync(1, 2);
        await second.Stop();
        Partition.Write("hijk");
        Polling.Until(() => Partition.LocalStart == 10);
        await second.Start();
        AwaitIsr(1, 2);
        Partition.Write("lm");
        Polling.Until(() => ListLocal(second) is [12]);
        await ReassignAsync(2);
        Assert.Equal("abcdefghijklm", new TieredPartition(() => second.Port).Read());
    }

    [Fact]
    public async Task Upload_of_a_former_leader_is_replaced_and_removed()
    {
        await StartWithHistoryAsync();
        var second = await JoinAsync();
        Store.Stall("Put", ".indexes");
        Partition.Write("hi");
        Polling.Until(() => Store.Stalled == 1);
        await ReassignAsync(2);
        var moved = new TieredPartition(() => second.Port);
        Polling.Until(() => moved.LocalStart == 8 && ListObjects().Length == 12);
        Store.Heal();
        AwaitRounds();
        Polling.Until(() => ListObjects().Length == 12);
        Assert.Equal("abcdefghi", moved.Read());
    }

    // With shared keys, the logs diverge within an epoch. Large records start a new segment there, so the old copy stays in use.
    [Theory]
    [InlineData("", "X", 400), InlineData("", "UVWXYZ", 400), InlineData("", "XYZ", 900), InlineData("12", "XYZ", 900)]
    public async Task Records_that_an_unclean_election_discards_are_never_served(string sharedKeys, string newKeys, int bytes)
    {
        await StartWithHistoryAsync(OneMetadataReplica);
        var (second, third) = (await JoinAsync(), await JoinAsync(NoLeaderRecovery));
        TieredPartition former = new(() => second.Port),
            elected = new(() => third.Port);
        await ReassignAsync(2, 3);
        var commonEnd = sharedKeys == "" ? 7 : former.Write(sharedKeys) + 1;
        await third.Stop();
        former.Write("hijk");
        Polling.Until(() => former.LocalStart == commonEnd + 3);
        await second.Stop();
        await third.Start();
        await Admin.Replicas.ElectUncleanLeadersAsync([new("t", 0)]);
        elected.Write(newKeys, bytes: bytes);
        Polling.Until(() => elected.LocalStart >= commonEnd + newKeys.Length - 2);
        Assert.Equal($"abcdefg{sharedKeys}{newKeys}", elected.Read());
        await second.Start();
        AwaitIsr(2, 3);
        await third.Stop();
        Assert.Equal($"abcdefg{sharedKeys}{newKeys}", former.Read());
    }

    [ConfigKey("rlmm.config.remote.log.metadata.topic.num.partitions")]
    [ConfigKey("rlmm.config.remote.log.metadata.topic.replication.factor")]
    [ConfigKey("rlmm.config.remote.log.metadata.topic.min.isr")]
    [Fact]
    public async Task Metadata_topic_is_created_with_its_settings()
    {
        const string Prefix = "rlmm.config.remote.log.metadata.topic";
        await StartAsync(broker: $"{Prefix}.num.partitions=3 {Prefix}.replication.factor=2 {Prefix}.min.isr=2");
        await JoinAsync();
        await JoinAsync();
        Partition.Write("abc");
        Polling.Until(() => Partition.LocalStart == 2);
        Assert.Equal([2, 2, 2], (await Admin.Topics.DescribeAsync(MetadataTopic)).Partitions.Select(each => each.Replicas.Count));
        Assert.Contains(await Admin.Configs.DescribeAsync(ConfigResource.Topic(MetadataTopic)), entry =>
            entry is { Name: "min.insync.replicas", Value: "2" }
        );
    }

    [Fact]
    public async Task Fetch_waits_while_the_metadata_is_unavailable()
    {
        await StartWithHistoryAsync(OneMetadataReplica);
        var second = await JoinAsync();
        await Admin.Replicas.ReassignAsync(new Dictionary<TopicPartition, IReadOnlyList<int>?> { [new(MetadataTopic, 0)] = [2] });
        Assert.Equal(0, new TieredPartition(() => second.Port, MetadataTopic).Start);
        await second.Stop();
        await RestartAsync();
        Assert.Equal("g", Partition.Read(6));
        var fetch = Task.Run(() => Partition.Fetch(0));
        AwaitFailure("loading the metadata");
        Assert.False(fetch.IsCompleted);
        await second.Start();
        Assert.NotEmpty((await fetch).Records!);
    }

    [Fact]
    public async Task Mirror_copies_remote_records_and_tiers_them_under_its_own_prefix()
    {
        await StartWithHistoryAsync();
        await using var target = await MirrorSite.StartAsync($"{BrokerSettings} rsm.config.key.prefix=target/");
        await target.SetMirrorAsync($"bootstrap.servers=127.0.0.1:{Node.Port} topics=.* sync.interval.ms=50");
        var copy = new TieredPartition(() => target.Nodes.GetPort(1));
        Polling.Until(() => copy.Read() == "abcdefg");
        Assert.DoesNotContain(await target.Admin.Topics.ListAsync(), topic => topic.Name == MetadataTopic);
        await target.SetTopicAsync("remote.storage.enable=true local.retention.ms=1");
        Polling.Until(() => copy.LocalStart == 7);
        await target.RestartAsync();
        Partition.Write("h");
        Polling.Until(() => copy.Read() == "abcdefgh");
        await target.PromoteAsync();
        copy.Write("i");
        Assert.Equal("abcdefghi", copy.Read());
    }

    [Fact]
    public async Task Follower_that_starts_from_the_tier_forgets_the_producers_of_a_promoted_mirror()
    {
        await using var source = await MirrorSite.StartAsync();
        await source.CreateTopicAsync();
        new TieredPartition(() => source.Nodes.GetPort(1)).Write("a", options: Idempotent);
        await Node.Start();
        var settings = MirrorSite.Parse($"bootstrap.servers={source.Nodes.BootstrapServers} topics=t sync.interval.ms=50");
        await new MirrorAdmin(Admin).SetAsync(MirrorSite.Mirror, settings, default);
        Polling.Until(() => Partition.Read() == "a");
        await SetAsync("remote.storage.enable=true local.retention.ms=1");
        Polling.Until(() => Partition.LocalStart == 1);
        await SetAsync("local.retention.ms=-2");
        await SetAsync("barnabas.mirror.state=promoting barnabas.mirror.forced=true");
        var batch = TextRecord.Encode([new("b", "b")], TieredPartition.NowMs, new BatchOptions());
        Polling.Until(() => Partition.TryProduce(batch).ErrorCode == ErrorCode.None);
        var second = await JoinAsync();
        await ReassignAsync(2);
        Assert.Equal(2, new TieredPartition(() => second.Port).Write("c", options: Idempotent));
    }

    [Fact]
    public async Task Broker_without_a_store_gets_no_tiered_replica()
    {
        await StartWithHistoryAsync(OneMetadataReplica);
        Node.CreateTopic("plain");
        await JoinAsync("remote.log.storage.system.enable=false");

        Assert.Contains("broker 2 has no store", (await Assert.ThrowsAsync<AdminException>(() => ReassignAsync(2))).Message);
        AssertFails("broker 2 has no store", Run("topic create u --config remote.storage.enable=true"));
        AssertFails("broker 2 has no store", Run("topic alter t -p 2"));
        AssertFails("broker 2 has no store for t:", Run("cluster reassign t -r 2"));
        Assert.Equal(0, Run("cluster reassign plain -r 2").Code);
        AwaitIsr(1);
    }

    [Fact]
    public async Task Follower_that_was_down_while_tiering_was_disabled_and_enabled_can_lead()
    {
        await StartWithHistoryAsync(OneMetadataReplica);
        var second = await JoinAsync();
        await ReassignAsync(1, 2);
        await second.Stop();
        await SetAsync("remote.storage.enable=false remote.log.delete.on.disable=true");
        Polling.Until(() => ListObjects() is []);
        await SetAsync("remote.storage.enable=true");
        Partition.Write("hi");
        Polling.Until(() => Partition.LocalStart == 8);
        await second.Start();
        await ReassignAsync(2);
        Assert.Equal("ghi", new TieredPartition(() => second.Port).Read());
    }
}
