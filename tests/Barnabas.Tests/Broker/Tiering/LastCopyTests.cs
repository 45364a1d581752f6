using System.Text.Json.Nodes;
using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Mirroring;

namespace Barnabas.Tests.Broker.Tiering;

/// <summary>Cases in which one replica or one object has the last copy of some records.</summary>
[Trait("Category", "Slow")]
public sealed class LastCopyTests : TieredNodes
{
    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task Follower_keeps_records_whose_copy_is_missing_until_they_are_deleted(bool losesMetadata)
    {
        await StartAsync(broker: OneMetadataReplica);
        Partition.Write("abc");
        Polling.Until(() => Partition.LocalStart == 2);
        var follower = await JoinAsync();
        await ReassignAsync(1, 2);
        await follower.Stop();
        Partition.Write("defg");
        Polling.Until(() => Partition.LocalStart == 6);
        if (losesMetadata)
        {
            Store.DeniedListings = "/0/";
            await Node.Stop();
            Array.ForEach(Directory.GetFiles(Node.At($"data/{MetadataTopic}-0"), "0*"), File.Delete);
            await Node.Start();
            Partition.Write("hi");
            Polling.Until(() => Partition.LocalStart == 8);
        }
        else
        {
            File.Delete(ListObjects(".log")[1]);
        }

        await follower.Start();
        AwaitFailure("may have the last copy");
        Assert.Equal([2], ListLocal(follower));

        Assert.Equal(ErrorCode.None, Partition.DeleteBefore(4));
        AwaitIsr(1, 2);
    }

    [Fact]
    public async Task Follower_fetches_the_part_of_a_segment_that_an_unclean_election_has_left()
    {
        await StartWithHistoryAsync(OneMetadataReplica);
        var (second, third) = (await JoinAsync(), await JoinAsync(NoLeaderRecovery));
        TieredPartition former = new(() => second.Port),
            elected = new(() => third.Port);
        await ReassignAsync(2, 3);
        await third.Stop();
        former.Write("hijk");
        Polling.Until(() => former.LocalStart == 10);
        await second.Stop();
        await third.Start();
        await Admin.Replicas.ElectUncleanLeadersAsync([new("t", 0)]);
        await Admin.Configs.SetAsync(ConfigResource.Topic("t"), MirrorSite.Parse("local.retention.ms=1"));
        Polling.Until(() => elected.LocalStart == 7);

        await second.Start();
        AwaitIsr(2, 3);
        await third.Stop();
        Assert.Equal("abcdefg", former.Read());
    }

    [Fact]
    public async Task Disabling_keeps_the_copies_of_local_segments_until_they_expire()
    {
        await StartAsync("local.retention.bytes=1000");
        Partition.Write("abcdefg");
        Polling.Until(() => Partition is { LocalStart: 4, UploadedEnd: 6 });

        await SetAsync("remote.storage.enable=false remote.log.delete.on.disable=true");
        Polling.Until(() => ListObjects(".log").Length <= 1);
        AwaitRounds();
        Assert.Contains($"{4:D20}", Assert.Single(ListObjects(".log")));

        Assert.Equal(ErrorCode.None, Partition.DeleteBefore(6));
        Polling.Until(() => ListObjects() is []);
    }

    [Fact]
    public async Task Compaction_after_disabling_deletes_all_copies_and_ends_tiering_for_good()
    {
        await StartAsync(topic: "");
        Partition.Write("aaa");
        Polling.Until(() => Partition.UploadedEnd == 2);
        await SetAsync("remote.storage.enable=false remote.log.delete.on.disable=true");
        Assert.NotEmpty(ListObjects());

        await SetAsync("remote.log.delete.on.disable remote.storage.enable");
        await SetAsync("cleanup.policy=compact");
        Polling.Until(() => ListObjects() is []);

        await Assert.ThrowsAsync<AdminException>(() => SetAsync("barnabas.tier.history"));
        await SetAsync("cleanup.policy=delete");
        await RestartAsync();
        Assert.Contains(
            "cannot be tiered again",
            (await Assert.ThrowsAsync<AdminException>(() => SetAsync("remote.storage.enable=true"))).Message
        );
    }

    [Fact]
    public async Task Topic_with_copies_but_without_a_history_is_not_compacted()
    {
        await StartWithHistoryAsync("log.cleaner.backoff.ms=10");
        var id = Node.CreateTopic("u", 1, "internal.segment.bytes=1024", "cleanup.policy=compact", "remote.log.delete.on.disable=true");
        Node.CreateTopic("plain", 1, "internal.segment.bytes=1024", "cleanup.policy=compact");

        // A Kafka controller leaves this state when it ends the tiering.
        var copy = new RemoteSegment(new("u", id, 0), new(1, 1), 0, 2, [new(0, 0)]) { SizeBytes = 1, MaxTimestampMs = 0 };
        GetPartition(MetadataTopic)
            .Produce(
                RemoteSegmentCodec.CreateBatch([copy, copy with { State = RemoteSegmentState.CopyFinished }], 1, TieredPartition.NowMs)
            );
        AwaitFailure("compaction waits");
        GetPartition("u").Write("aaaaa");
        GetPartition("plain").Write("aaaaa");

        Polling.Until(() => GetPartition("plain").Read().Length < 5);
        AwaitRounds();
        Assert.Equal("aaaaa", GetPartition("u").Read());
    }

