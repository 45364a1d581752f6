namespace Barnabas.Connect.Capture.Pipeline;

/// <summary>What an instance of a capture is doing.</summary>
internal enum CapturePhase
{
    /// <summary>The instance is joining its group, reading the state or connecting to the database.</summary>
    Starting,

    Standby,
    Snapshot,
    Streaming,

    /// <summary>The instance lost the database or Kafka, and retries.</summary>
    Retrying,

    /// <summary>The instance was shut down.</summary>
    Stopped,

    /// <summary>The instance stopped with an error that needs an operator.</summary>
    Failed,
}

/// <summary>The progress of the snapshots.</summary>
/// <param name="TablesDone">The tables that need no snapshot any more.</param>
/// <param name="TablesPending">The tables that are not completely read. The snapshot is done when this is 0.</param>
/// <param name="Table">The table that is being read, or null.</param>
/// <param name="Rows">The rows of that table that have been read.</param>
/// <param name="EstimatedRows">The server's estimate of that table's rows, or null.</param>
internal sealed record SnapshotProgress(int TablesDone, int TablesPending, string? Table = null, long Rows = 0, long? EstimatedRows = null);

/// <summary>Totals since the process started. They include only what Kafka has committed.</summary>
/// <param name="Changes">The streamed changes.</param>
/// <param name="SnapshotRows">The rows from snapshots.</param>
/// <param name="Bytes">The bytes of keys, values and headers.</param>
/// <param name="Oversized">The rows that were reduced to their key.</param>
/// <param name="UnavailableValues">The TOAST values that were replaced by a placeholder.</param>
internal record struct CaptureTotals(long Changes, long SnapshotRows, long Bytes, long Oversized, long UnavailableValues)
{
    public readonly CaptureTotals Add(CaptureTotals other) =>
        new(
            Changes + other.Changes,
            SnapshotRows + other.SnapshotRows,
            Bytes + other.Bytes,
            Oversized + other.Oversized,
            UnavailableValues + other.UnavailableValues
        );
}

/// <summary>The status of a capture. The active instance stores it in the state topic with each commit. Immutable.</summary>
internal sealed record CaptureStatus
{
    public CapturePhase Phase { get; init; }

    /// <summary>The host name and process ID of the instance.</summary>
    public string Instance { get; init; } = "";

    /// <summary>When the status was created, in Unix milliseconds.</summary>
    public long UpdatedMs { get; init; }

    /// <summary>The database server in use, or null.</summary>
    public string? Server { get; init; }

    /// <summary>The committed position, or null before the first start.</summary>
    public string? Position { get; init; }

    /// <summary>The <c>barnabas.seq</c> of the last committed record.</summary>
    public long Sequence { get; init; }

    /// <summary>The time from the database's commit to Kafka's for the latest change, or 0 while the database is idle.</summary>
    public long LagMs { get; init; }

    public SnapshotProgress Snapshot { get; init; } = new(0, 0);

    /// <summary>The bytes of log that the database retains for the capture, or null.</summary>
    public long? RetainedBytes { get; init; }

    /// <summary>The latest error. It remains after the capture has recovered.</summary>
    public string? LastError { get; init; }

    /// <summary>When <see cref="LastError"/> occurred, in Unix milliseconds.</summary>
    public long? LastErrorMs { get; init; }

    /// <summary>The errors despite which the capture runs, such as a table that it cannot capture, or null if there are none.</summary>
    public string[]? ToleratedErrors { get; init; }

    public CaptureTotals Totals { get; init; }

    /// <summary>The Kafka transactions that this process has committed.</summary>
    public long Commits { get; init; }

    /// <summary>The failures after which this process has connected again.</summary>
    public long Retries { get; init; }
}
