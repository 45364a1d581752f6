using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Log.Epochs;
using Barnabas.Log.Tiering;

namespace Barnabas.Cluster.Replication.FollowerAppends;

/// <summary>The position that a follower sends to its leader. Immutable.</summary>
/// <param name="LeaderEpoch">The current leader epoch that the follower knows.</param>
/// <param name="EndOffset">The fetch offset, which confirms that all earlier records are stored.</param>
/// <param name="LastEpoch">The epoch of its last record, or -1 for an empty log.</param>
/// <param name="StartOffset">Its stored log start offset.</param>
public readonly record struct FollowerPosition(int LeaderEpoch, long EndOffset, int LastEpoch, long StartOffset)
{
    /// <summary>Returns a replica's position from its published view. Thread-safe.</summary>
    public static FollowerPosition From(Replica replica)
    {
        var state = replica.State;
        var holeOffset = replica.Log.HoleOffset; // A truncation publishes its view before it clears this offset.
        var view = replica.View;
        if (replica.Log.Missing is { } missing)
        {
            return MissingRecords.GetPosition(state.LeaderEpoch, view, missing);
        }

        // A fetch from beyond a hole would admit this replica to the ISR.
        var endOffset = Math.Min(holeOffset >= 0 ? holeOffset : view.LogEndOffset, replica.Syncs.PublishedEndOffset);
        var startOffset = Math.Min(view.LogStartOffset, replica.Flushes.GetStoredLogStart(view.LogStartOffset));
        return new FollowerPosition(state.LeaderEpoch, endOffset, view.Epochs.GetEpochAt(endOffset - 1), startOffset);
    }
}

/// <summary>
/// Applies one partition's fetch response to the follower's log, and waits until its records are stored, so that the next fetch confirms
/// them. Owned by the shard from posting until <paramref name="done"/> runs there, then reused by its creator.
/// </summary>
public sealed class FollowTask(Replica replica, Action<FollowTask> done) : LoopTask
{
    // The leader's other partitions wait for this task, and may be on a disk that does not hang.
    private const long MaxSyncWaitMs = 500;

    private LoopTimer? _timeout;
    private Action? _endWait;

    public Replica Replica => replica;

    /// <summary>The position that was sent to the leader.</summary>
    public FollowerPosition Requested { get; set; }

    /// <summary>
    /// The fetched batches, which must stay valid until the task is done and clears them. A partial last batch is ignored.
    /// </summary>
    public BytePiece Records { get; set; }

    /// <summary>The leader's high watermark.</summary>
    public long HighWatermark { get; set; }

    /// <summary>The leader's log start offset.</summary>
    public long LogStartOffset { get; set; }

    /// <summary>Whether the leader has <see cref="PartitionLog.Missing"/> records.</summary>
    public bool IsLeaderIncomplete { get; set; }

    /// <summary>The last epoch that both logs share and its end offset, or null if the logs do not diverge.</summary>
    public EpochEntry? Diverging { get; set; }

    /// <summary>Whether to discard the whole log, because the leader's log starts after its end.</summary>
    public bool ResetsLog { get; set; }

    /// <summary>With <see cref="ResetsLog"/>, the remote records after which the log continues, or null.</summary>
    public RemotePrefix? Prefix { get; set; }

    /// <summary>
    /// The result. REPLICA_NOT_AVAILABLE means that a truncation must wait for the log's files, and the task should run again soon.
    /// After any other error, fetch again later.
    /// </summary>
    public ErrorCode Error { get; private set; }

    /// <summary>Whether the log has lost records that the leader has, and waits for <see cref="OnLeaderComplete"/>. Thread-safe.</summary>
    public bool AwaitsCompleteLeader => replica.Following is { LeaderHasMissing: true, NeedsNewCopy: false };

    /// <summary>Records that the leader of an epoch lacks no records, so that its log may replace this one. Thread-safe.</summary>
    public void OnLeaderComplete(int leaderEpoch) => replica.Following.CompleteLeaderEpoch = leaderEpoch;