    [ConfigKey("barnabas.tier.history")]
    [Fact]
    public async Task Default_policy_does_not_compact_a_topic_that_can_be_tiered_again()
    {
        await StartAsync(topic: "", broker: "log.cleaner.backoff.ms=10");
        Node.CreateTopic("plain", 1, "internal.segment.bytes=1024");
        Partition.Write("aaaaa");
        Polling.Until(() => Partition.UploadedEnd == 4);
        await SetAsync("remote.storage.enable=false remote.log.delete.on.disable=true");

        // Known copies also postpone compaction. This topic has none, as on a replica that has not read of them yet.
        Node.CreateTopic("u", 1, TieredPartition.Tiered.Split(' '));
        await SetAsync("remote.storage.enable=false remote.log.delete.on.disable=true", "u");
        GetPartition("u").Write("aaaaa");

        Node.Set(4, "", "log.cleanup.policy", "compact");
        GetPartition("plain").Write("aaaaa");
        Polling.Until(() => GetPartition("plain").Read().Length < 5);
        AwaitRounds();
        Assert.Equal(("aaaaa", 6), (Partition.Read(), ListObjects().Length));
        Assert.Equal("aaaaa", GetPartition("u").Read());

        await SetAsync("remote.storage.enable=true cleanup.policy=delete local.retention.bytes=0");
        Polling.Until(() => Partition.LocalStart == 4);
        Assert.Equal("aaaaa", Partition.Read());
    }

    [Fact]
    public async Task Deletion_of_a_topic_is_recorded_while_the_store_hangs_on_an_earlier_one()
    {
        await StartWithHistoryAsync();
        Node.CreateTopic("u", 1, TieredPartition.Tiered.Split(' '));
        GetPartition("u").Write("abc");
        Polling.Until(() => GetPartition("u").UploadedEnd == 2);
        Store.Stall("Delete");
        await Admin.Topics.DeleteAsync("t");
        Polling.Until(() => Store.Stalled > 0);

        await Admin.Topics.DeleteAsync("u");
        Polling.Until(() =>
        {
            var state = new RemoteMetadataState(default);
            state.Replay(GetPartition(MetadataTopic).Fetch(0).Records!, (_, error) => throw error);
            return state.GetSegments(state.Partitions.Single(each => each.Topic == "u")).All
                is [{ State: RemoteSegmentState.DeleteStarted }];
        });
        await Node.Stop();
        Store.Heal();
        await Node.Start();
        Polling.Until(() => ListObjects() is []);
    }

    [Fact]
    public async Task Epoch_history_is_restored_from_the_store_as_the_manual_describes()
    {
        await StartWithHistoryAsync();
        Store.Fail("Put", ".log");
        await RestartAsync();
        Partition.Write("hijk");
        await Node.Stop();
        var place = JsonNode.Parse(File.ReadAllBytes(ListObjects(".rsm-manifest")[^1]))!["segmentIndexes"]!["leaderEpoch"]!;
        File.WriteAllBytes(
            Node.At("data/t-0/leader-epoch-checkpoint"),
            File.ReadAllBytes(ListObjects(".indexes")[^1]).AsSpan((int)place["position"]!, (int)place["size"]!)
        );
        Array.ForEach(Directory.GetFiles(Node.At("data/t-0"), "*.index"), File.Delete);

        Store.Heal();
        await Node.Start();
        Polling.Until(() => Partition.LocalStart == 10);
        Assert.Equal("abcdefghijk", Partition.Read());
    }

    [Fact]
    public async Task Mirror_compares_its_last_batch_with_the_source_although_it_is_remote()
    {
        await StartAsync(topic: "");
        Partition.Write("ab");
        await using var target = await MirrorSite.StartAsync($"{BrokerSettings} rsm.config.key.prefix=target/");
        await target.SetMirrorAsync($"bootstrap.servers=127.0.0.1:{Node.Port} topics=t sync.interval.ms=50");
        var copy = new TieredPartition(() => target.Nodes.GetPort(1));
        Polling.Until(() => copy.Read() == "ab");

        await target.SetTopicAsync("remote.storage.enable=true local.retention.ms=1");
        Polling.Until(() => copy.LocalStart == 2);

        await target.Nodes.StopAsync(1);
        await Node.Stop();
        Array.ForEach(Directory.GetFiles(Node.At("data/t-0"), "0*"), File.Delete);
        await Node.Start();
        Assert.Equal(2, Partition.Write("xyz"));
        await target.RestartAsync();
        Assert.Contains("differs from the source", await target.AwaitFailureAsync());
    }
}
