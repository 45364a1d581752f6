using System.Runtime;
using Barnabas.Broker.Platform;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Broker.Platform;

/// <summary>These tests run alone, because any broker thread of the process can claim a collection that is due.</summary>
[Collection(nameof(WholeProcess))]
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
    public void Large_heap_enables_background_collections()
    {
        GcTrigger.Start();
        var retained = GC.AllocateUninitializedArray<byte>(80 << 20);
        Polling.Until(() =>
        {
            GC.KeepAlive(new byte[1 << 20]);
            GcTrigger.CollectIfDue();
            return GCSettings.LatencyMode == GCLatencyMode.Interactive;
        });
        GC.KeepAlive(retained);
    }

    [Theory, InlineData(20, 16_384, 8), InlineData(400, 16_384, 50), InlineData(400, 512, 16), InlineData(100, 128, 8)]
    public void Budget_grows_with_the_heap_unless_the_memory_limit_is_near(long heapMiB, long limitMiB, long budgetMiB) =>
        Assert.Equal(budgetMiB << 20, GcTrigger.GetBudgetBytes(heapMiB << 20, limitMiB << 20));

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
