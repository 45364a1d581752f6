namespace Barnabas.Broker.Faults.Nodes;

/// <summary>
/// One run of an embedded node, from start to stop. The node's transport and disk check it before each operation. Safe on any thread.
/// </summary>
internal sealed class NodeLife(int node, NodeCuts cuts)
{
    private volatile bool _isOver;

    /// <summary>Whether the node was killed, after which it writes nothing to the network or the disk.</summary>
    public bool IsOver => _isOver;

    public void End() => _isOver = true;

    /// <summary>Whether this node can still exchange data with a port.</summary>
    public bool Reaches(int port) => !_isOver && !cuts.IsCut(node, port);

    /// <summary>Throws an <see cref="IOException"/> if the node was killed.</summary>
    public void CheckAlive()
    {
        if (_isOver)
        {
            throw new IOException($"node {node} was killed");
        }
    }
}
