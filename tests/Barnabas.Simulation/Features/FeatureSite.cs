using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.ShareState;
using Barnabas.Cluster.Topics;
using Barnabas.Protocol;
using Barnabas.Protocol.Schedules;
using Barnabas.Protocol.Schemas;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Features.Clients;
using Barnabas.Simulation.Features.Logs;
using Barnabas.Simulation.Healing;
using Barnabas.Simulation.Mirroring;
using Barnabas.Simulation.Shares;

namespace Barnabas.Simulation.Features;

/// <summary>One cluster of a <see cref="FeatureWorld"/>, with its clients and its ledgers. Owned by the simulator's thread.</summary>
internal sealed class FeatureSite
{
    public const string ClocksCorrected = "all clocks corrected";

    private const long CorrectionMs = 7_200_000;

    private readonly FeatureProducer[] _producers;
    private readonly FeatureOperator _operator;
    private readonly TierLedger _tier;
    private readonly Dictionary<string, Uuid> _topicIds = [];

    /// <summary>Creates a cluster that has not started yet.</summary>
    /// <param name="plan">The features and the settings.</param>
    /// <param name="origin">The cluster that this one will mirror, or null.</param>
    public FeatureSite(FeaturePlan plan, FeatureSite? origin)
    {
        Plan = plan;
        Cluster = new WholeClusterWorld(
            origin is null ? plan.Seed : ~plan.Seed,
            cutsPowerOfAll: false,
            origin is null ? plan.Kind : ClusterKind.Combined,
            settings: plan.Settings,
            neighbor: origin?.Cluster,
            shape: plan.Shape
        )
        {
            Topics = plan.Topics,
            IsWriting = false,
            PowerFaultChance = plan.Syncs ? 0.5 : 0,
            ValidatesSchemas = plan.ValidatesKeys,
            WrapBrokerHandler = handler =>
                ShareBugs.Wrap(
                    plan.ShareBug,
                    origin is null
                        ? MirrorBugs.WrapSource(plan.MirrorBug, StorageBugs.Wrap(plan.StorageBug, handler))
                        : MirrorBugs.WrapTarget(plan.MirrorBug, handler)
                ),
        };
        Cluster.Checker.HasHistories = false;
        Logs = new ClusterLedger(Cluster, plan, origin?.Logs);
        _tier = new TierLedger(Cluster, Logs);
        Cluster.Store.Changed += _tier.OnObjectChanged;
        Cluster.Checker.ReplicaChanged += (host, replica) =>
        {
            if (!Cluster.Checker.IsTopicTruncated || !plan.Topics.Contains(replica.Partition.Topic))
            {
                Logs.Verify(host, replica);
                _tier.OnReplicaChanged(replica);
            }
        };
        Cluster.Hosts.ToList().ForEach(host => host.Disk.OnUncachedRead = Logs.OnColdRead);
        Deliveries = new DeliveryLedger(Cluster, Logs, origin?.Deliveries);
        Shares = plan.Has(Feature.ShareGroups) ? new ShareWorkload(this, origin?.Shares) : null;
        Schemas = plan.HasSchemas ? new SchemaWorkload(Cluster) : null;
        _producers =
        [
            .. Enumerable
                .Range(0, 4)
                .Select(index => new FeatureProducer(
                    this,
                    $"{Cluster.Prefix}p{index}",
                    isTransactional: index >= 2 && plan.Has(Feature.Transactions),
                    Random.Split()
                )),
        ];
        _operator = new FeatureOperator(this, Random.Split());
    }

    public FeaturePlan Plan { get; }

    public WholeClusterWorld Cluster { get; }

    public ClusterLedger Logs { get; }

    public DeliveryLedger Deliveries { get; }

    /// <summary>The share group, or null if the plan has none.</summary>
    public ShareWorkload? Shares { get; }

    /// <summary>The registrations of schemas, or null if the plan has none.</summary>
    public SchemaWorkload? Schemas { get; }

