using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;

namespace Barnabas.Simulation.Replicas;

/// <summary>
/// One fetch that may wait, as the broker's own do: parks, reads the view again, and is answered once beside the shard. Owned by
/// the shard's loop while it waits, and else by the node that serves it.
/// </summary>
internal sealed class ParkedFetch : FetchWait
{
    private readonly ClusterWorld _world;
    private readonly ClusterNode _node;
    private readonly Replica _replica;
    private readonly long _offset;
    private readonly ReadLimit _limit;
    private readonly Action _answer;

    public ParkedFetch(ClusterWorld world, ClusterNode node, Replica replica, long offset, ReadLimit limit, Action answer)
    {
        (_world, _node, _replica, _offset, _limit, _answer) = (world, node, replica, offset, limit, answer);
    }

    /// <summary>Begins to wait, or answers at once.</summary>
    public void Begin(int timeoutMs) => _replica.Shard.Loop.Post(new ActionTask(() =>
    {
        Watch(_replica.Shard.Loop, _replica, isFollower: _limit == ReadLimit.LogEnd);
        Park(_replica.Shard.Loop, timeoutMs);
        if (_replica.View.OffsetOf(_limit) > _offset || _replica.Failure is not null)
        {
            OnWoken();
        }
    }));

    /// <inheritdoc/>
    protected override void OnWoken()
    {
        Unpark();
        var life = _node.Life;
        _world.Events.After(_world.Schedule(20), () => _node.Receive(life, _answer));
    }
}
