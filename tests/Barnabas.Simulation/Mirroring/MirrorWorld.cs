using Barnabas.Base.Seams;
using Barnabas.Protocol.Mirroring;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Replicas;

namespace Barnabas.Simulation.Mirroring;

/// <summary>
/// Simulates a mirror from the cluster east to the cluster west, its promotion, and sometimes a failback, with faults in both clusters and
/// between them. The seed alone determines the run. Owned by the single thread that runs it.
/// </summary>
internal sealed class MirrorWorld
{
    public const string LinkCut = "link between the clusters cut", FailedBack = "failback";

    private static readonly Dictionary<string, string> Settings = new() { ["default.replication.factor"] = "3" };

    private readonly WholeClusterWorld _west;
    private readonly MirrorBug _bug;
    private readonly bool _isForced, _failsBack;
    private readonly MirrorOperator _eastOperator, _westOperator;
    private readonly ClusterClient[] _eastClients, _westClients;

    /// <summary>Creates clusters that have not started yet.</summary>
    public MirrorWorld(ulong seed, MirrorBug bug = MirrorBug.None)
    {
        _bug = bug;
        (_isForced, _failsBack) = (seed % 2 == 1, seed % 4 != 2);
        East = new WholeClusterWorld(seed, cutsPowerOfAll: false, seed % 5 == 3 ? ClusterKind.DedicatedControllers : ClusterKind.Combined)
        {
            WrapBrokerHandler = handler => MirrorBugs.WrapSource(bug, handler),
        };
        _west = new WholeClusterWorld(
            ~seed, cutsPowerOfAll: false, seed % 5 == 4 ? ClusterKind.DedicatedControllers : ClusterKind.Combined, settings: Settings,
            neighbor: East)
        {
            WrapBrokerHandler = handler => MirrorBugs.WrapTarget(bug, handler),
        };
        (_eastOperator, _westOperator) = (new MirrorOperator(East), new MirrorOperator(_west));
        _eastClients = [.. CreateProducers(East), new MirrorCommitter(East)];
        _westClients = CreateProducers(_west);
        East.Checker.ReplicaChanged += MirrorChecker.VerifyReplica;
        _west.Checker.ReplicaChanged += MirrorChecker.VerifyReplica;
    }

    /// <summary>The source, which also has the trace and the fault counts of both clusters.</summary>
    public WholeClusterWorld East { get; }

    private static IEnumerable<int> Partitions => Enumerable.Range(0, WholeClusterWorld.Partitions);

    private Randomness Random => East.Random;

    public void Run()
    {
        StartMirror();
        RunRound();
        AwaitProgress(_west, "the healed mirror copies records");

        East.Events.After(Random.Next(5_000_000), Promote);
        RunRound();
        _west.RunUntil(() => HasState(_west, MirrorState.Promoted), "the promotion completes");
        var settings = _west.Hosts[0].Node!.Image.Configs.FindMirrorTopic(WholeClusterWorld.Topic)!;
        StopClients(East, _eastClients);
        MirrorChecker.VerifyOffsets(East, _west, settings);

        // Each writer verifies that its acknowledged batches are stored. Its producer ID is often one of east's.
        Array.ForEach(_westClients, client => client.Start());
        _west.RunRound(faults => faults.InjectFaults(), () => AwaitProgress(_west, "the promoted topic accepts records"));
        StopClients(_west, _westClients);
        Partitions.ToList().ForEach(partition => MirrorChecker.VerifyPromotion(East, _west, settings, partition));
        if (_failsBack)
        {
            FailBack(settings);
        }
    }

    private static ClusterClient[] CreateProducers(WholeClusterWorld world) =>
    [
        .. Partitions.Select(partition => new ClusterWriter(world, partition, world.Connections, world.Random.Split())),
        new ClusterTransactionalProducer(world, $"{world.Prefix}id", world.Connections, world.Random.Split()),
    ];

    private static (string, string?)[] GetKeys(WholeClusterWorld source) =>
    [
        (MirrorKeys.BootstrapServers, string.Join(',', Enumerable.Range(1, source.Size).Select(id => $"{source.GetHostName(id)}:9092"))),
        (MirrorKeys.Topics, WholeClusterWorld.Topic),
        (MirrorKeys.SyncIntervalMs, $"{300 + source.Random.Next(3_000)}"),
        (MirrorKeys.Connections, $"{1 + source.Random.Next(2)}"),
        (MirrorKeys.MaxBytesPerSecond, source.Random.Chance(0.3) ? "20000" : null),
    ];

    private static bool HasState(WholeClusterWorld world, MirrorState state) => world.AreInSync() && Partitions.All(partition =>
        world.GetReplicas(partition).Count(replica => replica.State.Config.Mirror?.State == state) == world.Size);

