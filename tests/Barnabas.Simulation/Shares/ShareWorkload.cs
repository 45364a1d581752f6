using Barnabas.Base;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.ShareState;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Features;

namespace Barnabas.Simulation.Shares;

/// <summary>A share group that consumes the main topic of one cluster. Owned by the simulator's thread.</summary>
internal sealed class ShareWorkload
{
    public const string Group = "workers",
        Redelivery = "share redelivery",
        Trimmed = "share state trimmed";
    public const int LockMs = 2_000,
        DeliveryLimit = 10;

    /// <summary>The broker settings that share groups need.</summary>
    public static readonly IReadOnlyDictionary<string, string> Settings = new Dictionary<string, string>
    {
        ["group.share.min.record.lock.duration.ms"] = "1000",
        ["group.share.record.lock.duration.ms"] = $"{LockMs}",
        ["group.share.delivery.count.limit"] = $"{DeliveryLimit}",
        ["group.share.partition.max.record.locks"] = "100",
        ["share.coordinator.state.topic.num.partitions"] = $"{StatePartitions}",
        ["share.coordinator.state.topic.replication.factor"] = "3",
        ["share.coordinator.snapshot.update.records.per.snapshot"] = "20",
        ["share.coordinator.cold.partition.snapshot.interval.ms"] = "1000",
        ["share.coordinator.state.topic.prune.interval.ms"] = "700",
        ["share.coordinator.write.timeout.ms"] = "500",
    };

    private const string DeadLetterTopic = "dlq.t";
    private const int StatePartitions = 2;

    private readonly FeatureSite _site;
    private readonly ShareWorkload? _origin;
    private readonly bool _isReadCommitted,
        _hasDeadLetters;
    private readonly ShareMember[] _members;
    private readonly Dictionary<int, long> _promotedStarts = [];

    /// <param name="site">The cluster.</param>
    /// <param name="origin">The group in the cluster that this one mirrors, which also has the group's configuration, or null.</param>
    public ShareWorkload(FeatureSite site, ShareWorkload? origin)
    {
        (_site, _origin) = (site, origin);
        _isReadCommitted = origin?._isReadCommitted ?? Cluster.Random.Chance(0.5);
        _hasDeadLetters = !site.Plan.Has(Feature.Mirror) && Cluster.Random.Chance(0.7);
        Ledgers =
        [
            .. site
                .Logs.GetAll(WholeClusterWorld.Topic)
                .Select((log, partition) => new ShareLedger(Cluster, partition, log, origin?.Ledgers[partition])),
        ];
        _members =
        [
            .. Enumerable.Range(0, 3 * Ledgers.Length).Select(i => new ShareMember(this, i, i % Ledgers.Length, Cluster.Random.Split())),
        ];
    }

    public WholeClusterWorld Cluster => _site.Cluster;

    public ShareLedger[] Ledgers { get; }

    /// <summary>Whether the members fetch records.</summary>
    public bool IsConsuming { get; private set; }

    /// <summary>Whether every member has ended its session.</summary>
    public bool IsIdle => Array.TrueForAll(_members, member => member.IsDone);

    /// <summary>The largest size that a member requests.</summary>
    public int MaxFetchBytes => 30 * _site.Plan.MaxValueBytes;

    /// <summary>Creates the group, unless a mirror has copied it, and starts its members.</summary>
    public void Start()
    {
        if (_origin is null)
        {
            Configure(_site.Plan.ShareBug);
        }

        Join();
        IsConsuming = true;
        Array.ForEach(_members, member => member.Start());
    }

    /// <summary>Lets the members end their sessions. <see cref="Drain"/> resumes them.</summary>
    public void Pause() => IsConsuming = false;

    /// <summary>
    /// Records the start offsets at which a promotion must continue the group, as soon as their coordinators are ready. An expired lock or
    /// a delayed acknowledgement can advance them in the source afterwards.
    /// </summary>
    public void OnPromoting()
    {
        for (var partition = 0; partition < Ledgers.Length; partition++)
        {
            if (FindState(partition) is { } state)
            {
                _promotedStarts.TryAdd(partition, state.StartOffset);
            }
        }

        if (_promotedStarts.Count < Ledgers.Length)
        {
            Cluster.Events.After(1_000, OnPromoting);
        }
    }

    /// <summary>Waits until an acknowledgement is confirmed in each partition, unless the clients are stopping.</summary>
    public void AwaitProgress()
    {
        var before = Array.ConvertAll(Ledgers, ledger => ledger.ConfirmedCount);
        Cluster.RunUntil(
            () => !IsConsuming || !Cluster.IsWriting || Ledgers.Zip(before).All(pair => pair.First.ConfirmedCount > pair.Second),
            "the healed cluster confirms acknowledgements"
        );
    }

    /// <summary>Lets the group finish all records, and verifies why each was finished. The producers must have stopped.</summary>
    /// <param name="isForced">Whether a forced promotion may have lost the group's latest progress.</param>
    public void Drain(bool isForced)
    {
        IsConsuming = true;
        for (var partition = 0; partition < Ledgers.Length; partition++)
        {
            // An abandoned lock delays the records after it, so each step gets its own time limit.
            for (var position = -1L; position < _site.Logs.Get(WholeClusterWorld.Topic, partition).End; )
            {
                var before = position;
                Cluster.RunUntil(
                    () => (position = GetFinishedEnd(partition)) > before,
                    $"the records of partition {partition} are finished"
                );
            }

            var letters = _hasDeadLetters ? _site.Logs.Get(DeadLetterTopic, 0).Records.Select(each => each.Record.Value).ToHashSet() : null;
            Ledgers[partition].VerifyOutcomes(_isReadCommitted, letters);
            if (_origin is not null && !isForced)
            {
                ShareState? state = null;
                Cluster.RunUntil(() => (state = _origin.FindState(partition)) is not null, "the source's share coordinator is ready");

                // The state at the promotion can include a write that was never committed.
                Ledgers[partition].VerifyContinuedAt(Math.Min(state!.StartOffset, _origin._promotedStarts[partition]));
            }
        }

        if (Enumerable.Range(0, StatePartitions).Any(partition => _site.Logs.Get(SharePartitionKey.StateTopic, partition).DeletedEnd > 0))
        {
            Cluster.Faults.Add(Trimmed);
        }
    }

