using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Cluster.Groups;
using Barnabas.Cluster.Partitions;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Nodes;
using Barnabas.Simulation.Seams;
using Barnabas.Simulation.Workloads;
namespace Barnabas.Simulation.Runs;

/// <summary>
/// Simulates one node with clients, faults and invariant checkers. The seed and the scenario alone determine the run. Owned by the single
/// thread that runs it.
/// </summary>
internal sealed class SimWorld
{
    private const long HealUsMax = 60_000_000; // Longer than any wait that a client requests.
    private const long SettleUs = 6_000_000; // Longer than every session and transaction timeout.
    private readonly PartitionOracles _partitions;
    private readonly SimMachine _machine;
    private readonly Randomness _schedule;
    private readonly Randomness _process;
    private readonly FaultInjector _faults;
    private readonly CoordinatorSabotage _sabotage;
    private readonly OldProducers? _oldProducers;
    private bool _endedCleanly;

    public SimWorld(
        ulong seed, Scenario scenario, PlantedBug bug = PlantedBug.None, CoordinatorBug coordinatorBug = CoordinatorBug.None)
    {
        var random = new Randomness(seed);
        Scenario = scenario;
        Sent = new SentRecords { MayBeRefused = scenario.RefusesBatches };
        Bug = bug;
        _sabotage = new CoordinatorSabotage(coordinatorBug);
        Ledger = new TransactionLedger(this);
        Shadows = new CoordinatorShadows(this);
        _partitions = new PartitionOracles(this);
        _schedule = random.Split();
        _process = random.Split();
        Events = new SimEvents(Clock);
        Disk = new SimDisk(Clock, random.Split());
        Wire = new SimWire(Clock, Events, random.Split());
        Loops = new SimLoops(Clock, random.Split(), Trace);
        var machine = new SimMachine
        {
            Clock = Clock,
            Disk = Disk,
            Wire = Wire,
            Loops = Loops,
            Randomness = _process,
            Config = SimCast.ConfigOf(scenario),
            LeadsLate = scenario.LeadsLate > 0,
            SaysTooEarlyThatItIsClean = bug == PlantedBug.CleanFlagEarly,
        };
        _machine = machine with { Shape = machine.Shape with { Log = PlantedBugs.Shape(bug, scenario.SegmentBytes) } };
        _faults = new FaultInjector(this, random.Split());
        PlantedBugs.Prepare(bug, Disk);
        SimCast.Join(this, random.Split());
        _oldProducers = scenario.EpochsLeft > 0 ? new OldProducers(scenario, random.Split()) : null;

        // The data directory exists durably before the first start.
        Disk.CreateDirectory(SimMachine.DataPath);
        Disk.SyncAll();
    }

    public Scenario Scenario { get; }

    public PlantedBug Bug { get; }

    public Trace Trace { get; } = new();

    public SimClock Clock { get; } = new();

    public SimEvents Events { get; }

    public SimDisk Disk { get; }

    public SimWire Wire { get; }

    public SimLoops Loops { get; }

    public FaultCounts Faults { get; } = new();

    public MetadataWatch Metadata { get; } = new();

    public SentRecords Sent { get; }

    /// <summary>The model of the coordinated transactions.</summary>
    public TransactionLedger Ledger { get; }

    /// <summary>The coordinator states as replayed from their logs.</summary>
    public CoordinatorShadows Shadows { get; }

    /// <summary>The number of repeated requests in flight.</summary>
    public int RepeatsUnderWay { get; set; }

    /// <summary>The models of all partitions, including deleted ones.</summary>
    public IEnumerable<PartitionHistory> Histories => _partitions.All;

    public List<SimClient> Clients { get; } = [];

    /// <summary>The topics whose creation was acknowledged.</summary>
    public List<TopicModel> Topics { get; } = [];

    /// <summary>The node, or null while no process runs.</summary>
    public SimNode? Node { get; private set; }

    /// <summary>Whether faults have stopped and clients only finish their current operations.</summary>
    public bool IsHealing { get; private set; }

    /// <summary>Whether clients have stopped, so that only time passes.</summary>
    public bool IsSettling { get; private set; }

    /// <summary>The kind of crash at a fault point, or null if the fault injector causes the crash.</summary>
    public StopKind? DeathAtPoint { get; set; }

    /// <summary>The number of times that the process has exited.</summary>
    public int Life { get; private set; }

    public long Steps { get; private set; }

    public long Acknowledged { get; set; }

    public long Fetched { get; set; }

    /// <summary>Whether enough has happened for a meaningful run. Otherwise the run is extended.</summary>
    public bool HasProvedEnough =>
        Faults.Total >= Scenario.MinFaults && Acknowledged >= 5 && Fetched >= (Scenario.IsOfCoordinators ? 2 : 3);

