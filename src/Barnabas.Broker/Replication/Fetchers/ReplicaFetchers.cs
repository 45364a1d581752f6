using Barnabas.Base.Loops;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Broker.Replication.Fetchers;

/// <summary>
/// Replicates every partition that another broker leads, with one fetcher per leader, created on demand. Owned by its loop; any thread may
/// report a change.
/// </summary>
internal sealed class ReplicaFetchers(ReplicaFetcherDependencies dependencies, Loop loop, Func<PeerConnectionPool> createConnectionLoop)
{
    private readonly Dictionary<int, ReplicaFetcher> _byLeader = [];
    private readonly Dictionary<Replica, int> _leaders = [];
    private bool _isStopped;

    /// <summary>Called when a local replica is created, changed or removed. Takes effect after the shard has applied the change.</summary>
    public void OnReplicaChanged(Replica replica, bool isPresent) =>
        replica.Shard.Loop.Post(
            new ActionTask(() =>
            {
                // Read the state on the shard, which has applied the change by then.
                var (leader, epoch) = isPresent && replica.Failure is null ? (replica.State.LeaderId, replica.State.LeaderEpoch) : (-1, -1);
                loop.Post(new ActionTask(() => Follow(replica, leader == dependencies.NodeId ? -1 : leader, epoch)));
            })
        );

    /// <summary>Stops all fetchers. <paramref name="stopped"/> runs on the owning loop.</summary>
    public void Stop(Action stopped) =>
        loop.Post(
            new ActionTask(() =>
            {
                _isStopped = true;
                foreach (var fetcher in _byLeader.Values)
                {
                    fetcher.Close();
                }

                stopped();
            })
        );

    private void Follow(Replica replica, int leader, int epoch)
    {
        if (_isStopped)
        {
            return;
        }

        if (_leaders.Remove(replica, out var before) && before != leader)
        {
            _byLeader[before].Remove(replica);
        }

        if (leader >= 0)
        {
            if (!_byLeader.TryGetValue(leader, out var fetcher))
            {
                _byLeader.Add(leader, fetcher = new ReplicaFetcher(leader, dependencies, createConnectionLoop()));
            }

            _leaders.Add(replica, leader);
            fetcher.Add(replica, epoch);
        }
    }
}