    private void Configure(ShareBug bug)
    {
        var settings = new Dictionary<string, string>
        {
            ["share.auto.offset.reset"] = "earliest",
            ["share.isolation.level"] = _isReadCommitted && bug != ShareBug.IsolationIgnored ? "read_committed" : "read_uncommitted",
            ["share.record.lock.duration.ms"] = bug == ShareBug.LockEndsEarly ? "1000" : $"{LockMs}",
            ["share.release.backoff.mode"] = Cluster.Random.Chance(0.5) ? "off" : "exponential",
            ["share.release.backoff.ms"] = "20",
        };
        if (_hasDeadLetters)
        {
            settings["errors.deadletterqueue.topic.name"] = DeadLetterTopic;
            settings["errors.deadletterqueue.copy.record.enable"] = "true";
            Cluster.CreateTopic(DeadLetterTopic, 1, ("errors.deadletterqueue.group.enable", "true"));
            Cluster.SendAndWait<UpdateFeaturesResponse>(
                new UpdateFeaturesRequest
                {
                    TimeoutMs = 10_000,
                    FeatureUpdates =
                    [
                        new()
                        {
                            Feature = SupportedFeatures.ShareVersion,
                            MaxVersionLevel = 2,
                            UpgradeType = 1,
                        },
                    ],
                },
                reply => reply.ErrorCode
            );
        }

        var resource = new IncrementalAlterConfigsRequest.AlterConfigsResource
        {
            ResourceType = (sbyte)ConfigKind.Group,
            ResourceName = Group,
        };
        resource.Configs.AddRange(
            settings.Select(entry => new IncrementalAlterConfigsRequest.AlterableConfig { Name = entry.Key, Value = entry.Value })
        );
        Cluster.SendAndWait<IncrementalAlterConfigsResponse>(new IncrementalAlterConfigsRequest { Resources = [resource] }, reply =>
            reply.Responses[0].ErrorCode
        );
    }

    // The first subscription initializes the share partitions. The members then choose their partitions themselves.
    private void Join()
    {
        var (epoch, isAssigned) = (0, false);
        for (var attempt = 0; !isAssigned; attempt++)
        {
            Invariant.Progress.Require(attempt < 200, $"the share group gets no assignment");
            var request = new ShareGroupHeartbeatRequest
            {
                GroupId = Group,
                MemberId = "first",
                MemberEpoch = epoch,
                SubscribedTopicNames = [WholeClusterWorld.Topic],
            };
            Cluster.SendAndWait<FindCoordinatorResponse>(new FindCoordinatorRequest { CoordinatorKeys = [Group] }, _ => ErrorCode.None);
            Cluster.SendAndWait<ShareGroupHeartbeatResponse>(
                request,
                reply =>
                {
                    epoch = reply.ErrorCode == ErrorCode.None ? reply.MemberEpoch : 0;
                    isAssigned = reply.Assignment?.TopicPartitions.Sum(topic => topic.Partitions.Count) == Ledgers.Length;
                    return ErrorCode.None;
                },
                Math.Max(1, Cluster.Checker.GroupCoordinator)
            );
            Cluster.RunFor(100);
        }

        Cluster.RunUntil(Cluster.AreInSync, "the share group's topics are replicated");
    }

    private Replica? FindLeader(string topic, int partition) =>
        Cluster
            .GetReplicas(partition, topic)
            .Where(replica => replica.CheckLeader(-1) == ErrorCode.None)
            .MaxBy(replica => replica.State.LeaderEpoch);

    /// <summary>Returns the stored state of a partition, or null while its coordinator is not ready.</summary>
    private ShareState? FindState(int partition)
    {
        var key = new SharePartitionKey(Group, _site.GetTopicId(WholeClusterWorld.Topic), partition);
        var leader = FindLeader(SharePartitionKey.StateTopic, CoordinatorPartition.GetPartition(key.ToString(), StatePartitions));
        if (
            leader?.Extensions.Find<PartitionStateMachine<ShareCoordinator, ShareStateRecord>>()
            is not { Host: { State: StateMachineStatus.Active } host }
        )
        {
            return null;
        }

        var state = host.StateMachine.Find(key);
        Invariant.EveryRecordFinished.Require(state is not null, $"the state of partition {partition} is lost");
        return state;
    }

    /// <summary>Returns the offset below which all records are finished or deleted, or -1 while the coordinator is not ready.</summary>
    private long GetFinishedEnd(int partition)
    {
        if (FindState(partition) is not { } state)
        {
            return -1;
        }

        var start = Math.Max(state.StartOffset, _site.Logs.Get(WholeClusterWorld.Topic, partition).DeletedEnd);
        return state.Ranges.Aggregate(start, (end, range) =>
            range.FirstOffset <= end && range.State is DeliveryState.Acknowledged or DeliveryState.Archived
                ? Math.Max(end, range.LastOffset + 1)
                : end
        );
    }
}
