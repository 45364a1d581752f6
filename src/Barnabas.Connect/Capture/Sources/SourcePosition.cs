namespace Barnabas.Connect.Capture.Sources;

/// <summary>A point between two transactions in a database's log: a GTID set or an LSN. Immutable.</summary>
internal abstract class SourcePosition
{
    /// <summary>Returns true if every transaction before <paramref name="other"/> is also before this position.</summary>
    public abstract bool Contains(SourcePosition other);

    /// <summary>Returns the text that is stored and shown. <see cref="ISource.ParsePosition"/> accepts it.</summary>
    public abstract override string ToString();
}
