using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Peers;
using Barnabas.Broker.Security.Tls;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Replicas;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Clusters;

/// <summary>The layout of a simulated cluster.</summary>
internal enum ClusterKind
{
    /// <summary>Three combined nodes with a static quorum.</summary>
    Whole,

    /// <summary>Three brokers and three dedicated controllers, which have the higher IDs.</summary>
    Apart,

    /// <summary>Three combined nodes with a dynamic quorum.</summary>
    Unnamed,

    /// <summary>Five combined nodes with a static quorum.</summary>
    Five,

    /// <summary>Three combined nodes with SASL and TLS. The nodes and half of the clients reauthenticate continually.</summary>
    LoggedIn,
}

/// <summary>
/// Simulates a cluster of production nodes with clients and faults. The seed alone determines the run. Owned by the single thread that runs
/// it.
/// </summary>
internal sealed class WholeClusterWorld
{
    public const string Topic = "t", LoginLost = "authentication interrupted";
    public const int Partitions = 2;

    /// <summary>The time after which silent brokers are fenced and pending ISR changes are decided.</summary>
    public const long SettledMs = 3_000;

    private const int Rounds = 2;
    private const long SecondUs = 1_000_000, BusyMs = 150;
    private readonly ClusterMachine[] _machines;
    private readonly SimLoops[] _processes;
    private readonly SimLoops _clientLoops;
    private readonly SimWire _clientWire;
    private readonly LinkLoop _links;
    private readonly ClusterWriter[] _writers;
    private readonly ClusterTransactor[] _transactors;
    private readonly ClusterMover _mover;
    private readonly ClusterMember[] _members;
    private readonly CommittedOffsets _offsets = new("readers");
    private readonly ClusterStrikes _strikes;
    private long _busyUntilUs;

    /// <summary>Creates a cluster that has not started yet.</summary>
    /// <param name="seed">Determines the run.</param>
    /// <param name="cutsPowerOfAll">Whether to inject more concurrent power losses than replication tolerates without flushes.</param>
    /// <param name="kind">The layout.</param>
    /// <param name="lagMsMax">The value of <c>replica.lag.time.max.ms</c>. Leaders check their followers twice in this time.</param>
    /// <param name="bug">The bug to plant.</param>
    public WholeClusterWorld(
        ulong seed, bool cutsPowerOfAll, ClusterKind kind = ClusterKind.Whole, long lagMsMax = 2000, WholeClusterBug bug = WholeClusterBug.None)
    {
        (Kind, LagMsMax, Bug, Size) = (kind, lagMsMax, bug, kind == ClusterKind.Five ? 5 : 3);
        Random = new Randomness(seed ^ 0x5EED_A110_0000_0001UL);
        Events = new SimEvents(Clock);
        KeepsEligible = Random.Chance(0.5);
        _machines = [.. Enumerable.Range(1, kind == ClusterKind.Apart ? 2 * Size : Size).Select(id => new ClusterMachine(this, id))];
        _clientWire = new SimWire(Clock, Events, Random.Split()) { Peers = Network };
        Network.Join("client", _clientWire);
        _clientLoops = new SimLoops(Clock, Random.Split(), Trace);
        _links = new LinkLoop(_clientWire, new Loop("clients", _clientLoops.Host(0), Clock), Random.Split(), "client");
        var loggedIn = kind != ClusterKind.LoggedIn ? _links : new LinkLoop(
            new TlsWire(_clientWire, () => ClusterCertificate.Context, new AuthorityUses(), (host, _, cause, _) => throw new ViolationException(Invariant.ExpectedErrors, $"the TLS handshake with {host} failed: {cause}")),
            _links.Loop, Random.Split(), "client")
        {
            Login = new LinkLogin(CountedLogin.User, Login, new Loop("logins", _clientLoops.Host(0), Clock), problem => throw new ViolationException(Invariant.ExpectedErrors, problem)),
        };
        _writers = [.. Enumerable.Range(0, Partitions).Select(partition => new ClusterWriter(this, partition, partition == 0 ? loggedIn : _links, Random.Split()))];
        _transactors = [.. Enumerable.Range(0, 2).Select(i => new ClusterTransactor(this, $"id{i}", i == 0 ? loggedIn : _links, Random.Split()))];
        _mover = new ClusterMover(this, _links, Random.Split());
        _members = [.. Enumerable.Range(0, 2).Select(i => new ClusterMember(this, _offsets, i == 0 ? loggedIn : _links, Random.Split()))];
        _strikes = new ClusterStrikes(this, _machines, _clientWire.Address, cutsPowerOfAll ? StopKind.PowerLoss : StopKind.ProcessCrash);

        // Each partition has one writer, which has a batch in flight unless it is done.
        Watch = new WholeClusterWatch(this, partition => !_writers[partition].IsDone);
        _processes = [.. _machines.Select(machine => machine.Loops), _clientLoops];
    }

