namespace Barnabas.Histories.Model;

/// <summary>The outcome that a transaction must have.</summary>
public enum Fate
{
    /// <summary>The commit was acknowledged.</summary>
    Committed,

    /// <summary>No commit was requested, or only after the producer was fenced.</summary>
    Aborted,

    /// <summary>The commit has an unknown outcome, so the transaction must be visible completely or not at all.</summary>
    Open,
}

/// <summary>One transaction of a history. Immutable.</summary>
/// <param name="Id">Its unique name.</param>
/// <param name="Sends">The records that were sent in it.</param>
/// <param name="Offsets">The offsets that were added to it.</param>
/// <param name="Commit">The commit request, if there was one.</param>
/// <param name="Fate">The outcome that it must have.</param>
public sealed record Transaction(string Id, IReadOnlyList<Entry> Sends, IReadOnlyList<Entry> Offsets, Entry? Commit, Fate Fate);
