using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Sources;

/// <summary>Reads the rows of one table in constant memory. Disposal does not read the remaining rows.</summary>
internal interface ISnapshotReader : IAsyncDisposable
{
    /// <summary>
    /// The current row, as a change of kind <see cref="ChangeKind.Read"/>. Its table and source fields are valid before the first
    /// row too, because the pipeline derives a truncation from them.
    /// </summary>
    Change Current { get; }

    /// <summary>The server's estimate of the rows in the whole table, or null.</summary>
    long? EstimatedRows { get; }

    /// <summary>Advances to the next row, and returns false at the end of the table.</summary>
    ValueTask<bool> MoveNextAsync(CancellationToken cancellationToken);

    /// <summary>Returns true if <see cref="MoveNextAsync"/> would not wait for the server. The current row remains valid.</summary>
    bool TryPrefetch();

    /// <summary>Returns the current row's key in a form that the source defines. It is not called for a table without a key.</summary>
    string GetKey();
}
