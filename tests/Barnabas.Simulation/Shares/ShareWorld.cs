using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Shares;
using Barnabas.Cluster.Shares.State;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Replicas;

namespace Barnabas.Simulation.Shares;

/// <summary>
/// Simulates a share group on a whole cluster, with faults that hit partition leaders and share coordinators. The seed alone determines the
/// run. Owned by the single thread that runs it.
/// </summary>
internal sealed class ShareWorld
{
    public const string Group = "workers", Redelivery = "share redelivery", Trimmed = "share state trimmed";
    public const int LockMs = 2_000, DeliveryLimit = 10;

    private const string DeadLetterTopic = "dlq.t";
    private const int Rounds = 2;

    private readonly ShareBug _bug;
    private readonly bool _isReadCommitted, _hasDeadLetters;
    private readonly ClusterClient[] _producers, _others;

    /// <summary>Creates a cluster that has not started yet.</summary>
    public ShareWorld(ulong seed, ShareBug bug = ShareBug.None)
    {
        (_bug, _isReadCommitted, _hasDeadLetters) = (bug, seed % 2 == 0, seed % 3 != 1);
        var kind = seed % 4 == 1 ? ClusterKind.DedicatedControllers : ClusterKind.Combined;
        Cluster = new WholeClusterWorld(seed, cutsPowerOfAll: false, kind, settings: new Dictionary<string, string>
        {
            ["group.share.min.record.lock.duration.ms"] = "1000",
            ["group.share.record.lock.duration.ms"] = $"{LockMs}",
            ["group.share.delivery.count.limit"] = $"{DeliveryLimit}",
            ["group.share.partition.max.record.locks"] = "100",
            ["share.coordinator.state.topic.num.partitions"] = "2",
            ["share.coordinator.state.topic.replication.factor"] = "3",
            ["share.coordinator.snapshot.update.records.per.snapshot"] = "20",
            ["share.coordinator.cold.partition.snapshot.interval.ms"] = "1000",
            ["share.coordinator.state.topic.prune.interval.ms"] = "700",
            ["share.coordinator.write.timeout.ms"] = "500",
            ["log.retention.check.interval.ms"] = "500",
            ["log.retention.ms"] = "-1",
        })
        {
            WrapBrokerHandler = handler => ShareBugs.Wrap(bug, handler),
        };
        var partitions = Enumerable.Range(0, WholeClusterWorld.Partitions).ToList();
        Ledgers = [.. partitions.Select(partition => new ShareLedger(Cluster, partition))];
        _producers =
        [
            .. partitions.Select(partition => new ClusterWriter(Cluster, partition, Cluster.Connections, Random.Split())),
            new ClusterTransactionalProducer(Cluster, "id", Cluster.Connections, Random.Split()),
        ];
        _others =
        [
            .. Enumerable.Range(0, 3 * partitions.Count).Select(i => new ShareMember(this, i, i % partitions.Count, Random.Split())),
            new ClusterReassigner(Cluster, Cluster.Connections, Random.Split()),
        ];
    }

    public WholeClusterWorld Cluster { get; }

    public ShareLedger[] Ledgers { get; }

    private Randomness Random => Cluster.Random;

    /// <summary>Runs producers and consumers while rounds of faults are injected and healed, and then drains the topic.</summary>
    public void Run()
    {
        Cluster.Bootstrap();
        Cluster.CreateTopic();
        Configure();
        Initialize();
        Array.ForEach([.. _producers, .. _others], client => client.Start());
        for (var round = 0; round < Rounds; round++)
        {
            Cluster.FaultedTopic = Random.Chance(0.6) ? WholeClusterWorld.Topic : SharePartitionKey.StateTopic;
            Cluster.RunRound(faults => faults.InjectFaults(), AwaitProgress);
        }

        (Cluster.IsWriting, Cluster.FaultedTopic) = (false, WholeClusterWorld.Topic);
        Cluster.RunUntil(() => Array.TrueForAll(_producers, producer => producer.IsDone) && Cluster.AreInSync(), "the producers finish");
        for (var partition = 0; partition < Ledgers.Length; partition++)
        {
            // An abandoned lock delays the records after it, so each step gets its own time limit.
            for (var position = -1L; position < FindLeader(WholeClusterWorld.Topic, partition)?.View.LogEndOffset || position < 0;)
            {
                var before = position;
                Cluster.RunUntil(
                    () => (position = GetFinishedEnd(partition)) > before, $"the records of partition {partition} are finished");
            }

            var letters = _hasDeadLetters ? ReadLog(DeadLetterTopic, 0).SelectMany(batch => batch.Values).ToHashSet() : null;
            Ledgers[partition].VerifyOutcomes(ReadLog(WholeClusterWorld.Topic, partition), _isReadCommitted, letters);
        }

        if (Cluster.GetReplicas(0, SharePartitionKey.StateTopic).Concat(Cluster.GetReplicas(1, SharePartitionKey.StateTopic))
            .Any(replica => replica.View.FirstSegmentOffset > 0))
        {
            Cluster.Faults.Add(Trimmed);
        }
    }

