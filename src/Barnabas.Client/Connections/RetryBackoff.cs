namespace Barnabas.Client.Connections;

/// <summary>Computes retry delays. Stateless.</summary>
internal static class RetryBackoff
{
    /// <summary>
    /// Returns a delay that doubles with each failure up to a maximum, with 20% jitter so that clients do not retry simultaneously.
    /// </summary>
    public static long GetDelayMs(int initialMs, int maxMs, int failures) =>
        (long)(Math.Min(maxMs, initialMs * Math.Pow(2, Math.Min(failures - 1, 20))) * (0.8 + (Random.Shared.NextDouble() * 0.4)));
}
