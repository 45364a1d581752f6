namespace Barnabas.Connect.Runtime;

/// <summary>The time that records and stored state carry. Stateless.</summary>
internal static class WallClock
{
    /// <summary>The current time in Unix milliseconds.</summary>
    public static long NowMs => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
}
