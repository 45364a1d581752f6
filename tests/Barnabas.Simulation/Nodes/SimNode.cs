using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Membership.Bootstrap;
using Barnabas.Broker.Network;
using Barnabas.Broker.Node;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Raft;
using Barnabas.Log;
namespace Barnabas.Simulation.Nodes;

/// <summary>
/// One run of a simulated process: a production node on a simulated clock, disk, network and threads. Owned by the world.
/// </summary>
internal sealed class SimNode
{
    private const int BackgroundDelayUsMax = 20_000;
    private readonly SimMachine _machine;
    private readonly SimThreads _threads;
    private readonly SimReports _told = new();
    private readonly NodeCore _core;
    private bool _hasLoaded;
    private LocalReplicas? _watched;

    /// <summary>
    /// Opens the data directory, formats it if it is empty, and loads the metadata. If an empty node must contact other nodes first,
    /// <see cref="Start"/> does this instead.
    /// </summary>
    /// <param name="machine">The process's environment.</param>
    /// <param name="opening">Called when the node is ready, before the first client connects.</param>
    public SimNode(SimMachine machine, Action<SimNode> opening)
    {
        _machine = machine;
        _threads = new SimThreads(machine.Loops, machine.Clock, BackgroundDelayUsMax);
        _core = new NodeCore(new NodeCoreSetup
        {
            Config = machine.Config,
            Log = _told.Log,
            Clock = machine.Clock,
            Disk = machine.Disk,
            Wire = machine.Wire,
            Threads = _threads,
            Randomness = machine.Randomness,
            Failed = _ => { },
            OpensController = machine.HasPeers,
            Shape = machine.Shape with { Log = ShapeOpened },
            LeadsLate = machine.LeadsLate,
            Opening = _ =>
            {
                opening(this);
                IsOpen = true;
                HasOpened = true;
            },
        });
        if (!NodeJoin.IsNeeded(machine.Config, machine.Disk))
        {
            Load();
        }
    }

    /// <summary>The latest committed metadata. Empty until the node has joined a cluster.</summary>
    public MetadataImage Image => _hasLoaded ? _core.Metadata.Driver.Publisher.Image : MetadataImage.Empty;

    /// <summary>Whether the node is a voter with its current directory ID.</summary>
    public bool IsVoter => _hasLoaded && _core.Metadata.Driver.Node.Raft.IsVoter;

    /// <summary>The number of voters that the node knows.</summary>
    public int VoterCount => _hasLoaded ? _core.Metadata.Driver.Node.Raft.Voters.Voters.Length : 0;

    /// <summary>The epoch in which the node leads the quorum, or null.</summary>
    public int? LedEpoch => _hasLoaded && _core.Metadata.Driver.Node.Raft is { IsLeader: true } raft ? raft.State.Epoch : null;

    /// <summary>Describes the node's quorum state, for failure messages.</summary>
    public string Role => _hasLoaded && _core.Metadata.Driver.Node.Raft is var raft
        ? $"{raft.Role} (leader {raft.State.LeaderId}) in epoch {raft.State.Epoch} with log end offset {raft.EndOffset} and voters "
            + string.Join(' ', raft.Voters.Voters.Select(voter => voter.Key.Id))
        : "in no cluster";

    /// <summary>The node's replica key. Available once the node is ready.</summary>
    public ReplicaKey Key => _core.Metadata.Driver.Node.Raft.Setup.Self.Key;

    /// <summary>The cluster ID. Available once the node is ready.</summary>
    public string ClusterId => _core.Metadata.ClusterId;

    /// <summary>The handlers of the broker listener. Available once the node is ready.</summary>
    public HandlerTable Apis => _core.Network.BrokerApis;

    /// <summary>The group coordinators. Available once the node is ready.</summary>
    public GroupCoordinators Groups => _core.Broker!.Coordinators.Groups;

