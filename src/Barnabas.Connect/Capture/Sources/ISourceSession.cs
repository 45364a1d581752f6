using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Sources;

/// <summary>
/// The connections to one server, from one checkpoint until the first failure. <see cref="StreamAsync"/> runs once, for the whole
/// session. The other asynchronous methods run concurrently with it but never with each other or with a call on a view, so they
/// need connections other than the stream's. The session is disposed after all calls have ended.
/// </summary>
internal interface ISourceSession : IAsyncDisposable
{
    /// <summary>The host and port of the server, for the log and the status.</summary>
    string Server { get; }

    /// <summary>The errors of the selected tables as of the last listing. The session continues despite them.</summary>
    IReadOnlyList<Finding> Errors { get; }

    /// <summary>Delivers every transaction after the checkpoint in commit order. It ends only with an exception.</summary>
    Task StreamAsync(IChangeSink sink, CancellationToken cancellationToken);

    /// <summary>Reports that Kafka has committed a position, so the server may discard its log up to there. It must not block.</summary>
    void Confirm(SourcePosition position);

    /// <summary>
    /// Returns the tables that the settings select now. The pipeline calls it every few seconds to find added tables, and takes a
    /// snapshot of each. When the call returns, the stream must cover the tables: PostgreSQL adds them to its publication here.
    /// </summary>
    Task<IReadOnlyList<TableName>> ListTablesAsync(CancellationToken cancellationToken);

    /// <summary>Returns what <see cref="ISource.ListObjectsAsync"/> does, with the former names that the session knows.</summary>
    Task<IReadOnlyList<CatalogObject>> ListObjectsAsync(CancellationToken cancellationToken);

    /// <summary>Returns the tables that a snapshot cannot read, such as for a missing privilege, each with its problem.</summary>
    Task<IReadOnlyDictionary<TableName, Finding>> FindUnreadableAsync(IReadOnlyList<TableName> tables, CancellationToken cancellationToken);

    /// <summary>Returns the current definitions of those of the tables that exist.</summary>
    Task<IReadOnlyList<Table>> DescribeAsync(IReadOnlyList<TableName> tables, CancellationToken cancellationToken);

    /// <summary>
    /// Opens a consistent view of the tables. The view may lack transactions that the stream has delivered, and the pipeline then
    /// discards it. At most one view is open at a time.
    /// </summary>
    /// <param name="tables">One to 32 tables. Some may have been dropped.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The view, or null if the tables are busy. The pipeline then continues to stream, and retries later.</returns>
    Task<ISnapshotView?> OpenSnapshotAsync(IReadOnlyList<TableName> tables, CancellationToken cancellationToken);

    /// <summary>Returns the bytes of log that the server retains for this capture, or null if the server has no such figure.</summary>
    Task<long?> GetRetainedBytesAsync(CancellationToken cancellationToken);
}
