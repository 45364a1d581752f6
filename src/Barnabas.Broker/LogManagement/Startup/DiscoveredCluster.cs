namespace Barnabas.Broker.LogManagement.Startup;

/// <summary>The cluster that a node without data has discovered.</summary>
/// <param name="Id">The cluster ID.</param>
/// <param name="IsNew">Whether this node takes part in bootstrapping the cluster.</param>
internal sealed record DiscoveredCluster(string Id, bool IsNew)
{
    /// <summary>Whether this controller adds itself to the voters, because another one bootstrapped their dynamic quorum.</summary>
    public bool AutoJoin { get; init; }
}
