using Barnabas.Base.Seams;
using Barnabas.Cluster.Mirroring;
using Barnabas.Cluster.Partitions;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Features.Logs;
using Barnabas.Simulation.Mirroring;

namespace Barnabas.Simulation.Features;

/// <summary>
/// Mirrors the cluster east to the cluster west, promotes it at a random moment, and fails back if the plan says so. Owned by the
/// simulator's thread.
/// </summary>
internal sealed class FeatureMirror(FeatureSite east, FeatureSite west)
{
    public const string Planned = "planned promotion",
        Forced = "forced promotion",
        Detached = "detached topic",
        Overtaken = "mirror overtaken by a deletion",
        Truncated = "failback by truncation",
        CopiedAgain = "failback by a new copy";

    private readonly HashSet<string> _failedTopics = [];
    private readonly HashSet<Replica> _knownReplicas = [];
    private bool _isForced = east.Plan.IsForced;

    private FeaturePlan Plan => east.Plan;

    private Randomness Random => east.Cluster.Random;

    public void Run()
    {
        west.Cluster.Checker.ReplicaChanged += VerifyReplica;
        var committer = new MirrorCommitter(east.Cluster, ChooseOffset);
        committer.Start();
        var operators = Plan.Topics.ToDictionary(topic => topic, topic => StartOperator(west, topic));
        operators[WholeClusterWorld.Topic].SetMirror(GetKeys(east));
        west.StartReaders();
        RunRound(healsWestFirst: Random.Chance(0.5));

        // The share group stops first, and so leaves a backlog.
        east.Cluster.Events.After(Random.Next(3_000_000), () =>
        {
            east.Shares?.Pause();
            east.Cluster.Events.After(Random.Next(2_000_000), () => Promote(operators, committer));
        });
        RunRound(healsWestFirst: Random.Chance(0.5));
        west.Cluster.RunUntil(() => HasState(west, MirrorState.Promoted), "the promotion completes");
        east.StopWriters();
        east.Cluster.RunUntil(() => committer.IsDone, "the last commit succeeds");
        east.Cluster.Faults.Add(_isForced ? Forced : Planned);
        MirrorChecker.VerifyOffsets(east.Cluster, west.Cluster, FindSettings(west, WholeClusterWorld.Topic)!);

        var promoted = Plan.Topics.ToDictionary(topic => topic, topic => FindSettings(west, topic)!);
        if (!Plan.Has(Feature.Failback) && !Plan.Has(Feature.ScheduleTopic))
        {
            Detach(operators[WholeClusterWorld.Topic]);
        }

        west.StartWriters();
        west.RunRound();
        west.StopWriters();
        Array.ForEach(Plan.Topics, topic => MirrorChecker.VerifyPromotion(west, topic, promoted[topic]));
        west.Drain(_isForced);
        east.Drain(isForced: false);
        if (Plan.Has(Feature.Failback))
        {
            FailBack();
        }
    }

    private static MirrorOperator StartOperator(FeatureSite site, string topic)
    {
        var started = new MirrorOperator(site.Cluster, topic);
        started.Start();
        return started;
    }

    private static MirrorTopicSettings? FindSettings(FeatureSite site, string topic) =>
        site.Cluster.Hosts[0].Node?.Image.Configs.FindMirrorTopic(topic);

    private static IEnumerable<Replica> GetReplicas(FeatureSite site, string topic) =>
        Enumerable.Range(0, WholeClusterWorld.Partitions).SelectMany(partition => site.Cluster.GetReplicas(partition, topic));

    private static bool HasState(FeatureSite site, MirrorState state) =>
        site.Plan.Topics.All(topic => HasState(site, topic, state)) && site.Cluster.AreInSync();

    private static bool HasState(FeatureSite site, string topic, MirrorState state) =>
        FindSettings(site, topic)?.State == state
        && GetReplicas(site, topic).Count(replica => replica.State.Config.Mirror?.State == state)
            == site.Cluster.Size * WholeClusterWorld.Partitions;

