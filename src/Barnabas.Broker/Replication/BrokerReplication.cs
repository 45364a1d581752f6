using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Node;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Broker.Replication;

/// <summary>
/// A broker's replication: the fetchers for its follower replicas and the ISR changes for its leader replicas. They stay idle in a
/// single-broker cluster. Owned by the caller that starts and stops the node; replica changes arrive on the replicas' loop.
/// </summary>
internal sealed class BrokerReplication
{
    private readonly BrokerStageDependencies _dependencies;
    private readonly PeerAuthentication? _credentials;
    private readonly ReplicaFetchers _fetchers;
    private readonly Loop _loop;
    private ShutdownReplicationWait? _handOver;
    private int _fetcherCount;
    private bool _hasSeenOtherBrokers;

    public BrokerReplication(BrokerStageDependencies dependencies, ITransport transport, PeerAuthentication? credentials)
    {
        _dependencies = dependencies;
        _credentials = credentials;
        var config = new ReplicationConfig(dependencies.Config);
        var random = dependencies.Randomness.Split();
        ReplicationThrottle CreateThrottle(string side) =>
            new(
                side,
                dependencies.Config.NodeId,
                key => dependencies.Admin.Config().LongOrNull(key),
                () => dependencies.Quorum.Publisher.Image
            );
        _loop = new Loop("replication", dependencies.Threads.Io[0], dependencies.Clock);
        LeaderThrottle = CreateThrottle("leader");
        _fetchers = new ReplicaFetchers(
            new ReplicaFetcherDependencies(
                dependencies.Config.NodeId,
                dependencies.BrokerEpoch,
                config,
                CreateThrottle("follower"),
                dependencies.FindAddress,
                LostLeaders,
                warning => dependencies.Log.Warn("replication", warning)
            ),
            _loop,
            () => CreateFetcherLoop(transport, random.Split())
        );
        IsrProposals = new IsrProposals(
            dependencies.Config.NodeId,
            dependencies.BrokerEpoch,
            dependencies.Admin.Controller,
            dependencies.Quorum.Publisher,
            config.MaxLagTimeMs,
            new Loop("isr", dependencies.Threads.Io[0], dependencies.Clock)
        );
    }

    /// <summary>Proposes ISR changes to the controller.</summary>
    public IsrProposals IsrProposals { get; }

    /// <summary>The leaders that this broker's fetchers have lost contact with.</summary>
    public UnreachableLeaders LostLeaders { get; } = new();

    /// <summary>The leader-side replication throttle.</summary>
    public ReplicationThrottle LeaderThrottle { get; }

    /// <summary>Handles a local replica that was created, changed or removed.</summary>
    public void OnReplica(Replica replica, bool isPresent)
    {
        // The flag stays set, so that fetchers and ISR tracking still see changes after the last other broker is gone.
        _hasSeenOtherBrokers |= _dependencies.Quorum.Publisher.Image.Brokers.Count > 1;
        if (_hasSeenOtherBrokers)
        {
            _fetchers.OnReplicaChanged(replica, isPresent);
            IsrProposals.OnReplicaChanged(replica, isPresent);
        }
    }

    /// <summary>Waits for the followers to replicate the acknowledged records before leadership moves.</summary>
    public void HandOver(Action done)
    {
        List<Replica> replicated = [.. _dependencies.Logs.Replicas.Table.Snapshot().Where(replica => replica.State.ReplicaCount > 1)];
        if (replicated.Count == 0)
        {
            done();
            return;
        }

        _handOver = new ShutdownReplicationWait(_loop, _dependencies.Logs.Replicas.Table);
        _handOver.Begin(replicated, isCaughtUp =>
        {
            if (!isCaughtUp)
            {
                _dependencies.Log.Warn(
                    "replication",
                    "shutting down although a follower is behind: the last records written with acks=1 may be lost"
                );
            }

            done();
        });
    }

    /// <summary>Stops fetching and proposing ISR changes.</summary>
    public void Stop(Action stopped)
    {
        _handOver?.Cancel();
        IsrProposals.Stop();
        _fetchers.Stop(stopped);
    }

    // Each leader's connection gets its own loop, assigned to the I/O threads round-robin.
    private PeerConnectionPool CreateFetcherLoop(ITransport transport, Randomness random)
    {
        var number = _fetcherCount++;
        var loop = new Loop($"fetcher-{number}", _dependencies.Threads.Io[number % _dependencies.Threads.Io.Count], _dependencies.Clock);
        return new PeerConnectionPool(transport, loop, random, $"broker-{_dependencies.Config.NodeId}-fetcher-{number}")
        {
            Authentication = _credentials,
        };
    }
}
