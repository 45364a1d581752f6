using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Log.Epochs;
using Barnabas.Log.Tiering;

namespace Barnabas.Cluster.Replication.FollowerAppends;

/// <summary>
/// The follower's side of replication for one partition: appends the leader's batches and truncates records that the leader lacks. Owned by
/// the partition's shard.
/// </summary>
internal sealed class FollowerAppender(Replica replica)
{
    // The leader epoch in which the unverifiable records were discarded. Their replacements come from that leader, and discarding them too
    // would never end if its high watermark waits for this follower.
    private int _verifiedEpoch = -1;
    private TailKeeper? _tail;

    /// <summary>The latest high watermark from this epoch's leader.</summary>
    public long HighWatermark { get; private set; }

    /// <summary>The latest log start offset from this epoch's leader.</summary>
    public long LogStartOffset { get; private set; }

    /// <summary>The epoch of the last record, or -1 for an empty log. Valid once staged batches are published.</summary>
    public int LastEpoch => replica.View.Epochs.GetEpochAt(replica.View.LogEndOffset - 1);

    /// <summary>Whether the log has reached a leader's high watermark since it was opened. Any thread may read it.</summary>
    public bool HasCaughtUp
    {
        get => Volatile.Read(ref field);
        private set => Volatile.Write(ref field, value);
    }

    /// <summary>Whether this epoch's leader has records that this log has lost. Any thread may read it.</summary>
    public bool LeaderHasMissing { get; set; }

    /// <summary>The latest leader epoch whose leader has shown that its log is complete, or -1. Any thread may use it.</summary>
    public int CompleteLeaderEpoch { get; set; } = -1;

    /// <summary>Whether a copy of the leader's log would restore records, and lose none. Any thread may read it.</summary>
    public bool NeedsNewCopy => LeaderHasMissing && CompleteLeaderEpoch == replica.State.LeaderEpoch;

    private bool MayBeCompacted => replica.View.FirstDirtyOffset > 0 || replica.State.Config.Cleanup.HasFlag(CleanupPolicy.Compact);

    /// <summary>Resets the state at the start of a leader epoch.</summary>
    public void StartEpoch()
    {
        HighWatermark = 0;
        LogStartOffset = 0;
        LeaderHasMissing = false;
    }

    /// <summary>
    /// Appends the leader's batches, which must stay valid until the end of the turn. If the leader's log starts inside a batch, this log
    /// restarts at that batch. Returns the errors of <see cref="Validate"/>, <see cref="PartitionLog.AppendVerbatim"/> and
    /// <see cref="Truncate"/>, or KAFKA_STORAGE_ERROR if the replica <see cref="Replica.IsSidelined"/>. Call on the shard.
    /// </summary>
    public ErrorCode Append(in LeaderResponse response)
    {
        replica.Shard.Loop.CheckOwned();
        replica.PublishStaged();
        var error = Validate(response);
        if (error == ErrorCode.None && replica.IsSidelined)
        {
            // Deleting records is how an operator frees a full disk.
            LogStartOffset = Math.Max(LogStartOffset, response.LogStartOffset);
            replica.Touch();
            return ErrorCode.KafkaStorageError;
        }

        if (error == ErrorCode.None && FindUnverifiableOffset(response) is { } offset)
        {
            error = Truncate(response, new EpochEntry(response.LastEpoch, offset));
            _verifiedEpoch = error == ErrorCode.None ? response.LeaderEpoch : _verifiedEpoch;
            return error == ErrorCode.None ? ErrorCode.OffsetOutOfRange : error;
        }

        if (
            error == ErrorCode.None
            && response.Batches.Length > 0
            && replica.Log.FindOverlappingBatchStart(response.Batches) is >= 0 and var start
        )
        {
            error = RestartAt(response, start);
        }

        if (error == ErrorCode.None && response.Batches.Length > 0)
        {
            error = replica.Log.AppendVerbatim(response.Batches, replica.Shard.Loop.NowWallMs).ErrorCode;
        }

        if (error == ErrorCode.None)
        {
            _tail?.OnFetched(response.Batches);
            HighWatermark = Math.Max(HighWatermark, response.HighWatermark);
            LogStartOffset = Math.Max(LogStartOffset, response.LogStartOffset);
            replica.Touch();
            if (!HasCaughtUp && response.HighWatermark >= 0 && replica.Log.LogEndOffset >= response.HighWatermark)
            {
                HasCaughtUp = true;
                replica.Shard.Health.ReplicaCaughtUp?.Invoke(replica);
            }
        }

        return error;
    }

