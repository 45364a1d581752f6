using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Node;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Partitions;

namespace Barnabas.Broker.Replication;

/// <summary>
/// What this node copies from others, and what it tells the controller of those who copy from it. A node that is alone in its cluster has the
/// objects and does nothing with them. Told of replicas by the metadata loop and by shards.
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

    /// <summary>Tells the controller which replicas are in sync.</summary>
    public InSyncProposals InSync { get; }

    /// <summary>The leaders that this node has lost while it copied from them.</summary>
    public LostLeaders Lost { get; } = new();

    /// <summary>Limits what followers get of replicas that are moved.</summary>
    public ReplicationThrottle Sending { get; }

    /// <summary>A replica of this node was made or changed, or has gone.</summary>
    public void OnReplica(Replica replica, bool isHere)
    {
        // Whoever has copied or been copied has to hear of the end too, when the last of the others is gone.
        _hadOthers |= _parts.Quorum.Publisher.Image.Brokers.Count > 1;
        if (_hadOthers)
        {
            _fetchers.Changed(replica, isHere);
            InSync.Changed(replica, isHere);
        }
    }

    /// <summary>Has followers copy what this node has acknowledged, before one of them leads.</summary>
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
                _parts.Log.Warn("replication", "the stop goes on though a follower is behind: the last records written with acks=1 may be lost");
            }

            done();
        });
    }

    /// <summary>Copies nothing more.</summary>
    public void Stop(Action stopped)
    {
        _handOver?.GiveUp();
        InSync.Stop();
        _fetchers.Stop(stopped);
    }

    // A link to each leader, on the threads in turn.
    private LinkLoop NewLinks(IWire wire, Randomness random)
    {
        var number = _links++;
        var loop = new Loop($"fetcher-{number}", _parts.Threads.Io[number % _parts.Threads.Io.Count], _parts.Clock);
        return new LinkLoop(wire, loop, random, $"broker-{_parts.Config.NodeId}-fetcher-{number}") { Login = _login };
    }
}