    /// <summary>Runs the whole simulation. Throws a <see cref="ViolationException"/> if an invariant is violated.</summary>
    public void Run()
    {
        FirstStart();
        while (Steps < Scenario.Steps || (!HasProvedEnough && Steps < 4 * Scenario.Steps))
        {
            Step();
            _faults.Strike();
        }

        Heal();
        if (Scenario.IsOfCoordinators)
        {
            Settle();
        }

        CompareCoordinators();
        Restart(StopKind.Clean);
        while (Node is not { IsOpen: true })
        {
            Step();
        }
    }

    /// <summary>Returns a random live topic, or null if there is none.</summary>
    public TopicModel? ChooseTopic(Randomness workload)
    {
        var topics = Topics.FindAll(topic => !topic.IsDeleteAsked);
        return topics.Count == 0 ? null : topics[workload.Next(topics.Count)];
    }

    /// <summary>Returns the model of a partition.</summary>
    public PartitionHistory HistoryOf(Uuid topic, int partition, string name) => _partitions.HistoryOf(topic, partition, name);

    /// <summary>Returns how often the group's offsets partition has legitimately lost its tail.</summary>
    public int LossesOf(string group) => _partitions.LossesOf(group);

    /// <summary>Whether a topic may be missing, because it is being deleted or the node's disk has failed.</summary>
    public bool MayBeGone(TopicModel topic) => topic.IsDeleteAsked || Node?.Failure is not null;

    /// <summary>Returns the node's replica of a partition, or null.</summary>
    public Replica? FindReplica(Uuid topic, int partition) => Node?.Find(topic, partition);

    /// <summary>Ends the process and schedules the start of a new one.</summary>
    public void Restart(StopKind kind)
    {
        if (kind == StopKind.Clean && Node is { IsOpen: true, Failure: null } node && !Disk.HasDied)
        {
            StopCleanly(node);
        }

        if (Node is { } ended)
        {
            Trace.Say(Clock.MonotonicUs, $"the process exits: {kind}{(ended.IsStopped ? ", stopped" : "")}");
            _endedCleanly = ended.HasClosed || (_endedCleanly && !ended.HasBegun);
            if (ended.HasOpened)
            {
                Metadata.Ended(ended.Image);
            }
        }

        var isPowerCut = kind == StopKind.PowerLoss;
        _partitions.NodeEnded(isPowerCut);
        Shadows.NodeEnded();
        Node = null;
        Wire.ResetAll();
        Loops.Clear();
        Disk.Restart(isPowerCut);
        var life = ++Life;
        Events.After(1_000 + _process.Next(20_000), () =>
        {
            if (life == Life)
            {
                Start();
            }
        });
    }

    /// <summary>Runs one loop turn or one external event, and checks the invariants.</summary>
    public void Step()
    {
        Steps++;
        try
        {
            RunSomething();
        }
        catch (SimCrashException)
        {
            // The disk has recorded the crash, which is handled below.
        }

        if (Disk.HasDied)
        {
            Die();
            return;
        }

        Look();
        if (Bug != PlantedBug.None)
        {
            Disk.FinishWrites();
        }
    }

    private void FirstStart()
    {
        try
        {
            Start();
        }
        catch (SimCrashException)
        {
            Die();
        }
    }

    private void Die()
    {
        var kind = DeathAtPoint ?? _faults.KindOfDeath;
        DeathAtPoint = null;
        Restart(kind);
    }

    private void RunSomething()
    {
        Loops.TickDue();
        var ready = Loops.CountReady();
        if (ready == 0 && !Events.IsDue)
        {
            if (Loops.IsQuiet && Wire.IsQuiet && Node is { IsOpen: true })
            {
                Clients.ForEach(client => (client as FetchClient)?.CheckNotForgotten());
            }

            Clock.MoveTo(Math.Min(Loops.NextUs, Events.NextUs));
            return;
        }

        Clock.MoveTo(Clock.MonotonicUs + _schedule.Next(30));
        if (ready == 0 || (Events.IsDue && _schedule.Chance(0.5)))
        {
            Events.RunOne();
        }
        else
        {
            Loops.RunOne(BeforeTurn);
        }
    }

    // A shard with queued work looks as if another thread runs it, so callers must post instead of running it inline.
    private void BeforeTurn(Loop loop)
    {
        if (Node is not { } node || !loop.Name.StartsWith("network", StringComparison.Ordinal))
        {
            return;
        }

        foreach (var replica in node.Held)
        {
            if (_schedule.Next(100) < Scenario.BusyShardPercent)
            {
                replica.Shard.Loop.Post(new ActionTask(() => { }));
            }
        }
    }