    /// <summary>
    /// Truncates the records that the leader lacks. If this log does not have the leader's epoch, the next fetch may truncate further.
    /// Returns the errors of <see cref="Validate"/>, REPLICA_NOT_AVAILABLE while a job or the shared journal uses the log's files, or
    /// KAFKA_STORAGE_ERROR. Blocks; call on the shard.
    /// </summary>
    public ErrorCode Truncate(in LeaderResponse response, EpochEntry diverging)
    {
        var view = replica.View;
        var localEnd = view.Epochs.GetEndOffset(diverging.Epoch, view.LogEndOffset).StartOffset;
        var end = localEnd < 0 ? diverging.StartOffset : Math.Min(localEnd, diverging.StartOffset);
        if (KeepCommitted(end, diverging, response) is not { } keptFrom)
        {
            return ErrorCode.ReplicaNotAvailable;
        }

        // This frees the space for the next copy, and the next fetch diverges again.
        if (keptFrom > end)
        {
            return Change(response, log => log.TruncateTo(keptFrom));
        }

        // If the leader's log starts after the common prefix, the local records cannot be verified and are not needed, so discard the whole
        // log.
        var leaderStartOffset = response.LogStartOffset;
        var mustDiscard = replica.Extensions.MustDiscardLog(end);
        return Change(response, log =>
        {
            if (end <= leaderStartOffset || mustDiscard || (view.HasRemotePrefix && end < view.FirstSegmentOffset))
            {
                log.TruncateFully(leaderStartOffset, replica.Shard.Loop.NowWallMs);
                return;
            }

            // A truncation removes whole batches, and DeleteRecords can have moved the log start offset into the first of them.
            log.TruncateTo(end);
            if (log.LogEndOffset < view.LogStartOffset && view.LogStartOffset <= end)
            {
                log.TruncateFully(view.LogStartOffset, replica.Shard.Loop.NowWallMs);
            }
        });
    }

    /// <summary>
    /// Truncates the log at its hole instead of applying the response. Returns OFFSET_OUT_OF_RANGE, so that the fetch is repeated, or the
    /// errors of <see cref="Truncate"/>. Blocks; call on the shard.
    /// </summary>
    public ErrorCode TruncateAtHole(in LeaderResponse response)
    {
        // A hole that begins below the log start offset can hide the end of a transaction, so the producer state is discarded too.
        var startOffset = Math.Max(response.LogStartOffset, replica.View.LogStartOffset);
        var atEnd = response with { FetchOffset = replica.Log.LogEndOffset, LastEpoch = LastEpoch, LogStartOffset = startOffset };
        var error = Truncate(atEnd, new EpochEntry(LastEpoch, replica.Log.HoleOffset));
        if (error != ErrorCode.None)
        {
            return error;
        }

        replica.Log.ForgetHole();
        return ErrorCode.OffsetOutOfRange;
    }

    /// <summary>
    /// Discards the log and restarts it at the leader's log start offset. Returns OFFSET_OUT_OF_RANGE if the two logs overlap, or the
    /// errors of <see cref="Validate"/> and <see cref="Truncate"/>. Blocks; call on the shard.
    /// </summary>
    public ErrorCode ResetToLeaderStart(in LeaderResponse response)
    {
        return response.LogStartOffset <= replica.Log.LogEndOffset
            ? ErrorCode.OffsetOutOfRange
            : RestartAt(response, response.LogStartOffset);
    }

    /// <summary>Like <see cref="ResetToLeaderStart"/>, for a leader that has the next records only in tiered storage.</summary>
    public ErrorCode RestartAfter(in LeaderResponse response, RemotePrefix prefix) =>
        prefix.EndOffset <= replica.Log.LogEndOffset || replica.State.Config.Tiering is null
            ? ErrorCode.OffsetOutOfRange
            : Change(response, log => log.RestartAfter(prefix, replica.Shard.Loop.NowWallMs));

    /// <summary>
    /// Returns None if the response is current: this replica is a follower in the response's leader epoch, and its log still ends at the
    /// fetch offset with the same last epoch. Otherwise, returns FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH, NOT_LEADER_OR_FOLLOWER on a
    /// leader, OFFSET_OUT_OF_RANGE for a stale response, or the replica's failure. Call once staged batches are published.
    /// </summary>
    public ErrorCode Validate(in LeaderResponse response)
    {
        var error = replica.CheckLeader(response.LeaderEpoch);
        if (error == ErrorCode.None)
        {
            return ErrorCode.NotLeaderOrFollower;
        }

        if (error != ErrorCode.NotLeaderOrFollower || replica.Failure is not null)
        {
            return error;
        }

        return response.FetchOffset != replica.Log.LogEndOffset || response.LastEpoch != LastEpoch
            ? ErrorCode.OffsetOutOfRange
            : ErrorCode.None;
    }

