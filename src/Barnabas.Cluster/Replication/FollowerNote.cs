using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Log.Epochs;

namespace Barnabas.Cluster.Replication;

/// <summary>
/// What a follower has told of one partition with its fetch, and what the leader says to that. Owned by its maker, and by the partition's shard
/// while its <see cref="FollowerNoteTask"/> runs.
/// </summary>
public sealed class FollowerNote
{
    /// <summary>The leader's replica.</summary>
    public Replica? Replica { get; private set; }

    /// <summary>How far the follower has come.</summary>
    public FollowerPosition Position { get; private set; }

    /// <summary>Why it cannot follow from there.</summary>
    public ErrorCode Error { get; internal set; }

    /// <summary>Where its log parts from the leader's; null where it does not.</summary>
    public EpochEntry? Diverging { get; internal set; }

    internal FollowerNote? Next { get; set; }

    /// <summary>Takes in what a fetch says; true where that is new, or was refused before.</summary>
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

/// <summary>One shard's part of what a follower has told. Owned as its notes are; used once.</summary>
/// <param name="shard">Home of all partitions that are added.</param>
/// <param name="follower">The broker that follows, and the epoch of its start.</param>
/// <param name="outside">Told in the shard's turn where the follower is not in sync, and may have come so far.</param>
/// <param name="done">Runs in the shard's turn, behind all notes.</param>
public sealed class FollowerNoteTask(
    PartitionShard shard, (int Id, long Epoch) follower, Action<Replica> outside, Action done) : LoopTask
{
    private FollowerNote? _first;

    /// <summary>Home of the partitions.</summary>
    public PartitionShard Shard => shard;

    /// <summary>Adds what was told of a partition.</summary>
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
