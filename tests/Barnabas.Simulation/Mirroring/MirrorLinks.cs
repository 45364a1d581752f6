using Barnabas.Simulation.Clusters;

namespace Barnabas.Simulation.Mirroring;

/// <summary>Injects faults into the network between two clusters. Stateless.</summary>
internal static class MirrorLinks
{
    public const string LinkCut = "link between the clusters cut";

    /// <summary>Cuts some or all links for up to five seconds.</summary>
    public static void Cut(WholeClusterWorld east, WholeClusterWorld west)
    {
        var share = east.Random.Chance(0.4) ? 1 : 0.3;
        var links = east
            .Hosts.SelectMany(one => west.Hosts.SelectMany(other => new[] { (From: one, To: other), (From: other, To: one) }))
            .Where(_ => east.Random.Chance(share))
            .ToList();
        east.Faults.Add(LinkCut);
        east.Log($"{links.Count} links between the clusters are cut");
        links.ForEach(link => east.Network.Block(link.From.Address, link.To.Address));
        east.Events.After(east.Random.Next(5_000_000), () => links.ForEach(link => east.Network.Heal(link.From.Address, link.To.Address)));
    }
}
