using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.ColdReading;
using Barnabas.Broker.Config;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Coordinators;
using Barnabas.Broker.LogManagement.FileCaching;
using Barnabas.Broker.LogManagement.WindowsFiles;
using Barnabas.Broker.Membership.Bootstrap;
using Barnabas.Broker.Network;
using Barnabas.Broker.Node;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Raft;
using Barnabas.Log;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Nodes;

/// <summary>
/// One run of a simulated process: a production node on a simulated clock, disk, network and threads. Owned by the simulator's thread.
/// </summary>
internal sealed class SimNode
{
    private const int MaxBackgroundDelayUs = 20_000;
    private readonly SimEnvironment _environment;
    private readonly SimThreads _threads;
    private readonly SimLogCapture _log = new();
    private readonly NodeCore _core;
    private bool _hasLoaded;
    private LocalReplicas? _watched;

    /// <summary>
    /// Opens the data directory, formats it if it is empty, and loads the metadata. If an empty node must contact other nodes first,
    /// <see cref="Start"/> does this instead.
    /// </summary>
    /// <param name="environment">The process's environment.</param>
    /// <param name="opening">Called when the node is ready, before the first client connects.</param>
    public SimNode(SimEnvironment environment, Action<SimNode> opening)
    {
        _environment = environment;
        _threads = new SimThreads(environment.Loops, environment.Clock, MaxBackgroundDelayUs);
        _core = new NodeCore(
            new NodeDependencies
            {
                Config = environment.Config,
                Log = _log.Log,
                Clock = environment.Clock,
                Disk = CreateDisk(environment),
                Transport = environment.Wire,
                Threads = _threads,
                Randomness = environment.Randomness,
                MemoryBytes = environment.MemoryBytes,
                Failed = _ => { },
                CreateObjectStore = () => environment.Store!,
                OpensController = environment.HasPeers,
                LogOverrides = environment.Shape with { Log = AdjustLogConfig, ManyLogs = environment.Randomness.Chance(0.5) ? 1 : 1000 },
                UnfencesAfterOpeningLogs = environment.LeadsLate,
                Opening = _ =>
                {
                    opening(this);
                    IsOpen = true;
                    HasOpened = true;
                },
            }
        );
        if (
            !ClusterDiscovery.IsNeeded(environment.Config, environment.Disk)
            && ClusterDiscovery.FindDamage(environment.Config, environment.Disk, environment.Clock.WallMs) is null
        )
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
    public int? QuorumLeaderEpoch => _hasLoaded && _core.Metadata.Driver.Node.Raft is { IsLeader: true } raft ? raft.State.Epoch : null;

    public bool HasValidSession => _core.Metadata.Lifecycle.HasValidSession;

    /// <summary>Describes the node's quorum state, for failure messages.</summary>
    public string Role =>
        _hasLoaded && _core.Metadata.Driver.Node.Raft is var raft
            ? $"{raft.Role} (leader {raft.State.LeaderId}) in epoch {raft.State.Epoch} with log end offset {raft.EndOffset} and voters "
                + string.Join(' ', raft.Voters.Voters.Select(voter => voter.Key.Id))
            : "in no cluster";

    /// <summary>The node's replica key. Available once the node is ready.</summary>
    public ReplicaKey Key => _core.Metadata.Driver.Node.Raft.Settings.Self.Key;

    /// <summary>The cluster ID. Available once the node is ready.</summary>
    public string ClusterId => _core.Metadata.ClusterId;

    /// <summary>The handlers of the broker listener. Available once the node is ready.</summary>
    public HandlerTable Apis => _core.Network.BrokerApis;

    /// <summary>The broker of a node that is open.</summary>
    public BrokerStage Broker => _core.Broker!;

    /// <summary>The group coordinators. Available once the node is ready.</summary>
    public GroupCoordinators Groups => _core.Broker!.Coordinators.Groups;

    /// <summary>The transaction coordinators. Available once the node is ready.</summary>
    public TransactionCoordinators Transactions => _core.Broker!.Coordinators.Transactions;

    /// <summary>The producer ID allocator. Available once the node is ready.</summary>
    public ProducerIdAllocator ProducerIds => _core.Broker!.Coordinators.ProducerIds;

    /// <summary>The number of inbound TLS handshakes in progress.</summary>
    public int HandshakeCount => _core.Network.Totals.PendingHandshakeCount;

    /// <summary>The node's replicas, in order of creation.</summary>
    public List<Replica> Replicas { get; } = [];

    /// <summary>The warnings and errors logged about replicas and coordinators.</summary>
    public IReadOnlyList<string> Reports => _log.Reports;

    /// <summary>Every warning and error that the node has logged.</summary>
    public IReadOnlyList<string> Warnings => _log.Warnings;

    /// <summary>The unexpected exceptions that connections have caught and logged.</summary>
    public IReadOnlyList<string> HandlerErrors => _log.HandlerErrors;

    /// <inheritdoc cref="SimLogCapture.Corrupted"/>
    public List<string> Corrupted => _log.Corrupted;

    /// <summary>The error that stopped the node, or null.</summary>
    public Exception? Failure => _core.Failure;

    /// <summary>Whether the node accepts clients.</summary>
    public bool IsOpen { get; private set; }

    /// <summary>Whether the node has ever accepted clients.</summary>
    public bool HasOpened { get; private set; }

    /// <summary>Whether the node has started to open logs. Until then, the directory is as the previous process left it.</summary>
    public bool HasOpenedLogs { get; private set; }

    /// <summary>Whether all logs were closed, so that the clean-shutdown file may exist.</summary>
    public bool HasClosed => _core.CleanDirectories.Count > 0;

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

        _core.Join(() =>
            new Loop("start", _threads.Background, _environment.Clock).Post(
                new ActionTask(() =>
                {
                    Load();
                    _core.Start(() => { });
                })
            )
        );
    }

