using System.Diagnostics;
using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;

namespace Barnabas.Tests.Embedded;

/// <summary>Tests the effect of segment, index and flush keys on the data directory, with a manual clock.</summary>
public sealed class SegmentKeyTests
{
    private static readonly TimeSpan OneSecond = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan OneMinute = TimeSpan.FromMinutes(1);

    [Theory]
    [InlineData("log.roll.hours=2", "", 7200)]
    [InlineData("log.roll.hours=2 log.roll.ms=6000000", "", 6000)]
    [InlineData("log.roll.ms=6000000", "segment.ms=5000", 5)]
    [ConfigKey("log.roll.hours")]
    [ConfigKey("log.roll.ms")]
    [ConfigKey("segment.ms")]
    public async Task Segment_rolls_at_its_age_limit(string brokerSetting, string topicSetting, int ageSeconds)
    {
        await using var broker = await ConfiguredBroker.Start(brokerSetting);
        broker.Create("t", topicSetting);
        broker.Produce("t");
        broker.Time.Advance(TimeSpan.FromSeconds(ageSeconds));
        broker.Produce("t");
        Assert.Single(broker.Files("t-0", "*.log"));
        broker.Time.Advance(TimeSpan.FromMilliseconds(1));
        broker.Produce("t");
        Assert.Equal(2, broker.Files("t-0", "*.log").Length);
    }

    [Theory]
    [InlineData("log.roll.jitter.hours=1", "")]
    [InlineData("log.roll.jitter.hours=0 log.roll.jitter.ms=3600000", "")]
    [InlineData("", "segment.jitter.ms=3600000")]
    [ConfigKey("log.roll.jitter.hours")]
    [ConfigKey("log.roll.jitter.ms")]
    [ConfigKey("segment.jitter.ms")]
    [Trait("Category", "Slow")]
    public async Task Jitter_spreads_the_roll_times(string brokerSetting, string topicSetting)
    {
        await using var broker = await ConfiguredBroker.Start("log.roll.hours=2 " + brokerSetting);
        Assert.InRange(RolledAfter90Minutes(broker, "t", topicSetting), 1, 39);
        Assert.Equal(0, RolledAfter90Minutes(broker, "u", "segment.jitter.ms=0"));
    }

    [Theory]
    [InlineData("log.index.interval.bytes=0", "", 19)]
    [InlineData("", "index.interval.bytes=0", 19)]
    [InlineData("", "", 0)]
    [ConfigKey("log.index.interval.bytes")]
    [ConfigKey("index.interval.bytes")]
    public async Task Index_entries_follow_the_index_interval(string brokerSetting, string topicSetting, int entries)
    {
        await using var broker = await ConfiguredBroker.Start(brokerSetting);
        broker.Create("t", topicSetting);
        for (var i = 0; i < 20; i++)
        {
            broker.Produce("t");
        }

        await broker.Stop();
        Assert.Equal(entries * 8, broker.Files("t-0", "*.index").Single().Length);
    }

    [Theory]
    [InlineData("log.index.size.max.bytes=96", "")]
    [InlineData("", "segment.index.bytes=96")]
    [ConfigKey("log.index.size.max.bytes")]
    [ConfigKey("segment.index.bytes")]
    public async Task Segment_rolls_when_its_index_is_full(string brokerSetting, string topicSetting)
    {
        await using var broker = await ConfiguredBroker.Start(brokerSetting);
        broker.Create("t", topicSetting + " index.interval.bytes=0");
        for (var i = 0; i < 40; i++)
        {
            broker.Time.Advance(OneSecond);
            broker.Produce("t");
        }

        Assert.InRange(broker.Files("t-0", "*.log").Length, 4, 10);
        await broker.Stop();
        Assert.All(broker.Files("t-0", "*index"), index => Assert.InRange(index.Length, 0, 96));
    }