    private (string, string?)[] GetKeys(FeatureSite source) =>
        [
            (
                MirrorKeys.BootstrapServers,
                string.Join(
                    ',',
                    source.Cluster.Hosts.Take(source.Cluster.Size).Select(host => $"{source.Cluster.GetHostName(host.Id)}:9092")
                )
            ),
            (MirrorKeys.Topics, string.Join(',', Plan.Topics)),
            (MirrorKeys.Groups, Plan.MirrorBug == MirrorBug.OffsetsNotCopied ? "" : null),
            (MirrorKeys.SyncIntervalMs, $"{300 + Random.Next(3_000)}"),
            (MirrorKeys.Connections, $"{1 + Random.Next(2)}"),
            (MirrorKeys.MaxBytesPerSecond, Random.Chance(0.3) ? $"{300 * Plan.MaxValueBytes}" : null),
        ];

    // The group is often rewound.
    private long ChooseOffset(int partition) =>
        east.Logs.Get(WholeClusterWorld.Topic, partition).End is var end && Random.Chance(0.5) ? end : Random.Next((int)end + 1);

    // The faults of one cluster persist while the other cluster has its own.
    private void RunRound(bool healsWestFirst)
    {
        var (outer, inner) = healsWestFirst ? (east, west) : (west, east);
        east.Cluster.Events.After(Random.Next(3_000_000), () => MirrorLinks.Cut(east.Cluster, west.Cluster));
        outer.RunRound(() => inner.RunRound());
    }

    // A topic may fail only if the source has deleted records before they were mirrored.
    private void VerifyReplica(ClusterHost host, Replica replica)
    {
        var topic = replica.Partition.Topic;
        if (_knownReplicas.Add(replica))
        {
            // A replica is visible before its first turn applies the topic's state to its log.
            return;
        }

        if (east.Shares is not null && Plan.MirrorBug != MirrorBug.OffsetsNotCopied)
        {
            MirrorChecker.VerifyGroupConfigured(host);
        }

        if (replica.State.Config.Mirror is not { State: MirrorState.Failed, Reason: var reason })
        {
            MirrorChecker.VerifyReplica(host, replica);
        }
        else if (_failedTopics.Add(topic))
        {
            Invariant.MirrorIdentical.Require(
                west.Logs.GetAll(topic).Any(ledger => ledger.Origin!.DeletedEnd > ledger.End),
                $"topic {topic} has failed: {reason}"
            );
            west.Cluster.Faults.Add(Overtaken);
        }
    }

    // Like the command, a planned promotion finishes the schedule topic before it stops the target.
    private void Promote(Dictionary<string, MirrorOperator> operators, MirrorCommitter committer)
    {
        var waits = !_isForced && Plan.MirrorBug != MirrorBug.PromotionDoesNotWait;
        east.Cluster.IsWriting = !waits;
        foreach (var (topic, each) in operators)
        {
            if (waits)
            {
                each.Await(() => east.IsIdle && committer.IsDone && east.Shares?.IsIdle != false);
                each.Await(() => topic == Plan.Topics[0] || FindSettings(west, Plan.Topics[0])?.State == MirrorState.Promoted);
                each.AwaitIdleSource();
            }

            each.Then(() =>
            {
                _isForced |= _failedTopics.Count > 0;
                if (topic == WholeClusterWorld.Topic)
                {
                    east.Shares?.OnPromoting();
                }

                each.SetState(MirrorState.Promoting, (MirrorTopicSettings.ForcedKey, _isForced ? "true" : null));
            });
        }
    }

    // The next round's crashes and moves then rebuild the producer state without the mirror keys.
    private void Detach(MirrorOperator main)
    {
        main.SetMirror([.. GetKeys(east).Select(key => (key.Item1, (string?)null)), (MirrorKeys.ClusterId, null)]);
        main.Detach();
        west.Cluster.RunUntil(() => main.IsDone && FindSettings(west, WholeClusterWorld.Topic) is null, "the topic is detached");
        west.Cluster.Faults.Add(Detached);
    }