    /// <summary>Starts a clean shutdown, which takes many turns.</summary>
    public void Stop()
    {
        IsOpen = false;
        if (_environment.MarksCleanTooEarly)
        {
            new Loop("early", _threads.Background, _environment.Clock).Post(new ActionTask(WriteCleanShutdownFile));
        }

        _core.Stop(() => IsStopped = true);
    }

    /// <summary>Stops waiting for clients during a shutdown, as the program does after a timeout.</summary>
    public void AbortConnections() => _core.Network.AbortConnections();

    /// <summary>Frees the native memory of cold reads, as the operating system does when a process exits.</summary>
    public void FreeColdBlocks()
    {
        if (_core.Broker is { } broker)
        {
            PrivateField<BrokerStage, BackgroundReader>.Get(broker).Close();
        }
    }

    /// <summary>Called after every step. Starts tracking replicas as soon as the node has a replica table.</summary>
    public void TrackReplicas()
    {
        if (_watched is null && _core.Broker?.Logs is { } logs)
        {
            _watched = logs.Replicas;
            _watched.Changed += OnReplica;
        }
    }

    /// <summary>Returns the node's replica of a partition, or null.</summary>
    public Replica? Find(Base.Uuid topic, int partition) => _watched?.Table.Find(topic, partition);

    // Half of the runs have a file cache so small that files are constantly closed and reopened. Independently, half share their syncs.
    private static CachingDisk CreateDisk(SimEnvironment environment)
    {
        var random = environment.Randomness;
        environment.Disk.CanSyncFileSystem = random.Chance(0.5);
        IDisk disk = environment.Disk.Windows is null ? environment.Disk : new WindowsDisk(environment.Disk);
        return new CachingDisk(disk, capacity: random.Chance(0.5) ? 1 + random.Next(8) : 10_000, minSharedSync: 6);
    }

    private void Load()
    {
        _core.Load();
        _hasLoaded = true;
        if (_environment.WrapControllerHandler is { } wrap)
        {
            _core.Network.ControllerApis.Wrap(handler => wrap(this, handler));
        }
    }

    private void WriteCleanShutdownFile()
    {
        using var file = _environment.Disk.Open(Path.Join(SimEnvironment.DataPath, ".kafka_cleanshutdown"), FileOpen.CreateOrTruncate);
        file.Write("{\"version\":0,\"brokerEpoch\":1}"u8, 0);
        file.Sync();
        _environment.Disk.SyncDirectory(SimEnvironment.DataPath);
    }

    private void OnReplica(Replica replica, bool isAdded)
    {
        if (!isAdded)
        {
            Replicas.Remove(replica);
        }
        else if (!Replicas.Contains(replica))
        {
            Replicas.Add(replica);
        }
    }

    // First called just before a log is opened.
    private LogConfig AdjustLogConfig(LogConfig config)
    {
        HasOpenedLogs = true;
        return _environment.Shape.Log(config);
    }
}
