using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.Network;
using Barnabas.Broker.Node;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Raft;
using Barnabas.Log;
namespace Barnabas.Simulation.Nodes;

/// <summary>
/// One life of a simulated process: a production node over simulated clock, disk, wire and threads, with what the world sees of it. Owned by
/// the world.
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
    /// Opens the data directory, formatting an empty one, and reads the metadata. Blocks, as a start does. Where a node without data has to ask
    /// others first, that is done by <see cref="Start"/>.
    /// </summary>
    /// <param name="machine">What the process finds.</param>
    /// <param name="opening">Called when everything is there and no client has come in.</param>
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

    /// <summary>The newest committed metadata; empty while the node does not know its cluster.</summary>
    public MetadataImage Image => _hasLoaded ? _core.Metadata.Driver.Publisher.Image : MetadataImage.Empty;

    /// <summary>True when the quorum counts on it as it is.</summary>
    public bool IsVoter => _hasLoaded && _core.Metadata.Driver.Node.Raft.IsVoter;

    /// <summary>How many controllers vote, as the node knows it.</summary>
    public int VoterCount => _hasLoaded ? _core.Metadata.Driver.Node.Raft.Voters.Voters.Length : 0;

    /// <summary>The epoch in which it leads the quorum, or null.</summary>
    public int? LedEpoch => _hasLoaded && _core.Metadata.Driver.Node.Raft is { IsLeader: true } raft ? raft.State.Epoch : null;

    /// <summary>What it is in the quorum, for a failure's text.</summary>
    public string Role => _hasLoaded && _core.Metadata.Driver.Node.Raft is var raft
        ? $"{raft.Role} of {raft.State.LeaderId} in epoch {raft.State.Epoch} with a log to {raft.EndOffset} and voters "
            + string.Join(' ', raft.Voters.Voters.Select(voter => voter.Key.Id))
        : "in no cluster";

    /// <summary>Who it is to the quorum, once the node opens.</summary>
    public ReplicaKey Key => _core.Metadata.Driver.Node.Raft.Setup.Self.Key;

    /// <summary>The cluster's id, once the node opens.</summary>
    public string ClusterId => _core.ClusterId;

    /// <summary>What clients are served, once the node opens.</summary>
    public HandlerTable Apis => _core.Network.BrokerApis;

    /// <summary>There once the node opens.</summary>
    public GroupCoordinators Groups => _core.Coordinators!.Groups;

    /// <summary>As <see cref="Groups"/>.</summary>
    public TransactionCoordinators Transactions => _core.Coordinators!.Transactions;

    /// <summary>As <see cref="Groups"/>.</summary>
    public ProducerIds ProducerIds => _core.Coordinators!.ProducerIds;

    /// <summary>TLS handshakes of others that are not over.</summary>
    public int GuestCount => _core.Network.Totals.GuestCount;

    /// <summary>The replicas that are there, in the order in which they came.</summary>
    public List<Replica> Held { get; } = [];

    /// <summary>What the operator was told of replicas and coordinators.</summary>
    public IReadOnlyList<string> Reports => _told.Reports;

    /// <summary>Every warning and error that the node has logged.</summary>
    public IReadOnlyList<string> Warnings => _told.Warnings;

    /// <summary>Faults of our own that a connection swallowed.</summary>
    public IReadOnlyList<string> Bugs => _told.Bugs;

    /// <summary>Why the node cannot go on, or null.</summary>
    public Exception? Failure => _core.Failure;

    /// <summary>True when clients are let in.</summary>
    public bool IsOpen { get; private set; }

    /// <summary>True once clients were let in.</summary>
    public bool HasOpened { get; private set; }

    /// <summary>True once logs may have been opened: before that the directory says of them what the last process has left.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>True when all logs were closed: the directory may say so.</summary>
    public bool HasClosed => _core.Clean.Count > 0;

    /// <summary>True when a stop has come to its end.</summary>
    public bool IsStopped { get; private set; }

    /// <summary>Goes on from the metadata to the open listener, over many turns.</summary>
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

    /// <summary>Stops cleanly, over many turns.</summary>
    public void Stop()
    {
        IsOpen = false;
        if (_machine.SaysTooEarlyThatItIsClean)
        {
            new Loop("early", _threads.Background, _machine.Clock).Post(new ActionTask(SayItIsClean));
        }

        _core.Stop(() => IsStopped = true);
    }

    /// <summary>A stop waits no longer for clients, as the program does after a while.</summary>
    public void Cut() => _core.Network.Cut();

    /// <summary>Behind every step: follows the replicas from when the node has a place for them.</summary>
    public void Watch()
    {
        if (_watched is null && _core.Logs is { } logs)
        {
            _watched = logs.Replicas;
            _watched.Changed += OnReplica;
        }
    }

    /// <summary>The replica of a partition, where the node has one.</summary>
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

    // Asked for the first time when a log is about to be opened.
    private LogConfig ShapeOpened(LogConfig config)
    {
        HasBegun = true;
        return _machine.Shape.Log(config);
    }
}
