using Barnabas.Base;

namespace Barnabas.Log;

/// <summary>The source of a batch, which determines how the log validates it.</summary>
public enum AppendOrigin
{
    /// <summary>A client. The batch size and producer sequence are validated.</summary>
    Client,

    /// <summary>A coordinator or the controller on this node. The batch is trusted, except for its producer epoch.</summary>
    Coordinator,

    /// <summary>
    /// A transaction coordinator on any broker that ends a transaction. The producer and coordinator epochs are validated.
    /// </summary>
    TransactionEnd,

    /// <summary>
    /// Like <see cref="TransactionEnd"/>, for transaction version 2: the producer epoch must be higher than the open transaction's.
    /// </summary>
    TransactionEndV2,
}

/// <summary>The result of staging a batch. After an error, nothing was staged and the log is unchanged.</summary>
public readonly struct AppendResult
{
    /// <summary>The reason that the batch was rejected, or <see cref="ErrorCode.None"/>.</summary>
    public ErrorCode ErrorCode { get; init; }

    /// <summary>The offset of the first record: the original offset for a duplicate, or -1 after an error.</summary>
    public long BaseOffset { get; init; }

    /// <summary>The offset of the last record. With <c>acks=all</c>, the response waits until the high watermark passes it.</summary>
    public long LastOffset { get; init; }

    /// <summary>The broker's timestamp on a LogAppendTime topic, or the original batch's timestamp for a duplicate. Otherwise -1.</summary>
    public long LogAppendTimeMs { get; init; }

    public long LogStartOffset { get; init; }

    /// <summary>The producer ID of the accepted batch, or -1.</summary>
    public long ProducerId { get; init; }

    /// <summary>Whether the batch was already in the log, so that nothing was staged.</summary>
    public bool IsDuplicate { get; init; }

    internal static AppendResult Rejected(ErrorCode error, long logStart) =>
        new()
        {
            ErrorCode = error,
            BaseOffset = -1,
            LastOffset = -1,
            LogAppendTimeMs = -1,
            LogStartOffset = logStart,
        };

    internal static AppendResult Accepted(long baseOffset, long lastOffset, long appendTimeMs, long logStart, long producerId = -1) =>
        new()
        {
            BaseOffset = baseOffset,
            LastOffset = lastOffset,
            LogAppendTimeMs = appendTimeMs,
            LogStartOffset = logStart,
            ProducerId = producerId,
        };

    internal static AppendResult Duplicate(long baseOffset, long lastOffset, long originalTimestampMs, long logStart) =>
        Accepted(baseOffset, lastOffset, originalTimestampMs, logStart) with
        {
            IsDuplicate = true,
        };
}
