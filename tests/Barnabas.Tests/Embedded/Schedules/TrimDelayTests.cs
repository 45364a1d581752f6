using Barnabas.Client.Administering;
using Barnabas.Shared;
using static Barnabas.Tests.Embedded.Schedules.ScheduleBroker;
using static Barnabas.Tests.Embedded.Schedules.TextRecord;

namespace Barnabas.Tests.Embedded.Schedules;

/// <summary>Tests how long a schedule topic keeps its released records for a lagging mirror.</summary>
public sealed class TrimDelayTests
{
    private const string Key = "barnabas.schedule.trim.delay.ms";

    [Fact]
    [ConfigKey("barnabas.schedule.trim.delay.ms")]
    public async Task Released_records_stay_for_the_delay_which_is_dynamic_and_continues_after_a_restart()
    {
        await using var broker = await Start("segment.ms=1000", broker: "log.retention.check.interval.ms=100");
        broker.Send(Delayed("old", 0));
        broker.Settle();
        broker.Advance(10 * Minute);
        var recent = broker.Send(Delayed("recent", 0));
        broker.ValuesAfter(2 * Minute);
        Assert.Equal(["old", "recent"], broker.ValuesAfter(2 * Minute));
        Assert.Equal(0, GetStartOffset());

        await broker.Restart();
        broker.Advance(Minute);
        await broker.AdvanceUntil(() => GetStartOffset() > 0, stepMs: 5);
        Assert.InRange(GetStartOffset(), 1, recent);

        // Nothing is appended, so only the delay causes the next trimming.
        await broker.Admin.Configs.SetAsync(ConfigResource.AllBrokers, Parse($"{Key}={Minute}")!);
        await broker.AdvanceUntil(() => GetStartOffset() > recent, stepMs: 5);

        long GetStartOffset() => broker.GetOffset(Later, timestamp: -2);
    }

    [Fact]
    public async Task Unreadable_time_index_postpones_only_the_trimming()
    {
        await using var broker = await Start("segment.ms=1000", broker: "log.retention.check.interval.ms=100");
        broker.Send(Delayed("waiting", 3 * Minute));
        broker.ValuesAfter(Minute);
        await broker.Restart();
        using (var index = File.OpenWrite(Path.Join(broker.Data, $"{Later}-0", $"{0:D20}.timeindex")))
        {
            // The sparse file exceeds the size that the broker reads.
            index.SetLength(int.MaxValue + 1L);
        }

        Assert.Empty(broker.ValuesAfter(Minute));
        Assert.Equal(["waiting"], broker.ValuesAfter(2 * Minute));
        Assert.Equal(0, broker.GetOffset(Later, timestamp: -2));
    }
}
