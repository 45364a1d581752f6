namespace Barnabas.Connect.Capture.Sources;

/// <summary>Everything that a source needs to resume. The pipeline commits it atomically with the records.</summary>
/// <param name="Identity">Text that identifies the database across failovers, such as PostgreSQL's system identifier.</param>
/// <param name="Position">The stream resumes with the first transaction after this position.</param>
/// <param name="State">The entries that the source stored with <see cref="IChangeSink.SetState"/>.</param>
internal sealed record SourceCheckpoint(string Identity, SourcePosition Position, IReadOnlyDictionary<string, byte[]> State)
{
    /// <summary>The IDs of transactions that are published in part. The server must have them, although they follow the position.</summary>
    public IReadOnlyCollection<string> SplitTransactions { get; init; } = [];
}
