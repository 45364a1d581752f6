using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Log.Epochs;

namespace Barnabas.Cluster.Replication;

/// <summary>
/// A follower's fetch position for one partition, and the leader's validation of it. Owned by its creator, and by the shard while its
/// <see cref="FollowerNoteTask"/> runs.
/// </summary>
public sealed class FollowerNote
{
    /// <summary>The leader's replica.</summary>
    public Replica? Replica { get; private set; }

    /// <summary>The follower's position.</summary>
    public FollowerPosition Position { get; private set; }

    /// <summary>The reason that the follower cannot fetch from this position, or None.</summary>
    public ErrorCode Error { get; internal set; }

    /// <summary>The point at which the follower's log diverges from the leader's, or null.</summary>
    public EpochEntry? Diverging { get; internal set; }

    internal FollowerNote? Next { get; set; }

    /// <summary>Stores the position of a fetch. Returns true if it is new, or was rejected before.</summary>
    public bool Change(Replica replica, in FollowerPosition position)
    {
        if (Replica == replica && Position == position && Error == ErrorCode.None && Diverging is null)
        {
            return false;
        }

        (Replica, Position) = (replica, position);
        return true;
    }
}

/// <summary>Applies a follower's fetch positions on one shard, once. Owned by its creator, and by the shard while it runs.</summary>
/// <param name="shard">The shard of all added partitions.</param>
/// <param name="follower">The follower's broker ID and broker epoch.</param>
/// <param name="outside">Called on the shard for each partition whose ISR excludes the follower, which may have caught up.</param>
/// <param name="done">Runs on the shard after all positions are applied.</param>
public sealed class FollowerNoteTask(
    PartitionShard shard, (int Id, long Epoch) follower, Action<Replica> outside, Action done) : LoopTask
{
    private FollowerNote? _first;

    public PartitionShard Shard => shard;

    /// <summary>Adds one partition's position.</summary>
    public void Add(FollowerNote note)
    {
        Check.That(note.Replica!.Shard == shard);
        note.Next = _first;
        _first = note;
    }

    /// <inheritdoc/>
    public override void Run()
    {
        for (var note = _first; note is not null; note = note.Next)
        {
            var (replica, position) = (note.Replica!, note.Position);
            (note.Error, note.Diverging) = replica.Followers.Fetches(
                follower.Id, position.LeaderEpoch, position.EndOffset, position.LastEpoch, position.StartOffset, follower.Epoch);
            if (note.Error == ErrorCode.None && note.Diverging is null && Array.IndexOf(replica.State.InSyncReplicas, follower.Id) < 0)
            {
                outside(replica);
            }
        }

        done();
    }
}
