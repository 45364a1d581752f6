using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Links;
using Barnabas.Broker.Security.Tls;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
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
    public const string Topic = "t", FollowersCut = "follower's cut", LeadLost = "lead lost under way", LoginLost = "login lost", GreetingLost = "greeting lost";
    public const int Partitions = 2;
    private const long SecondUs = 1_000_000, SettledMs = 3_000;
    private readonly ClusterMachine[] _machines;
    private readonly SimLoops[] _processes;
    private readonly SimLoops _clientLoops;
    private readonly SimWire _clientWire;
    private readonly LinkLoop _links;
    private readonly ClusterWriter[] _writers;
    private readonly ClusterTransactor[] _transactors;
    private readonly ClusterMover _mover;
    private readonly ClusterHistory[] _histories = [.. Enumerable.Range(0, Partitions).Select(_ => new ClusterHistory())];
    private readonly Dictionary<Replica, LogView> _seen = [];
    private readonly Dictionary<(int Partition, int Epoch), int> _leaders = [];
    private readonly bool _keepsEligible;
    private readonly StopKind _death;
    private bool _isHealed;

    /// <summary>A history that has not begun.</summary>
    /// <param name="seed">What it is a function of.</param>
    /// <param name="cutsPowerOfAll">True for more power cuts at once than anybody promises to survive without a flush.</param>
    /// <param name="kind">Who is what.</param>
    /// <param name="lagMsMax">How long a follower may lag; leaders look at all of them twice in that time.</param>
    public WholeClusterWorld(ulong seed, bool cutsPowerOfAll, ClusterKind kind = ClusterKind.Whole, long lagMsMax = 2000)
    {
        (Kind, LagMsMax, Size) = (kind, lagMsMax, kind == ClusterKind.Five ? 5 : 3);
        _death = cutsPowerOfAll ? StopKind.PowerCut : StopKind.ProcessDeath;
        Random = new Randomness(seed ^ 0x5EED_A110_0000_0001UL);
        Events = new SimEvents(Clock);
        _keepsEligible = Random.Chance(0.5);
        _machines = [.. Enumerable.Range(1, kind == ClusterKind.Apart ? 2 * Size : Size).Select(id => new ClusterMachine(this, id))];
        _clientWire = new SimWire(Clock, Events, Random.Split()) { Peers = Network };
        Network.Join("client", _clientWire);
        _clientLoops = new SimLoops(Clock, Random.Split(), Trace);
        _links = new LinkLoop(_clientWire, new Loop("clients", _clientLoops.Host(0), Clock), Random.Split(), "client");
        var loggedIn = kind != ClusterKind.LoggedIn ? _links : new LinkLoop(
            new TlsWire(_clientWire, () => ClusterCertificate.Context, new AuthorityUses(), (host, _, cause, _) => throw new ViolationException($"{host} has no TLS with clients: {cause}")),
            _links.Loop, Random.Split(), "client")
        {
            Login = new LinkLogin(CountedLogin.User, Login, new Loop("logins", _clientLoops.Host(0), Clock), problem => throw new ViolationException(problem)),
        };
        _writers = [.. Enumerable.Range(0, Partitions).Select(partition => new ClusterWriter(this, partition, partition == 0 ? loggedIn : _links, Random.Split()))];
        _transactors = [.. Enumerable.Range(0, 2).Select(i => new ClusterTransactor(this, $"id{i}", i == 0 ? loggedIn : _links, Random.Split()))];
        _mover = new ClusterMover(this, _links, Random.Split());
        _processes = [.. _machines.Select(machine => machine.Loops), _clientLoops];
    }

    public ClusterKind Kind { get; }

    /// <summary>How many brokers, and how many controllers.</summary>
    public int Size { get; }

    public long LagMsMax { get; }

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

    public FaultCounts Faults { get; } = new();

    public long Steps { get; private set; }

    private IEnumerable<ClusterClient> Clients => [.. _writers, .. _transactors, _mover];

    public void Run()
    {
        Open();
        Until(() => _machines.TakeLast(Size).All(machine => machine.Node!.VoterCount == Size), "all controllers vote");
        if (!_keepsEligible)
        {
            ForgetEligible();
        }

        CreateTopic();
        foreach (var client in Clients)
        {
            client.Start();
        }

        for (var round = 0; round < 4; round++)
        {
            (IsMoving, _isHealed) = (true, false);
            PlayFor(Random.Next(1000));
            if (Kind == ClusterKind.LoggedIn)
            {
                CutLogin();
            }

            if (Random.Chance(0.5))
            {
                StrikeOne();
            }
            else
            {
                StrikeAll();
            }

            _isHealed = true;
            Network.Heal();
            foreach (var machine in _machines)
            {
                machine.Loops.Slowness = 1;
                if (machine.Node is null)
                {
                    machine.Start();
                }
            }

            var (batches, ended) = (
                Array.ConvertAll(_writers, writer => writer.Acknowledged.Count), Array.ConvertAll(_transactors, transactor => transactor.Ended.Count));
            Until(() => _writers.Zip(batches).All(pair => pair.First.Acknowledged.Count > pair.Second), "a healed cluster takes records");
            Until(() => _transactors.Zip(ended).All(pair => pair.First.Ended.Count > pair.Second), "a healed cluster ends transactions");
            IsMoving = false;
            Until(AreInSync, "all replicas are in sync again");
            if (Kind == ClusterKind.LoggedIn)
            {
                // Not sooner: one that has just lost its power has to have everything again before another one may go.
                CutGreeting();
                Until(AreInSync, "all replicas are in sync after a lost greeting");
            }
        }

        for (var lost = Login.Begun - Login.Taken; lost > 0; lost--)
        {
            Faults.Add(LoginLost);
        }

        End(Clients);
    }

    /// <summary>Brokers are stopped in turn, each while its followers hear of it late, and nothing is lost that was written with acks=1.</summary>
    public void StopInTurn()
    {
        Open();
        CreateTopic();
        Acks = 1;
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

    private void End(IEnumerable<ClusterClient> clients)
    {
        IsWriting = false;
        Until(() => clients.All(client => client.IsDone) && AreInSync() && AreEqual(), "all replicas have all");
        for (var partition = 0; partition < Partitions; partition++)
        {
            var history = _histories[partition];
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
            ViolationException.Unless(Clock.MonotonicUs < giveUpUs, $"within 30 s: {what}; {string.Join("; ", _machines.Select(State))}");
            Step();
        }
    }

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
            ViolationException.Unless(
                found.TryGetValue(value, out var isCommitted) && isCommitted == isCommit, $"{value} was {(isCommit ? "committed" : "aborted")}, and is not");
        }

        ViolationException.Unless(found.Count == told.Count, $"{found.Count} transactions where {told.Count} were ended");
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
        var link = new Link(_links, new HostAndPort(ClusterMachine.HostOf(node), 9092));
        _links.Loop.Post(new ActionTask(() => link.Ask(
            new LinkCall<TResponse>(request, (reply, _) => error = reply is null ? ErrorCode.NetworkException : errorOf(reply)), 10_000)));
        Until(() => error is not null, "an answer");
        ViolationException.Unless(error == ErrorCode.None, $"{typeof(TResponse).Name}: {error}");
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
    }

    // At the first word of a client's login, as that is short. Nodes log in at each other just as often, and meet whatever strikes them.
    private void CutLogin()
    {
        var begun = Login.Begun;
        Until(() => Login.Begun > begun, "a session ends");
        Say("clients are cut off in a login");
        foreach (var machine in _machines)
        {
            Network.Cut(machine.Address, _clientWire.Address);
        }

        PlayFor(Random.Next(3000));
    }

    // Whoever comes back greets others, and is greeted. One of them is cut off from all for a while, some steps into a handshake.
    private void CutGreeting()
    {
        var machine = Pick();
        machine.Stop(StopKind.ProcessDeath);
        machine.Start();
        ClusterMachine? greeted = null;
        Until(() => (greeted = Array.Find(_machines, each => each.Node!.GuestCount > 0)) is not null, "somebody greets a node");
        for (var steps = Random.Next(20); steps > 0 && greeted!.Node!.GuestCount > 0; steps--)
        {
            Step();
        }

        Say($"{greeted!.Id} is cut off from {greeted.Node!.GuestCount} who greet it");
        for (var lost = greeted.Node.GuestCount; lost > 0; lost--)
        {
            Faults.Add(GreetingLost);
        }

        foreach (var address in _machines.Select(peer => peer.Address).Append(_clientWire.Address))
        {
            Network.Cut(greeted.Address, address);
            Network.Cut(address, greeted.Address);
        }

        PlayFor(Random.Next(1500));
        Network.Heal();
    }

    // A power cut takes what was not flushed, and sometimes the disk with it: of one machine at a time, as min.insync.replicas promises no more. Where eligible leaders are not
    // kept it may not be the last one in sync either, and who is in sync is known when what leaders had proposed before is settled.
    private void StrikeOne()
    {
        var machine = Pick();
        if (Random.Chance(0.5))
        {
            PlayFor(_keepsEligible ? 0 : SettledMs);

            // The next one only once the last has its vote again: a quorum bears the loss of one.
            var maySpareOne = _machines.TakeLast(Size).All(controller => controller.Node is { IsVoter: true } node && node.VoterCount == Size);
            machine.Stop(StopKind.PowerCut);
            if (Random.Chance(0.4) && maySpareOne)
            {
                Faults.Add("lost disk");
                machine.LoseDisk();
            }
        }
        else
        {
            Strike(machine);
        }

        PlayFor(Random.Next(Random.Chance(0.5) ? 300 : 5000));
    }

    // Whoever dies without losing its disk may do so at any time, and so may all.
    private void StrikeAll()
    {
        for (var i = 2 + Random.Next(6); i > 0; i--)
        {
            var machine = Pick();
            if (machine.Node is null)
            {
                machine.Start();
            }
            else if (Random.Chance(0.3))
            {
                Say("all is healed");
                Network.Heal();
            }
            else
            {
                Strike(machine);
            }

            PlayFor(Random.Next(Random.Chance(0.5) ? 300 : 3000));
        }
    }

    // Often one that leads: then records are under way that only it has.
    private ClusterMachine Pick()
    {
        var any = _machines[Random.Next(_machines.Length)];
        return Random.Chance(0.3) ? any : Array.Find(_machines, machine => machine.Node?.Held.Exists(replica =>
            replica.Partition.Topic == Topic && replica.State.IsLeader) == true) ?? any;
    }

    private void Strike(ClusterMachine machine)
    {
        switch (Random.Next(7))
        {
            case 0 when machine.Node!.IsOpen:
                machine.Stop(StopKind.Clean);
                break;
            case <= 2:
                machine.Stop(_death);
                break;
            case 3:
                Faults.Add("slow disk");
                Say($"{machine.Id} has a slow disk");
                machine.Loops.Slowness = 30;
                break;
            case 4:
                // Behind the clients' clock by less than what a broker takes for the future.
                var aheadMs = Random.Next(86_400_000) - 3_000_000;
                Faults.Add("clock set");
                Say($"the clock of {machine.Id} goes ahead by {aheadMs} ms");
                machine.Clock.JumpWall(Clock.WallMs + aheadMs - machine.Clock.WallMs);
                break;
            case 5:
                var other = _machines[Random.Next(_machines.Length)];
                Faults.Add("one way cut");
                Say($"nothing comes from {machine.Id} to {other.Id}");
                Network.Cut(machine.Address, other.Address);
                Flap(machine, other, Random.Next(3) * 4);
                break;
            default:
                Faults.Add("alone");
                Say($"{machine.Id} is alone");
                foreach (var peer in _machines)
                {
                    Network.Cut(machine.Address, peer.Address);
                    Network.Cut(peer.Address, machine.Address);
                }

                break;
        }
    }

    // What was held up arrives each time.
    private void Flap(ClusterMachine from, ClusterMachine to, int times)
    {
        if (times > 0)
        {
            Events.After(Random.Next(400_000), () =>
            {
                if (!_isHealed)
                {
                    Say($"the cable from {from.Id} to {to.Id} flaps");
                    Network.Heal();
                    Network.Cut(from.Address, to.Address);
                    Flap(from, to, times - 1);
                }
            });
        }
    }

    /// <summary>
    /// Kills one node, and says after how many milliseconds others lead what it led. A client that asks at once is not sent back to it.
    /// </summary>
    public long ReplaceOne()
    {
        Open();
        CreateTopic();
        PlayFor(500 + Random.Next(1000));
        var dead = _machines[Random.Next(Size)];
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

    private IEnumerable<Replica> ReplicasOf(int partition) => _machines
        .SelectMany(machine => machine.Node?.Held ?? [])
        .Where(replica => replica.Partition.Topic == Topic && replica.Partition.Partition == partition);

    private bool AreInSync() => _machines.Take(Size).All(machine =>
        machine.Node is { IsOpen: true } node && node.Image.Topics.Find(Topic) is { } topic && topic.Partitions.All(p => p.Isr.Length == Size && p.Replicas.Length == Size));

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
        return $"{machine.Id}{(node.IsOpen ? "" : " is not open")} knows up to {node.Image.EndOffset} {string.Join(", ", partitions.Concat(replicas))}";
    }

    private void PlayFor(long ms)
    {
        for (var endUs = Clock.MonotonicUs + (ms * 1000); Clock.MonotonicUs < endUs;)
        {
            Step();
        }
    }

    private void Step()
    {
        Steps++;
        var ready = 0;
        foreach (var loops in _processes)
        {
            loops.TickDue();
            ready += loops.CountReady() > 0 ? 1 : 0;
        }

        if (ready == 0 && !Events.IsDue)
        {
            Clock.MoveTo(Math.Min(_processes.Min(loops => loops.NextUs), Math.Min(Events.NextUs, Clock.MonotonicUs + 20_000)));
            return;
        }

        var pick = Random.Next(ready + (Events.IsDue ? 1 : 0));
        var picked = 0;
        while (picked < _processes.Length && (_processes[picked].CountReady() == 0 || pick-- > 0))
        {
            picked++;
        }

        Clock.MoveTo(Clock.MonotonicUs + Random.Next(30));
        if (picked == _processes.Length)
        {
            Events.RunOne();
            Array.ForEach(_machines, Look);
            return;
        }

        // A turn changes no machine but its own.
        _processes[picked].RunOne(_ => { });
        if (picked < _machines.Length)
        {
            Look(_machines[picked]);
        }
    }

    // Of the writers one is always at work while clients write.
    private void NoteLeader(ClusterMachine machine, Replica replica)
    {
        var (partition, state) = (replica.Partition.Partition, replica.State);
        if (!state.IsLeader)
        {
            return;
        }

        if (_leaders.TryAdd((partition, state.LeaderEpoch), machine.Id) && !_writers[partition].IsDone && _leaders.Count > Partitions)
        {
            Faults.Add(LeadLost);
        }

        var leader = _leaders[(partition, state.LeaderEpoch)];
        ViolationException.Unless(leader == machine.Id, $"{leader} and {machine.Id} lead {partition} in epoch {state.LeaderEpoch}");
    }

    private void Look(ClusterMachine machine)
    {
        machine.Look();
        machine.Disk.IsLookedAt = true;
        foreach (var replica in machine.Node?.Held ?? [])
        {
            var (view, before) = (replica.View, _seen.GetValueOrDefault(replica));
            if (replica.Partition.Topic != Topic || view.IsClosed || ReferenceEquals(view, before))
            {
                continue;
            }

            _seen[replica] = view;
            var from = before?.HighWatermark ?? 0;
            ViolationException.Unless(view.HighWatermark >= from, $"{machine.Id}: the high watermark fell from {from} to {view.HighWatermark}");
            if (view.LogEndOffset < before?.LogEndOffset)
            {
                Faults.Add(FollowersCut);
            }

            NoteLeader(machine, replica);
            if (from < view.HighWatermark)
            {
                _histories[replica.Partition.Partition].Match(ClusterHistory.Read(view, from, view.HighWatermark), $"{machine.Id}");
            }
        }

        machine.Disk.IsLookedAt = false;
    }
}
