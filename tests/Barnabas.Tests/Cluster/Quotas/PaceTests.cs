using Barnabas.Cluster.Quotas;

namespace Barnabas.Tests.Cluster.Quotas;

/// <summary>Tests the rate limiter against a simulated clock.</summary>
public sealed class PaceTests
{
    private const long Second = 1_000_000, Start = 77 * Second;

    private static readonly Pace Thousand = new(1000, AheadUsMax: 10 * Second, OwedUsMax: 30 * Second);

    [Theory]
    [InlineData(1)]
    [InlineData(100)]
    [InlineData(999)]
    [InlineData(25_000)]
    public void Greedy_client_gets_the_rate_plus_one_burst(long amount)
    {
        var (paid, now, taken) = (Pace.Fresh, Start, 0L);
        while (now < Start + (1000 * Second))
        {
            paid = Thousand.Take(paid, amount, now);
            taken += amount;
            now += Pace.WaitUs(paid, now);
        }

        Assert.InRange(taken, 1_010_000 - amount, 1_010_000 + amount);
    }

    [Fact]
    public void Client_below_the_rate_never_waits()
    {
        var paid = Pace.Fresh;
        for (var now = Start; now < Start + (1000 * Second); now += Second)
        {
            paid = Thousand.Take(paid, 1000, now);
            Assert.Equal(0, Pace.WaitUs(paid, now));
        }
    }

    [Fact]
    public void Burst_is_limited_to_the_configured_time()
    {
        var paid = Thousand.Take(Pace.Fresh, 10_000, Start);
        Assert.Equal(0, Pace.WaitUs(paid, Start));
        Assert.Equal(5 * Second, Pace.WaitUs(Thousand.Take(paid, 5_000, Start), Start));

        var muchLater = Start + (500 * Second);
        Assert.Equal(5 * Second, Pace.WaitUs(Thousand.Take(paid, 15_000, muchLater), muchLater));
    }

    [Fact]
    public void Wait_is_capped_at_the_configured_maximum()
    {
        var paid = Thousand.Take(Pace.Fresh, 1e15, Start);
        Assert.Equal(30 * Second, Pace.WaitUs(paid, Start));
        Assert.Equal(0, Pace.WaitUs(paid, Start + (30 * Second)));
        Assert.Equal(30 * Second, Pace.WaitUs(Thousand.Take(Thousand.Take(paid, 1e15, Start), 1e15, Start), Start));
    }

    [Fact]
    public void Fully_recovered_state_can_be_discarded()
    {
        var paid = Thousand.Take(Pace.Fresh, 10_000, Start);
        Assert.False(Thousand.IsForgotten(paid, Start + (10 * Second) - 1));
        var later = Start + (10 * Second);
        Assert.True(Thousand.IsForgotten(paid, later));
        Assert.Equal(Thousand.Take(Pace.Fresh, 12_345, later), Thousand.Take(paid, 12_345, later));
    }

    [Fact]
    public void Zero_rate_always_throttles_and_infinite_rate_never_does()
    {
        Assert.Equal(30 * Second, Pace.WaitUs((Thousand with { PerSecond = 0 }).Take(Pace.Fresh, 1, Start), Start));
        Assert.Equal(0, Pace.WaitUs((Thousand with { PerSecond = 0 }).Take(Pace.Fresh, 0, Start), Start));
        Assert.Equal(0, Pace.WaitUs((Thousand with { PerSecond = double.PositiveInfinity }).Take(Pace.Fresh, long.MaxValue, Start), Start));
    }
}
