using System.Net;
using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Network;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Security.Tls;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Log.Repair;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Nodes;
using Barnabas.Simulation.Replicas;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Clusters;

/// <summary>The layout of a simulated cluster.</summary>
internal enum ClusterKind
{
    /// <summary>Three combined nodes with a static quorum.</summary>
    Combined,

    /// <summary>Three brokers and three dedicated controllers, which have the higher IDs.</summary>
    DedicatedControllers,

    /// <summary>Three combined nodes with a dynamic quorum.</summary>
    DynamicQuorum,

    /// <summary>Five combined nodes with a static quorum.</summary>
    FiveNodes,

    /// <summary>Three combined nodes with SASL and TLS. The nodes and half of the clients reauthenticate continually.</summary>
    Authenticated,
}

/// <summary>
/// Simulates a cluster of production nodes with clients and faults. The seed alone determines the run. Owned by the single thread that runs
/// it.
/// </summary>
internal sealed class WholeClusterWorld
{
    public const string Topic = "t",
        AuthenticationInterrupted = "authentication interrupted";
    public const int Partitions = 2;

    /// <summary>The time after which silent brokers are fenced and pending ISR changes are decided.</summary>
    public const long SettledMs = 3_000;

    private const int Rounds = 2;
    private const long SecondUs = 1_000_000,
        BusyMs = 150;
    private readonly ClusterHost[] _hosts;
    private readonly SimLoops _clientLoops;
    private readonly SimTransport _clientWire;
    private readonly PeerConnectionPool _connections;
    private readonly ClusterWriter[] _writers;
    private readonly ClusterTransactionalProducer[] _transactionalProducers;
    private readonly ClusterReassigner _reassigner;
    private readonly ClusterMember[] _members;
    private readonly CommittedOffsets _offsets = new("readers");
    private readonly ClusterFaultInjector _faultInjector;
    private ClusterHost[] _allHosts;
    private SimLoops[] _processes;
    private long _busyUntilUs;

