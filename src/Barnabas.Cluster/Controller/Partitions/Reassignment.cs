using System.Collections.Immutable;
using Barnabas.Cluster.Controller.Topics;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Controller.Partitions;

/// <summary>
/// How the replicas of a partition become others: those that are new are added first, and those that it is to lose go when the new ones are in sync.
/// Stateless.
/// </summary>
internal static class Reassignment
{
    /// <summary>True from the request until the last replica has gone.</summary>
    public static bool IsUnderWay(PartitionImage partition) => !partition.AddingReplicas.IsEmpty || !partition.RemovingReplicas.IsEmpty;

    /// <summary>The replicas from before a reassignment that is under way, or those that there are.</summary>
    public static ImmutableArray<int> Original(PartitionImage partition) => partition.Replicas.RemoveAll(partition.AddingReplicas.Contains);

    /// <summary>The partition on its way to these replicas, whatever it was on its way to before.</summary>
    public static PartitionImage Begin(MetadataImage image, PartitionImage partition, List<int> target)
    {
        var original = Original(partition);
        var removing = partition.Replicas.RemoveAll(target.Contains).Sort();
        return WithReplicas(image, partition, [.. target, .. removing]) with
        {
            AddingReplicas = [.. target.Except(original).Order()], RemovingReplicas = removing,
        };
    }

    /// <summary>The partition with the replicas that it had before. Where none of them is in sync any more, the first is taken as it is.</summary>
    public static PartitionImage Revert(MetadataImage image, PartitionImage partition)
    {
        var original = Original(partition);
        var isr = partition.Isr.RemoveAll(id => !original.Contains(id));
        return WithReplicas(image, partition, original) with { Isr = isr.IsEmpty ? [original[0]] : isr, AddingReplicas = [], RemovingReplicas = [] };
    }

    /// <summary>
    /// The partition without the replicas that it is to lose, if it can do without them: the new ones are in sync, and where it will have fewer than
    /// before, all that it keeps.
    /// </summary>
    public static PartitionImage Finish(MetadataImage image, PartitionImage partition)
    {
        var (adding, removing) = (partition.AddingReplicas, partition.RemovingReplicas);
        var replicas = partition.Replicas.RemoveAll(removing.Contains);
        var needed = removing.Length > adding.Length ? replicas : adding;
        return !IsUnderWay(partition) || !needed.All(partition.Isr.Contains) ? partition : WithReplicas(image, partition, replicas) with
        {
            Isr = partition.Isr.RemoveAll(removing.Contains), AddingReplicas = [], RemovingReplicas = [],
        };
    }

    private static PartitionImage WithReplicas(MetadataImage image, PartitionImage partition, ImmutableArray<int> replicas) => partition with
    {
        Replicas = replicas,
        Directories = [.. replicas.Select(id =>
            partition.Replicas.Contains(id) ? partition.DirectoryOf(id) : ReplicaPlacement.DirectoryFor(image.Brokers.Find(id)!))],
    };
}
