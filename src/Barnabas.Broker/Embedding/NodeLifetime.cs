namespace Barnabas.Broker.Embedding;

/// <summary>
/// One run of an embedded node, from start to stop. The node's transport and disk check it before each operation. Safe on any thread.
/// </summary>
internal sealed class NodeLifetime(int node, NetworkPartitions partitions)
{
    private volatile bool _isKilled;

    /// <summary>Whether the node was killed, after which it writes nothing to the network or the disk.</summary>
    public bool IsKilled => _isKilled;

    public void Kill() => _isKilled = true;

    /// <summary>Whether this node can still exchange data with a port.</summary>
    public bool CanReach(int port) => !_isKilled && !partitions.IsBlocked(node, port);

    /// <summary>Throws an <see cref="IOException"/> if the node was killed.</summary>
    public void ThrowIfKilled()
    {
        if (_isKilled)
        {
            throw new IOException($"node {node} was killed");
        }
    }
}