    private void Look()
    {
        if (Node is not { } node)
        {
            return;
        }

        node.Watch();
        Invariant.NodeHealthy.Require(node.Bugs.Count == 0, $"a handler failed: {node.Bugs.FirstOrDefault()}");
        // A restart may rename a partly created or deleted directory as stray. A healthy node logs no other warning.
        Invariant.NodeHealthy.Require(
            node.Failure is not null || node.Reports.All(report => report.EndsWith("-stray", StringComparison.Ordinal)),
            $"{node.Reports.LastOrDefault()}");
        Disk.IsLookedAt = true;
        if (Scenario.IsOfCoordinators)
        {
            Shadows.Look(node);
        }

        _partitions.Look(node.Held, alsoWithin: Steps % 64 == 0);
        Disk.IsLookedAt = false;
        if (Steps % (Scenario.IsOfCoordinators ? 512 : 64) == 0)
        {
            CompareCoordinators();
        }

        if (Bug != PlantedBug.None)
        {
            node.Held.ForEach(replica => PlantedBugs.AfterStep(Bug, replica));
        }

        _sabotage.AfterStep(node);
        _oldProducers?.AfterStep(node);
        _faults.LookAt(node);
    }

    private void CompareCoordinators()
    {
        if (Scenario.IsOfCoordinators)
        {
            Shadows.CompareFromStart();
            return;
        }

        foreach (var replica in Node?.Held ?? [])
        {
            CoordinatorWatch.Compare(replica, Loops.Host(0), Clock);
        }
    }

    private void Start()
    {
        Trace.Say(Clock.MonotonicUs, "a process starts");
        Invariant.CleanShutdownMarker.Require(
            _endedCleanly || !Disk.FileExists(SimMachine.DataPath + "/.kafka_cleanshutdown"),
            $"the clean-shutdown file exists, but the logs were not closed");
        try
        {
            Node = new SimNode(_machine, Opening);
            Node.Start();
        }
        catch (StartupException e)
        {
            throw new ViolationException(Invariant.Restartable, e.Message);
        }
        catch (IOException e) when (_faults.HasFailed)
        {
            // The start fails with an error message, and the operator retries.
            Trace.Say(Clock.MonotonicUs, e.Message);
            Restart(StopKind.ProcessCrash);
        }
    }

    private void Opening(SimNode node)
    {
        Trace.Say(Clock.MonotonicUs, "the node is ready");
        Metadata.Opened(node.Image, Topics);
        Topics.ForEach(topic => topic.Match(node.Image));
        node.Apis.Wrap(handler => _sabotage.Wrap(PlantedBugs.Wrap(Bug, handler), node));
    }

    private void StopCleanly(SimNode node)
    {
        node.Stop();
        Clients.ForEach(client => client.Break());
        for (var turns = 0; !node.IsStopped && Node == node; turns++)
        {
            Invariant.Progress.Require(turns < 20_000, $"the clean shutdown does not complete");
            Step();
        }
    }

    private void Heal()
    {
        IsHealing = true;
        _faults.Stop();
        if (Scenario.IsOfCoordinators)
        {
            // Long polls would only prolong the run.
            Clients.ForEach(client => (client as FetchClient)?.Break());
        }

        var (giveUpUs, startsBefore) = (Clock.MonotonicUs + HealUsMax, Life);
        while (!Clients.TrueForAll(client => client.IsDone) || RepeatsUnderWay > 0
            || Node is not { IsOpen: true } node || !node.Held.TrueForAll(ShowsAll))
        {
            Invariant.Progress.Require(
                Clock.MonotonicUs < giveUpUs, $"still unfinished after the faults stopped: {Unfinished()}");

            // A node that fails at every start would otherwise restart thousands of times before the deadline.
            Invariant.Restartable.Require(Life - startsBefore < 20, $"the node keeps exiting after the faults stopped: {Node?.Failure}");
            Step();
        }
    }

    // After all timeouts have expired, no member and no open transaction may remain.
    private void Settle()
    {
        IsSettling = true;
        var untilUs = Clock.MonotonicUs + SettleUs;
        while (Clock.MonotonicUs < untilUs || !Shadows.IsSettled)
        {
            Invariant.Progress.Require(Clock.MonotonicUs < untilUs + HealUsMax, $"still active after all timeouts: {Shadows.Unsettled()}");
            Step();
        }

        Ledger.CheckAll();
    }

    private string Unfinished() => string.Join(
        ", ", Clients.Where(client => !client.IsDone).Select(client => $"{client}")
            .Concat((Node?.Held ?? []).Where(replica => !ShowsAll(replica)).Select(replica => $"{replica.Partition} has uncommitted records")));

    // The node is the only ISR member, so its high watermark must reach the log end offset.
    private static bool ShowsAll(Replica replica) => replica.View.HighWatermark == replica.View.LogEndOffset;
}