    private void FailBack()
    {
        var operators = Plan.Topics.ToDictionary(topic => topic, topic => StartOperator(east, topic));
        var main = operators[WholeClusterWorld.Topic];
        main.SetMirror([.. GetKeys(west), (MirrorKeys.Paused, "true")]);
        east.Shares?.Pause();
        east.Cluster.RunUntil(() => main.IsDone && east.Shares?.IsIdle != false, "the old source has a paused mirror");
        var copied = new HashSet<string>();
        foreach (var (topic, each) in operators)
        {
            var source = MirrorTopicSettings.FormatSource(west.Cluster.Hosts[0].Node!.ClusterId, west.GetTopicId(topic));
            each.SetState(
                MirrorState.Paused,
                (MirrorTopicSettings.NameKey, MirrorOperator.Mirror),
                (MirrorTopicSettings.SourceKey, source)
            );
            each.AwaitLeaders(report =>
            {
                copied.UnionWith(report.IsSettled && NeedsCopy(report) ? [topic] : []);
                return report is { IsSettled: true, State: (sbyte)MirrorState.Paused };
            });
        }

        east.Cluster.RunUntil(() => operators.Values.All(each => each.IsDone), "the old source is read-only");
        east.Cluster.Checker.IsTopicTruncated = true;
        west.Cluster.IsWriting = true;
        east.Cluster.Events.After(Random.Next(4_000_000), () =>
        {
            foreach (var (topic, each) in operators)
            {
                east.Cluster.Faults.Add(copied.Contains(topic) ? CopiedAgain : Truncated);
                if (copied.Contains(topic))
                {
                    each.DeleteTopic(east.GetTopicId(topic));
                }
                else
                {
                    var ends = west
                        .Logs.GetAll(topic)
                        .Select(ledger => Plan.MirrorBug == MirrorBug.TailKept ? ledger.Origin!.End : ledger.MirroredEnd);
                    each.SetState(MirrorState.Truncating, (MirrorTopicSettings.EndsKey, string.Join(',', ends)));
                }
            }

            main.Await(() => operators.Values.All(each => each == main || each.IsDone));
            main.SetMirror((MirrorKeys.Paused, null));
        });

        // The old source cannot recreate a deleted topic while the other cluster is down.
        RunRound(healsWestFirst: true);
        west.StopWriters();
        Array.ForEach([.. Plan.Topics.Reverse()], topic => AwaitFailback(topic, operators[topic]));
        VerifyFailback();
    }

    private bool NeedsCopy(DescribeStatisticsResponse.Mirrored report) =>
        west.Logs.Get(report.Topic, report.Partition) is var promoted
        && Math.Max(Math.Max(report.LogStartOffset, report.CleanedOffset), promoted.DeletedEnd) > promoted.MirroredEnd;

    // If a deletion or the compaction of a new leader has made the topic fail, the operator copies it again.
    private void AwaitFailback(string topic, MirrorOperator each)
    {
        bool IsComplete() =>
            each.IsDone
            && HasState(east, topic, MirrorState.Mirroring)
            && GetReplicas(east, topic).All(replica => replica.View.HighWatermark == west.Logs.Get(topic, replica.Partition.Partition).End);

        bool HasEnded() => IsComplete() || HasState(east, topic, MirrorState.Failed);

        east.Cluster.RunUntil(HasEnded, $"the old source mirrors {topic}");
        while (FindSettings(east, topic) is { State: MirrorState.Failed, Reason: var reason })
        {
            var isOvertaken = GetReplicas(east, topic)
                .Any(replica =>
                    west.Logs.Get(topic, replica.Partition.Partition) is var promoted
                    && (
                        promoted.DeletedEnd > replica.View.LogEndOffset
                        || Math.Max(replica.View.LogStartOffset, replica.Mirror!.CleanedOffset) > promoted.MirroredEnd
                    )
                );
            Invariant.MirrorIdentical.Require(isOvertaken, $"topic {topic} has failed after the failback: {reason}");
            east.Cluster.Faults.Add(Overtaken);
            var failedId = GetReplicas(east, topic).First().TopicId;
            each.DeleteTopic(failedId);
            east.Cluster.RunUntil(
                () => HasEnded() && GetReplicas(east, topic).All(replica => replica.TopicId != failedId),
                $"the old source copies {topic} again"
            );
        }
    }

    private void VerifyFailback()
    {
        var logs = new ClusterLedger(east.Cluster, Plan, west.Logs);
        foreach (var (before, after) in east.Logs.Workload.Zip(logs.Workload))
        {
            after.RequestedStart = before.DeletedEnd;
            before.Used |= Feature.Failback;
            after.Origin!.Used |= Feature.Failback;
        }

        foreach (var host in east.Cluster.Hosts)
        {
            host.Disk.IsInspected = true;
            host.Node!.Replicas.FindAll(replica => Plan.Topics.Contains(replica.Partition.Topic)).ForEach(each => logs.Verify(host, each));
            host.Disk.IsInspected = false;
        }
    }
}
