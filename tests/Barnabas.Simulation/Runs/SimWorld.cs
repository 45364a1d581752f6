using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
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
    private const long MaxHealUs = 60_000_000; // Longer than any wait that a client requests.
    private const long SettleUs = 6_000_000; // Longer than every session and transaction timeout.
    private readonly PartitionOracles _partitions;
    private readonly SimEnvironment _environment;
    private readonly Randomness _schedule;
    private readonly Randomness _process;
    private readonly FaultInjector _faults;
    private readonly CoordinatorBugPlanter _bugPlanter;
    private readonly AgedProducers? _agedProducers;
    private bool _endedCleanly;

    public SimWorld(ulong seed, Scenario scenario, PlantedBug bug = PlantedBug.None, CoordinatorBug coordinatorBug = CoordinatorBug.None)
    {
        var random = new Randomness(seed);
        Scenario = scenario;
        Sent = new SentRecords { MayBeRejected = scenario.MayRejectBatches };
        Bug = bug;
        _bugPlanter = new CoordinatorBugPlanter(coordinatorBug);
        Ledger = new TransactionLedger(this);
        Shadows = new CoordinatorShadows(this);
        _partitions = new PartitionOracles(this);
        _schedule = random.Split();
        _process = random.Split();
        Events = new SimEvents(Clock);
        Disk = new SimDisk(Clock, random.Split(), WindowsRules.AppliesTo(seed));
        Wire = new SimTransport(Clock, Events, random.Split());
        Loops = new SimLoops(Clock, random.Split(), Trace);
        var environment = new SimEnvironment
        {
            Clock = Clock,
            Disk = Disk,
            Wire = Wire,
            Loops = Loops,
            Randomness = _process,
            Config = ScenarioBuilder.CreateConfig(scenario, SimJournal.IsOn(seed)),
            LeadsLate = scenario.LeadsLate > 0,
            MarksCleanTooEarly = bug == PlantedBug.CleanFlagEarly,
        };
        _environment = environment with
        {
            Shape = environment.Shape with { Log = PlantedBugs.AdjustLogConfig(bug, scenario.SegmentBytes) },
        };
        _faults = new FaultInjector(this, random.Split());
        PlantedBugs.Prepare(bug, Disk);
        ScenarioBuilder.AddClients(this, random.Split());
        _agedProducers = scenario.EpochsLeft > 0 ? new AgedProducers(scenario, random.Split()) : null;

        // The data directory exists durably before the first start.
        Disk.CreateDirectory(SimEnvironment.DataPath);
        Disk.SyncAll();
    }

    public Scenario Scenario { get; }

    public PlantedBug Bug { get; }

    public Trace Trace { get; } = new();

    public SimClock Clock { get; } = new();

    public SimEvents Events { get; }

    public SimDisk Disk { get; }

    public SimTransport Wire { get; }

    public SimLoops Loops { get; }

    public FaultCounts Faults { get; } = new();

    public MetadataChecker Metadata { get; } = new();

    public SentRecords Sent { get; }

    /// <summary>The model of the coordinated transactions.</summary>
    public TransactionLedger Ledger { get; }

    /// <summary>The coordinator states as replayed from their logs.</summary>
    public CoordinatorShadows Shadows { get; }

    /// <summary>The number of repeated requests in flight.</summary>
    public int RepeatsInFlight { get; set; }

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
    public StopKind? CrashKindAtPoint { get; set; }

    /// <summary>The number of times that the process has exited.</summary>
    public int Incarnation { get; private set; }

    public long Steps { get; private set; }

    public long Acknowledged { get; set; }

    public long Fetched { get; set; }

    /// <summary>Whether enough has happened for a meaningful run. Otherwise the run is extended.</summary>
    public bool HasEnoughActivity =>
        Faults.Total >= Scenario.MinFaults && Acknowledged >= 5 && Fetched >= (Scenario.TestsCoordinators ? 2 : 3);

    /// <summary>Runs the whole simulation. Throws a <see cref="ViolationException"/> if an invariant is violated.</summary>
    public void Run()
    {
        FirstStart();
        while (Steps < Scenario.Steps || (!HasEnoughActivity && Steps < 4 * Scenario.Steps))
        {
            Step();
            _faults.InjectFaults();
        }

        Heal();
        if (Scenario.TestsCoordinators)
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
        var topics = Topics.FindAll(topic => !topic.IsDeleteRequested);
        return topics.Count == 0 ? null : topics[workload.Next(topics.Count)];
    }

    /// <summary>Returns the model of a partition.</summary>
    public PartitionHistory GetHistory(Uuid topic, int partition, string name) => _partitions.GetHistory(topic, partition, name);

    /// <summary>Returns how often the group's offsets partition has legitimately lost its tail.</summary>
    public int CountLosses(string group) => _partitions.CountLosses(group);

    /// <summary>Whether a topic may be missing, because it is being deleted or the node's disk has failed.</summary>
    public bool MayBeMissing(TopicModel topic) => topic.IsDeleteRequested || Node?.Failure is not null;

    /// <summary>Returns the node's replica of a partition, or null.</summary>
    public Replica? FindReplica(Uuid topic, int partition) => Node?.Find(topic, partition);

    /// <summary>Ends the process and schedules the start of a new one.</summary>
    public void Restart(StopKind kind)
    {
        if (kind == StopKind.Clean && Node is { IsOpen: true, Failure: null } node && !Disk.HasCrashed)
        {
            StopCleanly(node);
        }

        if (Node is { } ended)
        {
            Trace.Log(Clock.MonotonicUs, $"the process exits: {kind}{(ended.IsStopped ? ", stopped" : "")}");
            _endedCleanly = ended.HasClosed || (_endedCleanly && !ended.HasOpenedLogs);
            if (ended.HasOpened)
            {
                Metadata.OnNodeExited(ended.Image);
            }
        }

        var isPowerLoss = kind == StopKind.PowerLoss;
        _partitions.OnNodeExited(isPowerLoss);
        Shadows.OnNodeExited();
        Node = null;
        Wire.ResetAll();
        Loops.Clear();
        Disk.Restart(isPowerLoss);
        var incarnation = ++Incarnation;
        Events.After(1_000 + _process.Next(20_000), () =>
        {
            if (incarnation == Incarnation)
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
            RunNext();
        }
        catch (SimCrashException)
        {
            // The disk has recorded the crash, which is handled below.
        }

        if (Disk.HasCrashed)
        {
            Crash();
            return;
        }

        CheckInvariants();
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
            Crash();
        }
    }

    private void Crash()
    {
        var kind = CrashKindAtPoint ?? _faults.CrashKind;
        CrashKindAtPoint = null;
        Restart(kind);
    }

    private void RunNext()
    {
        Loops.TickDue();
        var ready = Loops.CountReady();
        if (ready == 0 && !Events.IsDue)
        {
            if (Loops.IsQuiet && Wire.IsQuiet && Node is { IsOpen: true })
            {
                Clients.ForEach(client => (client as FetchClient)?.CheckWakeUp());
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

        foreach (var replica in node.Replicas)
        {
            if (_schedule.Next(100) < Scenario.BusyShardPercent)
            {
                replica.Shard.Loop.Post(new ActionTask(() => { }));
            }
        }
    }

    private void CheckInvariants()
    {
        if (Node is not { } node)
        {
            return;
        }

        node.TrackReplicas();
        Invariant.NodeHealthy.Require(node.HandlerErrors.Count == 0, $"a handler failed: {node.HandlerErrors.FirstOrDefault()}");
        // A restart may rename a partly created or deleted directory as stray. A healthy node logs no other warning.
        Invariant.NodeHealthy.Require(
            node.Failure is not null
                || node.Reports.All(report => report.Contains("-stray; ", StringComparison.Ordinal) || SimJournal.IsReplayWarning(report)),
            $"{node.Reports.LastOrDefault()}"
        );
        Disk.IsInspected = true;
        if (Scenario.TestsCoordinators)
        {
            Shadows.Verify(node);
        }

        _partitions.Verify(node.Replicas, includeProducerState: Steps % 64 == 0);
        Disk.IsInspected = false;
        if (Steps % (Scenario.TestsCoordinators ? 512 : 64) == 0)
        {
            CompareCoordinators();
        }

        if (Bug != PlantedBug.None)
        {
            node.Replicas.ForEach(replica => PlantedBugs.AfterStep(Bug, replica));
        }

        _bugPlanter.AfterStep(node);
        _agedProducers?.AfterStep(node);
        _faults.RestartIfFailed(node);
    }

    private void CompareCoordinators()
    {
        Disk.IsInspected = true;
        if (Scenario.TestsCoordinators)
        {
            Shadows.CompareFromStart();
        }
        else
        {
            Node?.Replicas.ForEach(replica => CoordinatorReplayChecker.Compare(replica, Loops.CreateHost(0), Clock));
        }

        Disk.IsInspected = false;
    }

    private void Start()
    {
        Trace.Log(Clock.MonotonicUs, "a process starts");
        Invariant.CleanShutdownMarker.Require(
            _endedCleanly || !Disk.FileExists(SimEnvironment.DataPath + "/.kafka_cleanshutdown"),
            $"the clean-shutdown file exists, but the logs were not closed"
        );
        try
        {
            Node = new SimNode(_environment, OnNodeOpening);
            Node.Start();
        }
        catch (StartupException e)
        {
            throw new ViolationException(Invariant.Restartable, e.Message);
        }
        catch (IOException e) when (_faults.HasFailed)
        {
            // The start fails with an error message, and the operator retries.
            Trace.Log(Clock.MonotonicUs, e.Message);
            Restart(StopKind.ProcessCrash);
        }
    }

    private void OnNodeOpening(SimNode node)
    {
        Trace.Log(Clock.MonotonicUs, "the node is ready");
        Metadata.OnNodeOpened(node.Image, Topics);
        Topics.ForEach(topic => topic.Verify(node.Image));
        node.Apis.Wrap(handler => _bugPlanter.Wrap(PlantedBugs.Wrap(Bug, handler), node));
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
        if (Scenario.TestsCoordinators)
        {
            // Long polls would only prolong the run.
            Clients.ForEach(client => (client as FetchClient)?.Break());
        }

        var (deadlineUs, startsBefore) = (Clock.MonotonicUs + MaxHealUs, Incarnation);
        while (
            !Clients.TrueForAll(client => client.IsDone)
            || RepeatsInFlight > 0
            || Node is not { IsOpen: true } node
            || !node.Replicas.TrueForAll(IsFullyCommitted)
        )
        {
            Invariant.Progress.Require(
                Clock.MonotonicUs < deadlineUs,
                $"still unfinished after the faults stopped: {DescribeUnfinished()}"
            );

            // A node that fails at every start would otherwise restart thousands of times before the deadline.
            Invariant.Restartable.Require(
                Incarnation - startsBefore < 20,
                $"the node keeps exiting after the faults stopped: {Node?.Failure}"
            );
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
            Invariant.Progress.Require(
                Clock.MonotonicUs < untilUs + MaxHealUs,
                $"still active after all timeouts: {Shadows.DescribeActive()}"
            );
            Step();
        }

        Ledger.CheckAll();
    }

    private string DescribeUnfinished() =>
        string.Join(
            ", ",
            Clients
                .Where(client => !client.IsDone)
                .Select(client => $"{client}")
                .Concat(
                    (Node?.Replicas ?? [])
                        .Where(replica => !IsFullyCommitted(replica))
                        .Select(replica => $"{replica.Partition} has uncommitted records")
                )
        );

    // The node is the only ISR member, so its high watermark must reach the log end offset.
    private static bool IsFullyCommitted(Replica replica) => replica.View.HighWatermark == replica.View.LogEndOffset;
}