    [Theory]
    [InlineData("log.preallocate=true", "")]
    [InlineData("", "preallocate=true")]
    [ConfigKey("log.preallocate")]
    [ConfigKey("preallocate")]
    public async Task Preallocated_space_is_reserved_and_the_unused_part_released(string brokerSetting, string topicSetting)
    {
        await using var broker = await ConfiguredBroker.Start(brokerSetting);
        broker.Create("t", topicSetting + " segment.bytes=2097152");
        broker.Create("u", "preallocate=false");
        broker.Produce("t");
        broker.Produce("u");
        Assert.InRange(AllocatedBytes("t"), 2097152, 2097152 + 65536);
        Assert.InRange(AllocatedBytes("u"), 0, 65536);
        for (var i = 0; i < 3; i++)
        {
            Assert.Equal(ErrorCode.None, broker.Produce("t", valueBytes: 900_000).ErrorCode);
        }

        Assert.Equal(2, broker.Files("t-0", "*.log").Length);
        Assert.InRange(AllocatedBytes("t"), 1_800_000, 2_000_000);
        await broker.Stop();
        Assert.InRange(AllocatedBytes("t", index: 1), 900_000, 1_000_000);

        long AllocatedBytes(string topic, int index = 0)
        {
            var path = broker.Files($"{topic}-0", "*.log").OrderBy(f => f.Name).ElementAt(index).FullName;
            using var stat = Programs.Start(new ProcessStartInfo("stat", ["-c", "%b %B", path]) { RedirectStandardOutput = true })!;
            var fields = stat.StandardOutput.ReadToEnd().Split(' ');
            return long.Parse(fields[0]) * long.Parse(fields[1]);
        }
    }

    [Theory]
    [InlineData("log.flush.interval.messages=3", "")]
    [InlineData("", "flush.messages=3")]
    [ConfigKey("log.flush.interval.messages")]
    [ConfigKey("flush.messages")]
    public async Task Partition_is_flushed_after_the_configured_record_count(string brokerSetting, string topicSetting)
    {
        await using var broker = await ConfiguredBroker.Start(brokerSetting + " barnabas.flush.on.ack=false");
        broker.Create("t", topicSetting);
        broker.Produce("t");
        broker.Produce("t");
        Assert.Equal(0, DurableEnd(broker, "t"));
        broker.Produce("t");
        Assert.Equal(3, DurableEnd(broker, "t"));
    }

    [Fact]
    [ConfigKey("log.flush.offset.checkpoint.interval.ms")]
    public async Task Recovery_points_are_checkpointed_at_the_configured_interval()
    {
        await using var broker = await ConfiguredBroker.Start("log.flush.offset.checkpoint.interval.ms=7200000");
        broker.Create("t", "barnabas.flush.on.ack=false flush.ms=1");
        broker.Produce("t");
        var passed = await broker.AdvanceUntil(() => RecoveryPoint(broker, "t") == 1, OneMinute);
        Assert.True(passed > TimeSpan.FromHours(1.9), $"after {passed}");
    }

    [Theory]
    [InlineData("log.flush.interval.ms=7200000", "")]
    [InlineData("log.flush.scheduler.interval.ms=7200000", "")]
    [InlineData("log.flush.interval.ms=1", "flush.ms=7200000")]
    [ConfigKey("log.flush.interval.ms")]
    [ConfigKey("log.flush.scheduler.interval.ms")]
    [ConfigKey("flush.ms")]
    public async Task Partition_is_flushed_after_the_configured_time(string brokerSetting, string topicSetting)
    {
        await using var broker = await ConfiguredBroker.Start(
            brokerSetting + " log.flush.offset.checkpoint.interval.ms=1000 barnabas.flush.on.ack=false"
        );
        broker.Create("t", topicSetting);
        broker.Create("never", $"flush.ms={long.MaxValue}");
        broker.Produce("t");
        broker.Produce("never");
        var passed = await broker.AdvanceUntil(() => RecoveryPoint(broker, "t") == 1, OneMinute);
        Assert.True(passed > TimeSpan.FromHours(1.9), $"after {passed}");
        Assert.Equal(0, RecoveryPoint(broker, "never"));
    }

    [Fact]
    [ConfigKey("barnabas.flush.on.ack")]
    public async Task Acknowledged_records_are_synced_unless_their_topic_gives_that_up()
    {
        await using var broker = await ConfiguredBroker.Start("");
        broker.Create("t");
        broker.Create("u", "barnabas.flush.on.ack=false");
        broker.Produce("u");
        broker.Produce("t");
        Assert.Equal((1, 0), (DurableEnd(broker, "t"), DurableEnd(broker, "u")));
    }

