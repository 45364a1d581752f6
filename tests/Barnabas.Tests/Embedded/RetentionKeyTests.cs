using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Embedded;

/// <summary>Tests the effect of retention keys on clients and on the data directory, with a manual clock.</summary>
public sealed class RetentionKeyTests
{
    private static readonly TimeSpan OneSecond = TimeSpan.FromSeconds(1);

    [Theory]
    [InlineData("log.retention.hours=2", "", 7200)]
    [InlineData("log.retention.hours=2 log.retention.minutes=90", "", 5400)]
    [InlineData("log.retention.hours=2 log.retention.minutes=90 log.retention.ms=6000000", "", 6000)]
    [InlineData("log.retention.ms=3000", "retention.ms=6000000", 6000)]
    [ConfigKey("log.retention.hours")]
    [ConfigKey("log.retention.minutes")]
    [ConfigKey("log.retention.ms")]
    [ConfigKey("retention.ms")]
    public async Task Retention_time_comes_from_the_most_specific_key(string brokerSetting, string topicSetting, int keptSeconds)
    {
        await using var broker = await ConfiguredBroker.Start(
            brokerSetting + " log.initial.task.delay.ms=1000 log.retention.check.interval.ms=1000"
        );
        broker.Create("kept", topicSetting);
        broker.Create("short", "retention.ms=1");
        broker.Produce("kept");
        broker.Produce("short");

        // One retention pass checks both topics, in name order.
        var passed = await broker.AdvanceUntil(() => broker.Earliest("short") == 1, OneSecond, paceMs: 10);
        Assert.True(passed.TotalSeconds < keptSeconds, "the test's clock advanced faster than the broker could follow");
        Assert.Equal(0, broker.Earliest("kept"));
        passed += await broker.AdvanceUntil(() => broker.Earliest("kept") == 1, TimeSpan.FromMinutes(1));
        Assert.True(passed.TotalSeconds > keptSeconds);
    }

    [Theory]
    [InlineData("log.retention.ms=-1", "")]
    [InlineData("log.retention.minutes=-1", "")]
    [InlineData("log.retention.hours=-1", "")]
    [InlineData("", "retention.ms=-1")]
    public async Task Negative_retention_time_keeps_records_forever(string brokerSetting, string topicSetting)
    {
        await using var broker = await ConfiguredBroker.Start(brokerSetting + " log.initial.task.delay.ms=1000");
        broker.Create("kept", topicSetting);
        broker.Create("short", "retention.ms=1");
        broker.Produce("kept");
        broker.Produce("short");
        await broker.AdvanceUntil(() => broker.Earliest("short") == 1, TimeSpan.FromDays(100));
        Assert.Equal(0, broker.Earliest("kept"));
    }

    [Theory]
    [InlineData("log.retention.bytes=1000", "", 1000)]
    [InlineData("", "retention.bytes=1000", 1000)]
    [InlineData("log.retention.bytes=1000", "retention.bytes=3000", 3000)]
    [ConfigKey("log.retention.bytes")]
    [ConfigKey("retention.bytes")]
    public async Task Records_are_retained_up_to_the_size_limit(string brokerSetting, string topicSetting, int keptBytes)
    {
        await using var broker = await ConfiguredBroker.Start(brokerSetting + " log.initial.task.delay.ms=1000");
        broker.Create("t", topicSetting + " internal.segment.bytes=300 retention.ms=-1 file.delete.delay.ms=0");
        for (var i = 0; i < 40; i++)
        {
            broker.Produce("t", valueBytes: 100);
        }

        await broker.AdvanceUntil(() => broker.Earliest("t") > 0, OneSecond);
        var bytes = broker.Files("t-0", "*.log").Where(f => long.Parse(f.Name[..20]) >= broker.Earliest("t")).Sum(f => f.Length);
        Assert.InRange(bytes, keptBytes, keptBytes + 300);
    }

    [Fact]
    [ConfigKey("log.retention.check.interval.ms")]
    public async Task Retention_runs_at_the_configured_interval()
    {
        await using var broker = await ConfiguredBroker.Start("log.initial.task.delay.ms=0 log.retention.check.interval.ms=36000000");
        broker.Create("t", "retention.ms=1");
        broker.Produce("t");

        // The clock may run far ahead before the first deletion is visible, so only the total has a lower bound.
        var passed = await broker.AdvanceUntil(() => broker.Earliest("t") == 1, TimeSpan.FromMinutes(1));
        broker.Produce("t");
        passed += await broker.AdvanceUntil(() => broker.Earliest("t") == 2, TimeSpan.FromMinutes(1));
        Assert.True(passed > TimeSpan.FromHours(9), $"after {passed}");
    }

    [Theory]
    [InlineData("log.segment.delete.delay.ms=36000000", "")]
    [InlineData("", "file.delete.delay.ms=36000000")]
    [ConfigKey("log.segment.delete.delay.ms")]
    [ConfigKey("file.delete.delay.ms")]
    public async Task Deleted_files_are_removed_after_the_configured_delay(string brokerSetting, string topicSetting)
    {
        await using var broker = await ConfiguredBroker.Start(brokerSetting + " log.initial.task.delay.ms=1000");
        broker.Create("t", topicSetting + " retention.ms=1");
        broker.Produce("t");
        var passed = await broker.AdvanceUntil(() => broker.Files("t-0", "*.log.deleted").Length == 1, OneSecond, paceMs: 1);
        passed += await broker.AdvanceUntil(() => broker.Files("t-0", "*.deleted").Length == 0, TimeSpan.FromMinutes(1));
        Assert.True(passed > TimeSpan.FromHours(9), $"after {passed}");

        var request = new DeleteTopicsRequest { TimeoutMs = 30_000, Topics = [new() { Name = "t" }] };
        Assert.Equal(ErrorCode.None, broker.Client.Call<DeleteTopicsResponse>(request, 6).Responses[0].ErrorCode);
        await TestServer.Until(() => broker.Directories("t-0.*-delete").Length == 1);
        passed = await broker.AdvanceUntil(() => broker.Directories("t-0.*-delete").Length == 0, TimeSpan.FromMinutes(1));
        Assert.True(passed > TimeSpan.FromHours(9), $"after {passed}");
    }

    [Fact]
    [ConfigKey("producer.id.expiration.ms")]
    [ConfigKey("producer.id.expiration.check.interval.ms")]
    public async Task Inactive_producers_expire()
    {
        await using var broker = await ConfiguredBroker.Start(
            "producer.id.expiration.ms=7200000 producer.id.expiration.check.interval.ms=1000"
        );
        broker.Create("t");
        broker.Produce(
            "t",
            options: new()
            {
                ProducerId = 7,
                ProducerEpoch = 0,
                BaseSequence = 0,
            }
        );
        Assert.Equal(1, Producers());
        var passed = await broker.AdvanceUntil(() => Producers() == 0, TimeSpan.FromMinutes(1));
        Assert.True(passed > TimeSpan.FromHours(1.9), $"after {passed}");

        int Producers() =>
            broker
                .Client.Call<DescribeProducersResponse>(
                    new DescribeProducersRequest { Topics = [new() { Name = "t", PartitionIndexes = [0] }] },
                    0
                )
                .Topics[0]
                .Partitions[0]
                .ActiveProducers.Count;
    }
}
