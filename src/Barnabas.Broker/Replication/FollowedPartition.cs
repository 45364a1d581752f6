using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Replication;

namespace Barnabas.Broker.Replication;

/// <summary>A partition that this node copies from its leader. Owned by its fetcher.</summary>
internal sealed class FollowedPartition
{
    /// <param name="replica">This node's.</param>
    /// <param name="leaderEpoch">The epoch in which the leader leads.</param>
    /// <param name="taken">Told, in the shard's turn, that an answer was taken in.</param>
    public FollowedPartition(Replica replica, int leaderEpoch, Action<FollowedPartition> taken)
    {
        Replica = replica;
        LeaderEpoch = leaderEpoch;
        Task = new FollowTask(replica, _ => taken(this));
    }

    public Replica Replica { get; }

    /// <summary>How requests name it.</summary>
    public (Uuid TopicId, int Partition) Key => (Replica.TopicId, Replica.Partition.Partition);

    public int LeaderEpoch { get; }

    /// <summary>Takes answers into the log, one after the other.</summary>
    public FollowTask Task { get; }

    /// <summary>True while the task reads from the leader's answer, which then cannot go.</summary>
    public bool HoldsAnswer { get; set; }

    /// <summary>What the leader was told last.</summary>
    public FollowerPosition Asked { get; set; }

    /// <summary>True while the leader's session has the partition.</summary>
    public bool IsInSession { get; set; }

    /// <summary>True while an answer is taken in, or the leader is not to be asked yet.</summary>
    public bool IsBusy { get; set; }

    /// <summary>The end of its log when the leader was asked last.</summary>
    public long EndBefore { get; set; }

    /// <summary>How many offsets it was behind the leader after the last answer; -1 before the first one.</summary>
    public long Left { get; set; } = -1;

    /// <summary>Answers in a row that had an error.</summary>
    public int Faults { get; set; }

    /// <summary>True once the operator was warned that the next records are only in the leader's tiered storage.</summary>
    public bool HasWarnedOfTieredStorage { get; set; }

    /// <summary>Ends the wait behind a fault.</summary>
    public LoopTimer? Rest { get; set; }
}