    public ClusterKind Kind { get; }

    /// <summary>The number of brokers, which is also the number of controllers.</summary>
    public int Size { get; }

    public long LagMsMax { get; }

    public WholeClusterBug Bug { get; }

    /// <summary>Whether eligible leader replicas (ELR) are enabled.</summary>
    public bool KeepsEligible { get; init; }

    /// <summary>The fault that every round of a directed scenario injects, or null to let the seed choose.</summary>
    public Action<ClusterStrikes>? DirectedFault { get; init; }

    public WholeClusterWatch Watch { get; }

    /// <summary>The topic's ID, set when the topic is created.</summary>
    public Uuid TopicId { get; private set; }

    /// <summary>
    /// Whether clients send at a high rate, as they do around a fault. More load between faults would cost time and prove nothing new.
    /// </summary>
    public bool IsBusy => Clock.MonotonicUs < _busyUntilUs;

    /// <summary>Whether every controller sees itself and all others as voters.</summary>
    public bool AllVote => _machines.TakeLast(Size).All(machine => machine.Node is { IsVoter: true } node && node.VoterCount == Size);

    /// <summary>Whether every broker sees all partitions fully replicated, with no reassignment in progress.</summary>
    public bool HasAllReplicas => _machines.Take(Size).All(machine =>
        machine.Node?.Image.Topics.Find(Topic)?.Partitions.All(p => p.Replicas.Length == Size && p.RemovingReplicas.IsEmpty) != false);

    /// <summary>The acks setting of the writers.</summary>
    public short Acks { get; private set; } = -1;

    public SimClock Clock { get; } = new();

    public SimEvents Events { get; }

    public SimNetwork Network { get; } = new();

    public Randomness Random { get; }

    public Trace Trace { get; } = new();

    /// <summary>False when clients only finish their current operations.</summary>
    public bool IsWriting { get; private set; } = true;

    /// <summary>False when the full replica sets are being restored.</summary>
    public bool IsMoving { get; private set; }

    /// <summary>The number of accepted reassignments.</summary>
    public int MoveCount => _mover.Moves;

    /// <summary>The number of acknowledged batches.</summary>
    public int AcknowledgedCount => _writers.Sum(writer => writer.Acknowledged.Count);

    /// <summary>The SASL mechanism of the clients that authenticate.</summary>
    public CountedLogin Login { get; } = new();

    /// <summary>The number of transactions whose outcome was acknowledged.</summary>
    public int EndedCount => _transactors.Sum(transactor => transactor.Ended.Count);

    /// <summary>The number of acknowledged offset commits.</summary>
    public int CommitCount => _offsets.CommitCount;

    public FaultCounts Faults { get; } = new();

    public long Steps { get; private set; }

    private IEnumerable<ClusterClient> Clients => [.. _writers, .. _transactors, .. _members, _mover];

    /// <summary>Runs clients while rounds of faults are injected and healed.</summary>
    public void Run()
    {
        Open();
        Until(() => AllVote, "all controllers are voters");
        if (!KeepsEligible)
        {
            ForgetEligible();
        }

        CreateTopic();
        foreach (var client in Clients)
        {
            client.Start();
        }

        for (var round = 0; round < Rounds; round++)
        {
            IsMoving = true;
            Hurry(Random.Next(600));
            (DirectedFault ?? (faults => faults.Strike()))(_strikes);
            _strikes.Heal();
            AwaitProgress();
            IsMoving = false;
            Until(() => AreInSync() && AllVote, "all replicas are in the ISR and all controllers are voters");
            if (Kind == ClusterKind.LoggedIn)
            {
                // A node that has just lost power must catch up before another node may fail.
                _strikes.CutGreeting();
                Until(AreInSync, "all replicas are in the ISR after an interrupted handshake");
            }
        }

        for (var lost = Login.Begun - Login.Taken; lost > 0; lost--)
        {
            Faults.Add(LoginLost);
        }

        Array.ForEach(_members, member => member.OwesLook = true);
        End(Clients);
    }

