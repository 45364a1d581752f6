using System.Text.Json.Nodes;
using Barnabas.Base;
using Barnabas.Shared;
using Barnabas.Tests.Embedded.Schedules;

namespace Barnabas.Tests.Broker.Tiering;

/// <summary>Tests when segments are uploaded, and when they leave each tier.</summary>
[Trait("Category", "Slow")]
public sealed class TieredRetentionTests : TieredNodes
{
    [ConfigKey("remote.log.storage.system.enable")]
    [ConfigKey("remote.storage.enable")]
    [ConfigKey("rsm.config.storage.root")]
    [Fact]
    public async Task Sealed_segments_are_uploaded_unchanged_and_ListOffsets_reports_both_tiers()
    {
        var id = await StartAsync("");
        Assert.Equal([0, 0, -1, -1], ListOffsets());
        Partition.Write("a");
        Assert.Equal([0, 0, -1, 0], ListOffsets());
        Partition.Write("bcdefg");
        Polling.Until(() => Partition.UploadedEnd == 6);
        Assert.Equal([0, 0, 5, 6], ListOffsets());
        Assert.Equal(9, Directory.GetFiles($"{Root}/t-{id}/0").Length);
        Assert.Equal(File.ReadAllBytes(Node.At($"data/t-0/{0:D20}.log")), File.ReadAllBytes(ListObjects(".log")[0]));

        IEnumerable<long> ListOffsets() => new long[] { -2, -4, -5, -6 }.Select(Partition.GetOffset);
    }

    [ConfigKey("local.retention.ms")]
    [ConfigKey("local.retention.bytes")]
    [ConfigKey("log.local.retention.ms")]
    [ConfigKey("log.local.retention.bytes")]
    [Theory]
    [InlineData("local.retention.ms=3600000", ""), InlineData("", "log.local.retention.ms=3600000")]
    [InlineData("local.retention.bytes=1000", ""), InlineData("", "log.local.retention.bytes=1000")]
    public async Task Local_retention_keeps_only_the_newest_segments(string topic, string broker)
    {
        await StartAsync(topic, broker);
        WriteOldAndNew();
        Polling.Until(() => Partition.UploadedEnd == 6 && ListLocal(Node)[0] >= 4);
        AwaitRounds();
        Assert.Equal((4, "abcdefg"), (Partition.LocalStart, Partition.Read()));
    }

    [ConfigKey("remote.copy.lag.ms")]
    [ConfigKey("remote.copy.lag.bytes")]
    [ConfigKey("log.remote.copy.lag.ms")]
    [ConfigKey("log.remote.copy.lag.bytes")]
    [Theory]
    [InlineData("remote.copy.lag.ms=3600000", ""), InlineData("", "log.remote.copy.lag.ms=3600000")]
    [InlineData("remote.copy.lag.ms=-1 remote.copy.lag.bytes=1000", "")]
    [InlineData("remote.copy.lag.ms=-1", "log.remote.copy.lag.bytes=1000")]
    public async Task Copy_lag_delays_the_upload_of_the_newest_segments(string topic, string broker)
    {
        await StartAsync(topic, broker);
        WriteOldAndNew();
        Polling.Until(() => Partition.UploadedEnd >= 4);
        AwaitRounds();
        Assert.Equal(4, Partition.UploadedEnd);
    }

    [Theory]
    [InlineData("retention.ms=3600000"), InlineData("retention.bytes=1000")]
    public async Task Total_retention_deletes_remote_segments(string setting)
    {
        await StartAsync();
        WriteOldAndNew();
        Polling.Until(() => Partition.LocalStart == 6);
        await SetAsync(setting);
        Polling.Until(() => ListObjects().Length == 3);
        Assert.Equal("efg", Partition.Read());
        Assert.Equal(ErrorCode.OffsetOutOfRange, Partition.Fetch(3).ErrorCode);
    }

    [Theory]
    [InlineData(0), InlineData(HourMs / 2)]
    public async Task Idle_segment_is_rolled_and_uploaded_even_with_a_future_timestamp(long aheadMs)
    {
        await StartAsync("local.retention.ms=1");
        Partition.Write("a", TieredPartition.NowMs + aheadMs);
        Polling.Until(() => ListLocal(Node) is [1]);
        await RestartAsync();
        Assert.Equal("a", Partition.Read());
        Assert.Equal(1, Partition.Write("b"));
    }

