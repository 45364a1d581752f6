using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Journal;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Cluster.Partitions.Maintenance;
using Barnabas.Log;
using Barnabas.Log.Directories;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Nodes;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Replicas;

/// <summary>
/// One of three nodes: a disk, loops, and the production components of one partition, which are recreated at each start. Owned by the
/// world.
/// </summary>
internal sealed class ReplicaNode
{
    private const string DataPath = "/sim/data";
    private static readonly TopicPartition Partition = new("topic", 0);
    private static readonly Uuid TopicId = new(3, 3);
    private readonly ReplicationWorld _world;
    private readonly Queue<Action> _inbox = new();
    private readonly List<BufferLease> _leases = [];
    private PartitionLog? _log;
    private long _checkpointed;
    private PartitionShard _shard = null!;
    private ReplicaTable _table = null!;
    private LogMaintenance _maintenance = null!;

    public ReplicaNode(ReplicationWorld world, int id, Randomness random)
    {
        _world = world;
        Id = id;
        Disk = new SimDisk(world.Clock, random.Split());
        Loops = new SimLoops(world.Clock, random.Split(), world.Trace);
        Config = world.LogConfig;
        Fetcher = new FollowerFetcher(world, this, random.Split());
        if (world.Bug == ReplicationBug.TruncationMidBatch)
        {
            PlantedBugs.Prepare(PlantedBug.TruncationMidBatch, Disk);
        }

        Disk.CreateDirectory(DataPath);
        LogDirectory.Format(Disk, DataPath, new MetaProperties("cluster", id, new Uuid(9, (ulong)id)));
        Disk.SyncAll();
    }

    public int Id { get; }

    public SimDisk Disk { get; }

    public SimLoops Loops { get; }

    public LogConfig Config { get; }

    public FollowerFetcher Fetcher { get; }

    /// <summary>Whether a process is running.</summary>
    public bool IsUp { get; private set; }

    /// <summary>Whether the process is paused.</summary>
    public bool IsPaused { get; private set; }

    /// <summary>The number of processes started so far.</summary>
    public int Incarnation { get; private set; }

    /// <summary>The replica, created when the first partition state arrives from the controller.</summary>
    public Replica? Replica { get; private set; }

    /// <summary>The offset of this node's latest fetch, or 0 if its log may have been truncated since.</summary>
    public long ConfirmedOffset { get; set; }

    /// <summary>Posts an action to the partition's shard.</summary>
    public void Post(Action action) => _shard.Loop.Post(new ActionTask(action));

    /// <summary>Starts a process, which opens the log and registers with the controller.</summary>
    public void Start()
    {
        Incarnation++;
        IsUp = true;
        _world.Log($"node {Id} starts");
        var health = new DirectoryHealth(DataPath, (_, _) => _world.Faults.OnNodeFailed(this));
        _shard = new PartitionShard(0, new Loop($"shard {Id}", Loops.CreateHost(0), _world.Clock), health);
        _table = new ReplicaTable();
        var directory = LogDirectory.Open(Disk, DataPath, new Uuid(9, 9));
        var checkpoints = new Checkpoints(directory, _table.Snapshot);
        var times = new MaintenanceIntervals
        {
            RetentionCheckMs = 700,
            InitialDelayMs = 500,
            RecoveryCheckpointMs = 900,
            LogStartCheckpointMs = 900,
            HighWatermarkCheckpointMs = 400,
        };
        var disk = new MaintenanceDisk(
            health,
            checkpoints.WriteRecoveryPoints,
            checkpoints.WriteLogStarts,
            checkpoints.WriteHighWatermarks,
            checkpoints.WriteCleanerOffsets
        );
        _maintenance = new LogMaintenance(
            new Loop($"maintenance {Id}", Loops.CreateHost(20_000, ThreadKind.Disk), _world.Clock),
            _table.Snapshot,
            times,
            disk
        );
        _shard.Maintenance = _maintenance;
        directory.ReplayJournal();
        if (_world.UsesJournal)
        {
            var settings = new JournalSettings
            {
                GetMode = () => JournalMode.On,
                CacheBytes = SimJournal.CacheBytes,
                CheckpointMs = SimJournal.CheckpointMs,
            };
            Loop CreateLoop() => new($"journal {Id}", Loops.CreateHost(20_000, ThreadKind.Disk), _world.Clock);
            _ = new SharedJournal(
                new JournalDependencies(settings, directory, health, CreateLoop(), CreateLoop(), new Randomness((ulong)Incarnation)),
                [_shard]
            );
        }

        _checkpointed = directory.HighWatermarks.FindLoaded(Partition) ?? 0;
        _log = (
            directory.Partitions.Count > 0
                ? directory.OpenLog(directory.Partitions[0], Config, _world.Clock.WallMs)
                : directory.CreateLog(Partition, TopicId, Config, _world.Clock.WallMs)
        ).Log;
        Invariant.LogDurable.Require(
            !Config.FlushOnAck || _log.LogEndOffset >= ConfirmedOffset,
            $"node {Id} has confirmed offset {ConfirmedOffset}, but restarts with log end offset {_log.LogEndOffset}"
        );
        var incarnation = Incarnation;
        SendToController(() =>
        {
            if (_world.Bug != ReplicationBug.PowerLossKeepsIsr)
            {
                _world.Controller.Fence(Id);
            }

            _world.Controller.Register(Id, incarnation);
        });
        ScheduleLagCheck(Incarnation);
    }

