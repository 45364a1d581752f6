using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Log.Directories;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Seams;
namespace Barnabas.Simulation.Replicas;

/// <summary>
/// One of three nodes: a disk, loops, and the production components of one partition, which are recreated at each start. Owned by the
/// world.
/// </summary>
internal sealed class ClusterNode
{
    private const string DataPath = "/sim/data";
    private static readonly TopicPartition Partition = new("topic", 0);
    private static readonly Uuid TopicId = new(3, 3);
    private readonly ClusterWorld _world;
    private readonly Queue<Action> _inbox = new();
    private readonly List<BufferLease> _leases = [];
    private PartitionLog? _log;
    private long _checkpointed;
    private PartitionShard _shard = null!;
    private ReplicaTable _table = null!;
    private LogUpkeep _upkeep = null!;

    public ClusterNode(ClusterWorld world, int id, Randomness random)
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
    public int Life { get; private set; }

    /// <summary>The replica, created when the first partition state arrives from the controller.</summary>
    public Replica? Replica { get; private set; }

    /// <summary>Posts an action to the partition's shard.</summary>
    public void Post(Action action) => _shard.Loop.Post(new ActionTask(action));

    /// <summary>Starts a process, which opens the log and registers with the controller.</summary>
    public void Start()
    {
        Life++;
        IsUp = true;
        _world.Say($"node {Id} starts");
        var health = new DirectoryHealth(DataPath, (_, _) => _world.Faults.HasFailed(this));
        _shard = new PartitionShard(0, new Loop($"shard {Id}", Loops.Host(0), _world.Clock), health);
        _table = new ReplicaTable();
        var directory = LogDirectory.Open(Disk, DataPath, new Uuid(9, 9));
        var checkpoints = new Checkpoints(directory, _table.Snapshot);
        var times = new UpkeepTimes
        {
            RetentionCheckMs = 700, InitialDelayMs = 500, RecoveryCheckpointMs = 900, LogStartCheckpointMs = 900,
            HighWatermarkCheckpointMs = 400,
        };
        var disk = new UpkeepDisk(
            health, checkpoints.WriteRecoveryPoints, checkpoints.WriteLogStarts, checkpoints.WriteHighWatermarks,
            checkpoints.WriteCleanerOffsets);
        _upkeep = new LogUpkeep(new Loop($"upkeep {Id}", Loops.Host(20_000), _world.Clock), _table.Snapshot, times, disk);
        _shard.Upkeep = _upkeep;
        _checkpointed = directory.HighWatermarkOf(Partition);
        _log = (directory.Partitions.Count > 0
            ? directory.OpenLog(directory.Partitions[0], Config, _world.Clock.WallMs)
            : directory.CreateLog(Partition, TopicId, Config, _world.Clock.WallMs)).Log;
        var life = Life;
        Send(() =>
        {
            if (_world.Bug != ReplicationBug.PowerLossKeepsIsr)
            {
                _world.Controller.Lost(Id);
            }

            _world.Controller.Registered(Id, life);
        });
        LookForLag(Life);
    }

    /// <summary>Crashes the process.</summary>
    public void End(bool isPowerCut)
    {
        IsUp = false;
        IsPaused = false;
        Replica = null;
        _log = null;
        _inbox.Clear();
        Loops.Clear();
        FreeLeases();
        Disk.Restart(isPowerCut);
    }

    public void Pause() => IsPaused = true;

    /// <summary>Resumes the process, registers with the controller, and delivers the queued messages.</summary>
    public void Resume()
    {
        IsPaused = false;
        var life = Life;
        Send(() => _world.Controller.Registered(Id, life));
        while (_inbox.TryDequeue(out var message))
        {
            message();
        }
    }

    /// <summary>Delivers a message if the process that it addresses is still running.</summary>
    public void Receive(int life, Action message)
    {
        if (!IsUp || life != Life)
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
    public void Hear(int life, ReplicaState state) => Receive(life, () =>
    {
        if (Replica is not { } replica)
        {
            Replica = new Replica(_shard, TopicId, _log!, _checkpointed, Id, state);
            _table.Add(Replica);
            _upkeep.Start();
            Post(Replica.Touch);
            _world.Watch(this);
        }
        else
        {
            Post(() =>
            {
                if (replica.Failure is null && state.PartitionEpoch > replica.State.PartitionEpoch)
                {
                    var inSync = string.Join(' ', state.InSyncReplicas);
                    _world.Say($"node {Id} learns: leader {state.LeaderId}, epoch {state.LeaderEpoch}, ISR {inSync}");
                    replica.Become(state);
                    if (_world.Bug == ReplicationBug.TruncatesToHighWatermark && !state.IsLeader)
                    {
                        replica.PublishStaged();
                        replica.Log.TruncateTo(replica.View.HighWatermark);
                        replica.LogWasCut();
                    }
                }
            });
        }

        Fetcher.FetchSoon();
    });

    /// <summary>Sends a message to another node. It may be delayed or dropped.</summary>
    public void SendTo(ClusterNode other, Action message)
    {
        var life = other.Life;
        _world.Send(Id, other.Id, () => other.Receive(life, message));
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

    private void LookForLag(int life) => _world.Events.After(100_000, () =>
    {
        if (IsUp && life == Life)
        {
            Receive(life, Fetcher.CheckLag);
            LookForLag(life);
        }
    });

    // Sends a message to the controller, which is always reachable.
    private void Send(Action message)
    {
        var life = Life;
        _world.Events.After(_world.DelayUs(), () =>
        {
            if (IsUp && life == Life)
            {
                message();
            }
        });
    }
}