    /// <summary>Creates a cluster that has not started yet.</summary>
    /// <param name="seed">Determines the run.</param>
    /// <param name="cutsPowerOfAll">Whether to inject more concurrent power losses than replication tolerates without flushes.</param>
    /// <param name="kind">The layout.</param>
    /// <param name="maxLagMs"><c>replica.lag.time.max.ms</c>, or null. Leaders check their followers twice in this time.</param>
    /// <param name="bug">The bug to plant.</param>
    /// <param name="settings">Additional broker settings.</param>
    /// <param name="neighbor">Another cluster, with which this one shares its time and network. A step of either runs both.</param>
    /// <param name="shape">The storage and the memory of the hosts.</param>
    public WholeClusterWorld(
        ulong seed,
        bool cutsPowerOfAll,
        ClusterKind kind = ClusterKind.Combined,
        long? maxLagMs = 2000,
        WholeClusterBug bug = WholeClusterBug.None,
        IReadOnlyDictionary<string, string>? settings = null,
        WholeClusterWorld? neighbor = null,
        HostShape? shape = null
    )
    {
        (Clock, Network, Trace, Faults) = neighbor is null
            ? (new(), new(), new(), new())
            : (neighbor.Clock, neighbor.Network, neighbor.Trace, neighbor.Faults);
        Prefix = neighbor is null ? "" : "west-";
        Settings = (settings?.ToArray() ?? []).UnionBy(SimJournal.GetSettings(SimJournal.IsOn(seed)), pair => pair.Key).ToDictionary();
        IsWindows = WindowsRules.AppliesTo(seed);
        Shape = shape ?? new HostShape();
        Store = new SimObjectStore(this, new Randomness(seed ^ 0x5708E));
        (Kind, MaxLagMs, Bug, Size) = (kind, maxLagMs, bug, kind == ClusterKind.FiveNodes ? 5 : 3);
        Random = new Randomness(seed ^ 0x5EED_A110_0000_0001UL);
        Events = neighbor?.Events ?? new SimEvents(Clock);
        IsElrEnabled = Random.Chance(0.5);
        _hosts =
        [
            .. Enumerable.Range(1, kind == ClusterKind.DedicatedControllers ? 2 * Size : Size).Select(id => new ClusterHost(this, id)),
        ];
        _clientWire = new SimTransport(Clock, Events, Random.Split()) { Peers = Network };
        Network.Join($"{Prefix}client", _clientWire);
        _clientLoops = new SimLoops(Clock, Random.Split(), Trace);
        _connections = new PeerConnectionPool(
            _clientWire,
            new Loop("clients", _clientLoops.CreateHost(0), Clock),
            Random.Split(),
            "client"
        );
        var authenticated =
            kind != ClusterKind.Authenticated
                ? _connections
                : new PeerConnectionPool(
                    new TlsTransport(
                        _clientWire,
                        () => ClusterCertificate.Context,
                        new CaUsageTracker(),
                        (host, _, cause, _) =>
                            throw new ViolationException(Invariant.ExpectedErrors, $"the TLS handshake with {host} failed: {cause}")
                    ),
                    _connections.Loop,
                    Random.Split(),
                    "client"
                )
                {
                    Authentication = new PeerAuthentication(
                        CountingSaslMechanism.User,
                        Sasl,
                        new Loop("sasl", _clientLoops.CreateHost(0), Clock),
                        problem => throw new ViolationException(Invariant.ExpectedErrors, problem)
                    ),
                };
        _writers =
        [
            .. Enumerable
                .Range(0, Partitions)
                .Select(partition => new ClusterWriter(this, partition, partition == 0 ? authenticated : _connections, Random.Split())),
        ];
        _transactionalProducers =
        [
            .. Enumerable
                .Range(0, 2)
                .Select(i => new ClusterTransactionalProducer(this, $"id{i}", i == 0 ? authenticated : _connections, Random.Split())),
        ];
        _reassigner = new ClusterReassigner(this, _connections, Random.Split());
        _members =
        [
            .. Enumerable.Range(0, 2).Select(i => new ClusterMember(this, _offsets, i == 0 ? authenticated : _connections, Random.Split())),
        ];
        _faultInjector = new ClusterFaultInjector(
            this,
            _hosts,
            _clientWire.Address,
            cutsPowerOfAll ? StopKind.PowerLoss : StopKind.ProcessCrash
        );

        // Each partition has one writer, which has a batch in flight unless it is done.
        Checker = new WholeClusterChecker(this, partition => !_writers[partition].IsDone);
        _allHosts = [.. neighbor?._hosts ?? [], .. _hosts];
        _processes = [.. _allHosts.Select(host => host.Loops), .. neighbor is null ? [] : new[] { neighbor._clientLoops }, _clientLoops];
        if (neighbor is not null)
        {
            (neighbor._allHosts, neighbor._processes) = (_allHosts, _processes);
        }
    }

    /// <summary>Distinguishes the host names, records and trace lines of a second cluster. Empty for the first.</summary>
    public string Prefix { get; }

    public ClusterKind Kind { get; }

    /// <summary>The number of brokers, which is also the number of controllers.</summary>
    public int Size { get; }

    public long? MaxLagMs { get; }

    public HostShape Shape { get; }

    /// <summary>Whether the disks follow <see cref="WindowsRules"/>.</summary>
    public bool IsWindows { get; }

    /// <summary>The second tier, which the brokers use if their settings enable it.</summary>
    public SimObjectStore Store { get; }

    public WholeClusterBug Bug { get; }

    /// <summary>Whether eligible leader replicas (ELR) are enabled.</summary>
    public bool IsElrEnabled { get; init; }

    /// <summary>The fault that every round of a directed scenario injects, or null to let the seed choose.</summary>
    public Action<ClusterFaultInjector>? DirectedFault { get; init; }

    /// <summary>
    /// The probability that a round injects <see cref="PowerFaults"/>. If it is positive, all topics must sync, and disks reorder writes.
    /// </summary>
    public double PowerFaultChance { get; init; }

    /// <summary>The settings with which <see cref="CreateTopic()"/> creates the topic.</summary>
    public (string Key, string Value)[] TopicSettings { get; init; } = [];

    /// <summary>The partitions that have had a corrupt replica.</summary>
    public HashSet<string> Corrupted { get; } = [];

    /// <summary>Wraps each handler of the broker listeners, to plant the bugs of another scenario.</summary>
    public Func<IRequestHandler, IRequestHandler> WrapBrokerHandler { get; init; } = handler => handler;

    public WholeClusterChecker Checker { get; }

    /// <summary>The broker settings that every node has in addition to those of its layout.</summary>
    public IReadOnlyDictionary<string, string> Settings { get; }

