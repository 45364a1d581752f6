using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Sources;

/// <summary>A consistent view of some tables. It may block DDL, so the pipeline disposes it after about 30 seconds.</summary>
internal interface ISnapshotView : IAsyncDisposable
{
    /// <summary>The view shows the effects of exactly the transactions before this position.</summary>
    SourcePosition Position { get; }

    /// <summary>
    /// Starts to read a table in the order of its primary key. One reader is open at a time. After a reader is disposed before
    /// its end, the view is only disposed.
    /// </summary>
    /// <param name="table">One of the tables for which the view was opened.</param>
    /// <param name="afterKey">
    /// A result of <see cref="ISnapshotReader.GetKey"/>, possibly from an earlier process, or null to start at the first row. If
    /// the primary key has changed since then, the reader starts at the first row.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The reader, or null if the table does not exist in the view.</returns>
    Task<ISnapshotReader?> ReadAsync(TableName table, string? afterKey, CancellationToken cancellationToken);
}
