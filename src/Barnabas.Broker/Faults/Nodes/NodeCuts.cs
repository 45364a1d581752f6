using System.Collections.Immutable;
using Barnabas.Broker.LocalCluster;

namespace Barnabas.Broker.Faults.Nodes;

/// <summary>Between which nodes of an embedded cluster nothing passes. Any thread; a change is one write.</summary>
internal sealed class NodeCuts(IReadOnlyList<FleetNode> nodes)
{
    private ImmutableHashSet<(int, int)> _cut = [];

    /// <summary>True when nothing passes between a node and the one that listens on a port.</summary>
    public bool IsCut(int node, int port) => Volatile.Read(ref _cut) is { IsEmpty: false } cut
        && nodes.FirstOrDefault(other => other.Client.Port == port || other.ControllerPort == port) is { } peer && cut.Contains((node, peer.Id));

    /// <summary>Cuts two nodes from each other.</summary>
    public void Add(int node, int other) => ImmutableInterlocked.Update(ref _cut, cut => cut.Add((node, other)).Add((other, node)));

    /// <summary>Everything passes again.</summary>
    public void Clear() => Volatile.Write(ref _cut, []);
}