    /// <summary>The hosts in ID order, brokers first.</summary>
    public IReadOnlyList<ClusterHost> Hosts => _hosts;

    /// <summary>The connections of the clients that do not authenticate.</summary>
    public PeerConnectionPool Connections => _connections;

    /// <summary>The address of all clients.</summary>
    public IPAddress ClientAddress => _clientWire.Address;

    /// <summary>The topics of the workload, whose partitions the operator reassigns.</summary>
    public string[] Topics { get; init; } = [Topic];

    /// <summary>The topic whose leaders most faults hit.</summary>
    public string FaultedTopic { get; set; } = Topic;

    /// <summary>The topic's ID, set when the topic is created.</summary>
    public Uuid TopicId { get; private set; }

    /// <summary>
    /// Whether clients send at a high rate, as they do around a fault. More load between faults would cost time and prove nothing new.
    /// </summary>
    public bool IsBusy => Clock.MonotonicUs < _busyUntilUs;

    /// <summary>Whether every controller sees itself and all others as voters.</summary>
    public bool AreAllVoters => _hosts.TakeLast(Size).All(host => host.Node is { IsVoter: true } node && node.VoterCount == Size);

    /// <summary>Whether every broker sees all partitions fully replicated, with no reassignment in progress.</summary>
    public bool HasAllReplicas =>
        _hosts
            .Take(Size)
            .All(host =>
                Topics.All(topic =>
                    host.Node?.Image.Topics.Find(topic)?.Partitions.All(p => p.Replicas.Length == Size && p.RemovingReplicas.IsEmpty)
                    != false
                )
            );

    /// <summary>The acks setting of the writers.</summary>
    public short Acks { get; private set; } = -1;

    public SimClock Clock { get; }

    public SimEvents Events { get; }

    public SimNetwork Network { get; }

    public Randomness Random { get; }

    public Trace Trace { get; }

    /// <summary>False when clients only finish their current operations.</summary>
    public bool IsWriting { get; set; } = true;

    /// <summary>The time at which a shortage or a failed sync has last been seen, or null.</summary>
    public long? LastShortageUs { get; set; }

    /// <summary>Whether a node lacks a resource or may still be recovering from that, so that it may return KAFKA_STORAGE_ERROR.</summary>
    public bool IsNearShortage =>
        Array.Exists(_hosts, host => host.Disk.Shortage is not null) || Clock.MonotonicUs - LastShortageUs < 10_000_000;

    /// <summary>Whether a topic validates schemas, so that a broker that cannot read them returns KAFKA_STORAGE_ERROR.</summary>
    public bool ValidatesSchemas { get; init; }

    /// <summary>Whether clients avoid the broker that has last failed to respond when any broker will do, as real ones do.</summary>
    public bool AvoidsSilentNodes { get; init; }

    /// <summary>Whether an operator changes the replica sets during the rounds.</summary>
    public bool HasReassignments { get; init; } = true;

    /// <summary>False when the full replica sets are being restored.</summary>
    public bool IsReassigning { get; private set; }

    /// <summary>The number of accepted reassignments.</summary>
    public int ReassignmentCount => _reassigner.ReassignmentCount;

    /// <summary>The number of acknowledged batches.</summary>
    public int AcknowledgedCount => _writers.Sum(writer => writer.Acknowledged.Count);

    /// <summary>The SASL mechanism of the clients that authenticate.</summary>
    public CountingSaslMechanism Sasl { get; } = new();

    /// <summary>The number of transactions whose outcome was acknowledged.</summary>
    public int TransactionCount => _transactionalProducers.Sum(producer => producer.Outcomes.Count);

    /// <summary>The number of acknowledged offset commits.</summary>
    public int CommitCount => _offsets.CommitCount;

    public FaultCounts Faults { get; }

    public long Steps { get; private set; }

    private IEnumerable<ClusterClient> Clients => [.. _writers, .. _transactionalProducers, .. _members, _reassigner];

    /// <summary>Runs clients while rounds of faults are injected and healed.</summary>
    public void Run()
    {
        Bootstrap();
        CreateTopic();
        foreach (var client in Clients)
        {
            client.Start();
        }

        for (var round = 0; round < Rounds; round++)
        {
            RunRound(DirectedFault ?? (faults => faults.InjectFaults()), AwaitProgress);
            if (Kind == ClusterKind.Authenticated)
            {
                // A node that has just lost power must catch up before another node may fail.
                _faultInjector.InterruptHandshake();
                RunUntil(AreInSync, "all replicas are in the ISR after an interrupted handshake");
            }
        }

        for (var lost = Sasl.StartedCount - Sasl.CompletedCount; lost > 0; lost--)
        {
            Faults.Add(AuthenticationInterrupted);
        }

        Array.ForEach(_members, member => member.MustVerifyOffsets = true);
        Finish(Clients);
    }

