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

/// <summary>Who is what in a cluster.</summary>
internal enum ClusterKind
{
    /// <summary>Each node is broker and controller, and all are named as voters.</summary>
    Whole,

    /// <summary>Controllers have machines of their own, behind those of the brokers.</summary>
    Apart,

    /// <summary>As the first, but nobody is named as a voter: the log says who votes.</summary>
    Unnamed,

    /// <summary>As the first, with five nodes.</summary>
    Five,

    /// <summary>As the first, but nodes log in at each other, and half of the clients at nodes, again and again; brokers are reached so over TLS.</summary>
    LoggedIn,
}

/// <summary>
/// Three or five whole nodes, or three brokers and three controllers apart from them, clients, and what happens to machines and cables between
/// them. A function of the seed alone; runs in one thread, which owns all of it.
/// </summary>
internal sealed class WholeClusterWorld
{
    public const string Topic = "t", LoginLost = "login lost";
    public const int Partitions = 2;

    /// <summary>After so long, whoever is silent is fenced, and what leaders have proposed is decided.</summary>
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

    /// <summary>A history that has not begun.</summary>
    /// <param name="seed">What it is a function of.</param>
    /// <param name="cutsPowerOfAll">True for more power cuts at once than anybody promises to survive without a flush.</param>
    /// <param name="kind">Who is what.</param>
    /// <param name="lagMsMax">How long a follower may lag; leaders look at all of them twice in that time.</param>
    /// <param name="bug">What is planted.</param>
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
            new TlsWire(_clientWire, () => ClusterCertificate.Context, new AuthorityUses(), (host, _, cause, _) => throw new ViolationException(Invariant.ExpectedErrors, $"{host} has no TLS with clients: {cause}")),
            _links.Loop, Random.Split(), "client")
        {
            Login = new LinkLogin(CountedLogin.User, Login, new Loop("logins", _clientLoops.Host(0), Clock), problem => throw new ViolationException(Invariant.ExpectedErrors, problem)),
        };
        _writers = [.. Enumerable.Range(0, Partitions).Select(partition => new ClusterWriter(this, partition, partition == 0 ? loggedIn : _links, Random.Split()))];
        _transactors = [.. Enumerable.Range(0, 2).Select(i => new ClusterTransactor(this, $"id{i}", i == 0 ? loggedIn : _links, Random.Split()))];
        _mover = new ClusterMover(this, _links, Random.Split());
        _members = [.. Enumerable.Range(0, 2).Select(i => new ClusterMember(this, _offsets, i == 0 ? loggedIn : _links, Random.Split()))];
        _strikes = new ClusterStrikes(this, _machines, _clientWire.Address, cutsPowerOfAll ? StopKind.PowerCut : StopKind.ProcessDeath);

        // Of the writers one is always at work while clients write.
        Watch = new WholeClusterWatch(this, partition => !_writers[partition].IsDone);
        _processes = [.. _machines.Select(machine => machine.Loops), _clientLoops];
    }

    public ClusterKind Kind { get; }

    /// <summary>How many brokers, and how many controllers.</summary>
    public int Size { get; }

    public long LagMsMax { get; }

    public WholeClusterBug Bug { get; }

    /// <summary>True where the metadata says which replicas may lead though they are not in sync.</summary>
    public bool KeepsEligible { get; init; }

    /// <summary>The fault that every round of a directed scenario injects, or null to let the seed choose.</summary>
    public Action<ClusterStrikes>? DirectedFault { get; init; }

    public WholeClusterWatch Watch { get; }

    /// <summary>Known once the topic is there.</summary>
    public Uuid TopicId { get; private set; }

    /// <summary>True around a fault, when clients hardly rest: in between, more of their work would cost much and prove the same.</summary>
    public bool IsBusy => Clock.MonotonicUs < _busyUntilUs;

    /// <summary>True when every controller counts itself and all others as voters.</summary>
    public bool AllVote => _machines.TakeLast(Size).All(machine => machine.Node is { IsVoter: true } node && node.VoterCount == Size);

    /// <summary>True when no broker knows of a partition that is not on all of them, or is being moved.</summary>
    public bool HasAllReplicas => _machines.Take(Size).All(machine =>
        machine.Node?.Image.Topics.Find(Topic)?.Partitions.All(p => p.Replicas.Length == Size && p.RemovingReplicas.IsEmpty) != false);

    /// <summary>What writers ask for.</summary>
    public short Acks { get; private set; } = -1;

    public SimClock Clock { get; } = new();

    public SimEvents Events { get; }

    public SimNetwork Network { get; } = new();

    public Randomness Random { get; }

    public Trace Trace { get; } = new();

    /// <summary>False when clients only finish what they have begun.</summary>
    public bool IsWriting { get; private set; } = true;

    /// <summary>False when all replicas are to be where they were.</summary>
    public bool IsMoving { get; private set; }

    /// <summary>Replicas that were moved, as often as that was asked for.</summary>
    public int MoveCount => _mover.Moves;

    /// <summary>Batches that were acknowledged.</summary>
    public int AcknowledgedCount => _writers.Sum(writer => writer.Acknowledged.Count);

    /// <summary>How clients log in where they have to.</summary>
    public CountedLogin Login { get; } = new();

    /// <summary>Transactions whose end was acknowledged.</summary>
    public int EndedCount => _transactors.Sum(transactor => transactor.Ended.Count);

    /// <summary>Offsets that members were told to be committed.</summary>
    public int CommitCount => _offsets.CommitCount;

    public FaultCounts Faults { get; } = new();

    public long Steps { get; private set; }

    private IEnumerable<ClusterClient> Clients => [.. _writers, .. _transactors, .. _members, _mover];

    /// <summary>Clients work while the cluster is struck and healed, round after round.</summary>
    public void Run()
    {
        Open();
        Until(() => AllVote, "all controllers vote");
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
            Until(() => AreInSync() && AllVote, "all replicas are in sync again, and all controllers vote");
            if (Kind == ClusterKind.LoggedIn)
            {
                // Not sooner: one that has just lost its power has to have everything again before another one may go.
                _strikes.CutGreeting();
                Until(AreInSync, "all replicas are in sync after a lost greeting");
            }
        }

        for (var lost = Login.Begun - Login.Taken; lost > 0; lost--)
        {
            Faults.Add(LoginLost);
        }

        Array.ForEach(_members, member => member.OwesLook = true);
        End(Clients);
    }

    /// <summary>Brokers are stopped in turn, each while its followers hear of it late, and nothing is lost that was written with acks=1.</summary>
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

            // With records that only it has, or without them so far.
            PlayFor(Random.Next(2) * 100);
            machine.Stop(StopKind.Clean);
            machine.Start();
            Until(AreInSync, "all replicas are in sync again");
        }

        End(_writers);
    }

    private void Open()
    {
        Array.ForEach(_machines, machine => machine.Start());
        Until(() => _machines.All(machine => machine.Node!.IsOpen), "a new cluster opens");
    }

    private void AwaitProgress()
    {
        var (batches, ended, commits) = (
            Array.ConvertAll(_writers, writer => writer.Acknowledged.Count),
            Array.ConvertAll(_transactors, transactor => transactor.Ended.Count),
            CommitCount);
        Until(() => _writers.Zip(batches).All(pair => pair.First.Acknowledged.Count > pair.Second), "a healed cluster takes records");
        Until(() => _transactors.Zip(ended).All(pair => pair.First.Ended.Count > pair.Second), "a healed cluster ends transactions");
        Until(() => CommitCount > commits, "a healed cluster commits offsets");
    }

    private void End(IEnumerable<ClusterClient> clients)
    {
        IsWriting = false;
        _busyUntilUs = long.MaxValue;
        Until(() => clients.All(client => client.IsDone) && AreInSync() && AreEqual(), "all replicas have all");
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
            Invariant.Progress.Require(Clock.MonotonicUs < giveUpUs, $"within 30 s: {what}; {string.Join("; ", _machines.Select(State))}");
            Step();
        }
    }

    /// <summary>Lets time pass, but no more than it takes for something to be so.</summary>
    public void PlayFor(long ms, Func<bool>? isEnough = null)
    {
        for (var endUs = Clock.MonotonicUs + (ms * 1000); Clock.MonotonicUs < endUs && isEnough?.Invoke() != true;)
        {
            Step();
        }
    }

    /// <summary>As <see cref="PlayFor"/>, with clients that hardly rest then and a little longer.</summary>
    public void Hurry(long ms, Func<bool>? isEnough = null)
    {
        _busyUntilUs = long.MaxValue;
        PlayFor(ms, isEnough);
        _busyUntilUs = Clock.MonotonicUs + (BusyMs * 1000);
    }

    /// <summary>Asks a listener over a connection of its own, and does not wait.</summary>
    public void Send<TResponse>(IMessage request, int node, int port, Action<TResponse?> done)
        where TResponse : class, IMessage<TResponse>
    {
        var link = new Link(_links, new HostAndPort(ClusterMachine.HostOf(node), port));
        _links.Loop.Post(new ActionTask(() => link.Ask(new LinkCall<TResponse>(request, (reply, _) => done(reply)), 10_000)));
    }

    /// <summary>The replicas of a partition of the topic, on all nodes that run.</summary>
    public IEnumerable<Replica> ReplicasOf(int partition) => _machines
        .SelectMany(machine => machine.Node?.Held ?? [])
        .Where(replica => replica.Partition.Topic == Topic && replica.Partition.Partition == partition);

    // Each has one record here, which its marker has committed or aborted, as the client was told.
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
                found.TryGetValue(value, out var isCommitted) && isCommitted == isCommit, $"{value} was {(isCommit ? "committed" : "aborted")}, and is not");
        }

        Invariant.TransactionAtomic.Require(found.Count == told.Count, $"{found.Count} transactions where {told.Count} were ended");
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
        Until(() => error is not null, "an answer");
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
    /// Kills one node, and says after how many milliseconds others lead what it led. A client that asks at once is not sent back to it.
    /// </summary>
    /// <param name="isBetweenFetches">True to kill a follower of the quorum when it has just heard news of the metadata, and the controller has no question of it.</param>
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
            Until(() => dead.Node!.Image.Topics.Find("news") is not null, "it has heard of a new topic");
        }

        dead.Stop(StopKind.ProcessDeath);
        var sinceUs = Clock.MonotonicUs;
        PlayFor(2);
        Ask<MetadataResponse>(
            new MetadataRequest { Topics = [new() { Name = Topic }] },
            reply => reply.Topics[0].Partitions.Exists(partition => partition.LeaderId == dead.Id) ? ErrorCode.LeaderNotAvailable : ErrorCode.None,
            1 + (dead.Id % Size));
        Until(
            () => Array.TrueForAll(_machines, machine => machine.Node is not { } node
                || node.Image.Topics.Find(Topic)!.Partitions.All(p => p.Leader != dead.Id && p.Leader != PartitionImage.NoLeader)),
            "others lead");
        return (Clock.MonotonicUs - sinceUs) / 1000;
    }

    /// <summary>Kills all nodes but the first, and says how many milliseconds that one takes later to tell who leads.</summary>
    public long AskTheLast()
    {
        Open();
        CreateTopic();
        PlayFor(500);
        Array.ForEach(_machines[1..], machine => machine.Stop(StopKind.ProcessDeath));
        PlayFor(SettledMs);
        var sinceUs = Clock.MonotonicUs;
        Ask<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = Topic }] }, reply => reply.ErrorCode);
        return (Clock.MonotonicUs - sinceUs) / 1000;
    }

    /// <summary>The leader of the quorum is cut off from the other controllers alone. Brokers find the next one, and go on.</summary>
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

        Until(() => stranded.Node!.LedEpoch is null, "a leader without followers gives up");
        CreateTopic();
    }

    /// <summary>Nodes die and come back, as many without their disks as the cluster can bear, and are in sync again within 30 s.</summary>
    public void ReturnAll()
    {
        Open();
        CreateTopic();
        for (var round = 0; round < 3; round++)
        {
            foreach (var machine in _machines.Where(_ => Random.Chance(0.7)).ToList())
            {
                machine.Stop(StopKind.ProcessDeath);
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

            Until(AreInSync, "all replicas are in sync again");
        }
    }

    /// <summary>Two nodes lose their disks, and come back while the one that has all the data is down.</summary>
    public bool FoundsAnother()
    {
        Open();
        var whole = Random.Next(Size);
        Array.ForEach(_machines, machine => machine.Stop(StopKind.ProcessDeath));
        foreach (var machine in _machines.Where(machine => machine.Id != whole + 1))
        {
            machine.LoseDisk();
            machine.Start();
        }

        PlayFor(60_000);
        return Array.Exists(_machines, machine => machine.Node is { IsOpen: true });
    }

    // Those of the coordinators too.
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
            return $"{machine.Id} is dead";
        }

        var partitions = node.Image.Topics.Find(Topic)?.Partitions.Select(p => $"{p.Leader} of {string.Join(' ', p.Isr)} in epoch {p.LeaderEpoch}") ?? [];
        var replicas = node.Held.Where(replica => replica.Partition.Topic == Topic).Select(replica =>
            $"{replica.Partition.Partition}: {replica.View.HighWatermark} of {replica.View.LogEndOffset} in epoch {replica.State.LeaderEpoch}");
        return $"{machine.Id}{(node.IsOpen ? "" : " is not open,")} is {node.Role}, knows up to {node.Image.EndOffset} "
            + $"{string.Join(", ", partitions.Concat(replicas))}";
    }

    /// <summary>One turn of a loop or one event, and a look at what it has changed; or time passes until there is one.</summary>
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

        // A turn changes no machine but its own.
        _processes[picked].RunOne(_ => { });
        if (picked < _machines.Length)
        {
            Watch.Look(_machines[picked]);
        }
    }
}
