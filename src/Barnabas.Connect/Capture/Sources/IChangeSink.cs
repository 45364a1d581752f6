using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Sources;

/// <summary>
/// Receives a source's stream: <c>(Begin, Write*, Commit | Heartbeat)*</c>. The source awaits each call before the next. A call
/// usually completes synchronously, but it waits while Kafka is slow and while a snapshot is read, which can take minutes. The
/// source lets the exceptions of these calls propagate unchanged.
/// </summary>
internal interface IChangeSink
{
    /// <summary>The maximum size of one value of <see cref="SetState"/>.</summary>
    const int MaxStateValueBytes = 512 * 1024;

    /// <summary>Starts a transaction that the database has committed. A transaction that is rolled back never reaches the sink.</summary>
    /// <param name="transactionId">
    /// The GTID, or the LSN of the commit. After a restart within a split transaction, the source delivers the whole transaction
    /// again with the same ID, and the pipeline skips the changes that it has already published.
    /// </param>
    ValueTask BeginAsync(string transactionId);

    /// <summary>Publishes a change of a selected table. The source has applied the table filter.</summary>
    ValueTask WriteAsync(Change change);

    /// <summary>
    /// Stores an entry of <see cref="SourceCheckpoint.State"/>, or removes it if the value is null. The entry is committed
    /// atomically with the position of the next <see cref="CommitAsync"/> or <see cref="HeartbeatAsync"/>. The sink keeps the array.
    /// </summary>
    void SetState(string key, byte[]? value);

    /// <summary>
    /// Reports that the rows of a selected table changed without row events. The pipeline truncates the table's topic and reads the
    /// table again, or warns if <c>snapshot</c> forbids that. The request is committed like an entry of <see cref="SetState"/>.
    /// </summary>
    void RequestSnapshot(TableName table, SnapshotCause cause);

    /// <summary>Ends the transaction. It may have had no changes.</summary>
    /// <param name="position">The position after the transaction.</param>
    ValueTask CommitAsync(SourcePosition position);

    /// <summary>
    /// Reports a position between transactions: after a transaction without selected changes, and for each heartbeat of the server.
    /// A snapshot is read when the stream's position contains the view's. The source must therefore report such a position before
    /// it begins a transaction that the view does not see, and also if no further transaction arrives. PostgreSQL does so by
    /// reporting a transaction's commit LSN before it begins that transaction. The call is cheap.
    /// </summary>
    ValueTask HeartbeatAsync(SourcePosition position);

    /// <summary>Logs a warning. The source reports each problem once per session. Thread-safe.</summary>
    void Warn(string message);
}
