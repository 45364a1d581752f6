using Barnabas.Broker.Platform;

namespace Barnabas.Tests.Broker.Platform;

public sealed class GarbageWatchTests
{
    [Fact]
    public void Exceeding_the_budget_triggers_a_generation_0_collection()
    {
        GarbageWatch.Start();
        var before = GC.CollectionCount(0);
        for (long allocated = 0; allocated <= GarbageWatch.BudgetBytes; allocated += 10_000)
        {
            GC.KeepAlive(new byte[10_000]);
        }

        GarbageWatch.Look();
        Assert.True(GC.CollectionCount(0) > before);
    }
}
