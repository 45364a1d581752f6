using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Features;
using Barnabas.Broker.Tiering.Backups;
using Barnabas.Broker.Tiering.Caches;
using Barnabas.Broker.Tiering.MetadataTopic;
using Barnabas.Broker.Tiering.Ownership;
using Barnabas.Broker.Tiering.Stores;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.Extensions;
using Barnabas.Cluster.Tiering;
using Barnabas.Cluster.Tiering.Objects;
using Barnabas.Cluster.Tiering.Tasks;

namespace Barnabas.Broker.Tiering;

/// <summary>A broker's tiered storage, which exists only if it is enabled. Thread-safe; its own tasks are owned by its loop.</summary>
internal sealed class BrokerTiering : BrokerFeature
{
    private const int MinCacheChunks = 16,
        MaxCacheChunks = 128,
        MemoryDivisor = 8;

    private readonly Lock _lock = new();
    private readonly BrokerContext _broker;
    private readonly BrokerTieringDependencies _dependencies;
    private readonly Loop _loop;
    private readonly LoopTimer _timer;
    private readonly AgeClock _ages;
    private readonly TierWorkers _workers;
    private readonly RemoteCache _cache;
    private readonly RemoteMetadata _metadata;
    private readonly TieringDependencies _tier;
    private readonly DownloadCache? _downloads;
    private readonly PeriodicJob _storeCheck;
    private readonly List<TieringTask> _tasks;
    private readonly DeletedTopicSweep _sweep;
    private readonly LateObjectCleaner _lateObjects;

    public BrokerTiering(BrokerContext broker, BrokerTieringDependencies dependencies)
    {
        var keys = new StoreKeys(broker.Config);
        var backups = new BackupFolder(dependencies.Store, keys, dependencies.ClusterId);
        var generations = new BackupGenerations(dependencies.Store, keys, dependencies.ClusterId);
        var ownership = new StoreOwnership(broker, dependencies, new(dependencies.Store, keys, dependencies.ClusterId), backups);
        var guard = new StoreGuard(broker, dependencies, keys, ownership);
        var isBucket = BucketSettings.Find(broker.Config) is not null;

        // Downloads from a bucket need the other half.
        var cacheChunks = Math.Clamp(
            dependencies.MemoryBytes / MemoryDivisor / SegmentObjects.DefaultChunkBytes,
            MinCacheChunks,
            isBucket ? MaxCacheChunks / 2 : MaxCacheChunks
        );
        _broker = broker;
        _dependencies = dependencies;
        _loop = new Loop("tiering", broker.Threads.Io[0], broker.Clock);
        _timer = new LoopTimer(_loop, Tick);
        _ages = new AgeClock(broker.Clock.WallMs, broker.Clock.MonotonicUs);
        _workers = new TierWorkers(broker, _loop);
        _cache = new RemoteCache(cacheChunks * dependencies.ChunkBytes, _workers, _loop, broker.Clock);
        _metadata = new RemoteMetadata(broker, dependencies);
        var objects = new SegmentObjects(dependencies.Store, keys.Prefix, dependencies.ChunkBytes) { ClusterId = dependencies.ClusterId };
        _downloads = isBucket ? new(broker, dependencies, objects, _workers) : null;
        Counters = new(() => broker.Metadata.Image);
        _tier = new TieringDependencies
        {
            Metadata = _metadata,
            Workers = _workers,
            Objects = objects,
            Downloads = _downloads,
            Cache = _cache,
            VerifyStore = guard.Verify,
            VerifyOwner = guard.VerifyOwner,
            IsOwner = guard.IsOwner,
            GetOwnershipVersion = () => ownership.Version,
            GetDeletionDelayMs = () => broker.Live.Broker.Long("barnabas.tier.deleted.topic.retention.ms"),
            GetRecoveryTimeoutMs = () => broker.Live.Broker.Int("barnabas.tier.leader.recovery.timeout.ms"),
            RecoversLeaders = () => broker.Live.Broker.Boolean("barnabas.tier.leader.recovery.enable"),
            OnLeaderRecovered = dependencies.OnLeaderRecovered,
            Warn = message => broker.Log.Warn("tiering", message),
            MarkDirectories = dependencies.Files.Mark,
            Catalogs = backups,
            Clock = broker.Clock,

            CreateRandomId = CreateRandomId,
            GetTrustedTimeMs = GetTrustedTimeMs,
            HasValidSession = dependencies.HasValidSession,
            WatchAttempt = (segment, replay) => _lateObjects!.Watch(segment, replay),
            GetMaxFetchWaitMs = () => broker.Live.Broker.Int("remote.fetch.max.wait.ms"),
            Failures = dependencies.Failures,
            Count = Counters.Count,
            TaskIntervalMs = broker.Config.Long("remote.log.manager.task.interval.ms"),
        };

        // This also runs on a broker without tiered replicas, because the others wait for its proof of access.
        _storeCheck = new(_loop, _tier, "checking the store", guard.Maintain);
        _sweep = new DeletedTopicSweep(_loop, _tier, broker, _metadata, new DeletionDelay(broker, _tier, dependencies.Store, keys));
        _lateObjects = new LateObjectCleaner(_loop, _tier);
        var schemaBackup = new SchemaBackupTask(_loop, _tier, broker, backups, generations, dependencies.Schemas);
        dependencies.Schemas.ReadBackupId = schemaBackup.ReadHighestId;
        _tasks =
        [
            _storeCheck,
            _sweep,
            _lateObjects,
            new BackupTask(_loop, _tier, broker, backups),
            schemaBackup,
            new GenerationTask(_loop, _tier, broker, generations),
        ];
        if (_downloads is not null)
        {
            _tasks.Add(new PeriodicJob(_loop, _tier, "maintaining the download cache", _downloads.Maintain));
            _tasks.Add(
                new PeriodicJob(_loop, _tier, "checking the lifecycle rules", () =>
                    dependencies.Store.VerifyPermanent(keys.Owners + dependencies.ClusterId)
                )
            );
        }
    }

