namespace Barnabas.Client.Consuming.Sharing;

/// <summary>
/// Limits a fetch to the records that a read loop processes in about a second, so that a slow consumer leaves the other records to the rest
/// of the group. Owned by the read loop.
/// </summary>
internal sealed class FetchPacer
{
    private const int TargetMs = 1000,
        MaxGrowth = 4;

    /// <summary>The number of records for the next fetch.</summary>
    public int Limit { get; private set; } = 1;

    /// <summary>Adjusts the limit after the loop has processed fetched records.</summary>
    public void OnProcessed(int count, long elapsedMs)
    {
        if (count > 0)
        {
            var ceiling = Math.Max(Limit, (long)count * MaxGrowth);
            Limit = int.CreateSaturating(Math.Clamp((long)count * TargetMs / Math.Max(elapsedMs, 1), 1, ceiling));
        }
    }
}
