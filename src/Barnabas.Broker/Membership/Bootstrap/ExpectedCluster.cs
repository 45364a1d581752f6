namespace Barnabas.Broker.Membership.Bootstrap;

/// <summary>What a node without metadata knows about its cluster. Immutable.</summary>
/// <param name="Id">The cluster ID from the node's other directories or from CLUSTER_ID; null if unknown.</param>
/// <param name="IsRequired">Whether the node must not join a cluster with another ID.</param>
internal sealed record ExpectedCluster(string? Id, bool IsRequired)
{
    /// <summary>
    /// Whether the node still has partitions. Such a node never bootstraps a new cluster, because the new metadata would lack these
    /// partitions.
    /// </summary>
    public bool HasPartitions { get; init; }

    /// <summary>
    /// Whether the metadata directory is still formatted and only its log is lost. A dynamic quorum then still counts this node as a voter.
    /// </summary>
    public bool KeepsDirectoryId { get; init; }

    /// <summary>The damage for which the node must discard its metadata, or null. Such a node never counts as empty.</summary>
    public string? Damage { get; init; }

    /// <summary>Returns whether the node may join the cluster with this ID.</summary>
    public bool Allows(string clusterId) => !IsRequired || Id is null || Id == clusterId;
}