    /// <summary>The IDs of the acknowledged delayed records of each partition.</summary>
    public List<string>[] ScheduledIds { get; } = [.. Partitions.Select(_ => new List<string>())];

    /// <summary>Whether no client has a write in progress.</summary>
    public bool IsIdle => Array.TrueForAll(_producers, producer => producer.IsDone) && _operator.IsDone;

    private static IEnumerable<int> Partitions => Enumerable.Range(0, WholeClusterWorld.Partitions);

    private Randomness Random => Cluster.Random;

    /// <summary>Returns the ID that a topic had when the readers started.</summary>
    public Uuid GetTopicId(string topic) => _topicIds[topic];

    public void CreateTopics()
    {
        var policy = Plan.Has(Feature.Retention) ? "compact,delete" : "compact";
        Cluster.CreateTopic(
            WholeClusterWorld.Topic,
            WholeClusterWorld.Partitions,
            ("cleanup.policy", Plan.Has(Feature.Compaction) ? policy : "delete"),
            ("delete.retention.ms", FeaturePlan.ForeverMs),
            ("retention.bytes", $"{Plan.Retention.Bytes}"),
            ("retention.ms", $"{Plan.Retention.Ms}"),
            (ValidationKeys.Key, Plan.ValidatesKeys ? "true" : "false")
        );
        if (Plan.Has(Feature.ScheduleTopic))
        {
            Cluster.CreateTopic(FeaturePlan.Schedule, WholeClusterWorld.Partitions, (ScheduleSettings.TargetKey, WholeClusterWorld.Topic));
        }
    }

    /// <summary>Waits for the topics, and starts the clients that also work on a mirror.</summary>
    public void StartReaders()
    {
        Cluster.AwaitTopic();
        Array.ForEach(Plan.Topics, topic => _topicIds[topic] = Cluster.Hosts[0].Node!.Image.Topics.Find(topic)!.Id);
        new FeatureConsumer(this, isReadCommitted: Random.Chance(0.5), usesSessions: false, Random.Split()).Start();
        new FeatureConsumer(this, isReadCommitted: Random.Chance(0.5), usesSessions: true, Random.Split()).Start();
        _operator.Start();
        if (Plan.Has(Feature.Reassignments))
        {
            new ClusterReassigner(Cluster, Cluster.Connections, Random.Split()).Start();
        }
    }

    /// <summary>Starts the producers and the share group.</summary>
    public void StartWriters()
    {
        Shares?.Start();
        Cluster.IsWriting = true;
        Schemas?.Start();
        if (Plan.ValidatesKeys)
        {
            Cluster.RunUntil(() => Schemas!.KeyPrefix is not null, "the main topic has a schema");
        }

        Array.ForEach(_producers, producer => producer.Start());
    }

    /// <summary>Injects faults, and waits until the cluster is healthy and its producers have made progress.</summary>
    /// <param name="meanwhile">Runs while the faults persist.</param>
    public void RunRound(Action? meanwhile = null)
    {
        Cluster.FaultedTopic = Random.Next(10) switch
        {
            < 2 when Shares is not null => SharePartitionKey.StateTopic,
            < 3 => GroupPartition.Topic,
            < 5 when Cluster.Hosts[0].Node?.Image.Topics.Find(TopicNames.RemoteLogMetadata) is not null => TopicNames.RemoteLogMetadata,
            < 8 when Cluster.Hosts[0].Node?.Image.Topics.Find(StateTopics.Schemas) is not null => StateTopics.Schemas,
            _ => Plan.Topics[Random.Next(Plan.Topics.Length)],
        };
        if (Plan.Has(Feature.ScheduleTopic) && Random.Chance(0.2))
        {
            Cluster.Events.After(Random.Next(1_000_000), CorrectClocks);
        }

        Cluster.RunRound(
            faults =>
            {
                Cluster.Store.IsFaulty = true;
                if (Random.Chance(0.4))
                {
                    CorruptionInjector.Inject(Cluster);
                }

                BeginShortages();
                faults.InjectFaults();
                meanwhile?.Invoke();
                Cluster.Store.IsFaulty = false;
            },
            () =>
            {
                CorruptionInjector.RestoreLastCopies(Cluster);
                AwaitProgress();
            }
        );
    }

