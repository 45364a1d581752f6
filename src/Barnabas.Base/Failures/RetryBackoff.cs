using Barnabas.Base.Seams;

namespace Barnabas.Base.Failures;

/// <summary>
/// An exponential backoff. Its methods take the number of earlier retries, which is 0 after the first failure. The caller supplies any
/// randomness, so that simulated code stays deterministic. Immutable.
/// </summary>
/// <param name="InitialMs">The delay before the first retry.</param>
/// <param name="MaxMs">The longest delay, before jitter.</param>
/// <param name="MaxExponent">The number of retries after which the delay stops growing.</param>
/// <param name="Multiplier">The factor by which each retry increases the delay.</param>
public readonly record struct RetryBackoff(double InitialMs, double MaxMs, int MaxExponent = 32, double Multiplier = 2)
{
    /// <summary>Returns the delay, including fractions of a millisecond.</summary>
    public double GetExactDelayMs(int retries) => Math.Min(MaxMs, InitialMs * Math.Pow(Multiplier, Math.Min(retries, MaxExponent)));

    /// <summary>Returns the delay without jitter.</summary>
    public long GetDelayMs(int retries) => (long)GetExactDelayMs(retries);

    /// <summary>Returns the delay with 20% jitter, so that clients do not retry simultaneously.</summary>
    public long GetDelayMs(int retries, Random random) => (long)(GetExactDelayMs(retries) * (0.8 + (random.NextDouble() * 0.4)));

    /// <summary>Returns the delay with 20% jitter from a node's seeded generator.</summary>
    public long GetDelayMs(int retries, Randomness randomness)
    {
        var delayMs = GetDelayMs(retries);
        var jitterMs = delayMs / 5;
        return delayMs - jitterMs + randomness.Next((int)(jitterMs * 2) + 1);
    }

    /// <summary>Returns the delay that follows another, for a caller that does not count retries. Pass 0 for the first delay.</summary>
    public long GetNextDelayMs(long previousMs) => (long)Math.Min(MaxMs, Math.Max(InitialMs, previousMs * Multiplier));
}
