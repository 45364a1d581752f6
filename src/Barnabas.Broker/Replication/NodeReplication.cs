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
internal sealed class NodeReplication
{
    private readonly NodeParts _parts;
    private readonly LinkLogin? _login;
    private readonly ReplicaFetchers _fetchers;
    private readonly Loop _loop;
    private HandOver? _handOver;
    private int _links;
    private bool _hadOthers;

    public NodeReplication(NodeParts parts, IWire wire, LinkLogin? login)
    {
        (_parts, _login) = (parts, login);
        var config = new ReplicationConfig(parts.Config);
        var random = parts.Randomness.Split();
        ReplicationThrottle Throttle(string side) => new(
            side, parts.Config.NodeId, key => parts.Admin.Config().LongOrNull(key), () => parts.Quorum.Publisher.Image);
        _loop = new Loop("replication", parts.Threads.Io[0], parts.Clock);
        Sending = Throttle("leader");
        _fetchers = new ReplicaFetchers(
            new ReplicaFetcherSetup(
                parts.Config.NodeId, parts.BrokerEpoch, config, Throttle("follower"), parts.AddressOf, Lost, warning => parts.Log.Warn("replication", warning)),
            _loop,
            () => NewLinks(wire, random.Split()));
        InSync = new InSyncProposals(
            parts.Config.NodeId, parts.BrokerEpoch, parts.Admin.Controller, parts.Quorum.Publisher, config.LagTimeMsMax,
            new Loop("in-sync", parts.Threads.Io[0], parts.Clock));
    }

    /// <summary>Proposes ISR changes to the controller.</summary>
    public InSyncProposals InSync { get; }

    /// <summary>The leaders that this broker's fetchers have lost contact with.</summary>
    public LostLeaders Lost { get; } = new();

    /// <summary>The leader-side replication throttle.</summary>
    public ReplicationThrottle Sending { get; }

    /// <summary>Handles a local replica that was created, changed or removed.</summary>
    public void OnReplica(Replica replica, bool isHere)
    {
        // The flag stays set, so that fetchers and ISR tracking still see changes after the last other broker is gone.
        _hadOthers |= _parts.Quorum.Publisher.Image.Brokers.Count > 1;
        if (_hadOthers)
        {
            _fetchers.Changed(replica, isHere);
            InSync.Changed(replica, isHere);
        }
    }

    /// <summary>Waits for the followers to replicate the acknowledged records before leadership moves.</summary>
    public void HandOver(Action done)
    {
        List<Replica> shared = [.. _parts.Logs.Replicas.Table.Snapshot().Where(replica => replica.State.ReplicaCount > 1)];
        if (shared.Count == 0)
        {
            done();
            return;
        }

        _handOver = new HandOver(_loop);
        _handOver.Begin(shared, isCopied =>
        {
            if (!isCopied)
            {
                _parts.Log.Warn("replication", "shutting down although a follower is behind: the last records written with acks=1 may be lost");
            }

            done();
        });
    }

    /// <summary>Stops fetching and proposing ISR changes.</summary>
    public void Stop(Action stopped)
    {
        _handOver?.GiveUp();
        InSync.Stop();
        _fetchers.Stop(stopped);
    }

    // Each leader's connection gets its own loop, assigned to the I/O threads round-robin.
    private LinkLoop NewLinks(IWire wire, Randomness random)
    {
        var number = _links++;
        var loop = new Loop($"fetcher-{number}", _parts.Threads.Io[number % _parts.Threads.Io.Count], _parts.Clock);
        return new LinkLoop(wire, loop, random, $"broker-{_parts.Config.NodeId}-fetcher-{number}") { Login = _login };
    }
}
