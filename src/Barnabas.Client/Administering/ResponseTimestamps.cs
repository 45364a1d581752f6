namespace Barnabas.Client.Administering;

/// <summary>Converts the timestamps in responses. Stateless.</summary>
internal static class ResponseTimestamps
{
    /// <summary>Returns null for a missing or out-of-range timestamp.</summary>
    public static DateTimeOffset? FromMs(long ms) =>
        ms >= 0 && ms <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds() ? DateTimeOffset.FromUnixTimeMilliseconds(ms) : null;
}
