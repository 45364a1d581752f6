using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Cluster.Mirroring;

/// <summary>
/// Applies one partition's fetch response from the source to the leader's log. Owned by the shard from posting until
/// <paramref name="done"/> runs there, then reused by its creator.
/// </summary>
/// <param name="replica">The local leader.</param>
/// <param name="leaderEpoch">The local leader epoch.</param>
/// <param name="done">Runs when the batches are written.</param>
public sealed class MirrorAppendTask(Replica replica, int leaderEpoch, Action done) : LoopTask
{
    /// <summary>The local leader epoch.</summary>
    public int LeaderEpoch => leaderEpoch;

    /// <summary>The local log end offset that the response continues.</summary>
    public long ExpectedEnd { get; set; }

    /// <summary>The complete batches, which must stay valid until the task is done. May be empty.</summary>
    public BytePiece Batches { get; set; }

    /// <summary>If there are no batches, the offset that the log must reach, because the source has no records below it; or 0.</summary>
    public long EmptyUntil { get; set; }

    /// <summary>The log start offset to follow, or 0.</summary>
    public long SourceStartOffset { get; set; }

    /// <summary>The result; see <see cref="MirrorLeader.Append"/>.</summary>
    public ErrorCode Error { get; private set; }

    /// <summary>The log end offset after the task.</summary>
    public long EndOffset { get; private set; }

    /// <inheritdoc/>
    public override void Run()
    {
        Error = replica.Mirror?.Append(this) ?? ErrorCode.NotLeaderOrFollower;
        EndOffset = replica.Log.LogEndOffset;
        Batches = default;
        done();
    }
}
