using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Features;
using Barnabas.Broker.Logging;
using Barnabas.Broker.LogManagement.Startup;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster;
using Barnabas.Cluster.Journal;
using Barnabas.Cluster.LogManagement;
using Barnabas.Cluster.LogManagement.CleanerScheduling;
using Barnabas.Cluster.LogManagement.Moves;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.DiskHealth;
using Barnabas.Cluster.Partitions.Maintenance;
using Barnabas.Log;
using Barnabas.Log.Directories;

namespace Barnabas.Broker.LogManagement;

/// <summary>The dependencies of a broker's partition logs.</summary>
/// <param name="Directories">The data directories.</param>
/// <param name="Config">The current configuration.</param>
/// <param name="Metadata">The current metadata.</param>
/// <param name="Threads">Runs the loops.</param>
/// <param name="RequestLoops">The loops of the client connections.</param>
/// <param name="Clock">The broker's clock.</param>
/// <param name="Randomness">Generates the names of renamed partition directories.</param>
/// <param name="ReportOffline">Reports failed directories to the controller.</param>
/// <param name="Assign">Reports the directories of replicas to the controller, and calls back with its response.</param>
/// <param name="Log">The operator log.</param>
/// <param name="Failed">Called on any thread with a fatal failure.</param>
/// <param name="Failures">Receives the failures of single partitions.</param>
/// <param name="Overrides">The limits that the simulator lowers.</param>
internal sealed record LogManagerDependencies(
    NodeDirectories Directories,
    LiveConfig Config,
    MetadataPublisher Metadata,
    INodeThreads Threads,
    IReadOnlyList<Loop> RequestLoops,
    IClock Clock,
    Randomness Randomness,
    Action<Uuid> ReportOffline,
    Action<IReadOnlyList<ReplicaAssignment>, Action<ErrorCode>> Assign,
    OperatorLog Log,
    Action<Exception> Failed,
    ContainedFailures Failures,
    LogOverrides Overrides
)
{
    /// <summary>The ID with which this process has registered.</summary>
    public required Uuid IncarnationId { get; init; }

    /// <summary>The ID of the registration that this one has replaced, or null.</summary>
    public required Uuid? PreviousIncarnationId { get; init; }

    /// <summary>Receives the losses that recovery finds.</summary>
    public required ConditionHistory Conditions { get; init; }

    /// <summary>The disk failures that preceded the registration, which take their directories offline.</summary>
    public required IReadOnlyDictionary<LogDirectory, IOException> EarlierFailures { get; init; }
}

/// <summary>
/// Opens, maintains and closes a broker's partition logs, with their shards, replicas and cleaner. Owned by the caller that starts and
/// stops the node; a directory can fail on any thread.
/// </summary>
internal sealed class LogManager : IMetadataSubscriber
{
    private const long ExhaustionLogIntervalUs = 600_000_000;
    private readonly LogManagerDependencies _dependencies;
    private readonly ReplicaFailure _stopping = new(Base.ErrorCode.NotLeaderOrFollower, "the broker is shutting down");
    private readonly DirectoryMaintenance[] _maintenance;
    private readonly ReplicaMoves _moves;
    private readonly LogCleaner _cleaner;
    private readonly StartupLogLoader _loader;
    private long _nextExhaustionLogUs = long.MinValue;
    private bool _hasStarted;
    private bool _hasFailed;

