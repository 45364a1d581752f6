namespace Barnabas.Histories.Model;

/// <summary>A definite observation of an offset that must not decrease. Immutable.</summary>
/// <param name="Subject">The offset's name.</param>
/// <param name="Offset">Its value.</param>
/// <param name="From">When the request was sent.</param>
/// <param name="To">When the response arrived.</param>
/// <param name="NewOwner">The member that started at this offset, which is only an upper bound of the committed one, or null.</param>
/// <param name="IsCommit">Whether a client has written the offset instead of reading it.</param>
internal sealed record OffsetObservation(string Subject, long Offset, long From, long To, string? NewOwner = null, bool IsCommit = false)
{
    /// <summary>Returns the subject of a committed offset.</summary>
    public static string Name(string group, string partition) => $"the committed offset of {group} for {partition}";
}
