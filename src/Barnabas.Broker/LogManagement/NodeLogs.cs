using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Membership;
using Barnabas.Broker.Node;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.LogManagement.Moves;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Log.Directories;
namespace Barnabas.Broker.LogManagement;

/// <summary>The dependencies of a broker's partition logs.</summary>
/// <param name="Directories">The data directories.</param>
/// <param name="Config">The current configuration.</param>
/// <param name="Threads">Runs the loops.</param>
/// <param name="Clock">The broker's clock.</param>
/// <param name="Randomness">Generates the names of renamed partition directories.</param>
/// <param name="Lifecycle">Reports failed directories to the controller.</param>
/// <param name="Reports">Reports the directories of replicas to the controller.</param>
/// <param name="Log">The operator log.</param>
/// <param name="Failed">Called on any thread with a fatal failure.</param>
internal sealed record NodeLogsSetup(
    NodeDirectories Directories, LiveConfig Config, INodeThreads Threads, IClock Clock, Randomness Randomness, BrokerLifecycle Lifecycle,
    DirectoryReports Reports, OperatorLog Log, Action<Exception> Failed);

/// <summary>
/// Opens, maintains and closes a broker's partition logs, with their shards, replicas and cleaner. Owned by the caller that starts and
/// stops the node; a directory can fail on any thread.
/// </summary>
internal sealed class NodeLogs : IMetadataSubscriber
{
    private const long ShortagePauseUs = 600_000_000;
    private readonly NodeLogsSetup _setup;
    private readonly ReplicaFailure _stopping = new(Base.ErrorCode.NotLeaderOrFollower, "the broker is shutting down");
    private readonly DirectoryCare[] _cares;
    private readonly ReplicaMoves _moves;
    private readonly LogCleaner _cleaner;
    private long _nextShortageUs = long.MinValue;
    private bool _hasFailed;

    public NodeLogs(NodeLogsSetup setup)
    {
        _setup = setup;
        Directories = new ReplicaDirectories(
            [.. setup.Directories.Logs.Select((files, i) => MakeDirectory(files, i))],
            setup.Directories.Offline.Keys,
            path => setup.Config.Broker.IsCordoned(path));
        _moves = new ReplicaMoves(new ReplicaMovesSetup
        {
            // A turn copies at most a few MiB, because other work shares the background threads.
            Loop = new Loop("moves", setup.Threads.Background, setup.Clock, turnTasksMax: 4),
            BytesPerSecond = () =>
                setup.Config.Broker.LongOrNull("replica.alter.log.dirs.io.max.bytes.per.second") ?? long.MaxValue,
            Assign = (assignment, done) => setup.Reports.Assign([assignment], done),
            Randomness = setup.Randomness.Split(),
            Report = text => setup.Log.Warn("replicas", text),
        });
        Replicas = new LocalReplicas(new LocalReplicasSetup
        {
            Moves = _moves,
            NodeId = setup.Config.Broker.NodeId,
            Loop = new Loop("replicas", setup.Threads.Background, setup.Clock),
            Removals = new Loop("removals", setup.Threads.NewDiskHost(), setup.Clock),
            Directories = Directories,
            Assign = setup.Reports.Assign,
            ConfigOf = setup.Config.OfTopic,
            AllowsUncleanElection = setup.Config.AllowsUncleanElection,
            Randomness = setup.Randomness,
            Report = text => setup.Log.Warn("replicas", text),
        });
        _cares = [.. Directories.All.Select(CareFor)];
        _cleaner = new LogCleaner(
            Replicas.Table,
            () => setup.Config.Cleaner,
            new CleanerWorld(
                setup.Randomness.Split(),
                () => new Loop("cleaner", setup.Threads.Cleaning, setup.Clock, turnTasksMax: 1),
                () => Array.ForEach(_cares, care => care.Upkeep.WriteCleanerOffsets()),
                text => setup.Log.Error("cleaner", text)));
    }

    public ReplicaDirectories Directories { get; }

    public LocalReplicas Replicas { get; }

    /// <inheritdoc/>
    public void OnMetadata(MetadataDelta delta) => Replicas.OnMetadata(delta);

    /// <summary>
    /// Opens the existing logs, applies the metadata image and starts maintenance; then runs <paramref name="loaded"/>. If the node fails
    /// while the logs are opened, nothing is started.
    /// </summary>
    public void Load(MetadataImage image, Action loaded) => new LogLoading(_setup, Replicas, Directories, Fail).Run(image, logs =>
    {
        if (Volatile.Read(ref _hasFailed))
        {
            loaded();
            return;
        }

        Replicas.Start(logs, image, () =>
        {
            Array.ForEach(_cares, care => care.Upkeep.Start());
            if (_setup.Config.Broker.Logs.CleanerEnabled)
            {
                _cleaner.Start();
            }

            loaded();
        });
    });

    /// <summary>
    /// Stops every replica, closes its log and writes the checkpoints. <paramref name="closed"/> receives the directories that closed
    /// cleanly, on a thread that may block.
    /// </summary>
    public void Close(Action<IReadOnlyList<LogDirectory>> closed)
    {
        // The cleaner stops first, and may be waiting for maintenance that is waiting for disk space. The moves stop next, so that
        // completed moves are applied before the replicas are listed.
        Array.ForEach(_cares, care => care.Upkeep.EndWaiting());
        Steps.InTurn(
            [
                _cleaner.Stop,
                _moves.Stop,
                Replicas.Stop,
                done => Steps.Together(Replicas.Table.Snapshot().Select(Retire), done),
                done => Steps.Together(_cares.Select<DirectoryCare, Action<Action>>(care => care.Upkeep.Stop), done),
            ],
            () => CloseLogs(closed));
    }