    public LogManager(LogManagerDependencies dependencies)
    {
        _dependencies = dependencies;
        Directories = new ReplicaDirectories(
            [.. dependencies.Directories.Logs.Select((files, i) => CreateDirectory(files, i))],
            dependencies.Directories.Offline.Keys,
            path => dependencies.Config.Broker.IsCordoned(path)
        );
        _moves = new ReplicaMoves(
            new ReplicaMovesDependencies
            {
                // A turn copies at most a few MiB, because other work shares the background threads.
                Loop = new Loop("moves", dependencies.Threads.Background, dependencies.Clock, maxTasksPerTurn: 4),
                RequestLoops = dependencies.RequestLoops,
                BytesPerSecond = () =>
                    dependencies.Config.Broker.LongOrNull("replica.alter.log.dirs.io.max.bytes.per.second") ?? long.MaxValue,
                ChunkBytes = dependencies.Overrides.MoveChunkBytes,
                Assign = (assignment, done) => dependencies.Assign([assignment], done),
                Randomness = dependencies.Randomness.Split(),
                Report = message => dependencies.Log.Warn("replicas", message),
            }
        );
        Replicas = new LocalReplicas(
            new LocalReplicasDependencies
            {
                Moves = _moves,
                NodeId = dependencies.Config.Broker.NodeId,
                IncarnationId = dependencies.IncarnationId,
                Loop = new Loop("replicas", dependencies.Threads.Background, dependencies.Clock),
                Removals = new Loop("removals", dependencies.Threads.NewDiskHost(), dependencies.Clock),
                SmallCreations = new Loop("small creations", dependencies.Threads.Background, dependencies.Clock),
                LargeCreations = new Loop("large creations", dependencies.Threads.NewDiskHost(), dependencies.Clock),
                Directories = Directories,
                Assign = assignments => dependencies.Assign(assignments, _ => { }),
                GetConfig = dependencies.Config.GetLogConfig,
                AllowsUncleanElection = dependencies.Config.AllowsUncleanElection,
                Randomness = dependencies.Randomness,
                Report = message => dependencies.Log.Warn("replicas", message),
            }
        );
        _loader = new StartupLogLoader(dependencies, Replicas, Directories, Fail);
        _maintenance = [.. Directories.All.Select(CreateMaintenance)];
        Journals = [.. Directories.All.Select(CreateJournal)];
        _cleaner = new LogCleaner(
            Replicas.Table,
            () => dependencies.Config.Cleaner,
            new CleanerDependencies(
                dependencies.Randomness.Split(),
                () => new Loop("cleaner", dependencies.Threads.Cleaning, dependencies.Clock, maxTasksPerTurn: 1),
                () => Array.ForEach(_maintenance, maintenance => maintenance.Maintenance.WriteCleanerOffsets()),
                message => dependencies.Log.Error("cleaner", message)
            )
        );
    }

    public ReplicaDirectories Directories { get; }

    public LocalReplicas Replicas { get; }

    /// <summary>The number of logs that wait for their recovery after a crash. Any thread may read it.</summary>
    public int RecoveringCount => _loader.Recovering.Count();

    /// <summary>Whether some logs that were found at the start will still open. Any thread may read it.</summary>
    public bool IsOpening => !Volatile.Read(ref _hasStarted) || _loader.Recovering.Any(log => log.Directory.IsOnline);

    /// <summary>The shared journal of each directory, in the order of <see cref="Directories"/>.</summary>
    public SharedJournal[] Journals { get; }

    /// <summary>The directories in which a journal remains, because they have failed. Any thread may read it.</summary>
    public IEnumerable<string> DirectoriesWithJournal =>
        Directories.All.Where((_, index) => Journals[index].HasLeftFile).Select(directory => directory.Files.Path);

    /// <inheritdoc/>
    public void OnMetadata(MetadataDelta delta) => Replicas.OnMetadata(delta);

