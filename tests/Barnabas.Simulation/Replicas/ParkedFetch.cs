using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.Watching;
using Barnabas.Log;

namespace Barnabas.Simulation.Replicas;

/// <summary>
/// A fetch that can park like the broker's: it registers, reads the view again, and completes once outside the shard. Owned by the shard's
/// loop while parked, and otherwise by the serving node.
/// </summary>
internal sealed class ParkedFetch : FetchWait
{
    private readonly ReplicationWorld _world;
    private readonly ReplicaNode _node;
    private readonly Replica _replica;
    private readonly long _offset;
    private readonly ReadLimit _limit;
    private readonly Action _respond;

    public ParkedFetch(ReplicationWorld world, ReplicaNode node, Replica replica, long offset, ReadLimit limit, Action respond)
    {
        (_world, _node, _replica, _offset, _limit, _respond) = (world, node, replica, offset, limit, respond);
    }

    /// <summary>Parks the fetch, or completes it immediately if data is available.</summary>
    public void Begin(int timeoutMs) =>
        _replica.Shard.Loop.Post(
            new ActionTask(() =>
            {
                Watch(_replica.Shard.Loop, _replica, isFollower: _limit == ReadLimit.LogEnd);
                Park(_replica.Shard.Loop, timeoutMs);
                if (_replica.View.GetOffset(_limit) > _offset || _replica.Failure is not null)
                {
                    OnWoken();
                }
            })
        );

    /// <inheritdoc/>
    protected override void OnWoken()
    {
        Unpark();
        var incarnation = _node.Incarnation;
        _world.Events.After(_world.Schedule(20), () => _node.Receive(incarnation, _respond));
    }
}