    [Theory]
    [InlineData("")]
    [InlineData("barnabas.flush.on.ack=false log.flush.interval.messages=1")]
    public async Task Acknowledged_records_are_readable_immediately_after_a_crash(string settings)
    {
        await using var broker = await ConfiguredBroker.Start(settings);
        broker.Create("t");
        for (var i = 0; i < 3; i++)
        {
            Assert.Equal(ErrorCode.None, broker.Produce("t").ErrorCode);
        }

        // The copy looks like a crashed broker's directory: no checkpoint records the flushed or committed offsets yet.
        await using var killed = await ConfiguredBroker.Start(settings, copyOf: broker);
        var request = PartitionServer.Fetch(maxWaitMs: 60_000, (0, 0));
        var partition = killed.Client.Call<FetchResponse>(request, 12).Responses[0].Partitions[0];
        Assert.Equal((ErrorCode.None, 3L), (partition.ErrorCode, partition.HighWatermark));
    }

    [Fact]
    [ConfigKey("log.flush.start.offset.checkpoint.interval.ms")]
    public async Task Log_start_offsets_are_checkpointed_at_the_configured_interval()
    {
        await using var broker = await ConfiguredBroker.Start("log.flush.start.offset.checkpoint.interval.ms=7200000");
        broker.Create("t", "barnabas.flush.on.ack=false");
        broker.Produce("t");
        broker.Produce("t");
        Delete(broker, "t", 1);
        var passed = await broker.AdvanceUntil(() => broker.Checkpoint("log-start-offset-checkpoint", "t") == 1, OneMinute);
        Assert.True(passed > TimeSpan.FromHours(1.9), $"after {passed}");
    }

    [Fact]
    [ConfigKey("replica.high.watermark.checkpoint.interval.ms")]
    public async Task High_watermarks_are_checkpointed_at_the_configured_interval()
    {
        await using var broker = await ConfiguredBroker.Start("replica.high.watermark.checkpoint.interval.ms=7200000");
        broker.Create("t");
        broker.Produce("t");
        var passed = await broker.AdvanceUntil(() => broker.Checkpoint("replication-offset-checkpoint", "t") == 1, OneMinute);
        Assert.True(passed > TimeSpan.FromHours(1.9), $"after {passed}");
    }

    [Fact]
    public async Task Acknowledged_deletion_survives_a_crash_and_can_be_repeated()
    {
        await using var broker = await ConfiguredBroker.Start("");
        broker.Create("t");
        broker.Produce("t");
        broker.Produce("t");
        Delete(broker, "t", 1);
        await using var killed = await ConfiguredBroker.Start("", copyOf: broker);
        Assert.Equal(1, killed.Broker.Running!.Replicas.Find("t", 0)!.View.LogStartOffset);
        Delete(killed, "t", 1);
    }

    private static void Delete(ConfiguredBroker broker, string topic, long before)
    {
        var response = broker.Client.Call<DeleteRecordsResponse>(
            new DeleteRecordsRequest
            {
                TimeoutMs = 30_000,
                Topics = [new() { Name = topic, Partitions = [new() { PartitionIndex = 0, Offset = before }] }],
            },
            2
        );
        Assert.Equal(ErrorCode.None, response.Topics[0].Partitions[0].ErrorCode);
    }

    private static long DurableEnd(ConfiguredBroker broker, string topic) =>
        broker.Broker.Running!.Replicas.Find(topic, 0)!.Log.DurableEndOffset;

    private static long RecoveryPoint(ConfiguredBroker broker, string topic) =>
        broker.Checkpoint("recovery-point-offset-checkpoint", topic);

    private static int RolledAfter90Minutes(ConfiguredBroker broker, string topic, string settings)
    {
        broker.Create(topic, settings, partitions: 40);
        for (var round = 0; round < 2; round++)
        {
            for (var i = 0; i < 40; i++)
            {
                broker.Produce(topic, partition: i);
            }

            broker.Time.Advance(TimeSpan.FromMinutes(90));
        }

        return Enumerable.Range(0, 40).Count(i => broker.Files($"{topic}-{i}", "*.log").Length == 2);
    }
}
