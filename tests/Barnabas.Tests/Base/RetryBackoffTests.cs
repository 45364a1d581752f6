using Barnabas.Base.Failures;
using Barnabas.Base.Seams;

namespace Barnabas.Tests.Base;

public sealed class RetryBackoffTests
{
    [Theory]
    [InlineData(0, 1000)]
    [InlineData(20, 1000)]
    [InlineData(20, 5)]
    [InlineData(3, int.MaxValue)]
    public void Delay_doubles_exactly_up_to_the_maximum(long initialMs, long maxMs)
    {
        var backoff = new RetryBackoff(initialMs, maxMs);
        var delayMs = 0L;
        for (var retries = 0; retries < 40; retries++)
        {
            delayMs = backoff.GetNextDelayMs(delayMs);
            Assert.Equal(Math.Min(maxMs, initialMs << retries), delayMs);
            Assert.Equal(delayMs, backoff.GetDelayMs(retries));
        }

        Assert.Equal(delayMs, backoff.GetDelayMs(int.MaxValue));
    }

    [Fact]
    public void Delay_stops_growing_at_the_maximum_exponent() =>
        Assert.Equal(90, new RetryBackoff(10, 1000, MaxExponent: 2, Multiplier: 3).GetDelayMs(5));

    [Fact]
    public void Jitter_spreads_the_limited_delay_by_a_fifth()
    {
        var backoff = new RetryBackoff(10, 100);
        var random = new Random(1);
        var randomness = new Randomness(1);
        var retries = Enumerable.Range(4, 2000).ToList();
        Assert.Equal(Enumerable.Range(80, 40), retries.Select(count => (int)backoff.GetDelayMs(count, random)).Distinct().Order());
        Assert.Equal(Enumerable.Range(80, 41), retries.Select(count => (int)backoff.GetDelayMs(count, randomness)).Distinct().Order());
    }
}
