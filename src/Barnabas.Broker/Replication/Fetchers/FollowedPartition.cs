using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication.FollowerAppends;

namespace Barnabas.Broker.Replication.Fetchers;

/// <summary>A partition that this node replicates from its leader. Owned by its fetcher.</summary>
internal sealed class FollowedPartition
{
    /// <summary>
    /// Creates the fetch state for one leader epoch. <paramref name="onTaskDone"/> runs on the shard after each run of <see cref="Task"/>.
    /// </summary>
    public FollowedPartition(Replica replica, int leaderEpoch, Action<FollowedPartition> onTaskDone)
    {
        var suspensions = replica.Suspensions;
        Suspensions = replica.Failure is null ? suspensions : -1;
        Replica = replica;
        LeaderEpoch = leaderEpoch;
        Key = (replica.TopicId, replica.Partition.Partition);
        Task = new FollowTask(replica, _ => onTaskDone(this));
    }

    public Replica Replica { get; }

    /// <summary>The replica's count when fetching began, or -1 if it was suspended again by then.</summary>
    public int Suspensions { get; }

    /// <summary>The partition's key in fetch requests.</summary>
    public (Uuid TopicId, int Partition) Key { get; }

    public int LeaderEpoch { get; }

    /// <summary>Applies fetch responses to the log, one at a time.</summary>
    public FollowTask Task { get; }

    /// <summary>Whether the task is reading from the response buffer, which must not be released yet. The shard reads it.</summary>
    public bool HoldsResponse { get; set; }

    /// <summary>The position that was last sent to the leader.</summary>
    public FollowerPosition Requested { get; set; }

    /// <summary>Whether the partition is in the leader's fetch session.</summary>
    public bool IsInSession { get; set; }

    /// <summary>The partition's place in a full request. A partition moves to the end when it returns records.</summary>
    public long Order { get; set; }

    /// <summary>False once the partition was removed, or replaced for another leader epoch.</summary>
    public bool IsCurrent { get; set; } = true;

    /// <summary>Whether a response is being applied or stored, or the partition is backing off.</summary>
    public bool IsBusy { get; set; }

    /// <summary>Whether the position must be sent again when the replica has stored its log start offset.</summary>
    public bool AwaitsLogStart { get; set; }

    /// <summary>The lag in offsets after the last response, or -1 before the first.</summary>
    public long Lag { get; set; } = -1;

    /// <summary>The number of consecutive responses with an error.</summary>
    public int ErrorCount { get; set; }

    /// <summary>The timer that ends the partition's backoff.</summary>
    public LoopTimer? BackoffTimer { get; set; }

    /// <summary>The loop's time at which the latest backoff ends.</summary>
    public long BackoffEndUs { get; set; }

    /// <summary>The time at which the partition is fetched once for its log start offset, if it is still sidelined.</summary>
    public long SidelinedUntilUs { get; set; }
}