    /// <summary>Returns an error if no online directory has space for a new partition. Any thread may call it.</summary>
    public Refusal JudgeRoom() => Directories.All.All(d => !d.IsOnline || d.Health.Room.IsFull)
        ? new Refusal(Base.ErrorCode.KafkaStorageError, "The disk is full: free some space, then try again.")
        : Refusal.None;

    private ReplicaDirectory MakeDirectory(LogDirectory files, int ordinal)
    {
        var disk = _setup.Threads.NewDiskHost();
        var health = new DirectoryHealth(files.Path, (what, error) => OnFailed(files, what, error));
        health.Pace.Changed = tookUs => OnPace(files, tookUs);
        health.RanShort = OnShortage;
        ILoopHost[] homes = [.. _setup.Threads.Io.Select(home => new DiskPaceHost(health.Pace, home, disk))];
        var shards = new ShardSet(homes, _setup.Clock, health, ordinal);
        for (var i = 0; i < ShardSet.Count; i++)
        {
            shards[i].LagMsMax = _setup.Config.Broker.Logs.ReplicaLagTimeMsMax;
        }

        return new ReplicaDirectory(files, health, shards);
    }

    private DirectoryCare CareFor(ReplicaDirectory directory)
    {
        var config = _setup.Config;
        var space = new SpaceWatch(
            directory.Files,
            directory.Health.Room,
            () => config.Broker.Long("barnabas.disk.reserve.bytes"),
            text => _setup.Log.Warn("storage", text));

        // Maintenance has a dedicated thread, because a flush can take seconds and a few directories would starve the metadata log of
        // background threads. One task per turn lets checkpoints run however many flushes are waiting.
        var loop = new Loop($"upkeep {directory.Files.Path}", _setup.Threads.NewDiskHost(), _setup.Clock, turnTasksMax: 1);
        return new DirectoryCare(directory, Replicas.Table, loop, Times(config.Broker), space);
    }

    private static UpkeepTimes Times(BrokerConfig config) => new()
    {
        RetentionCheckMs = config.Logs.RetentionCheckIntervalMs,
        InitialDelayMs = config.Logs.InitialTaskDelayMs,
        RecoveryCheckpointMs = config.Logs.RecoveryPointIntervalMs,
        LogStartCheckpointMs = config.Logs.LogStartIntervalMs,
        HighWatermarkCheckpointMs = config.Logs.HighWatermarkIntervalMs,
        ProducerExpiryCheckMs = config.Transactions.ProducerIdCheckIntervalMs,
    };

    private Action<Action> Retire(Replica replica) => done => replica.Shard.Loop.Post(new ActionTask(() =>
    {
        replica.Retire(_stopping);
        done();
    }));

    private void CloseLogs(Action<IReadOnlyList<LogDirectory>> closed)
    {
        var replicas = Replicas.Table.Snapshot();
        _setup.Threads.Spread(
            replicas.Count,
            i => Array.Find(_cares, care => care.Directory.Health == replicas[i].Shard.Health)!.CloseLog(replicas[i]),
            () => closed([.. _cares.Where(EndsCleanly).Select(care => care.Directory.Files)]));
    }

    private bool EndsCleanly(DirectoryCare care)
    {
        if (care.TryEnd(out var fault))
        {
            return true;
        }

        if (fault is not null)
        {
            _setup.Log.Error("storage", $"{care.Directory.Files.Path} could not be closed cleanly; it will be recovered at the next startup", fault);
        }

        return false;
    }

    // Called on any thread. Logs once for as long as the shortage lasts.
    private void OnShortage(ShortageException shortage)
    {
        var nowUs = _setup.Clock.MonotonicUs;
        if (nowUs >= Interlocked.Exchange(ref _nextShortageUs, nowUs + ShortagePauseUs))
        {
            _setup.Log.Warn("storage", $"{shortage.Message}; retrying; {FileReserve.Advice}");
        }
    }

    private void OnPace(LogDirectory files, long tookUs) => _setup.Log.Warn("storage", tookUs > 0
        ? $"a write to {files.Path} took {tookUs / 1000} ms; its partitions run on a dedicated thread until the disk is fast again"
        : $"{files.Path} is fast again");

    // Called on any thread, once per directory.
    private void OnFailed(LogDirectory files, string what, IOException error)
    {
        var ends = files == _setup.Directories.Metadata || !Directories.All.Any(d => d.IsOnline);
        _setup.Log.Error(
            "storage",
            $"{what} failed: {error.Message}; {files.Path} is offline"
            + (ends ? ", and the node cannot continue without it"
                : "; the other directories remain online. Repair the disk, then restart the broker"));
        var directory = Directories.All.First(d => d.Files == files);
        Replicas.FailAll(directory.Health, new ReplicaFailure(Base.ErrorCode.KafkaStorageError, error.Message));
        if (ends)
        {
            Fail(error);
        }
        else
        {
            _setup.Lifecycle.TellOffline(directory.Id);
        }
    }

    private void Fail(Exception cause)
    {
        Volatile.Write(ref _hasFailed, true);
        _setup.Failed(cause);
    }
}