    /// <summary>Starts all nodes, and waits until the quorum is complete and has the features that the seed chose.</summary>
    public void Bootstrap()
    {
        StartCluster();
        RunUntil(() => AreAllVoters, "all controllers are voters");
        if (!IsElrEnabled)
        {
            DisableElr();
        }
    }

    /// <summary>Injects faults into a healthy cluster, heals them, and waits until the cluster is healthy again.</summary>
    /// <param name="inject">Injects the faults.</param>
    /// <param name="awaitProgress">Runs the healed cluster until its clients have made progress.</param>
    public void RunRound(Action<ClusterFaultInjector> inject, Action awaitProgress)
    {
        IsReassigning = HasReassignments;
        RunUnderLoad(Random.Next(600));
        inject(_faultInjector);
        _faultInjector.Heal();
        awaitProgress();
        IsReassigning = false;
        RunUntil(() => AreInSync() && AreAllVoters, "all replicas are in the ISR and all controllers are voters");
    }

    /// <summary>Shuts down each broker in turn while replication from it is delayed. No record written with acks=1 may be lost.</summary>
    public void RunRollingRestart()
    {
        StartCluster();
        CreateTopic();
        (Acks, _busyUntilUs) = (1, long.MaxValue);
        Array.ForEach(_writers, writer => writer.Start());
        foreach (var host in _hosts[..Size])
        {
            RunFor(500);
            Array.ForEach(_hosts[..Size], other => Network.Block(host.Address, other.Address));
            Events.After(500_000, Network.Heal);

            // The broker stops either with or without unreplicated records.
            RunFor(Random.Next(2) * 100);
            host.Stop(StopKind.Clean);
            host.Start();
            RunUntil(AreInSync, "all replicas are in the ISR again");
        }

        Finish(_writers);
    }

    private void StartCluster()
    {
        Array.ForEach(_hosts, host => host.Start());
        RunUntil(() => _hosts.All(host => host.Node!.IsOpen), "the new cluster starts");
    }

    /// <summary>Runs the cluster until every kind of client has made progress.</summary>
    public void AwaitProgress()
    {
        var (batches, ended, commits) = (
            Array.ConvertAll(_writers, writer => writer.Acknowledged.Count),
            Array.ConvertAll(_transactionalProducers, producer => producer.Outcomes.Count),
            CommitCount
        );
        RunUntil(
            () => _writers.Zip(batches).All(pair => pair.First.Acknowledged.Count > pair.Second),
            "the healed cluster accepts records"
        );
        RunUntil(
            () => _transactionalProducers.Zip(ended).All(pair => pair.First.Outcomes.Count > pair.Second),
            "the healed cluster completes transactions"
        );
        RunUntil(() => CommitCount > commits, "the healed cluster commits offsets");
    }

    private void Finish(IEnumerable<ClusterClient> clients)
    {
        IsWriting = false;
        _busyUntilUs = long.MaxValue;
        RunUntil(() => clients.All(client => client.IsDone) && AreInSync() && AreEqual(), "all replicas have all records");
        for (var partition = 0; partition < Partitions; partition++)
        {
            var history = Checker.Histories[partition];
            _writers[partition].Acknowledged.ForEach(batch => history.VerifyAcknowledged(batch.Offset, batch.Values));
            foreach (var replica in GetReplicas(partition))
            {
                var batches = CommittedLogModel.Read(replica.View, 0, replica.View.LogEndOffset);
                history.Verify(batches, "a replica at the end");
                CheckTransactions([.. batches.Select(batch => LoggedBatch.Read(batch, "a replica at the end")[0])]);
            }
        }
    }

    public void Log(string line) => Trace.Log(Clock.MonotonicUs, Prefix + line);

    public static string GetHostName(string prefix, int id) => $"{prefix}n{id}";

    public string GetHostName(int id) => GetHostName(Prefix, id);

