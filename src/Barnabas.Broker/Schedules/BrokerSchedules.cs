using Barnabas.Base.Loops;
using Barnabas.Broker.Features;
using Barnabas.Broker.Mirroring;
using Barnabas.Broker.Peers;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Partitions.Extensions;
using Barnabas.Cluster.Schedules;

namespace Barnabas.Broker.Schedules;

/// <summary>
/// Creates the schedulers of a broker's schedule partitions, and connects them to the metadata and to other brokers. Nothing is set up
/// until the first such partition appears. Thread-safe.
/// </summary>
internal sealed class BrokerSchedules(BrokerContext broker, BrokerSchedulesDependencies dependencies) : BrokerFeature
{
    private const long MaxTrimIntervalMs = 30_000;

    private readonly List<Scheduler> _schedulers = [];
    private SchedulerDependencies? _shared;
    private BrokerConnections? _connections;
    private long _memoryBytes,
        _trimDelayMs;

    /// <summary>
    /// Retries waiting releases as soon as the local replicas reflect the change, which may have restored their destination.
    /// </summary>
    public override void OnMetadata(MetadataDelta delta)
    {
        lock (_schedulers)
        {
            _schedulers.RemoveAll(scheduler => scheduler.Replica.HasEnded);
            if (_shared is null)
            {
                return;
            }

            ReadSettings();
            if (delta.ChangedTopics.Count > 0 || delta.ChangedConfigs.Count > 0 || delta.BrokersChanged)
            {
                var schedulers = _schedulers.ToArray();
                broker.Replicas.WhenApplied(delta.After.EndOffset, null, () =>
                    Array.ForEach(schedulers, scheduler => scheduler.RetryNow())
                );
            }
        }
    }

    /// <summary>Fails the releases that wait for another broker. The next leader sends them again.</summary>
    public override void Stop()
    {
        lock (_schedulers)
        {
            _connections?.Close();
        }
    }

    /// <inheritdoc/>
    public override ReplicaExtension? CreateExtension(Replica replica)
    {
        if (replica.State.Config.Schedule is null)
        {
            return null;
        }

        lock (_schedulers)
        {
            var scheduler = new Scheduler(replica, _shared ??= CreateDependencies());
            _schedulers.Add(scheduler);
            return scheduler;
        }
    }

    private SchedulerDependencies CreateDependencies()
    {
        ReadSettings();
        _connections = dependencies.CreateConnections();
        var producer = dependencies.CreateProducer(_connections);

        // The partitions share one clock, so that a partition that arrives after a jump does not trust it.
        var clock = new AgeClock(broker.Clock.WallMs, broker.Clock.MonotonicUs);
        long GetTrustedMs(Loop loop)
        {
            lock (clock)
            {
                return clock.NowMs(loop.NowWallMs, loop.NowUs);
            }
        }

        // With one task per turn, these loops do not keep the background threads from other work.
        var replays = new Loop("schedule-replays", broker.Threads.Background, broker.Clock, maxTasksPerTurn: 1);
        return new SchedulerDependencies
        {
            Replays = replays,
            Reads = new Loop("schedule-reads", broker.Threads.Background, broker.Clock, maxTasksPerTurn: 1),
            Memory = new ScheduleMemory(() => Volatile.Read(ref _memoryBytes)),
            GetTrustedMs = GetTrustedMs,
            NameSeed = dependencies.NameSeed,
            TrimIntervalMs = Math.Min(MaxTrimIntervalMs, broker.Config.Logs.RetentionCheckIntervalMs),
            GetTrimDelayMs = () => Volatile.Read(ref _trimDelayMs),
            FindDestination = new DestinationCache(broker.Metadata, broker.Live).Find,
            FindLeaderConfig = (topicId, partition) =>
                broker.Replicas.Table.Find(topicId, partition)?.State is { IsLeader: true } state ? state.Config : null,
            Send = (destination, partition, batch, done) => producer.Write(destination.Topic, partition, batch, done),
            FindMirroredReleases = new MirroredReleases(broker.Config.NodeId, broker.Replicas.Table, _connections, replays).Find,
            AllocateProducerId = dependencies.ProducerIds.Allocate,
            Report = message => broker.Log.Warn("schedules", message),
        };
    }

    private void ReadSettings()
    {
        Volatile.Write(ref _memoryBytes, broker.Live.Broker.Long("barnabas.schedule.memory.bytes"));
        Volatile.Write(ref _trimDelayMs, broker.Live.Broker.Long("barnabas.schedule.trim.delay.ms"));
    }
}
