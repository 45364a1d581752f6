using System.Collections.Immutable;
using Barnabas.Cluster.Controller.Topics;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Controller.Partitions;

/// <summary>
/// The steps of a partition reassignment: new replicas are added first, and old replicas are removed once the new replicas are in the ISR.
/// Stateless.
/// </summary>
internal static class Reassignment
{
    /// <summary>Whether a reassignment has started and not yet completed.</summary>
    public static bool IsInProgress(PartitionImage partition) => !partition.AddingReplicas.IsEmpty || !partition.RemovingReplicas.IsEmpty;

    /// <summary>Returns the replicas from before the ongoing reassignment, or the current replicas if there is none.</summary>
    public static ImmutableArray<int> GetOriginalReplicas(PartitionImage partition) =>
        partition.Replicas.RemoveAll(partition.AddingReplicas.Contains);

    /// <summary>Returns the partition with a reassignment to <paramref name="target"/>, which replaces any ongoing reassignment.</summary>
    public static PartitionImage Begin(MetadataImage image, PartitionImage partition, List<int> target)
    {
        var original = GetOriginalReplicas(partition);
        var removing = partition.Replicas.RemoveAll(target.Contains).Sort();
        return WithReplicas(image, partition, [.. target, .. removing]) with
        {
            AddingReplicas = [.. target.Except(original).Order()],
            RemovingReplicas = removing,
        };
    }

    /// <summary>Returns the partition with its original replicas. If none of them is in the ISR, the first becomes the ISR.</summary>
    public static PartitionImage Revert(MetadataImage image, PartitionImage partition)
    {
        var original = GetOriginalReplicas(partition);
        var isr = partition.Isr.RemoveAll(id => !original.Contains(id));
        return WithReplicas(image, partition, original) with
        {
            Isr = isr.IsEmpty ? [original[0]] : isr,
            AddingReplicas = [],
            RemovingReplicas = [],
        };
    }

    /// <summary>
    /// Completes the reassignment if possible. All added replicas must be in the ISR; if the replication factor decreases, all remaining
    /// replicas must be. A replica is removed only if an intact one remains: a new copy, or one whose broker has reported no damage.
    /// </summary>
    public static PartitionImage CompleteIfReady(
        MetadataImage image,
        TopicImage topic,
        int index,
        PartitionImage partition,
        Demotions demotions
    )
    {
        var adding = partition.AddingReplicas;
        var removing = partition.RemovingReplicas;
        var replicas = partition.Replicas.RemoveAll(removing.Contains);
        var needed = removing.Length > adding.Length ? replicas : adding;
        bool IsIntact(int id) =>
            partition.Isr.Contains(id) && !demotions.IsDamaged(topic, index, id) && (adding.Contains(id) || demotions.KnowsDamage(id));
        return !IsInProgress(partition) || !needed.All(partition.Isr.Contains) || !(removing.IsEmpty || replicas.Any(IsIntact))
            ? partition
            : WithReplicas(image, partition, replicas) with
            {
                Isr = partition.Isr.RemoveAll(removing.Contains),
                AddingReplicas = [],
                RemovingReplicas = [],
            };
    }

    private static PartitionImage WithReplicas(MetadataImage image, PartitionImage partition, ImmutableArray<int> replicas) =>
        partition with
        {
            Replicas = replicas,
            Directories =
            [
                .. replicas.Select(id =>
                    partition.Replicas.Contains(id)
                        ? partition.GetDirectory(id)
                        : ReplicaPlacement.GetInitialDirectory(image.Brokers.Find(id)!)
                ),
            ],
        };
}