    public void RunUntil(Func<bool> condition, string description)
    {
        var deadlineUs = Clock.MonotonicUs + (30 * SecondUs);
        while (!condition())
        {
            Invariant.Progress.Require(
                Clock.MonotonicUs < deadlineUs,
                $"timed out after 30 s waiting until {description}; {string.Join("; ", _hosts.Select(Describe))}"
            );
            Step();
        }
    }

    /// <summary>Runs the simulation for a time, or until the condition holds.</summary>
    public void RunFor(long ms, Func<bool>? stopCondition = null)
    {
        for (var endUs = Clock.MonotonicUs + (ms * 1000); Clock.MonotonicUs < endUs && stopCondition?.Invoke() != true; )
        {
            Step();
        }
    }

    /// <summary>Like <see cref="RunFor"/>, but clients send at a high rate during that time and shortly after.</summary>
    public void RunUnderLoad(long ms, Func<bool>? stopCondition = null)
    {
        _busyUntilUs = long.MaxValue;
        RunFor(ms, stopCondition);
        _busyUntilUs = Clock.MonotonicUs + (BusyMs * 1000);
    }

    /// <summary>Sends a request over a new connection without waiting for the response.</summary>
    public void Send<TResponse>(IMessage request, int node, int port, Action<TResponse?> done)
        where TResponse : class, IMessage<TResponse>
    {
        var link = new PeerConnection(_connections, new HostAndPort(GetHostName(node), port));
        _connections.Loop.Post(new ActionTask(() => link.Send(new PeerCall<TResponse>(request, (reply, _) => done(reply)), 10_000)));
    }

    /// <summary>Returns the replicas of a partition on all running nodes.</summary>
    public IEnumerable<Replica> GetReplicas(int partition, string topic = Topic) =>
        _hosts
            .SelectMany(host => host.Node?.Replicas ?? [])
            .Where(replica => replica.Partition.Topic == topic && replica.Partition.Partition == partition);

    // Each transaction has one record in the partition, and its marker must match the outcome that the client received.
    private void CheckTransactions(List<LoggedBatch> log)
    {
        var model = new TransactionModel();
        log.ForEach(model.Add);
        var found = log.Where(batch => batch is { IsTransactional: true, IsControl: false })
            .ToDictionary(batch => batch.Values.Single(), batch => !model.IsAborted(batch), StringComparer.Ordinal);
        var reported = _transactionalProducers
            .SelectMany(each => each.Outcomes.Select((isCommit, number) => (Value: each.GetValue(number), isCommit)))
            .ToList();
        foreach (var (value, isCommit) in reported)
        {
            Invariant.TransactionAtomic.Require(
                found.TryGetValue(value, out var isCommitted) && isCommitted == isCommit,
                $"{value} was reported as {(isCommit ? "committed" : "aborted")}, but the log disagrees"
            );
        }

        Invariant.TransactionAtomic.Require(
            found.Count == reported.Count,
            $"the log has {found.Count} transactions, expected {reported.Count}"
        );
    }

    private void DisableElr() =>
        SendAndWait<UpdateFeaturesResponse>(
            new UpdateFeaturesRequest
            {
                TimeoutMs = 10_000,
                FeatureUpdates =
                [
                    new()
                    {
                        Feature = SupportedFeatures.EligibleLeaderReplicas,
                        MaxVersionLevel = 0,
                        UpgradeType = 2,
                    },
                ],
            },
            reply => reply.ErrorCode
        );

    /// <summary>Sends a request and runs the simulation until its response arrives, which must have no error.</summary>
    public void SendAndWait<TResponse>(IMessage request, Func<TResponse, ErrorCode> getError, int node = 1)
        where TResponse : class, IMessage<TResponse>
    {
        var error = (ErrorCode?)null;
        Send<TResponse>(request, node, 9092, reply => error = reply is null ? ErrorCode.NetworkException : getError(reply));
        RunUntil(() => error is not null, "a response arrives");
        Invariant.ExpectedErrors.Require(error == ErrorCode.None, $"{typeof(TResponse).Name}: {error}");
    }

    /// <summary>Creates the topic, and waits until all nodes have it.</summary>
    public void CreateTopic()
    {
        CreateTopic(Topic, Partitions, TopicSettings);
        AwaitTopic();
    }

