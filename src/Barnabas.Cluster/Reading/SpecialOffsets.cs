namespace Barnabas.Cluster.Reading;

/// <summary>The sentinel timestamps of ListOffsets. Stateless.</summary>
public static class SpecialOffsets
{
    public const long Latest = -1;
    public const long Earliest = -2;

    /// <summary>The record with the largest timestamp.</summary>
    public const long MaxTimestamp = -3;

    /// <summary>The first offset on local disk.</summary>
    public const long EarliestLocal = -4;

    /// <summary>The last offset in tiered storage.</summary>
    public const long LatestTiered = -5;

    /// <summary>The first offset that has not been uploaded to tiered storage.</summary>
    public const long EarliestPendingUpload = -6;

    /// <summary>
    /// Returns the first ListOffsets version that supports a timestamp, or <see cref="short.MaxValue"/> for an unknown sentinel.
    /// </summary>
    public static short GetFirstVersion(long timestamp) =>
        timestamp switch
        {
            >= Earliest => 0,
            MaxTimestamp => 7,
            EarliestLocal => 8,
            LatestTiered => 9,
            EarliestPendingUpload => 11,
            _ => short.MaxValue,
        };
}