    public TieringCounters Counters { get; }

    /// <inheritdoc cref="TierWorkers.QueuedReads"/>
    public int QueuedReads => _workers.QueuedReads;

    /// <inheritdoc cref="SegmentObjects.DownloadedBytes"/>
    public long DownloadedBytes => _tier.Objects.DownloadedBytes;

    /// <inheritdoc/>
    public override void Start()
    {
        if (TierSettings.ListIgnoredKeys(_broker.Config).ToList() is [_, ..] ignored)
        {
            _broker.Log.Warn("tiering", $"these settings have no effect: {string.Join(", ", ignored)}");
        }

        _loop.Post(new ActionTask(Tick));
    }

    /// <inheritdoc/>
    public override void OnMetadata(MetadataDelta delta)
    {
        if (DeletedTopicSweep.FindDeleted(delta) is [_, ..] deleted)
        {
            _loop.Post(new ActionTask(() => _sweep.OnDeleted(deleted)));
        }

        if (delta.BrokersChanged || delta.Before.Lineage != delta.After.Lineage)
        {
            _loop.Post(new ActionTask(_storeCheck.Request));
        }
    }

    /// <inheritdoc/>
    public override ReplicaExtension? CreateExtension(Replica replica) => TieredReplica.CreateIfConfigured(replica, _tier);

    /// <inheritdoc/>
    public override void Stop()
    {
        _workers.Stop();
        _metadata.Stop();
        _cache.Close();
        _downloads?.Close();
        _tier.Objects.ChunkMemory.Trim();
        _dependencies.Files.Close();
        _dependencies.Store.Dispose();
        _loop.Post(
            new ActionTask(() =>
            {
                _timer.Cancel();
                _tasks.ForEach(task => task.Stop());
            })
        );
    }

    private void Tick()
    {
        _timer.Set(_tier.TaskIntervalMs);
        _tasks.ForEach(task => task.Request());
        Counters.RemoveDeletedTopics();
        ReportStall();
        if (_cache.Expire())
        {
            _tier.Objects.ChunkMemory.Trim();
        }
    }

    // A call to a mount that hangs never fails.
    private void ReportStall()
    {
        const string Subject = "accessing the store";
        if (_workers.HasOverdueJob)
        {
            _tier.Failures.Report(
                FailureKind.Tiering,
                Subject,
                new TieredStorageException(
                    $"a call to {_dependencies.Store.Location}, or a read of a local segment, has not returned for more than a minute"
                )
            );
        }
        else
        {
            _tier.Failures.Resolve(FailureKind.Tiering, Subject);
        }
    }

    private Uuid CreateRandomId()
    {
        lock (_lock)
        {
            return _dependencies.Randomness.NextUuid();
        }
    }

    private long GetTrustedTimeMs()
    {
        lock (_lock)
        {
            var nowUs = _broker.Clock.MonotonicUs;
            return _ages.NowMs(_broker.Clock.WallMs, nowUs);
        }
    }

    private sealed class PeriodicJob(Loop loop, TieringDependencies tier, string subject, Action work) : TieringTask(loop, tier, subject)
    {
        protected override Procedure RunRoundAsync() => RunAsync(TierWork.Periodic, work);
    }
}
