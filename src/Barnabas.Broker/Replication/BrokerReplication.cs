using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Features;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Replication.Fetchers;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Broker.Replication;

/// <summary>
/// A broker's replication: the fetchers for its follower replicas and the ISR changes for its leader replicas. They stay idle in a
/// single-broker cluster. Owned by the caller that starts and stops the node; replica changes arrive on the replicas' loop.
/// </summary>
internal sealed class BrokerReplication : BrokerFeature
{
    private readonly BrokerContext _broker;
    private readonly PeerAuthentication? _credentials;
    private readonly ReplicaFetchers _fetchers;
    private readonly Loop _loop;
    private ShutdownReplicationWait? _handOver;
    private int _fetcherCount;
    private bool _hasSeenOtherBrokers;

    public BrokerReplication(BrokerContext broker, BrokerReplicationDependencies dependencies)
    {
        _broker = broker;
        _credentials = dependencies.Credentials;
        var config = new ReplicationConfig(broker.Config);
        ReplicationThrottle CreateThrottle(string side) =>
            new(side, broker.Config.NodeId, key => broker.Live.Broker.LongOrNull(key), () => broker.Metadata.Image);
        _loop = new Loop("replication", broker.Threads.Io[0], broker.Clock);
        LeaderThrottle = CreateThrottle("leader");
        _fetchers = new ReplicaFetchers(
            new ReplicaFetcherDependencies(
                broker.Config.NodeId,
                dependencies.BrokerEpoch,
                config,
                CreateThrottle("follower"),
                dependencies.FindAddress,
                LostLeaders,
                warning => broker.Log.Warn("replication", warning)
            )
            {
                StartsAtLastTieredOffset = () => broker.Live.Broker.Boolean("follower.fetch.last.tiered.offset.enable"),
                HasDemotedDirectory = () => HasDemotedDirectory,
                IsActive = brokerId => broker.Metadata.Image.IsActive(brokerId),
                Failures = dependencies.Failures,
            },
            _loop,
            () => CreateFetcherLoop(dependencies.Transport, dependencies.Randomness.Split())
        );
        IsrProposals = new IsrProposals(
            broker.Config.NodeId,
            dependencies.BrokerEpoch,
            dependencies.Controller,
            broker.Metadata,
            config.MaxLagTimeMs,
            new Loop("isr", broker.Threads.Io[0], broker.Clock)
        );
    }

    /// <summary>Proposes ISR changes to the controller.</summary>
    public IsrProposals IsrProposals { get; }

    /// <summary>The leaders that this broker's fetchers have lost contact with.</summary>
    public UnreachableLeaders LostLeaders { get; } = new();

    /// <summary>Whether the controller has demoted a log directory. Thread-safe.</summary>
    public bool HasDemotedDirectory
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>The followers that have fetched from this broker.</summary>
    public FollowerContacts Followers { get; } = new();

    /// <summary>The leader-side replication throttle.</summary>
    public ReplicationThrottle LeaderThrottle { get; }

    /// <inheritdoc/>
    public override void OnMetadata(MetadataDelta delta) => IsrProposals.OnMetadata(delta);

    /// <inheritdoc/>
    public override void OnReplica(Replica replica, bool isPresent)
    {
        // The flag stays set, so that fetchers and ISR tracking still see changes after the last other broker is gone.
        _hasSeenOtherBrokers |= _broker.Metadata.Image.Brokers.Count > 1;
        if (_hasSeenOtherBrokers)
        {
            _fetchers.OnReplicaChanged(replica, isPresent);
            IsrProposals.OnReplicaChanged(replica, isPresent);
        }
    }

    /// <summary>Waits for the followers to replicate the acknowledged records before leadership moves.</summary>
    public void HandOver(Action done)
    {
        List<Replica> replicated = [.. _broker.Replicas.Table.Snapshot().Where(replica => replica.State.ReplicaCount > 1)];
        if (replicated.Count == 0)
        {
            done();
            return;
        }

        _handOver = new ShutdownReplicationWait(_loop, _broker.Replicas.Table);
        _handOver.Begin(replicated, isCaughtUp =>
        {
            if (!isCaughtUp)
            {
                _broker.Log.Warn(
                    "replication",
                    "shutting down although a follower is behind: the last records written with acks=1 may be lost"
                );
            }

            done();
        });
    }

    /// <summary>Stops fetching and proposing ISR changes. Call it directly before the logs close.</summary>
    public void Close(Action stopped)
    {
        _handOver?.Cancel();
        IsrProposals.Stop();
        _fetchers.Stop(stopped);
    }

    // Each leader's connection gets its own loop, assigned to the I/O threads round-robin.
    private PeerConnectionPool CreateFetcherLoop(ITransport transport, Randomness random)
    {
        var number = _fetcherCount++;
        var loop = new Loop($"fetcher-{number}", _broker.Threads.Io[number % _broker.Threads.Io.Count], _broker.Clock);
        return new PeerConnectionPool(transport, loop, random, $"broker-{_broker.Config.NodeId}-fetcher-{number}")
        {
            Authentication = _credentials,
        };
    }
}
