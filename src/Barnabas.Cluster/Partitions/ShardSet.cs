using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Cluster.Partitions.Extensions;
using Barnabas.Cluster.Partitions.Maintenance;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// The shards of one log directory. Directories do not share shards, so a slow disk delays only its own partitions. Immutable after
/// startup; any thread may read it.
/// </summary>
public sealed class ShardSet
{
    /// <summary>The number of shards per directory. Far more than the cores, so that two busy partitions rarely share a shard.</summary>
    public const int Count = 64;

    private readonly PartitionShard[] _shards = new PartitionShard[Count];

    /// <summary>Creates the shards and distributes them round-robin over the hosts.</summary>
    /// <param name="hosts">The hosts that run the loops.</param>
    /// <param name="clock">The broker's clock.</param>
    /// <param name="health">The log directory.</param>
    /// <param name="ordinal">The directory's zero-based index, which makes shard indexes unique.</param>
    public ShardSet(IReadOnlyList<ILoopHost> hosts, IClock clock, DirectoryHealth health, int ordinal = 0)
    {
        for (var i = 0; i < Count; i++)
        {
            var index = (ordinal * Count) + i;
            _shards[i] = new PartitionShard(index, new Loop($"shard-{index}", hosts[i % hosts.Count], clock), health);
        }
    }

    /// <summary>All shards, in order.</summary>
    public IReadOnlyList<PartitionShard> All => _shards;

    public PartitionShard this[int index] => _shards[index];

    /// <summary>Sets the log maintenance of all shards. Call before the first replica is created.</summary>
    public void SetMaintenance(LogMaintenance maintenance)
    {
        foreach (var shard in _shards)
        {
            shard.Maintenance = maintenance;
        }
    }

    /// <summary>Sets the factories of the replicas' extensions. Call it before the first replica is created.</summary>
    public void SetExtensionFactories(ReplicaExtensionFactory[] factories) =>
        Array.ForEach(_shards, shard => shard.ExtensionFactories = factories);

    /// <summary>Returns a partition's shard, a deterministic function of the topic ID and partition index.</summary>
    public PartitionShard GetShard(Uuid topicId, int partition)
    {
        // Consecutive partitions of a topic go to different shards, starting at a position derived from the topic ID.
        var start = (topicId.High ^ topicId.Low) * 0x9E3779B97F4A7C15UL;
        return _shards[(int)(((start >> 32) + (uint)partition) % Count)];
    }
}
