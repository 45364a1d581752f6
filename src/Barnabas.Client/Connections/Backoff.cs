namespace Barnabas.Client.Connections;

/// <summary>Computes retry delays. Stateless.</summary>
internal static class Backoff
{
    /// <summary>
    /// Returns a delay that doubles with each failure up to a maximum, with 20% jitter so that clients do not retry simultaneously.
    /// </summary>
    public static long Ms(int firstMs, int mostMs, int faults) =>
        (long)(Math.Min(mostMs, firstMs * Math.Pow(2, Math.Min(faults - 1, 20))) * (0.8 + (Random.Shared.NextDouble() * 0.4)));
}