    /// <summary>
    /// Whether the replica's position lags behind its log, because a sync is running. A fetch would then return records that the log
    /// already has, so it waits for <see cref="WhenStored"/>. Thread-safe.
    /// </summary>
    public bool IsStoring => replica.Failure is null && replica.View.LogEndOffset > replica.Syncs.PublishedEndOffset;

    /// <summary>
    /// Whether the replica's position has an earlier log start offset than its log, because a checkpoint is due. Fetching continues
    /// meanwhile, because that can take seconds. Thread-safe.
    /// </summary>
    public bool IsStoringLogStart => replica.Failure is null && !replica.Flushes.IsLogStartStored;

    /// <summary>Runs an action on the shard when <see cref="IsStoring"/> has ended. Thread-safe.</summary>
    public void WhenStored(Action action) => PostWait(() => replica.Syncs.WhenStored(action));

    /// <summary>Runs an action on the shard when <see cref="IsStoringLogStart"/> has ended. Thread-safe.</summary>
    public void WhenLogStartStored(Action action) => PostWait(() => replica.Flushes.WhenLogStartStored(action));

    /// <inheritdoc/>
    public override void Run()
    {
        var response = new LeaderResponse(
            Requested.LeaderEpoch,
            Requested.EndOffset,
            Requested.LastEpoch,
            PartitionLog.TrimToCompleteBatches(Records),
            HighWatermark,
            LogStartOffset,
            IsLeaderIncomplete
        );
        Error =
            replica.Log.Missing is not null ? CompareMissing()
            : replica.HasHole ? replica.Following.TruncateAtHole(response)
            : Apply(response);

        // The response buffer is released once this task completes, so it must wait for the write.
        replica.Shard.CompleteAtTurnEnd(this);
    }

    /// <summary>Reports the result. The shard calls this at the end of the turn, after writing.</summary>
    internal void Complete()
    {
        if (Error == ErrorCode.ReplicaNotAvailable && Records.Length > 0)
        {
            // Another run no longer has the records, so they must be fetched again.
            Error = ErrorCode.OffsetOutOfRange;
        }

        Records = default;
        if (Error != ErrorCode.None || !IsStoring)
        {
            done(this);
            return;
        }

        _endWait ??= EndWait;
        (_timeout ??= new LoopTimer(replica.Shard.Loop, _endWait)).Set(MaxSyncWaitMs);
        replica.Syncs.WhenStored(_endWait);
    }

    // The end of a turn starts the sync or the checkpoint if nothing else has, and publishes the position that the action will read.
    private void PostWait(Action wait) =>
        replica.Shard.Loop.Post(
            new ActionTask(() =>
            {
                replica.Touch();
                replica.PublishStaged();
                wait();
            })
        );

    private void EndWait()
    {
        _timeout!.Cancel();
        replica.Syncs.StopWaiting(_endWait!);
        done(this);
    }

    // The response is never appended, so the fetcher backs off and sends its position again.
    private ErrorCode CompareMissing()
    {
        replica.PublishStaged();
        if (replica.Failure is null && Requested == FollowerPosition.From(replica))
        {
            replica.TryRun(
                ResetsLog
                    ? () => MissingRecords.OnOutOfRange(replica, LogStartOffset, Prefix)
                    : () => MissingRecords.OnBatches(replica, Records)
            );
        }

        return ErrorCode.OffsetOutOfRange;
    }

    private ErrorCode Apply(in LeaderResponse response) =>
        ResetsLog ? Reset(response)
        : Diverging is { } diverging ? replica.Following.Truncate(response, diverging)
        : replica.Following.Append(response);

    private ErrorCode Reset(in LeaderResponse response) =>
        Prefix is { } prefix ? replica.Following.RestartAfter(response, prefix) : replica.Following.ResetToLeaderStart(response);
}
