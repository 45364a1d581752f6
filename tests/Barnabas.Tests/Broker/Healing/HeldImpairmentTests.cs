using Barnabas.Broker.Healing;
using Barnabas.Cluster.Partitions.DiskHealth;

namespace Barnabas.Tests.Broker.Healing;

/// <summary>Tests for how long a demotion outlasts its cause.</summary>
public sealed class HeldImpairmentTests
{
    private readonly HeldImpairment _held = new(() => 10_000);
    private long _nowMs;

    [Fact]
    public void Each_relapse_doubles_the_time_until_a_quiet_half_hour()
    {
        Assert.Equal([10, 20, 40, 80, 160, 320, 600, 600], Enumerable.Range(0, 8).Select(_ => MeasureHoldSeconds()).ToList());
        _nowMs += 1_800_000;
        Assert.Equal(10, MeasureHoldSeconds());
    }

    private int MeasureHoldSeconds()
    {
        _held.Update(Impairment.Slow, isDemoted: false, _nowMs);
        var seconds = 0;
        for (; _held.Cause == Impairment.Slow; seconds++)
        {
            _held.Update(Impairment.None, isDemoted: true, _nowMs += 1000);
        }

        return seconds;
    }
}
