using Barnabas.Broker.Healing;
using Barnabas.Cluster.Partitions.DiskHealth;

namespace Barnabas.Tests.Broker.Healing;

/// <summary>Tests for how long a demotion outlasts its cause.</summary>
public sealed class HeldImpairmentTests
{
    private readonly HeldImpairment _held = new(() => 10_000);
    private long _nowMs;

    [Fact]
    public void Slowness_right_after_a_hang_is_reported_as_the_end_of_that_hang()
    {
        var held = new HeldImpairment(() => 7_000);
        held.Update(Impairment.Hung, isDemoted: true, 1_000);
        Assert.Equal((Impairment.Hung, false), held.Reported);
        held.Update(Impairment.Slow, isDemoted: true, 4_000);
        Assert.Equal((Impairment.Hung, true), held.Reported);
        held.Update(Impairment.Slow, isDemoted: true, 12_000);
        Assert.Equal((Impairment.Slow, false), held.Reported);
    }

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