    [Theory]
    [InlineData("segment.ms=3600000"), InlineData("local.retention.ms=3600000")]
    public async Task Active_segment_is_uploaded_by_the_clock_of_the_broker_and_its_age_is_shown(string setting)
    {
        var time = new SkippingTime { MovesWallClock = true };
        Node.Time = time;
        await StartAsync(setting);
        Partition.Write("a", TieredPartition.NowMs - (5 * HourMs));
        time.Skip(seconds: 2000);
        Partition.Write("b", TieredPartition.NowMs - (5 * HourMs));
        AwaitRounds();
        Assert.Equal(0, Partition.UploadedEnd);
        Assert.InRange(ReadAge(), 2000, 3599);

        time.Skip(seconds: 1700);
        Polling.Until(() => Partition.UploadedEnd == 2);
        Assert.Equal(0, ReadAge());

        long ReadAge() => (long)JsonNode.Parse(Run("tier status t -o jsonl").Output)!["unuploadedSeconds"]!;
    }

    [Fact]
    public async Task DeleteRecords_inside_a_remote_segment_survives_a_restart()
    {
        await StartWithHistoryAsync();
        Assert.Equal(ErrorCode.None, Partition.DeleteBefore(3));
        Polling.Until(() => ListObjects().Length == 6);
        await RestartAsync();
        Assert.Equal(("defg", 3), (Partition.Read(), Partition.GetOffset(0)));
    }

    [ConfigKey("remote.log.copy.disable")]
    [Fact]
    public async Task Disabled_copying_keeps_the_history_readable()
    {
        await StartWithHistoryAsync();
        await SetAsync("remote.log.copy.disable=true local.retention.bytes=-2");
        Partition.Write("hi");
        AwaitRounds();
        Assert.Equal((6, "abcdefghi"), (Partition.UploadedEnd, Partition.Read()));
        await SetAsync("remote.log.copy.disable=false");
        Polling.Until(() => Partition.UploadedEnd == 8);
    }

    [ConfigKey("remote.log.delete.on.disable")]
    [Fact]
    public async Task Disabling_deletes_the_history_and_tiering_can_begin_again()
    {
        await StartWithHistoryAsync();
        await SetAsync("remote.storage.enable=false remote.log.delete.on.disable=true");
        Polling.Until(() => ListObjects() is [] && !Directory.Exists(Node.At("data/.tiered-storage")));
        Assert.Equal("g", Partition.Read());
        await SetAsync("remote.storage.enable=true");
        Partition.Write("hi");
        Polling.Until(() => Partition.LocalStart == 8);
        await RestartAsync();
        Assert.Equal("ghi", Partition.Read());
        Assert.True(Directory.Exists(Node.At("data/.tiered-storage")));
    }

    [Fact]
    public async Task Deleted_topic_loses_its_objects_despite_an_outage_and_a_restart()
    {
        await StartWithHistoryAsync();
        var objects = ListObjects();
        Store.Fail("Delete");
        await Admin.Topics.DeleteAsync("t");
        Polling.Until(() => Store.Count("Delete") > 0);
        await Node.Stop();
        await StartAsync();
        Partition.Write("xyz");
        Store.Heal();
        Polling.Until(() => !objects.Any(File.Exists) && Partition.LocalStart == 2);
        Assert.Equal("xyz", Partition.Read());
    }

    [Theory]
    [InlineData(".log"), InlineData(".rsm-manifest")]
    public async Task Topic_that_is_deleted_during_an_upload_leaves_no_objects(string suffix)
    {
        await StartAsync();
        Store.Stall("Put", suffix);
        Partition.Write("abc");
        Polling.Until(() => Store.Stalled == 1);
        await Admin.Topics.DeleteAsync("t");
        Polling.Until(() => Store.Count("Delete", ".log") > 0);
        AwaitRounds();
        Store.Heal();
        AwaitRounds();
        Polling.Until(() => ListObjects() is []);
    }

    [Fact]
    public async Task Topic_with_the_longest_name_is_tiered()
    {
        await Node.Start();
        var name = new string('n', 249);
        Node.CreateTopic(name, 1, [.. TieredPartition.Tiered.Split(' '), "local.retention.bytes=0"]);
        GetPartition(name).Write("abc");
        Polling.Until(() => GetPartition(name).LocalStart == 2);
        Assert.Equal("abc", GetPartition(name).Read());
    }

    private void WriteOldAndNew()
    {
        Partition.Write("abcd", TieredPartition.NowMs - (2 * HourMs));
        Partition.Write("efg");
    }
}
