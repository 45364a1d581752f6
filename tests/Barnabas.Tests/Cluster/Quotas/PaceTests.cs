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
    public void Who_takes_as_soon_as_he_may_gets_the_rate_and_what_was_saved_up_once(long amount)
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
    public void Who_stays_below_the_rate_never_waits()
    {
        var paid = Pace.Fresh;
        for (var now = Start; now < Start + (1000 * Second); now += Second)
        {
            paid = Thousand.Take(paid, 1000, now);
            Assert.Equal(0, Pace.WaitUs(paid, now));
        }
    }

    [Fact]
    public void What_is_saved_up_is_at_most_what_its_time_brings()
    {
        var paid = Thousand.Take(Pace.Fresh, 10_000, Start);
        Assert.Equal(0, Pace.WaitUs(paid, Start));
        Assert.Equal(5 * Second, Pace.WaitUs(Thousand.Take(paid, 5_000, Start), Start));

        var muchLater = Start + (500 * Second);
        Assert.Equal(5 * Second, Pace.WaitUs(Thousand.Take(paid, 15_000, muchLater), muchLater));
    }

    [Fact]
    public void What_is_owed_is_forgiven_beyond_its_time()
    {
        var paid = Thousand.Take(Pace.Fresh, 1e15, Start);
        Assert.Equal(30 * Second, Pace.WaitUs(paid, Start));
        Assert.Equal(0, Pace.WaitUs(paid, Start + (30 * Second)));
        Assert.Equal(30 * Second, Pace.WaitUs(Thousand.Take(Thousand.Take(paid, 1e15, Start), 1e15, Start), Start));
    }

    [Fact]
    public void A_state_that_says_nothing_more_can_be_forgotten()
    {
        var paid = Thousand.Take(Pace.Fresh, 10_000, Start);
        Assert.False(Thousand.IsForgotten(paid, Start + (10 * Second) - 1));
        var later = Start + (10 * Second);
        Assert.True(Thousand.IsForgotten(paid, later));
        Assert.Equal(Thousand.Take(Pace.Fresh, 12_345, later), Thousand.Take(paid, 12_345, later));
    }

    [Fact]
    public void A_rate_of_nothing_has_everybody_wait_and_one_without_end_nobody()
    {
        Assert.Equal(30 * Second, Pace.WaitUs((Thousand with { PerSecond = 0 }).Take(Pace.Fresh, 1, Start), Start));
        Assert.Equal(0, Pace.WaitUs((Thousand with { PerSecond = 0 }).Take(Pace.Fresh, 0, Start), Start));
        Assert.Equal(0, Pace.WaitUs((Thousand with { PerSecond = double.PositiveInfinity }).Take(Pace.Fresh, long.MaxValue, Start), Start));
    }
}
