using System.Collections.Immutable;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Cluster.Groups.Assignors;

/// <summary>Computes a group's target assignment from cluster metadata, independently of the group protocol. Stateless.</summary>
internal static class TargetAssignment
{
    /// <summary>Returns the sorted partitions of each member, in the order of <paramref name="members"/>.</summary>
    public static ImmutableArray<TopicIdPartition>[] Compute(
        ConsumerAssignor assignor,
        IReadOnlyList<AssignedMember> members,
        MetadataImage image
    ) =>
        assignor.Assign(
            new AssignmentInput(
                members,
                id => image.Topics.Find(id)?.Partitions.Length ?? 0,
                (partition, rack) => HasReplicaIn(image, partition, rack)
            )
        );

    private static bool HasReplicaIn(MetadataImage image, TopicIdPartition partition, string rack)
    {
        foreach (var replica in image.Topics.Find(partition.TopicId)?.Find(partition.Partition)?.Replicas ?? [])
        {
            if (image.Brokers.Find(replica)?.Rack == rack)
            {
                return true;
            }
        }

        return false;
    }
}
