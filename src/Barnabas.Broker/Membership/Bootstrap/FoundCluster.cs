namespace Barnabas.Broker.Membership.Bootstrap;

/// <summary>The cluster of a node that had no data.</summary>
/// <param name="Id">Its id.</param>
/// <param name="IsNew">True where its controllers begin together with nothing.</param>
internal sealed record FoundCluster(string Id, bool IsNew)
{
    /// <summary>True for a controller that nobody names as a voter, and that one of those that began with it has to add.</summary>
    public bool AddsItself { get; init; }
}