    /// <summary>Creates a topic with a replica on every broker.</summary>
    public void CreateTopic(string name, int partitions, params (string Key, string Value)[] configs)
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = name,
            NumPartitions = partitions,
            ReplicationFactor = (short)Size,
        };
        topic.Configs = [.. configs.Select(pair => new CreateTopicsRequest.CreatableTopicConfig { Name = pair.Key, Value = pair.Value })];
        var request = new CreateTopicsRequest { TimeoutMs = 10_000, Topics = [topic] };
        SendAndWait<CreateTopicsResponse>(request, reply => reply.Topics[0].ErrorCode);
    }

    /// <summary>Waits until all nodes have the topic.</summary>
    public void AwaitTopic()
    {
        RunUntil(AreInSync, "all nodes have the topic");
        TopicId = _hosts[0].Node!.Image.Topics.Find(Topic)!.Id;
    }

    /// <summary>
    /// Crashes one node and returns the milliseconds until its partitions have new leaders. A Metadata request sent immediately must not
    /// name the crashed node.
    /// </summary>
    /// <param name="isBetweenFetches">Whether to crash a quorum follower just after a metadata update, when the controller has no fetch
    /// from it.</param>
    public long MeasureFailover(bool isBetweenFetches)
    {
        StartCluster();
        CreateTopic();
        RunFor(500 + Random.Next(1000));
        var crashed = isBetweenFetches ? Array.Find(_hosts, host => host.Node!.QuorumLeaderEpoch is null)! : _hosts[Random.Next(Size)];
        if (isBetweenFetches)
        {
            var request = new CreateTopicsRequest
            {
                TimeoutMs = 10_000,
                Topics =
                [
                    new()
                    {
                        Name = "news",
                        NumPartitions = 1,
                        ReplicationFactor = 1,
                    },
                ],
            };
            Send<CreateTopicsResponse>(request, crashed.Id, 9092, _ => { });
            RunUntil(() => crashed.Node!.Image.Topics.Find("news") is not null, "the node learns of a new topic");
        }

        crashed.Stop(StopKind.ProcessCrash);
        var sinceUs = Clock.MonotonicUs;
        RunFor(2);
        SendAndWait<MetadataResponse>(
            new MetadataRequest { Topics = [new() { Name = Topic }] },
            reply =>
                reply.Topics[0].Partitions.Exists(partition => partition.LeaderId == crashed.Id)
                    ? ErrorCode.LeaderNotAvailable
                    : ErrorCode.None,
            1 + (crashed.Id % Size)
        );
        RunUntil(
            () =>
                Array.TrueForAll(_hosts, host =>
                    host.Node is not { } node
                    || node.Image.Topics.Find(Topic)!.Partitions.All(p => p.Leader != crashed.Id && p.Leader != PartitionImage.NoLeader)
                ),
            "other nodes lead"
        );
        return (Clock.MonotonicUs - sinceUs) / 1000;
    }

    /// <summary>
    /// Crashes all nodes but the first, and later returns the milliseconds that this node takes to respond to a Metadata request.
    /// </summary>
    public long MeasureMetadataWithoutQuorum()
    {
        StartCluster();
        CreateTopic();
        RunFor(500);
        Array.ForEach(_hosts[1..], host => host.Stop(StopKind.ProcessCrash));
        RunFor(SettledMs);
        var sinceUs = Clock.MonotonicUs;
        SendAndWait<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = Topic }] }, reply => reply.ErrorCode);
        return (Clock.MonotonicUs - sinceUs) / 1000;
    }

    /// <summary>
    /// Isolates the active controller from the other controllers only. The brokers must find the new controller and continue.
    /// </summary>
    public void IsolateController()
    {
        StartCluster();
        RunFor(Random.Next(1000));
        var controllers = _hosts[Size..];
        var isolated = controllers.Single(host => host.Node!.QuorumLeaderEpoch is not null);
        foreach (var other in controllers)
        {
            Network.Block(isolated.Address, other.Address);
            Network.Block(other.Address, isolated.Address);
        }

        RunUntil(() => isolated.Node!.QuorumLeaderEpoch is null, "the isolated leader resigns");
        CreateTopic();
    }

    /// <summary>
    /// Crashes and restarts nodes, wiping as many disks as the cluster tolerates. All replicas must rejoin the ISR within 30 s.
    /// </summary>
    public void CrashAndRejoin()
    {
        StartCluster();
        CreateTopic();
        for (var round = 0; round < 3; round++)
        {
            foreach (var host in _hosts.Where(_ => Random.Chance(0.7)).ToList())
            {
                host.Stop(StopKind.ProcessCrash);
            }

            RunFor(Random.Next(3000));
            var crashed = _hosts.Where(host => host.Node is null).ToList();
            var brokers = crashed.FindAll(host => host.Id <= Size);
            if (brokers.Count < (Kind == ClusterKind.DedicatedControllers ? Size : 2))
            {
                brokers.ForEach(host => host.LoseDisk());
            }

            foreach (var host in crashed)
            {
                host.Start();
                RunFor(Random.Next(300));
            }

            RunUntil(AreInSync, "all replicas are in the ISR again");
        }
    }

    /// <summary>
    /// Restarts two nodes with empty disks while the only node with data is down. Returns whether they bootstrap a new cluster.
    /// </summary>
    public bool BootstrapsSecondCluster()
    {
        StartCluster();
        var intact = Random.Next(Size);
        Array.ForEach(_hosts, host => host.Stop(StopKind.ProcessCrash));
        foreach (var host in _hosts.Where(host => host.Id != intact + 1))
        {
            host.LoseDisk();
            host.Start();
        }

        RunFor(60_000);
        return Array.Exists(_hosts, host => host.Node is { IsOpen: true });
    }

    /// <summary>Whether every broker sees all replicas in the ISR, also those of the internal topics.</summary>
    public bool AreInSync() =>
        _hosts
            .Take(Size)
            .All(host =>
                host.Node is { IsOpen: true } node
                && Topics.All(name =>
                    node.Image.Topics.Find(name) is { } topic
                    && topic.Partitions.All(p => p.Replicas.Length == Size && p.RemovingReplicas.IsEmpty)
                )
                && node.Image.Topics.All.All(each => each.Partitions.All(p => p.Isr.Length == p.Replicas.Length))
            );

    /// <summary>Whether all replicas of each topic have the same end, and no transaction is open.</summary>
    public bool AreEqual() =>
        Topics.All(topic =>
            Enumerable
                .Range(0, Partitions)
                .All(partition =>
                    GetReplicas(partition, topic).ToList() is var replicas
                    && replicas.Count == Size
                    && replicas.TrueForAll(r =>
                        r.View.LogEndOffset == replicas[0].View.LogEndOffset && r.View.LastStableOffset == r.View.LogEndOffset
                    )
                )
        );

    private string Describe(ClusterHost host)
    {
        if (host.Node is not { } node)
        {
            return $"node {host.Id} is down";
        }

        var partitions = node
            .Image.Topics.All.SelectMany(topic => topic.Partitions.Select((p, index) => (topic.Name, index, p)))
            .Where(each => each.Name == FaultedTopic || each.p.Isr.Length < each.p.Replicas.Length)
            .Select(each => $"{each.Name}-{each.index} has leader {each.p.Leader}, ISR {string.Join(' ', each.p.Isr)}");
        var replicas = node.Replicas.Select(replica =>
            $"{replica.Partition}: {replica.View.LogStartOffset} to {replica.View.HighWatermark} of {replica.View.LogEndOffset} "
            + $"with epochs {string.Join(' ', replica.View.Epochs.Entries.ToArray().Select(e => $"{e.Epoch}@{e.StartOffset}"))} "
            + $"in epoch {replica.State.LeaderEpoch}{(replica.Failure is { } failure ? $", {failure}" : "")}"
            + string.Concat(DamagedRange.List(replica.View).Select(range => $" ({range})"))
        );
        return $"node {host.Id}{(node.IsOpen ? "" : " (not ready)")} is {node.Role}, metadata offset {node.Image.EndOffset}: "
            + $"{string.Join(", ", partitions.Concat(replicas))}";
    }

    /// <summary>Runs one loop turn or one event and checks the invariants, or advances the clock if nothing is ready.</summary>
    public void Step()
    {
        Steps++;
        var picked = SimScheduler.Pick(Clock, Events, Random, _processes);
        if (picked < 0)
        {
            return;
        }

        if (picked == _processes.Length)
        {
            Events.RunOne();
            Array.ForEach(_allHosts, host => host.Verify());
            return;
        }

        // A turn changes only its own host.
        var name = "";
        _processes[picked].RunOne(loop => name = loop.Name);
        if (picked < _allHosts.Length)
        {
            _allHosts[picked].Verify(name);
        }
    }
}
