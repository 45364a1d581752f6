using System.Collections.Immutable;
using Barnabas.Broker.LocalCluster;

namespace Barnabas.Broker.Embedding;

/// <summary>The pairs of nodes that cannot reach each other. Safe on any thread: each change replaces an immutable set.</summary>
internal sealed class NetworkPartitions(IReadOnlyList<LocalClusterNode> nodes)
{
    private ImmutableHashSet<(int, int)> _blocked = [];

    /// <summary>Whether a node is partitioned from the node that listens on a port.</summary>
    public bool IsBlocked(int node, int port) =>
        Volatile.Read(ref _blocked) is { IsEmpty: false } blocked
        && nodes.FirstOrDefault(other => other.Client.Port == port || other.ControllerPort == port) is { } peer
        && blocked.Contains((node, peer.Id));

    /// <summary>Blocks traffic between two nodes in both directions.</summary>
    public void Add(int node, int other) =>
        ImmutableInterlocked.Update(ref _blocked, blocked => blocked.Add((node, other)).Add((other, node)));

    public void Clear() => Volatile.Write(ref _blocked, []);
}
