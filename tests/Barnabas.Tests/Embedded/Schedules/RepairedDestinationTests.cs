using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Schedules.Releasing;
using Barnabas.Log;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using static Barnabas.Tests.Embedded.Schedules.ScheduleBroker;
using static Barnabas.Tests.Embedded.Schedules.TextRecord;

namespace Barnabas.Tests.Embedded.Schedules;

/// <summary>Tests a destination whose leader still applies limits that the metadata has relaxed.</summary>
public sealed class RepairedDestinationTests
{
    private static readonly string Large = new('v', 5_000);

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Record_keeps_its_place_until_the_target_has_the_new_limits(bool wasCompacted)
    {
        await using var broker = await Start();
        var catchUp = await DelayConfig(broker, Orders, wasCompacted ? Compact : Shrink);
        broker.Send(Delayed("first", 0), new TextRecord(null, Large), Delayed("last", 0));
        Polling.Until(() => broker.GetOffset(Orders) > 0);
        await broker.AdvanceInSteps(20, Second);
        catchUp();
        Assert.Equal(["first", Large, "last"], broker.ValuesAfter(Second));
    }

    [Fact]
    public async Task Batches_fit_the_limit_that_the_target_still_has()
    {
        await using var broker = await Start();
        await DelayConfig(broker, Orders, Shrink);
        broker.SendAll(Enumerable.Range(0, 100).Select(i => Delayed($"{i}", 0)));
        Assert.Equal(100, broker.Settle().Count);
    }

    [Fact]
    public async Task Check_waits_until_the_check_topic_has_the_new_limit()
    {
        await using var broker = await Start($"{WithChecks} barnabas.schedule.check.after.ms=0");
        var catchUp = await DelayConfig(broker, Checks, Shrink);
        broker.Send(Held("small"), new TextRecord("k", Large, "barnabas.action=hold", "barnabas.id=large"));
        broker.AssertChecksAfter(0, count: 1);
        catchUp();
        broker.Settle();
        broker.AssertChecksAfter(0, count: 2);
    }

    [Fact]
    public void Another_broker_gets_time_to_apply_each_relaxed_limit()
    {
        const long Lag = AppliedLimits.RemoteLagUs;
        var limits = new AppliedLimits(isCheck: false);
        Assert.Equal(2_000, Observe(2_000, nowUs: 0));
        Assert.Equal(2_000, Observe(3_000, Lag));
        Assert.Equal(2_000, Observe(4_000, Lag + 1));
        Assert.Equal(2_000, Observe(4_000, 2 * Lag));
        Assert.Equal(4_000, Observe(4_000, (2 * Lag) + 1));
        Assert.Equal(1_000, Observe(1_000, 3 * Lag));
        Assert.Equal(4_000, Observe(4_000, 3 * Lag, topic: "other"));

        int Observe(int maxBytes, long nowUs, string topic = Orders)
        {
            var destination = new ScheduleDestination(new(topic, default, []), LogConfig.Default with { MaxMessageBytes = maxBytes });
            limits.Observe(destination, nowUs);
            return limits.Get(destination, localConfig: null, nowUs).MaxBatchBytes;
        }
    }

    [Fact]
    public void Codec_margin_applies_only_to_an_outdated_limit()
    {
        var config = LogConfig.Default with { MaxMessageBytes = 4_000, StoredCompression = CompressionType.Gzip };
        var destination = new ScheduleDestination(new(Orders, default, []), config);
        var limits = new AppliedLimits(isCheck: false);
        Assert.Equal(4_000, limits.Get(destination, config, nowUs: 0).MaxBatchBytes);
        Assert.InRange(limits.Get(destination, Shrink(config), nowUs: 0).MaxBatchBytes, 1_500, 1_900);
    }

    private static LogConfig Compact(LogConfig config) => config with { Cleanup = CleanupPolicy.Compact };

    private static LogConfig Shrink(LogConfig config) => config with { MaxMessageBytes = 2_000 };

    // Gives a replica an outdated configuration. The result applies the one in the metadata.
    private static async Task<Action> DelayConfig(ScheduleBroker broker, string topic, Func<LogConfig, LogConfig> outdate)
    {
        await broker.WaitUntilApplied();
        var replica = broker.Node.Replicas.Find(topic, 0)!;
        var current = replica.State.Config;
        Apply(replica, outdate(current));
        return () => Apply(replica, current);
    }

    private static void Apply(Replica replica, LogConfig config)
    {
        replica.Shard.Loop.Post(new ActionTask(() => replica.UpdateState(replica.State with { Config = config })));
        Polling.Until(() => replica.State.Config == config);
    }
}
