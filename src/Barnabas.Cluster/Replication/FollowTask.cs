using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Log.Epochs;

namespace Barnabas.Cluster.Replication;

/// <summary>How far a follower's log goes: what it tells its leader. Immutable.</summary>
/// <param name="LeaderEpoch">The epoch in which it follows.</param>
/// <param name="EndOffset">The offset that it wants next.</param>
/// <param name="LastEpoch">The epoch of its last record, or -1 for an empty log.</param>
/// <param name="StartOffset">Its first offset.</param>
public readonly record struct FollowerPosition(int LeaderEpoch, long EndOffset, int LastEpoch, long StartOffset)
{
    /// <summary>Of a replica as it shows itself. Any thread.</summary>
    public static FollowerPosition Of(Replica replica)
    {
        var (state, view) = (replica.State, replica.View);
        return new FollowerPosition(
            state.LeaderEpoch, view.LogEndOffset, view.Epochs.EpochOf(view.LogEndOffset - 1), view.LogStartOffset);
    }
}

/// <summary>
/// Takes what the leader has answered for one partition into the follower's log. Owned by its maker, and by the partition's shard from the
/// post until <paramref name="done"/> runs, in that shard's turn; used again for the next answer.
/// </summary>
public sealed class FollowTask(Replica replica, Action<FollowTask> done) : LoopTask
{
    /// <summary>The replica that follows.</summary>
    public Replica Replica => replica;

    /// <summary>What the leader was asked.</summary>
    public FollowerPosition Asked { get; set; }

    /// <summary>Batches from there on, which stay where they are until the task is done; a last one that is cut off is left out.</summary>
    public BytePiece Records { get; set; }

    /// <summary>The leader's high watermark.</summary>
    public long HighWatermark { get; set; }

    /// <summary>The leader's first offset.</summary>
    public long LogStartOffset { get; set; }

    /// <summary>Where the leader's log parts from this one: the last epoch that both have, and where it ended; null where it does not.</summary>
    public EpochEntry? Diverging { get; set; }

    /// <summary>True to drop all that is here, because the leader's log starts behind its end.</summary>
    public bool StartsOver { get; set; }

    /// <summary>
    /// What became of it: none; REPLICA_NOT_AVAILABLE while a job has the log's files, or for a topic whose records have to be on the disk
    /// first: run it again soon; everything else has the leader asked again later.
    /// </summary>
    public ErrorCode Error { get; private set; }

    /// <inheritdoc/>
    public override void Run()
    {
        var answer = new LeaderAnswer(
            Asked.LeaderEpoch, Asked.EndOffset, Asked.LastEpoch, PartitionLog.WholeBatches(Records), HighWatermark, LogStartOffset);
        Error = StartsOver ? replica.Following.StartOver(answer)
            : Diverging is { } diverging ? replica.Following.Truncate(answer, diverging)
            : replica.Following.Append(answer);

        // Written here and not at the end of the turn: the bytes go when this has reported.
        replica.PublishStaged();
        if (Error == ErrorCode.None && replica.State.Config.FlushOnAck && replica.Log.RecoveryPoint < replica.Log.LogEndOffset)
        {
            // Who asks for the next offset says that the disk has all below.
            Asked = FollowerPosition.Of(replica);
            (Records, Diverging, StartsOver) = (default, null, false);
            Error = ErrorCode.ReplicaNotAvailable;
        }

        done(this);
    }
}