    // A leader that has copied a compacted log knows each epoch only from its first remaining batch, so it can miss a divergence before
    // that batch. A follower that lacks committed records cannot be elected, so it may fetch its uncommitted records again,
    // unless the leader may have lost them.
    private long? FindUnverifiableOffset(in LeaderResponse response)
    {
        var view = replica.View;
        var committed = Math.Max(view.HighWatermark, view.FirstDirtyOffset);
        if (response.LastEpoch >= response.LeaderEpoch || committed >= response.FetchOffset || response.LeaderEpoch == _verifiedEpoch)
        {
            return null;
        }

        var hasGap = replica.Log.HasGapBeforeNewEpoch(response.Batches, response.LastEpoch);

        // The high watermark of a restarted leader can be stale. A gap is evidence too, because the cleaner removes only committed records.
        var lacksCommitted =
            response.FetchOffset < response.HighWatermark || (hasGap && !replica.Extensions.AllowsUncommittedGap(response.FetchOffset));
        return (hasGap || MayBeCompacted) && lacksCommitted && !response.IsLeaderIncomplete ? committed : null;
    }

    // Returns the offset to which the log may be truncated now, or null. Committed records are copied first, unless they are deleted, or
    // follow a hole and are fetched again. Change rejects a stale response.
    private long? KeepCommitted(long end, EpochEntry diverging, in LeaderResponse response)
    {
        replica.PublishStaged();
        var view = replica.View;
        var first = Math.Max(end, Math.Max(response.LogStartOffset, view.LocalLogStartOffset));
        if (
            first >= view.HighWatermark
            || replica.HasHole
            || replica.Extensions.ExpectsTruncation()
            || Validate(response) != ErrorCode.None
            || replica.Shard.Tails is not { } store
        )
        {
            return end;
        }

        // Kafka's cleaner can remove a whole epoch, which a copy of that log then lacks. Its next epoch begins after all committed records.
        var isDoubtful = MayBeCompacted && diverging.StartOffset >= view.HighWatermark && !response.IsLeaderIncomplete;
        var keptFrom = (_tail ??= new TailKeeper(replica, store)).Keep(first, isDoubtful);
        return keptFrom == first ? end : keptFrom;
    }

    private ErrorCode RestartAt(in LeaderResponse response, long offset) =>
        Change(response, log => log.TruncateFully(offset, replica.Shard.Loop.NowWallMs));

    private ErrorCode Change(in LeaderResponse response, Action<PartitionLog> change)
    {
        replica.Shard.Loop.CheckOwned();
        replica.PublishStaged();
        var error = Validate(response);
        error = error == ErrorCode.None && !replica.PrepareTruncation() ? ErrorCode.ReplicaNotAvailable : error;
        if (error != ErrorCode.None)
        {
            return error;
        }

        // A leader that truncated its log would lose records that it has acknowledged.
        Base.Check.That(!replica.State.IsLeader);
        try
        {
            change(replica.Log);
        }
        catch (IOException e)
        {
            replica.Shard.OnWriteFailure(replica, e);
            return ErrorCode.KafkaStorageError;
        }

        replica.OnLogTruncated();
        return ErrorCode.None;
    }
}

/// <summary>One partition's fetch response, and the position that it responds to.</summary>
/// <param name="LeaderEpoch">The leader epoch in the request.</param>
/// <param name="FetchOffset">The fetch offset in the request.</param>
/// <param name="LastEpoch">The epoch of the follower's last record at the time of the request.</param>
/// <param name="Batches">The complete batches from the fetch offset. May be empty.</param>
/// <param name="HighWatermark">The leader's high watermark, or -1 if none applies.</param>
/// <param name="LogStartOffset">The leader's log start offset, which the follower adopts.</param>
/// <param name="IsLeaderIncomplete">Whether the leader has <see cref="PartitionLog.Missing"/> records.</param>
internal readonly record struct LeaderResponse(
    int LeaderEpoch,
    long FetchOffset,
    int LastEpoch,
    BytePiece Batches,
    long HighWatermark,
    long LogStartOffset,
    bool IsLeaderIncomplete = false
);