    /// <summary>Stops the producers, and waits until all replicas have all records.</summary>
    public void StopWriters()
    {
        Cluster.IsWriting = false;
        Cluster.FaultedTopic = WholeClusterWorld.Topic;
        Cluster.RunUntil(() => IsIdle && Cluster.AreInSync() && Cluster.AreEqual(), "the producers finish");
        Cluster.RunUntil(() => _producers.All(producer => producer.HasAllMarkers) && Cluster.AreEqual(), "the markers are written");
        Array.ForEach(_producers, producer => producer.VerifyOutcomes());
    }

    /// <summary>Releases all delayed records, lets the share group finish, and verifies both. The producers must have stopped.</summary>
    /// <param name="isForced">Whether the cluster has taken over by a forced promotion.</param>
    public void Drain(bool isForced)
    {
        if (Plan.Has(Feature.ScheduleTopic))
        {
            ReleaseAll(isForced);
        }

        Shares?.Drain(isForced);
        if (Plan.Has(Feature.Tiering))
        {
            Cluster.RunUntil(() => _tier.IsSettled, "the uploads and the remote deletions finish");
        }
    }

    private void ReleaseAll(bool isForced)
    {
        // Only a restart makes the brokers believe the new time at once. It also shows what they have not stored.
        var dueMs = Math.Max(Deliveries.HighestMs, Deliveries.OriginHighestMs) + FeatureProducer.LongDelayMs;
        foreach (var host in Cluster.Hosts)
        {
            host.Stop(StopKind.ProcessCrash);
            host.TrustedTime.Jump(dueMs - host.Clock.WallMs);
            host.Start();
        }

        Cluster.RunUntil(Cluster.AreInSync, "all replicas are in the ISR after the restart");
        foreach (var partition in Partitions)
        {
            for (var waitedMs = 0; Deliveries.FindUnreleased(partition, isForced) is { } record; waitedMs += 300)
            {
                Invariant.ReleasedOnce.Require(waitedMs < 30_000, $"{record} is never released");
                Cluster.RunFor(300);
            }
        }

        // Records that must not be released get the time to appear.
        Cluster.RunFor(1_000);
        Cluster.RunUntil(Cluster.AreEqual, "the releases are replicated");
        Partitions.ToList().ForEach(partition => Deliveries.VerifyReleases(partition, isForced));
    }

    // The shortages overlap with the other faults, which cause the truncations and the metadata changes.
    private void BeginShortages()
    {
        if (Plan.HasShortages)
        {
            var random = Random.Split();
            foreach (var host in Cluster.Hosts.Where(_ => random.Chance(0.5)))
            {
                host.BeginShortage(random, Plan.StorageBug);
            }

            Cluster.RunUnderLoad(random.Next(500));
        }
    }

    // This happens when suspended hosts resume.
    private void CorrectClocks()
    {
        Cluster.Faults.Add(ClocksCorrected);
        Cluster.Log("all clocks jump ahead");
        Cluster.Hosts.ToList().ForEach(host => host.TrustedTime.Jump(CorrectionMs));
    }

    private void AwaitProgress()
    {
        var before = Array.ConvertAll(_producers, producer => producer.CompletedCount);
        Cluster.RunUntil(
            () => !Cluster.IsWriting || _producers.Zip(before).All(pair => pair.First.CompletedCount > pair.Second),
            "the healed cluster responds to producers"
        );
        Shares?.AwaitProgress();
        Schemas?.AwaitProgress();
    }
}
