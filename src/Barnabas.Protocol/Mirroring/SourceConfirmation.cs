namespace Barnabas.Protocol.Mirroring;

/// <summary>Decides whether a source's last response is recent enough for a planned promotion. Stateless.</summary>
public static class SourceConfirmation
{
    /// <summary>A response that is older than this, in milliseconds, does not prove that the source is still idle.</summary>
    public const int MaxAgeMs = 3_000;

    /// <summary>A response that arrives earlier than this after the start may have left the source before the start.</summary>
    private const int TransitMs = 500;

    /// <summary>Returns whether the source sent its last response after the start of a promotion, and recently.</summary>
    /// <param name="sourceAgeMs">The milliseconds since that response. Null or a negative value means unknown.</param>
    /// <param name="elapsedMs">The milliseconds since the start.</param>
    public static bool IsCurrent(long? sourceAgeMs, long elapsedMs) =>
        sourceAgeMs >= 0 && sourceAgeMs <= Math.Min(elapsedMs - TransitMs, MaxAgeMs);
}
