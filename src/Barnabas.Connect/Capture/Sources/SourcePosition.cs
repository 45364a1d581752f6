namespace Barnabas.Connect.Capture.Sources;

/// <summary>A point between two transactions in a database's log: a GTID set or an LSN. Immutable.</summary>
internal abstract class SourcePosition
{
    /// <summary>
    /// Text that identifies the last transaction before this position, or null. A restored server uses its positions again for other
    /// transactions, so the source compares this text when it resumes.
    /// </summary>
    public virtual string? Fingerprint => null;

    /// <summary>Returns true if every transaction before <paramref name="other"/> is also before this position.</summary>
    public abstract bool Contains(SourcePosition other);

    /// <summary>Returns true if a transaction is before this position. Its ID is that of <see cref="IChangeSink.BeginAsync"/>.</summary>
    public abstract bool ContainsTransaction(string transactionId);

    /// <summary>Returns the text that is stored and shown. <see cref="ISource.ParsePosition"/> accepts it.</summary>
    public abstract override string ToString();
}
