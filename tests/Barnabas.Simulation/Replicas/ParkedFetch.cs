using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;

namespace Barnabas.Simulation.Replicas;

/// <summary>
/// A fetch that can park like the broker's: it registers, reads the view again, and completes once outside the shard. Owned by the shard's
/// loop while parked, and otherwise by the serving node.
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

    /// <summary>Parks the fetch, or completes it immediately if data is available.</summary>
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
