namespace Barnabas.Broker.Membership.Bootstrap;

/// <summary>What a node without metadata knows about its cluster. Immutable.</summary>
/// <param name="Id">The cluster id from the node's other directories or from CLUSTER_ID; null if unknown.</param>
/// <param name="IsRequired">True if the node must not join a cluster with another id.</param>
internal sealed record ExpectedCluster(string? Id, bool IsRequired)
{
    /// <summary>True if the node still has partitions. It then never bootstraps a new cluster, which would not know them.</summary>
    public bool HasPartitions { get; init; }

    /// <summary>True if only the metadata log is lost. A dynamic quorum then still counts this node as a voter.</summary>
    public bool KeepsDirectoryId { get; init; }

    /// <summary>True if the node may join the cluster with this id.</summary>
    public bool Allows(string clusterId) => !IsRequired || Id is null || Id == clusterId;
}
