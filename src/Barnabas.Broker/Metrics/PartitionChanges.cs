using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Broker.Metrics;

/// <summary>Counts ISR changes and unclean elections since startup. Owned by the metadata loop; any thread may read it.</summary>
/// <param name="nodeId">The local node. ISR changes are counted only for partitions that it led before the change.</param>
/// <param name="clock">The node's clock.</param>
/// <param name="isActiveController">Returns whether this node is the active controller.</param>
internal sealed class PartitionChanges(int nodeId, IClock clock, Func<bool> isActiveController) : IMetadataSubscriber
{
    private long _shrinks;
    private long _expansions;
    private long _uncleanElections;
    private long _lastUncleanElectionMs;

    /// <summary>The number of ISR shrinks.</summary>
    public long Shrinks => Volatile.Read(ref _shrinks);

    /// <summary>The number of ISR expansions.</summary>
    public long Expansions => Volatile.Read(ref _expansions);

    /// <summary>The number of unclean leader elections while this node was the active controller.</summary>
    public long UncleanElections => Volatile.Read(ref _uncleanElections);

    /// <summary>When this node last saw an unclean leader election anywhere in the cluster, or 0.</summary>
    public long LastUncleanElectionMs => Volatile.Read(ref _lastUncleanElectionMs);

    /// <inheritdoc/>
    public void OnMetadata(MetadataDelta delta)
    {
        foreach (var id in delta.ChangedTopics)
        {
            if (delta.Before.Topics.Find(id) is not { } before || delta.After.Topics.Find(id) is not { } after)
            {
                continue;
            }

            for (var i = 0; i < before.Partitions.Length; i++)
            {
                Count(before.Partitions[i], after.Partitions[i]);
            }
        }
    }

    private void Count(PartitionImage before, PartitionImage after)
    {
        if (before.Leader == nodeId && before.Isr.Length != after.Isr.Length)
        {
            Interlocked.Increment(ref before.Isr.Length > after.Isr.Length ? ref _shrinks : ref _expansions);
        }

        if (after.IsRecovering && !before.IsRecovering)
        {
            Interlocked.Add(ref _uncleanElections, isActiveController() ? 1 : 0);
            Volatile.Write(ref _lastUncleanElectionMs, clock.WallMs);
        }
    }
}
