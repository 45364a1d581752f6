using Barnabas.Cluster.Quotas;

namespace Barnabas.Tests.Cluster.Quotas;

/// <summary>Tests the rate limiter against a simulated clock.</summary>
public sealed class RateLimiterTests
{
    private const long Second = 1_000_000,
        Start = 77 * Second;

    private static readonly RateLimiter Thousand = new(1000, MaxBurstUs: 10 * Second, MaxDebtUs: 30 * Second);

    [Theory]
    [InlineData(1)]
    [InlineData(100)]
    [InlineData(999)]
    [InlineData(25_000)]
    public void Greedy_client_gets_the_rate_plus_one_burst(long amount)
    {
        var (state, now, taken) = (RateLimiter.InitialState, Start, 0L);
        while (now < Start + (1000 * Second))
        {
            state = Thousand.Charge(state, amount, now);
            taken += amount;
            now += RateLimiter.GetWaitUs(state, now);
        }

        Assert.InRange(taken, 1_010_000 - amount, 1_010_000 + amount);
    }

    [Fact]
    public void Client_below_the_rate_never_waits()
    {
        var state = RateLimiter.InitialState;
        for (var now = Start; now < Start + (1000 * Second); now += Second)
        {
            state = Thousand.Charge(state, 1000, now);
            Assert.Equal(0, RateLimiter.GetWaitUs(state, now));
        }
    }

    [Fact]
    public void Burst_is_limited_to_the_configured_time()
    {
        var state = Thousand.Charge(RateLimiter.InitialState, 10_000, Start);
        Assert.Equal(0, RateLimiter.GetWaitUs(state, Start));
        Assert.Equal(5 * Second, RateLimiter.GetWaitUs(Thousand.Charge(state, 5_000, Start), Start));

        var muchLater = Start + (500 * Second);
        Assert.Equal(5 * Second, RateLimiter.GetWaitUs(Thousand.Charge(state, 15_000, muchLater), muchLater));
    }

    [Fact]
    public void Wait_is_capped_at_the_configured_maximum()
    {
        var state = Thousand.Charge(RateLimiter.InitialState, 1e15, Start);
        Assert.Equal(30 * Second, RateLimiter.GetWaitUs(state, Start));
        Assert.Equal(0, RateLimiter.GetWaitUs(state, Start + (30 * Second)));
        Assert.Equal(30 * Second, RateLimiter.GetWaitUs(Thousand.Charge(Thousand.Charge(state, 1e15, Start), 1e15, Start), Start));
    }

    [Fact]
    public void Fully_recovered_state_can_be_discarded()
    {
        var state = Thousand.Charge(RateLimiter.InitialState, 10_000, Start);
        Assert.False(Thousand.IsExpired(state, Start + (10 * Second) - 1));
        var later = Start + (10 * Second);
        Assert.True(Thousand.IsExpired(state, later));
        Assert.Equal(Thousand.Charge(RateLimiter.InitialState, 12_345, later), Thousand.Charge(state, 12_345, later));
    }

    [Fact]
    public void Zero_rate_always_throttles_and_infinite_rate_never_does()
    {
        Assert.Equal(
            30 * Second,
            RateLimiter.GetWaitUs((Thousand with { PerSecond = 0 }).Charge(RateLimiter.InitialState, 1, Start), Start)
        );
        Assert.Equal(0, RateLimiter.GetWaitUs((Thousand with { PerSecond = 0 }).Charge(RateLimiter.InitialState, 0, Start), Start));
        Assert.Equal(
            0,
            RateLimiter.GetWaitUs(
                (Thousand with { PerSecond = double.PositiveInfinity }).Charge(RateLimiter.InitialState, long.MaxValue, Start),
                Start
            )
        );
    }
}