    /// <summary>
    /// Opens the existing logs, applies the metadata image and starts maintenance; then runs <paramref name="loaded"/>. If the node fails
    /// while the logs are opened, nothing is started.
    /// </summary>
    public void Load(MetadataImage image, Action loaded) => _loader.Run(image, (logs, recovering) =>
        {
            if (Volatile.Read(ref _hasFailed))
            {
                loaded();
                return;
            }

            Replicas.Start(logs, recovering, image, () =>
            {
                Volatile.Write(ref _hasStarted, true);
                _loader.RecoverRemaining(image);
                Array.ForEach(_maintenance, maintenance => maintenance.Maintenance.Start());
                if (_dependencies.Config.Broker.Logs.CleanerEnabled)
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
        // The cleaner stops first. It may be waiting for maintenance, so maintenance must stop waiting for disk space. The moves stop next,
        // so that completed moves are applied before the replicas are listed.
        Array.ForEach(_maintenance, maintenance => maintenance.Maintenance.StopWaitingForSpace());
        Array.ForEach(Journals, journal => journal.StopWaitingForSpace());
        AsyncSteps.RunInSequence(
            [
                _loader.Stop,
                _cleaner.Stop,
                _moves.Stop,
                Replicas.Stop,
                done => AsyncSteps.RunConcurrently(Replicas.Table.Snapshot().GroupBy(replica => replica.Shard).Select(Retire), done),
                done => AsyncSteps.RunConcurrently(Journals.Select<SharedJournal, Action<Action>>(journal => journal.Stop), done),
                done =>
                    AsyncSteps.RunConcurrently(
                        _maintenance.Select<DirectoryMaintenance, Action<Action>>(maintenance => maintenance.Maintenance.Stop),
                        done
                    ),
            ],
            () => CloseLogs(closed)
        );
    }

    /// <summary>Returns the committed records that followers have truncated, or have to. Any thread may call it.</summary>
    public IEnumerable<KeptTail> ListKeptTails() => Directories.All.SelectMany(directory => directory.Shards[0].Tails!.Current);

    /// <summary>
    /// Returns whether a partition's log synced its records before this start. Any thread may call it once the logs are open.
    /// </summary>
    /// <remarks>Kafka and version 0.3.0 ignore the checkpoint, so it can be from a run before theirs.</remarks>
    public bool HasSyncedBefore(TopicPartition partition) =>
        Directories.All.Any(directory => directory.Files.DurableEnds.FindLoaded(partition) is not null);

    /// <summary>Returns an error if no online directory has space for a new partition. Any thread may call it.</summary>
    public ApiError CheckFreeSpace() =>
        Directories.All.All(d => !d.IsOnline || d.Health.FreeSpace.IsFull)
            ? new ApiError(Base.ErrorCode.KafkaStorageError, "The disk is full: free some space, then try again.")
            : ApiError.None;

    private ReplicaDirectory CreateDirectory(LogDirectory files, int ordinal)
    {
        var disk = _dependencies.Threads.NewDiskHost();
        var health = new DirectoryHealth(files.Path, (operation, error) => OnDirectoryFailed(files, operation, error))
        {
            Failures = _dependencies.Failures,
        };
        health.SlowDisk.Changed = elapsedUs => OnDiskSpeedChanged(files, elapsedUs);
        health.ResourceExhausted = OnResourceExhausted;
        ILoopHost[] hosts = [.. _dependencies.Threads.Io.Select(host => new SlowDiskLoopHost(health.SlowDisk, host, disk))];
        var shards = new ShardSet(hosts, _dependencies.Clock, health, ordinal);
        for (var i = 0; i < ShardSet.Count; i++)
        {
            shards[i].MaxLagMs = _dependencies.Config.Broker.Logs.MaxReplicaLagTimeMs;
            shards[i].IsEligibleForIsr = (brokerId, brokerEpoch) => _dependencies.Metadata.Image.IsActive(brokerId, brokerEpoch);
        }

        return new ReplicaDirectory(files, health, shards);
    }

    private DirectoryMaintenance CreateMaintenance(ReplicaDirectory directory)
    {
        var config = _dependencies.Config;
        var space = new FreeSpaceMonitor(
            directory.Files,
            directory.Health.FreeSpace,
            () => config.Broker.Long("barnabas.disk.reserve.bytes"),
            message => _dependencies.Log.Warn("storage", message)
        );

        // Maintenance has a dedicated thread, because a flush can take seconds, and a few directories could occupy all the background
        // threads that the metadata log needs. With one task per turn, checkpoints run even if many flushes are queued.
        var loop = new Loop(
            $"maintenance {directory.Files.Path}",
            _dependencies.Threads.NewDiskHost(),
            _dependencies.Clock,
            maxTasksPerTurn: 1
        );
        var tails = new TailStore(directory.Files.Tails, loop, directory.Health, tail =>
            _dependencies.Log.Error("replicas", TruncationReports.Format(TruncationReports.Describe(config.Broker.NodeId, tail)))
        );
        for (var i = 0; i < ShardSet.Count; i++)
        {
            directory.Shards[i].Tails = tails;
        }

        return new DirectoryMaintenance(
            directory,
            Replicas,
            _loader,
            (loop, CreateDiskLoop("segment syncs", directory)),
            GetMaintenanceIntervals(config.Broker),
            space
        );
    }

    private SharedJournal CreateJournal(ReplicaDirectory directory)
    {
        var config = _dependencies.Config;
        var settings = new JournalSettings
        {
            GetMode = () => config.Broker.Logs.JournalMode,
            CacheBytes = config.Broker.Int("barnabas.log.journal.cache.bytes"),
            CheckpointMs = config.Broker.Int("barnabas.log.journal.checkpoint.ms"),
        };
        return new SharedJournal(
            new JournalDependencies(
                settings,
                directory.Files,
                directory.Health,
                CreateDiskLoop("journal syncs", directory),
                CreateDiskLoop("journal checkpoints", directory),
                _dependencies.Randomness.Split()
            )
            {
                CountPartitions = () => Replicas.Table.Snapshot(directory.Health).Count,
            },
            directory.Shards.All
        );
    }

    private Loop CreateDiskLoop(string name, ReplicaDirectory directory) =>
        new($"{name} {directory.Files.Path}", _dependencies.Threads.NewDiskHost(), _dependencies.Clock);

    private static MaintenanceIntervals GetMaintenanceIntervals(BrokerConfig config) =>
        new()
        {
            RetentionCheckMs = config.Logs.RetentionCheckIntervalMs,
            InitialDelayMs = config.Logs.InitialTaskDelayMs,
            RecoveryCheckpointMs = config.Logs.RecoveryPointIntervalMs,
            LogStartCheckpointMs = config.Logs.LogStartIntervalMs,
            HighWatermarkCheckpointMs = config.Logs.HighWatermarkIntervalMs,
            ProducerExpiryCheckMs = config.Transactions.ProducerIdCheckIntervalMs,
        };

    private Action<Action> Retire(IGrouping<PartitionShard, Replica> replicas) =>
        done =>
            replicas.Key.Loop.Post(
                new ActionTask(() =>
                {
                    foreach (var replica in replicas)
                    {
                        replica.Retire(_stopping);
                    }

                    done();
                })
            );

    private void CloseLogs(Action<IReadOnlyList<LogDirectory>> closed)
    {
        var batches = _maintenance.SelectMany(maintenance => maintenance.PlanClose(_dependencies.Overrides.ManyLogs)).ToList();
        _dependencies.Threads.RunInParallel(
            batches.Count,
            i => batches[i](),
            () => closed([.. _maintenance.Where(TryCloseDirectory).Select(maintenance => maintenance.Directory.Files)])
        );
    }

    private bool TryCloseDirectory(DirectoryMaintenance maintenance)
    {
        if (maintenance.TryClose(out var error))
        {
            return true;
        }

        if (error is not null)
        {
            _dependencies.Log.Error(
                "storage",
                $"{maintenance.Directory.Files.Path} could not be closed cleanly; it will be recovered at the next startup",
                error
            );
        }

        return false;
    }

    // Called on any thread. Logs once, and again only after ten minutes without such a failure.
    private void OnResourceExhausted(ResourceExhaustedException exhaustion)
    {
        var nowUs = _dependencies.Clock.MonotonicUs;
        if (nowUs >= Interlocked.Exchange(ref _nextExhaustionLogUs, nowUs + ExhaustionLogIntervalUs))
        {
            _dependencies.Log.Warn("storage", $"{exhaustion.Message}; retrying; {DescriptorReserve.Advice}");
        }
    }

    private void OnDiskSpeedChanged(LogDirectory files, long elapsedUs) =>
        _dependencies.Log.Warn(
            "storage",
            elapsedUs > 0
                ? $"a write to {files.Path} took {elapsedUs / 1000} ms; "
                    + "its partitions run on a dedicated thread until the disk is fast again"
                : $"{files.Path} is fast again"
        );

    // Called on any thread, once per directory.
    private void OnDirectoryFailed(LogDirectory files, string operation, IOException error)
    {
        var isFatal = files == _dependencies.Directories.Metadata || !Directories.All.Any(d => d.IsOnline);
        _dependencies.Log.Error(
            "storage",
            $"{operation} failed: {error.Message}; {files.Path} is offline"
                + (
                    isFatal
                        ? ", and the node cannot continue without it"
                        : "; the other directories remain online. Repair the disk, then restart the broker"
                )
        );
        var directory = Directories.All.First(d => d.Files == files);
        Replicas.FailAll(directory.Health, new ReplicaFailure(Base.ErrorCode.KafkaStorageError, error.Message));
        if (isFatal)
        {
            Fail(error);
        }
        else
        {
            _dependencies.ReportOffline(directory.Id);
        }
    }

    private void Fail(Exception cause)
    {
        Volatile.Write(ref _hasFailed, true);
        _dependencies.Failed(cause);
    }
}
