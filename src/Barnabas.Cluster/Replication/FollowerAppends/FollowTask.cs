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
/// <param name="EndOffset">The fetch offset.</param>
/// <param name="LastEpoch">The epoch of its last record, or -1 for an empty log.</param>
/// <param name="StartOffset">Its log start offset.</param>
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
        var endOffset = holeOffset >= 0 ? holeOffset : view.LogEndOffset;
        return new FollowerPosition(state.LeaderEpoch, endOffset, view.Epochs.GetEpochAt(endOffset - 1), view.LogStartOffset);
    }
}

/// <summary>
/// Applies one partition's fetch response to the follower's log. Owned by the shard from posting until <paramref name="done"/> runs there,
/// then reused by its creator.
/// </summary>
public sealed class FollowTask(Replica replica, Action<FollowTask> done) : LoopTask
{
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
    /// The result. REPLICA_NOT_AVAILABLE means that a job is using the log's files or a flush is pending, and the task should run again
    /// soon. After any other error, fetch again later.
    /// </summary>
    public ErrorCode Error { get; private set; }

    /// <summary>Whether the log has lost records that the leader has, and waits for <see cref="OnLeaderComplete"/>. Thread-safe.</summary>
    public bool AwaitsCompleteLeader => replica.Following is { LeaderHasMissing: true, NeedsNewCopy: false };

    /// <summary>Records that the leader of an epoch lacks no records, so that its log may replace this one. Thread-safe.</summary>
    public void OnLeaderComplete(int leaderEpoch) => replica.Following.CompleteLeaderEpoch = leaderEpoch;

    /// <summary>Makes the next run apply only the leader's offsets, after a run that has succeeded.</summary>
    public void PrepareOffsetUpdate(long highWatermark, long logStartOffset)
    {
        Requested = FollowerPosition.From(replica) with { LeaderEpoch = Requested.LeaderEpoch };
        Diverging = null;
        ResetsLog = false;
        HighWatermark = highWatermark;
        LogStartOffset = logStartOffset;
    }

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
        var awaitsFlush = replica.State.Config.FlushOnAck && replica.Log.DurableEndOffset < replica.Log.LogEndOffset;
        if (Error == ErrorCode.None && (awaitsFlush || !replica.Flushes.IsLogStartStored))
        {
            // The next fetch confirms that all earlier records, or the log start offset, are on disk. A log may need several truncations,
            // so the high watermark of a diverging response must not apply to the records that remain.
            PrepareOffsetUpdate(Diverging is null && !ResetsLog ? HighWatermark : -1, LogStartOffset);
            Error = ErrorCode.ReplicaNotAvailable;
        }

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
