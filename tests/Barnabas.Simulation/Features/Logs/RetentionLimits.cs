namespace Barnabas.Simulation.Features.Logs;

/// <summary>The limits beyond which the brokers may delete a partition's records without a request. Immutable.</summary>
/// <param name="Bytes">The value of <c>retention.bytes</c>, or -1.</param>
/// <param name="Ms">The value of <c>retention.ms</c>, or -1.</param>
internal sealed record RetentionLimits(long Bytes, long Ms)
{
    public static readonly RetentionLimits KeepAll = new(-1, -1);

    /// <summary>For the topics that a broker trims, whose own checks show whether a needed record is lost.</summary>
    public static readonly RetentionLimits KeepNothing = new(0, -1);

    /// <summary>Returns whether a batch has expired.</summary>
    /// <param name="laterBytes">The size of the log after the batch.</param>
    /// <param name="ageMs">The age of the batch's newest record.</param>
    public bool HasExpired(long laterBytes, long ageMs) => (Bytes >= 0 && laterBytes >= Bytes) || (Ms >= 0 && ageMs > Ms);
}