    /// <summary>Shuts down each broker in turn while replication from it is delayed. No record written with acks=1 may be lost.</summary>
    public void StopInTurn()
    {
        Open();
        CreateTopic();
        (Acks, _busyUntilUs) = (1, long.MaxValue);
        Array.ForEach(_writers, writer => writer.Start());
        foreach (var machine in _machines[..Size])
        {
            PlayFor(500);
            Array.ForEach(_machines[..Size], other => Network.Cut(machine.Address, other.Address));
            Events.After(500_000, Network.Heal);

            // The broker stops either with or without unreplicated records.
            PlayFor(Random.Next(2) * 100);
            machine.Stop(StopKind.Clean);
            machine.Start();
            Until(AreInSync, "all replicas are in the ISR again");
        }

        End(_writers);
    }

    private void Open()
    {
        Array.ForEach(_machines, machine => machine.Start());
        Until(() => _machines.All(machine => machine.Node!.IsOpen), "the new cluster starts");
    }

    private void AwaitProgress()
    {
        var (batches, ended, commits) = (
            Array.ConvertAll(_writers, writer => writer.Acknowledged.Count),
            Array.ConvertAll(_transactors, transactor => transactor.Ended.Count),
            CommitCount);
        Until(() => _writers.Zip(batches).All(pair => pair.First.Acknowledged.Count > pair.Second), "the healed cluster accepts records");
        Until(() => _transactors.Zip(ended).All(pair => pair.First.Ended.Count > pair.Second), "the healed cluster completes transactions");
        Until(() => CommitCount > commits, "the healed cluster commits offsets");
    }

    private void End(IEnumerable<ClusterClient> clients)
    {
        IsWriting = false;
        _busyUntilUs = long.MaxValue;
        Until(() => clients.All(client => client.IsDone) && AreInSync() && AreEqual(), "all replicas have all records");
        for (var partition = 0; partition < Partitions; partition++)
        {
            var history = Watch.Histories[partition];
            _writers[partition].Acknowledged.ForEach(batch => history.MatchAcknowledged(batch.Offset, batch.Values));
            foreach (var replica in ReplicasOf(partition))
            {
                var batches = ClusterHistory.Read(replica.View, 0, replica.View.LogEndOffset);
                history.Match(batches, "a replica at the end");
                CheckTransactions([.. batches.Select(batch => LoggedBatch.Read(batch, "a replica at the end")[0])]);
            }
        }
    }

    public void Say(string line) => Trace.Say(Clock.MonotonicUs, line);

    public void Until(Func<bool> condition, string what)
    {
        var giveUpUs = Clock.MonotonicUs + (30 * SecondUs);
        while (!condition())
        {
            Invariant.Progress.Require(Clock.MonotonicUs < giveUpUs, $"timed out after 30 s waiting until {what}; {string.Join("; ", _machines.Select(State))}");
            Step();
        }
    }

    /// <summary>Runs the simulation for a time, or until the condition holds.</summary>
    public void PlayFor(long ms, Func<bool>? isEnough = null)
    {
        for (var endUs = Clock.MonotonicUs + (ms * 1000); Clock.MonotonicUs < endUs && isEnough?.Invoke() != true;)
        {
            Step();
        }
    }

    /// <summary>Like <see cref="PlayFor"/>, but clients send at a high rate during that time and shortly after.</summary>
    public void Hurry(long ms, Func<bool>? isEnough = null)
    {
        _busyUntilUs = long.MaxValue;
        PlayFor(ms, isEnough);
        _busyUntilUs = Clock.MonotonicUs + (BusyMs * 1000);
    }

    /// <summary>Sends a request over a new connection without waiting for the response.</summary>
    public void Send<TResponse>(IMessage request, int node, int port, Action<TResponse?> done)
        where TResponse : class, IMessage<TResponse>
    {
        var link = new Link(_links, new HostAndPort(ClusterMachine.HostOf(node), port));
        _links.Loop.Post(new ActionTask(() => link.Ask(new LinkCall<TResponse>(request, (reply, _) => done(reply)), 10_000)));
    }

    /// <summary>Returns the replicas of a partition of the topic on all running nodes.</summary>
    public IEnumerable<Replica> ReplicasOf(int partition) => _machines
        .SelectMany(machine => machine.Node?.Held ?? [])
        .Where(replica => replica.Partition.Topic == Topic && replica.Partition.Partition == partition);