    /// <summary>Crashes the process.</summary>
    public void Crash(bool isPowerLoss)
    {
        IsUp = false;
        IsPaused = false;
        Replica = null;
        _log = null;
        _inbox.Clear();
        Loops.Clear();
        FreeLeases();
        Disk.Restart(isPowerLoss);
    }

    public void Pause() => IsPaused = true;

    /// <summary>Resumes the process, registers with the controller, and delivers the queued messages.</summary>
    public void Resume()
    {
        IsPaused = false;
        var incarnation = Incarnation;
        SendToController(() => _world.Controller.Register(Id, incarnation));
        while (_inbox.TryDequeue(out var message))
        {
            message();
        }
    }

    /// <summary>Delivers a message if the process that it addresses is still running.</summary>
    public void Receive(int incarnation, Action message)
    {
        if (!IsUp || incarnation != Incarnation)
        {
            return;
        }

        if (IsPaused)
        {
            _inbox.Enqueue(message);
        }
        else
        {
            message();
        }
    }

    /// <summary>Applies a partition state from the controller.</summary>
    public void ApplyState(int incarnation, ReplicaState state) => Receive(incarnation, () =>
        {
            if (Replica is not { } replica)
            {
                Replica = new Replica(_shard, TopicId, _log!, _checkpointed, Id, state);
                _table.Add(Replica);
                _maintenance.Start();
                Post(Replica.Touch);
                _world.Watch(this);
            }
            else
            {
                Post(() =>
                {
                    if (replica.Failure is null && state.PartitionEpoch > replica.State.PartitionEpoch)
                    {
                        var isr = string.Join(' ', state.Isr);
                        _world.Log($"node {Id} learns: leader {state.LeaderId}, epoch {state.LeaderEpoch}, ISR {isr}");
                        replica.UpdateState(state);
                        if (_world.Bug == ReplicationBug.TruncatesToHighWatermark && !state.IsLeader)
                        {
                            ConfirmedOffset = 0;
                            replica.PublishStaged();
                            replica.Log.TruncateTo(replica.View.HighWatermark);
                            replica.OnLogTruncated();
                        }
                    }
                });
            }

            Fetcher.FetchSoon();
        });

    /// <summary>Sends a message to another node. It may be delayed or dropped.</summary>
    public void SendTo(ReplicaNode other, Action message)
    {
        var incarnation = other.Incarnation;
        _world.Send(Id, other.Id, () => other.Receive(incarnation, message));
    }

    /// <summary>Copies bytes into a buffer that stays valid until the end of the turn.</summary>
    public BytePiece Hold(byte[] bytes)
    {
        var lease = BufferPool.RentUnpooled(Math.Max(1, bytes.Length));
        bytes.CopyTo(lease.Span);
        _leases.Add(lease);
        return lease.Piece(0, bytes.Length);
    }

    /// <summary>Releases the buffers after a turn.</summary>
    public void FreeLeases()
    {
        _leases.ForEach(lease => lease.Release());
        _leases.Clear();
    }

    private void ScheduleLagCheck(int incarnation) => _world.Events.After(100_000, () =>
        {
            if (IsUp && incarnation == Incarnation)
            {
                Receive(incarnation, Fetcher.CheckLag);
                ScheduleLagCheck(incarnation);
            }
        });

    // Sends a message to the controller, which is always reachable.
    private void SendToController(Action message)
    {
        var incarnation = Incarnation;
        _world.Events.After(_world.DelayUs(), () =>
        {
            if (IsUp && incarnation == Incarnation)
            {
                message();
            }
        });
    }
}
