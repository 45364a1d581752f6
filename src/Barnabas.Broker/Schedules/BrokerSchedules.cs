using Barnabas.Base.Loops;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Mirroring;
using Barnabas.Broker.Node;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Writing;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Schedules;

namespace Barnabas.Broker.Schedules;

/// <summary>
/// Creates the schedulers of a broker's schedule partitions, and connects them to the metadata and to other brokers. Nothing is set up
/// until the first such partition appears. Thread-safe.
/// </summary>
internal sealed class BrokerSchedules : IMetadataSubscriber
{
    private const long MaxTrimIntervalMs = 30_000;

    private readonly List<Scheduler> _schedulers = [];
    private readonly BrokerStageDependencies _broker;
    private readonly ProducerIdAllocator _producerIds;
    private readonly Func<BrokerConnections> _createConnections;
    private readonly long _nameSeed;
    private SchedulerDependencies? _dependencies;
    private BrokerConnections? _connections;
    private long _memoryBytes,
        _trimDelayMs;

    /// <summary>Call it before the first log is opened.</summary>
    /// <param name="broker">The broker's components.</param>
    /// <param name="producerIds">Allocates the producer IDs of releases.</param>
    /// <param name="createConnections">Creates separate connections, so that a slow target does not delay transaction markers.</param>
    public BrokerSchedules(BrokerStageDependencies broker, ProducerIdAllocator producerIds, Func<BrokerConnections> createConnections)
    {
        _broker = broker;
        _producerIds = producerIds;
        _createConnections = createConnections;
        _nameSeed = (long)broker.Randomness.NextUInt64();
        foreach (var directory in broker.Logs.Directories.All)
        {
            directory.Shards.SetSchedulerFactory(Create);
        }
    }

    /// <summary>
    /// Retries waiting releases as soon as the local replicas reflect the change, which may have restored their destination.
    /// </summary>
    public void OnMetadata(MetadataDelta delta)
    {
        lock (_schedulers)
        {
            _schedulers.RemoveAll(scheduler => scheduler.Replica.Failure is not null);
            if (_dependencies is null)
            {
                return;
            }

            ReadSettings();
            if (delta.ChangedTopics.Count > 0 || delta.ChangedConfigs.Count > 0 || delta.BrokersChanged)
            {
                var schedulers = _schedulers.ToArray();
                _broker.Logs.Replicas.WhenApplied(delta.After.EndOffset, null, () =>
                    Array.ForEach(schedulers, scheduler => scheduler.RetryNow())
                );
            }
        }
    }

    /// <summary>Fails the releases that wait for another broker. The next leader sends them again.</summary>
    public void Stop()
    {
        lock (_schedulers)
        {
            _connections?.Close();
        }
    }

    private Scheduler Create(Replica replica)
    {
        lock (_schedulers)
        {
            var scheduler = new Scheduler(replica, _dependencies ??= CreateDependencies());
            _schedulers.Add(scheduler);
            return scheduler;
        }
    }

    private SchedulerDependencies CreateDependencies()
    {
        ReadSettings();
        _connections = _createConnections();

        // The partitions share one clock, so that a partition that arrives after a jump does not trust it.
        var clock = new AgeClock(_broker.Clock.WallMs, _broker.Clock.MonotonicUs);
        long GetTrustedMs(Loop loop)
        {
            lock (clock)
            {
                return clock.NowMs(loop.NowWallMs, loop.NowUs);
            }
        }

        // With one task per turn, these loops do not keep the background threads from other work.
        var replays = new Loop("schedule-replays", _broker.Threads.Background, _broker.Clock, maxTasksPerTurn: 1);
        return new SchedulerDependencies
        {
            Replays = replays,
            Reads = new Loop("schedule-reads", _broker.Threads.Background, _broker.Clock, maxTasksPerTurn: 1),
            Memory = new ScheduleMemory(() => Volatile.Read(ref _memoryBytes)),
            GetTrustedMs = GetTrustedMs,
            NameSeed = _nameSeed,
            TrimIntervalMs = Math.Min(MaxTrimIntervalMs, _broker.Config.Logs.RetentionCheckIntervalMs),
            GetTrimDelayMs = () => Volatile.Read(ref _trimDelayMs),
            FindDestination = new DestinationCache(_broker.Quorum.Publisher, _broker.Live).Find,
            Send = new ReleaseWriter(_broker.Config.NodeId, _broker.Logs.Replicas.Table, _connections, _broker.Traffic).Write,
            FindMirroredReleases = new MirroredReleases(_broker.Config.NodeId, _broker.Logs.Replicas.Table, _connections, replays).Find,
            AllocateProducerId = _producerIds.Allocate,
            Report = message => _broker.Log.Warn("schedules", message),
        };
    }

    private void ReadSettings()
    {
        Volatile.Write(ref _memoryBytes, _broker.Live.Broker.Long("barnabas.schedule.memory.bytes"));
        Volatile.Write(ref _trimDelayMs, _broker.Live.Broker.Long("barnabas.schedule.trim.delay.ms"));
    }
}