    // Each transaction has one record in the partition, and its marker must match the outcome that the client received.
    private void CheckTransactions(List<LoggedBatch> log)
    {
        var model = new TransactionModel();
        log.ForEach(model.Add);
        var found = log.Where(batch => batch is { IsTransactional: true, IsControl: false })
            .ToDictionary(batch => batch.Values.Single(), batch => !model.IsAborted(batch), StringComparer.Ordinal);
        var told = _transactors.SelectMany(each => each.Ended.Select((isCommit, number) => (Value: each.ValueOf(number), isCommit))).ToList();
        foreach (var (value, isCommit) in told)
        {
            Invariant.TransactionAtomic.Require(
                found.TryGetValue(value, out var isCommitted) && isCommitted == isCommit, $"{value} was reported as {(isCommit ? "committed" : "aborted")}, but the log disagrees");
        }

        Invariant.TransactionAtomic.Require(found.Count == told.Count, $"the log has {found.Count} transactions, expected {told.Count}");
    }

    private void ForgetEligible() => Ask<UpdateFeaturesResponse>(
        new UpdateFeaturesRequest
        {
            TimeoutMs = 10_000,
            FeatureUpdates = [new() { Feature = SupportedFeatures.EligibleLeaderReplicas, MaxVersionLevel = 0, UpgradeType = 2 }],
        },
        reply => reply.ErrorCode);

    private void Ask<TResponse>(IMessage request, Func<TResponse, ErrorCode> errorOf, int node = 1)
        where TResponse : class, IMessage<TResponse>
    {
        var error = (ErrorCode?)null;
        Send<TResponse>(request, node, 9092, reply => error = reply is null ? ErrorCode.NetworkException : errorOf(reply));
        Until(() => error is not null, "a response arrives");
        Invariant.ExpectedErrors.Require(error == ErrorCode.None, $"{typeof(TResponse).Name}: {error}");
    }

    private void CreateTopic()
    {
        var request = new CreateTopicsRequest
        {
            TimeoutMs = 10_000,
            Topics = [new() { Name = Topic, NumPartitions = Partitions, ReplicationFactor = (short)Size }],
        };
        Ask<CreateTopicsResponse>(request, reply => reply.Topics[0].ErrorCode);
        Until(AreInSync, "all nodes have the topic");
        TopicId = _machines[0].Node!.Image.Topics.Find(Topic)!.Id;
    }

    /// <summary>
    /// Crashes one node and returns the milliseconds until its partitions have new leaders. A Metadata request sent immediately must not
    /// name the crashed node.
    /// </summary>
    /// <param name="isBetweenFetches">Whether to crash a quorum follower just after a metadata update, when the controller has no fetch
    /// from it.</param>
    public long ReplaceOne(bool isBetweenFetches)
    {
        Open();
        CreateTopic();
        PlayFor(500 + Random.Next(1000));
        var dead = isBetweenFetches ? Array.Find(_machines, machine => machine.Node!.LedEpoch is null)! : _machines[Random.Next(Size)];
        if (isBetweenFetches)
        {
            var news = new CreateTopicsRequest { TimeoutMs = 10_000, Topics = [new() { Name = "news", NumPartitions = 1, ReplicationFactor = 1 }] };
            Send<CreateTopicsResponse>(news, dead.Id, 9092, _ => { });
            Until(() => dead.Node!.Image.Topics.Find("news") is not null, "the node learns of a new topic");
        }

        dead.Stop(StopKind.ProcessCrash);
        var sinceUs = Clock.MonotonicUs;
        PlayFor(2);
        Ask<MetadataResponse>(
            new MetadataRequest { Topics = [new() { Name = Topic }] },
            reply => reply.Topics[0].Partitions.Exists(partition => partition.LeaderId == dead.Id) ? ErrorCode.LeaderNotAvailable : ErrorCode.None,
            1 + (dead.Id % Size));
        Until(
            () => Array.TrueForAll(_machines, machine => machine.Node is not { } node
                || node.Image.Topics.Find(Topic)!.Partitions.All(p => p.Leader != dead.Id && p.Leader != PartitionImage.NoLeader)),
            "other nodes lead");
        return (Clock.MonotonicUs - sinceUs) / 1000;
    }