    private void AwaitProgress()
    {
        var before = Array.ConvertAll(Ledgers, ledger => ledger.ConfirmedCount);
        Cluster.RunUntil(
            () => Ledgers.Zip(before).All(pair => pair.First.ConfirmedCount > pair.Second), "the healed cluster confirms acknowledgements");
    }

    private void Configure()
    {
        var settings = new Dictionary<string, string>
        {
            ["share.isolation.level"] = _isReadCommitted && _bug != ShareBug.IsolationIgnored ? "read_committed" : "read_uncommitted",
            ["share.record.lock.duration.ms"] = _bug == ShareBug.LockEndsEarly ? "1000" : $"{LockMs}",
            ["share.release.backoff.mode"] = Random.Chance(0.5) ? "off" : "exponential",
            ["share.release.backoff.ms"] = "20",
        };
        if (_hasDeadLetters)
        {
            (settings["errors.deadletterqueue.topic.name"], settings["errors.deadletterqueue.copy.record.enable"]) =
                (DeadLetterTopic, "true");
            var topic = new CreateTopicsRequest.CreatableTopic { Name = DeadLetterTopic, NumPartitions = 1, ReplicationFactor = 3 };
            topic.Configs.Add(new() { Name = "errors.deadletterqueue.group.enable", Value = "true" });
            Cluster.SendAndWait<CreateTopicsResponse>(
                new CreateTopicsRequest { TimeoutMs = 10_000, Topics = [topic] }, reply => reply.Topics[0].ErrorCode);
            Cluster.SendAndWait<UpdateFeaturesResponse>(
                new UpdateFeaturesRequest
                {
                    TimeoutMs = 10_000,
                    FeatureUpdates = [new() { Feature = SupportedFeatures.ShareVersion, MaxVersionLevel = 2, UpgradeType = 1 }],
                },
                reply => reply.ErrorCode);
        }

        var resource =
            new IncrementalAlterConfigsRequest.AlterConfigsResource { ResourceType = (sbyte)ConfigKind.Group, ResourceName = Group };
        resource.Configs.AddRange(
            settings.Select(entry => new IncrementalAlterConfigsRequest.AlterableConfig { Name = entry.Key, Value = entry.Value }));
        Cluster.SendAndWait<IncrementalAlterConfigsResponse>(
            new IncrementalAlterConfigsRequest { Resources = [resource] }, reply => reply.Responses[0].ErrorCode);
    }

    private void Initialize()
    {
        var results = new List<ErrorCode>();
        for (var partition = 0; partition < Ledgers.Length; partition++)
        {
            Cluster.Hosts[partition].Node!.ShareState.Send(
                ShareStateRequest.Initialize(new(Group, Cluster.TopicId, partition), stateEpoch: 1, startOffset: 0),
                result => results.Add(result.Error));
        }

        Cluster.RunUntil(() => results.Count == Ledgers.Length && Cluster.AreInSync(), "the share partitions are initialized");
        Invariant.ExpectedErrors.Require(
            results.TrueForAll(error => error == ErrorCode.None), $"initialization: {string.Join(' ', results)}");
    }

    private Replica? FindLeader(string topic, int partition) =>
        Cluster.GetReplicas(partition, topic).Where(replica => replica.CheckLeader(-1) == ErrorCode.None)
            .MaxBy(replica => replica.State.LeaderEpoch);

    /// <summary>
    /// Returns the offset below which the stored state has only finished records, or -1 while its coordinator is not ready.
    /// </summary>
    private long GetFinishedEnd(int partition)
    {
        var key = new SharePartitionKey(Group, Cluster.TopicId, partition);
        var coordinator = FindLeader(SharePartitionKey.StateTopic, CoordinatorPartition.GetPartition(key.ToString(), 2))?.StateMachine;
        if (coordinator
            is not PartitionStateMachine<ShareCoordinator, ShareStateRecord> { Host: { State: StateMachineStatus.Active } host })
        {
            return -1;
        }

        var state = host.StateMachine.Find(key);
        Invariant.EveryRecordFinished.Require(state is not null, $"the state of partition {partition} is lost");
        return state!.Ranges.Aggregate(state.StartOffset, (end, range) =>
            range.FirstOffset == end && range.State is DeliveryState.Acknowledged or DeliveryState.Archived ? range.LastOffset + 1 : end);
    }

    private List<LoggedBatch> ReadLog(string topic, int partition)
    {
        Cluster.RunUntil(() => FindLeader(topic, partition) is not null, $"{topic} has a leader");
        var view = FindLeader(topic, partition)!.View;
        return CommittedLogModel.Read(view, 0, view.LogEndOffset).ConvertAll(batch => LoggedBatch.Read(batch, topic)[0]);
    }
}