    private static void AwaitProgress(WholeClusterWorld world, string description)
    {
        var before = Array.ConvertAll(world.Checker.Histories, history => history.End);
        world.RunUntil(() => world.Checker.Histories.Zip(before).All(pair => pair.First.End > pair.Second), description);
    }

    private static void StopClients(WholeClusterWorld world, ClusterClient[] clients)
    {
        world.IsWriting = false;
        world.RunUntil(() => clients.All(client => client.IsDone) && world.AreInSync() && world.AreEqual(), "the clients finish");
    }

    private void StartMirror()
    {
        East.Bootstrap();
        _west.Bootstrap();
        East.CreateTopic();
        Array.ForEach([.. _eastClients, _eastOperator, _westOperator], client => client.Start());
        East.RunUnderLoad(Random.Next(500));
        _westOperator.SetMirror([.. GetKeys(East), (MirrorKeys.Groups, _bug == MirrorBug.OffsetsNotCopied ? "" : null)]);
        _west.AwaitTopic();
        Array.ForEach([East, _west], world => new ClusterReassigner(world, world.Connections, Random.Split()).Start());
    }

    // The faults of one cluster persist while the other cluster has its own.
    private void RunRound()
    {
        var (outer, inner) = Random.Chance(0.5) ? (East, _west) : (_west, East);
        outer.RunRound(
            outerFaults =>
            {
                outerFaults.InjectFaults();
                inner.RunRound(
                    innerFaults =>
                    {
                        East.Events.After(Random.Next(2_000_000), CutLinks);
                        innerFaults.InjectFaults();
                    },
                    () => { });
            },
            () => { });
    }

    private void CutLinks()
    {
        var share = Random.Chance(0.4) ? 1 : 0.3;
        var links = East.Hosts.SelectMany(east => _west.Hosts.SelectMany(west => new[] { (From: east, To: west), (From: west, To: east) }))
            .Where(_ => Random.Chance(share)).ToList();
        East.Faults.Add(LinkCut);
        East.Log($"{links.Count} links between the clusters are cut");
        links.ForEach(link => East.Network.Block(link.From.Address, link.To.Address));
        East.Events.After(Random.Next(5_000_000), () => links.ForEach(link => East.Network.Heal(link.From.Address, link.To.Address)));
    }

    private void Promote()
    {
        if (!_isForced && _bug != MirrorBug.PromotionDoesNotWait)
        {
            East.IsWriting = false;
            _westOperator.Await(() => _eastClients.All(client => client.IsDone));
            _westOperator.AwaitIdleSource();
        }

        _westOperator.SetState(MirrorState.Promoting, (MirrorTopicSettings.ForcedKey, _isForced ? "true" : null));
    }

    private void FailBack(MirrorTopicSettings promoted)
    {
        East.Faults.Add(FailedBack);
        var source = MirrorTopicSettings.FormatSource(_west.Hosts[0].Node!.ClusterId, _west.TopicId);
        _eastOperator.SetMirror([.. GetKeys(_west), (MirrorKeys.Paused, "true")]);
        _eastOperator.SetState(
            MirrorState.Paused, (MirrorTopicSettings.NameKey, MirrorOperator.Mirror), (MirrorTopicSettings.SourceKey, source));
        _eastOperator.AwaitLeaders(report => report.IsSettled);
        East.RunUntil(() => _eastOperator.IsDone, "the old source is read-only");

        var ends = _bug == MirrorBug.TailKept ? [.. East.Checker.Histories.Select(history => history.End)] : promoted.Ends;
        (East.Checker.IsTopicTruncated, _west.IsWriting) = (true, true);
        East.Events.After(Random.Next(4_000_000), () =>
        {
            _eastOperator.SetState(MirrorState.Truncating, (MirrorTopicSettings.EndsKey, string.Join(',', ends)));
            _eastOperator.SetMirror((MirrorKeys.Paused, null));
        });
        RunRound();
        StopClients(_west, _westClients);
        East.RunUntil(
            () => HasState(East, MirrorState.Mirroring) && East.AreEqual() && _west.AreEqual() && Partitions.All(partition =>
                East.GetReplicas(partition).First().View.LogEndOffset == _west.Checker.Histories[partition].End),
            "the old source mirrors the promoted topic");
        foreach (var partition in Partitions)
        {
            var (original, history) = (_west.GetReplicas(partition).First(), new CommittedLogModel());
            foreach (var replica in East.GetReplicas(partition))
            {
                MirrorChecker.VerifyIdentical(original, replica, replica.View.LogEndOffset);
                history.Verify(CommittedLogModel.Read(replica.View, 0, replica.View.LogEndOffset), "a replica after the failback");
            }
        }
    }
}