    /// <summary>
    /// Crashes all nodes but the first, and later returns the milliseconds that this node takes to respond to a Metadata request.
    /// </summary>
    public long AskTheLast()
    {
        Open();
        CreateTopic();
        PlayFor(500);
        Array.ForEach(_machines[1..], machine => machine.Stop(StopKind.ProcessCrash));
        PlayFor(SettledMs);
        var sinceUs = Clock.MonotonicUs;
        Ask<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = Topic }] }, reply => reply.ErrorCode);
        return (Clock.MonotonicUs - sinceUs) / 1000;
    }

    /// <summary>
    /// Isolates the active controller from the other controllers only. The brokers must find the new controller and continue.
    /// </summary>
    public void StrandController()
    {
        Open();
        PlayFor(Random.Next(1000));
        var controllers = _machines[Size..];
        var stranded = controllers.Single(machine => machine.Node!.LedEpoch is not null);
        foreach (var other in controllers)
        {
            Network.Cut(stranded.Address, other.Address);
            Network.Cut(other.Address, stranded.Address);
        }

        Until(() => stranded.Node!.LedEpoch is null, "the isolated leader resigns");
        CreateTopic();
    }

    /// <summary>
    /// Crashes and restarts nodes, wiping as many disks as the cluster tolerates. All replicas must rejoin the ISR within 30 s.
    /// </summary>
    public void ReturnAll()
    {
        Open();
        CreateTopic();
        for (var round = 0; round < 3; round++)
        {
            foreach (var machine in _machines.Where(_ => Random.Chance(0.7)).ToList())
            {
                machine.Stop(StopKind.ProcessCrash);
            }

            PlayFor(Random.Next(3000));
            var dead = _machines.Where(machine => machine.Node is null).ToList();
            var brokers = dead.FindAll(machine => machine.Id <= Size);
            if (brokers.Count < (Kind == ClusterKind.Apart ? Size : 2))
            {
                brokers.ForEach(machine => machine.LoseDisk());
            }

            foreach (var machine in dead)
            {
                machine.Start();
                PlayFor(Random.Next(300));
            }

            Until(AreInSync, "all replicas are in the ISR again");
        }
    }

    /// <summary>
    /// Restarts two nodes with empty disks while the only node with data is down. Returns whether they bootstrap a new cluster.
    /// </summary>
    public bool FoundsAnother()
    {
        Open();
        var whole = Random.Next(Size);
        Array.ForEach(_machines, machine => machine.Stop(StopKind.ProcessCrash));
        foreach (var machine in _machines.Where(machine => machine.Id != whole + 1))
        {
            machine.LoseDisk();
            machine.Start();
        }

        PlayFor(60_000);
        return Array.Exists(_machines, machine => machine.Node is { IsOpen: true });
    }

    // Includes the partitions of the internal topics.
    private bool AreInSync() => _machines.Take(Size).All(machine =>
        machine.Node is { IsOpen: true } node && node.Image.Topics.Find(Topic) is { } topic
        && topic.Partitions.All(p => p.Replicas.Length == Size && p.RemovingReplicas.IsEmpty)
        && node.Image.Topics.All.All(each => each.Partitions.All(p => p.Isr.Length == p.Replicas.Length)));

    private bool AreEqual() => Enumerable.Range(0, Partitions).All(partition =>
        ReplicasOf(partition).ToList() is var replicas && replicas.Count == Size
        && replicas.TrueForAll(r => r.View.LogEndOffset == replicas[0].View.LogEndOffset && r.View.LastStableOffset == r.View.LogEndOffset));

    private static string State(ClusterMachine machine)
    {
        if (machine.Node is not { } node)
        {
            return $"node {machine.Id} is down";
        }

        var partitions = node.Image.Topics.Find(Topic)?.Partitions.Select(p => $"leader {p.Leader}, ISR {string.Join(' ', p.Isr)}, epoch {p.LeaderEpoch}") ?? [];
        var replicas = node.Held.Where(replica => replica.Partition.Topic == Topic).Select(replica =>
            $"{replica.Partition.Partition}: {replica.View.HighWatermark} of {replica.View.LogEndOffset} in epoch {replica.State.LeaderEpoch}");
        return $"node {machine.Id}{(node.IsOpen ? "" : " (not ready)")} is {node.Role}, metadata offset {node.Image.EndOffset}: "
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
            Array.ForEach(_machines, Watch.Look);
            return;
        }

        // A turn changes only its own host.
        _processes[picked].RunOne(_ => { });
        if (picked < _machines.Length)
        {
            Watch.Look(_machines[picked]);
        }
    }
}
