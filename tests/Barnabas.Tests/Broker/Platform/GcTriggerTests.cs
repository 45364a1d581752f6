using Barnabas.Broker.Platform;

namespace Barnabas.Tests.Broker.Platform;

public sealed class GcTriggerTests
{
    [Fact]
    public void Exceeding_the_budget_triggers_a_generation_0_collection()
    {
        GcTrigger.Start();
        var before = GC.CollectionCount(0);
        for (long allocated = 0; allocated <= GcTrigger.BudgetBytes; allocated += 10_000)
        {
            GC.KeepAlive(new byte[10_000]);
        }

        GcTrigger.CollectIfDue();
        Assert.True(GC.CollectionCount(0) > before);
    }

    [Fact]
    public void Longest_pause_survives_later_collections()
    {
        GC.Collect();
        var longest = GcPauses.Sample();
        Assert.InRange(longest, TimeSpan.FromTicks(1), GC.GetTotalPauseDuration());
        GC.Collect(0);
        Assert.True(GcPauses.Sample() >= longest);
    }
}
