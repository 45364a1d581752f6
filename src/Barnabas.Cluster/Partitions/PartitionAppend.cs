using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Log;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Validation;

namespace Barnabas.Cluster.Partitions;

/// <summary>The only leader epoch and offset at which a batch may be appended. Immutable.</summary>
public sealed record AppendCondition(int LeaderEpoch, long BaseOffset);

/// <summary>
/// One partition's part of an append: the batch and its result. Owned by its creator until its <see cref="AppendTask"/> is posted, then by
/// the shard until the group is acknowledged.
/// </summary>
public sealed class PartitionAppend
{
    internal PartitionAppend? NextInTask;
    internal PartitionAppend? NextInQueue;
    internal AppendTask? Task;
    private BufferLease? _batchCopy;

    /// <summary>The target replica, or null if the partition was not found.</summary>
    public Replica? Replica { get; set; }

    /// <summary>Exactly one validated batch. The base offset and leader epoch are written into it.</summary>
    public BytePiece Batch { get; set; }

    /// <summary>The batch header as received.</summary>
    public RecordBatchHeader Header { get; set; }

    /// <summary>The source of the batch.</summary>
    public AppendOrigin Origin { get; set; }

    /// <summary>Whether a broker has written the batch to a topic with <see cref="LogConfig.MayUseDiskReserve"/>.</summary>
    public bool MayUseDiskReserve { get; set; }

    /// <summary>A condition whose violation rejects the batch with OFFSET_OUT_OF_RANGE, or null. Pooled parts have none.</summary>
    public AppendCondition? Condition { get; init; }

    /// <summary>For a transaction marker, true to commit and false to abort.</summary>
    public bool IsCommit { get; set; }

    /// <summary>The state of the batch's transaction verification.</summary>
    public TransactionCheck Check { get; set; }

    /// <summary>
    /// Whether the batch was not appended because the transaction coordinator must verify it first. The caller then posts it again with
    /// <see cref="TransactionCheck.Passed"/>.
    /// </summary>
    public bool IsHeld { get; internal set; }

    /// <summary>The result. The creator sets it for a batch that it rejects itself.</summary>
    public ErrorCode Error
    {
        get;
        set
        {
            field = value;
            if (value != ErrorCode.None)
            {
                Pipeline?.OnFailed(this);
            }
        }
    }

    /// <summary>The client's other batches, or null if the creator waits for each result.</summary>
    public IBatchPipeline? Pipeline { get; init; }

    /// <summary>Whether a broker forwards stored records, to which only a part of the topic's record policy applies.</summary>
    public bool IsForwarded { get; set; }

    /// <summary>Whether the batch's producer relies on <see cref="FinalRejections"/>. The batch must have a producer ID.</summary>
    public bool NeedsFinalRejection { get; set; }

    /// <summary>With <see cref="NeedsFinalRejection"/>, the validation error that applies unless the batch is already stored.</summary>
    public ErrorCode DeferredError { get; set; }

    /// <summary>The error message for the client, or null.</summary>
    public string? ErrorMessage { get; set; }

    /// <summary>The invalid records, if the batch was rejected for its contents.</summary>
    public RecordErrors? RecordErrors { get; private set; }

    /// <summary>The budget that the parts of a request share, or null if there is only this part.</summary>
    public ErrorTextBudget? ErrorBudget { get; set; }

    /// <summary>The work that the creator must do before posting the part.</summary>
    public BatchWork Work { get; set; }

    /// <summary>Whether the batch has waited for its record policy, so that any violation is final.</summary>
    public bool HasPolicyCaughtUp { get; set; }

    /// <summary>The first assigned offset, or -1.</summary>
    public long BaseOffset { get; internal set; }

    /// <summary>
    /// The append time in wall-clock milliseconds for a LogAppendTime topic, or the original time of a duplicate; otherwise -1.
    /// </summary>
    public long LogAppendTimeMs { get; internal set; }

    /// <summary>The log start offset after the append, or -1.</summary>
    public long LogStartOffset { get; set; }

    /// <summary>The last assigned offset. The append is committed when the high watermark passes it.</summary>
    internal long LastOffset { get; set; }

    /// <summary>The leader epoch in which the batch was appended.</summary>
    internal int LeaderEpoch { get; set; }

    /// <summary>
    /// The partition state that must be unchanged when the transaction coordinator responds. Valid only while the part is held.
    /// </summary>
    internal TransactionGuard Guard { get; set; }

    /// <summary>Whether the part is acknowledged only after commit (acks=all), which also enforces min.insync.replicas.</summary>
    internal bool Committed { get; set; }

    /// <summary>Copies the log's append result.</summary>
    internal void SetResult(in AppendResult result)
    {
        Error = result.ErrorCode;
        BaseOffset = result.BaseOffset;
        LastOffset = result.LastOffset;
        LogAppendTimeMs = result.LogAppendTimeMs;
        LogStartOffset = result.LogStartOffset;
    }

    /// <summary>
    /// Redirects the part to the replica that has replaced its target, or rejects it if the target has stayed offline. Returns the switch
    /// that must end before the part is posted, or null.
    /// </summary>
    public ReplicaSwitch? FollowSwitches()
    {
        while (Replica!.Switch is { } next)
        {
            if (!next.HasEnded)
            {
                return next;
            }

            if (next.Successor is null)
            {
                Error = Replica.CheckLeader(-1);
                break;
            }

            // A reopened log does not know the offsets of earlier markers, so it cannot validate the guard.
            Replica = next.Successor;
            Check = Check == TransactionCheck.Passed ? TransactionCheck.Required : Check;
        }

        return null;
    }

    /// <summary>Rejects the batch and clears its offsets.</summary>
    public void Reject(ErrorCode error, string? message = null)
    {
        Error = error;
        ErrorMessage = message;
        BaseOffset = -1;
        LogAppendTimeMs = -1;
        LogStartOffset = -1;
        LastOffset = -1;
    }

    /// <summary>Replaces the batch with a copy that the part owns until it is reset.</summary>
    public void ReplaceBatch(ReadOnlySpan<byte> batch)
    {
        _batchCopy?.Release();
        _batchCopy = BufferPool.RentUnpooled(batch.Length);
        batch.CopyTo(_batchCopy.Span);
        Batch = _batchCopy.Piece(0, batch.Length);
    }

    /// <summary>Rejects the batch for its records, and keeps their messages if the response has space for them.</summary>
    public void Reject(RecordErrors errors)
    {
        RecordErrors = ErrorBudget?.TryTake(errors) == false ? null : errors;
        Reject(errors.Code, RecordErrors?.Summary);
    }

    /// <summary>Clears the part for reuse.</summary>
    public void Reset()
    {
        _batchCopy?.Release();
        _batchCopy = null;
        RecordErrors = null;
        ErrorBudget = null;
        Work = BatchWork.None;
        HasPolicyCaughtUp = false;
        NextInTask = null;
        NextInQueue = null;
        Task = null;
        Replica = null;
        Batch = default;
        Header = default;
        Origin = AppendOrigin.Client;
        MayUseDiskReserve = false;
        IsCommit = false;
        IsForwarded = false;
        NeedsFinalRejection = false;
        DeferredError = ErrorCode.None;
        Check = TransactionCheck.None;
        IsHeld = false;
        Committed = false;
        Reject(ErrorCode.None);
    }
}