    /// <summary>The transaction coordinators. Available once the node is ready.</summary>
    public TransactionCoordinators Transactions => _core.Broker!.Coordinators.Transactions;

    /// <summary>The producer ID allocator. Available once the node is ready.</summary>
    public ProducerIds ProducerIds => _core.Broker!.Coordinators.ProducerIds;

    /// <summary>The number of inbound TLS handshakes in progress.</summary>
    public int GuestCount => _core.Network.Totals.GuestCount;

    /// <summary>The node's replicas, in order of creation.</summary>
    public List<Replica> Held { get; } = [];

    /// <summary>The warnings and errors logged about replicas and coordinators.</summary>
    public IReadOnlyList<string> Reports => _told.Reports;

    /// <summary>Every warning and error that the node has logged.</summary>
    public IReadOnlyList<string> Warnings => _told.Warnings;

    /// <summary>The unexpected exceptions that connections have caught and logged.</summary>
    public IReadOnlyList<string> Bugs => _told.Bugs;

    /// <summary>The error that stopped the node, or null.</summary>
    public Exception? Failure => _core.Failure;

    /// <summary>Whether the node accepts clients.</summary>
    public bool IsOpen { get; private set; }

    /// <summary>Whether the node has ever accepted clients.</summary>
    public bool HasOpened { get; private set; }

    /// <summary>Whether the node has started to open logs. Until then, the directory is as the previous process left it.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>Whether all logs were closed, so that the clean-shutdown file may exist.</summary>
    public bool HasClosed => _core.Clean.Count > 0;

    /// <summary>Whether the shutdown has completed.</summary>
    public bool IsStopped { get; private set; }

    /// <summary>Starts the node. It becomes ready over many turns.</summary>
    public void Start()
    {
        if (_hasLoaded)
        {
            _core.Start(() => { });
            return;
        }

        _core.Join(() => new Loop("start", _threads.Background, _machine.Clock).Post(new ActionTask(() =>
        {
            Load();
            _core.Start(() => { });
        })));
    }

    /// <summary>Starts a clean shutdown, which takes many turns.</summary>
    public void Stop()
    {
        IsOpen = false;
        if (_machine.SaysTooEarlyThatItIsClean)
        {
            new Loop("early", _threads.Background, _machine.Clock).Post(new ActionTask(SayItIsClean));
        }

        _core.Stop(() => IsStopped = true);
    }

    /// <summary>Stops waiting for clients during a shutdown, as the program does after a timeout.</summary>
    public void Cut() => _core.Network.Cut();

    /// <summary>Called after every step. Starts tracking replicas as soon as the node has a replica table.</summary>
    public void Watch()
    {
        if (_watched is null && _core.Broker?.Logs is { } logs)
        {
            _watched = logs.Replicas;
            _watched.Changed += OnReplica;
        }
    }

    /// <summary>Returns the node's replica of a partition, or null.</summary>
    public Replica? Find(Base.Uuid topic, int partition) => _watched?.Table.Find(topic, partition);

    private void Load()
    {
        _core.Load();
        _hasLoaded = true;
        if (_machine.BeforeController is { } before)
        {
            _core.Network.ControllerApis.Wrap(handler => before(this, handler));
        }
    }

    private void SayItIsClean()
    {
        using var file = _machine.Disk.Open(Path.Join(SimMachine.DataPath, ".kafka_cleanshutdown"), FileOpen.CreateOrTruncate);
        file.Write("{\"version\":0,\"brokerEpoch\":1}"u8, 0);
        file.Sync();
        _machine.Disk.SyncDirectory(SimMachine.DataPath);
    }

    private void OnReplica(Replica replica, bool isThere)
    {
        if (!isThere)
        {
            Held.Remove(replica);
        }
        else if (!Held.Contains(replica))
        {
            Held.Add(replica);
        }
    }

    // First called just before a log is opened.
    private LogConfig ShapeOpened(LogConfig config)
    {
        HasBegun = true;
        return _machine.Shape.Log(config);
    }
}
