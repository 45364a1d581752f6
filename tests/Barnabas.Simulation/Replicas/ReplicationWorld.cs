using Barnabas.Base.Seams;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Nodes;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Replicas;

/// <summary>
/// Simulates one partition with three replicas, a controller model, clients and faults. The seed alone determines the run. Owned by the
/// single thread that runs it.
/// </summary>
internal sealed class ReplicationWorld
{
    private const long MaxHealUs = 30_000_000;
    private readonly List<ReplicationChecker> _checkers = [];
    private readonly List<Action> _deferredChecks = [];
    private readonly Dictionary<ReplicaNode, long> _lostEnds = [];
    private readonly List<ReplicationProducer> _producers = [];
    private readonly List<ReplicationConsumer> _consumers = [];
    private readonly Randomness _schedule;
    private readonly Randomness _network;

    public ReplicationWorld(ulong seed, ReplicationBug bug = ReplicationBug.None, ReplicationScenario? scenario = null)
    {
        var random = new Randomness(seed ^ 0x5EED_C1C5_7E12_0003UL);
        Bug = bug;
        UsesJournal = SimJournal.IsOn(seed);
        _schedule = random.Split();
        _network = random.Split();
        Events = new SimEvents(Clock);
        Scenario = scenario ?? ReplicationScenario.Draw(random.Split());
        MinIsr = 1 + random.Next(2);
        LogConfig = new LogConfig
        {
            SegmentBytes = 3_000,
            IndexIntervalBytes = 300,
            FileDeleteDelayMs = 200,
            RetentionBytes = random.Chance(0.3) ? 12_000 : -1,
            FlushOnAck = Scenario.FlushesOnAck,
            MinInsyncReplicas = bug == ReplicationBug.MinIsrIgnored ? 1 : MinIsr,
        };
        Controller = new ControllerModel(this, random.Split());
        Faults = new ReplicationFaultInjector(this, random.Split());
        Nodes = [.. Enumerable.Range(1, 3).Select(id => new ReplicaNode(this, id, random.Split()))];
        for (var i = 0; i < 3; i++)
        {
            _producers.Add(new ReplicationProducer(this, i, random.Split()));
            _consumers.Add(new ReplicationConsumer(this, random.Split()));
        }

        Nodes.ForEach(Start);
    }

    public ReplicationBug Bug { get; }

    /// <summary>Whether the nodes write through the shared journal.</summary>
    public bool UsesJournal { get; }

    public Trace Trace { get; } = new();

    public SimClock Clock { get; } = new();

    public SimEvents Events { get; }

    public ReplicationScenario Scenario { get; }

    public LogConfig LogConfig { get; }

    /// <summary>The value of <c>min.insync.replicas</c>.</summary>
    public int MinIsr { get; }

    public ControllerModel Controller { get; }

    public ReplicationFaultInjector Faults { get; }

    public List<ReplicaNode> Nodes { get; }

    public CommittedLogModel History { get; } = new();

    public bool IsHealing { get; private set; }

    public long Steps { get; private set; }

    public long Acknowledged { get; private set; }

    public long Fetched { get; set; }

    /// <summary>Whether enough has happened for a meaningful run. Otherwise the run is extended.</summary>
    public bool HasEnoughActivity => Acknowledged >= 5 && Fetched >= 10 && Controller.Elections >= 5 && Faults.Counts.Total >= 5;

    /// <summary>Runs the simulation, heals all faults and verifies the final logs.</summary>
    public void Run()
    {
        while (Steps < ReplicationScenario.Steps || (!HasEnoughActivity && Steps < ReplicationScenario.MaxSteps))
        {
            Step();
            Faults.InjectFaults();
        }

        IsHealing = true;
        Faults.Stop();
        var deadlineUs = Clock.MonotonicUs + MaxHealUs;
        while (!IsHealed())
        {
            Invariant.Progress.Require(
                Clock.MonotonicUs < deadlineUs,
                $"not recovered {MaxHealUs / 1_000_000} s after the last fault: {Describe()}"
            );
            Step();
        }

        foreach (var node in Nodes)
        {
            var view = node.Replica!.View;
            History.Verify(CommittedLogModel.Read(view, view.LogStartOffset, view.LogEndOffset), $"node {node.Id} at the end");
        }
    }

    public ReplicaNode GetNode(int id) => Nodes[id - 1];

    /// <summary>Returns the leader according to the controller, or null.</summary>
    public ReplicaNode? FindLeader() => Controller.Leader > 0 ? GetNode(Controller.Leader) : null;

    public void Log(string line) => Trace.Log(Clock.MonotonicUs, line);

    /// <summary>Returns a random message delay.</summary>
    public int DelayUs() => 50 + _network.Next(_network.Chance(0.05) ? 50_000 : 1_500);

    /// <summary>Returns a random number below the bound, from the scheduling stream.</summary>
    public int Schedule(int bound) => _schedule.Next(bound);

    /// <summary>Sends a message between two nodes.</summary>
    public void Send(int from, int to, Action message) => Events.After(DelayUs(), () =>
        {
            if (!Faults.IsBlocked(from, to))
            {
                message();
            }
        });

    /// <summary>Defers a check until the replicas have been checked in this step.</summary>
    public void DeferCheck(Action check) => _deferredChecks.Add(check);

    /// <summary>Verifies records that were acknowledged with acks=all.</summary>
    public void Acknowledge(long baseOffset, string[] values)
    {
        Acknowledged++;
        DeferCheck(() =>
        {
            History.VerifyAcknowledged(baseOffset, values);
            var end = baseOffset + values.Length;
            var copies = Nodes.Count(node =>
                _lostEnds.GetValueOrDefault(node) >= end || _checkers.Exists(watch => watch.Node == node && watch.End >= end)
            );
            var unavailable = Nodes.Count(node => !node.IsUp || node.Replica is null || node.Replica.Failure is not null);
            Invariant.AcknowledgedRecordsReplicated.Require(
                copies + unavailable >= MinIsr,
                $"{values[0]} was acknowledged at offset {baseOffset} with {copies} of {MinIsr} required replicas: {Describe()}"
            );
        });
    }

    /// <summary>Starts a process on a node, and ends it if the start fails.</summary>
    public void Start(ReplicaNode node)
    {
        try
        {
            node.Start();
        }
        catch (Exception e) when (e is IOException or SimCrashException)
        {
            Log(e.Message);
            Faults.OnNodeFailed(node);
        }
    }

    /// <summary>Starts checking a new replica from its first view.</summary>
    public void Watch(ReplicaNode node)
    {
        _checkers.Add(new ReplicationChecker(this, node, node.Replica!));
        if (Bug == ReplicationBug.LostWakeUp)
        {
            PlantedBugs.LoseWakeUps(node.Replica!);
        }
    }

    /// <summary>
    /// Stops checking an exited process. Without flush on ack, records lost to a power loss still count as having been replicated.
    /// </summary>
    public void OnNodeExited(ReplicaNode node, bool isPowerLoss)
    {
        if (isPowerLoss && !Scenario.FlushesOnAck && _checkers.Find(watch => watch.Node == node) is { } last)
        {
            _lostEnds[node] = Math.Max(_lostEnds.GetValueOrDefault(node), last.End);
        }

        _checkers.RemoveAll(watch => watch.Node == node);
    }

    private bool IsHealed() =>
        _producers.TrueForAll(producer => producer.IsDone)
        && Controller.Isr.Count == 3
        && Nodes.TrueForAll(node =>
            node.Replica is { Failure: null } replica
            && replica.View.HighWatermark == History.End
            && replica.View.LogEndOffset == History.End
        )
        && _consumers.TrueForAll(consumer => consumer.IsDone);

    private string Describe() =>
        $"committed {History.End}, ISR {string.Join(' ', Controller.Isr)}, producers done {_producers.Count(p => p.IsDone)}, "
        + $"consumers {string.Join(' ', _consumers)}, "
        + string.Join("; ", Nodes.Select(node => $"{node.Id}: {DescribeReplica(node.Replica)}"));

    private static string DescribeReplica(Replica? replica) =>
        replica is null
            ? "nothing"
            : $"{replica.View.LogStartOffset}, {replica.View.HighWatermark} of {replica.View.LogEndOffset}, "
                + $"in epoch {replica.State.LeaderEpoch}, on disk "
                + $"{replica.Log.RecoveryPoint}{(replica.Flushes.HasJobs ? ", with jobs" : "")}, "
                + $"epochs {string.Join(' ', replica.View.Epochs.Entries.Select(e => $"{e.Epoch}@{e.StartOffset}"))} "
                + $"{replica.Failure?.Reason}";

    private void Step()
    {
        Steps++;
        var ready = Nodes.FindAll(IsReady);
        if (ready.Count == 0 && !Events.IsDue)
        {
            var running = Nodes.Where(node => node is { IsUp: true, IsPaused: false });
            Clock.MoveTo(running.Select(node => node.Loops.NextUs).Append(Events.NextUs).Min());
            return;
        }

        Clock.MoveTo(Clock.MonotonicUs + _schedule.Next(30));
        var pick = _schedule.Next(ready.Count + (Events.IsDue ? 1 : 0));
        var node = pick < ready.Count ? ready[pick] : null;
        try
        {
            if (node is null)
            {
                Events.RunOne();
            }
            else
            {
                node.Loops.RunOne(_ => { });
            }
        }
        catch (SimCrashException)
        {
            // The node's disk has recorded the crash, which is handled below.
        }

        node?.FreeLeases();
        Nodes.ForEach(each => each.Disk.IsInspected = true);
        _checkers.ForEach(watch => watch.Verify());
        Nodes.ForEach(each => each.Disk.IsInspected = false);
        foreach (var dead in Nodes)
        {
            if (dead.IsUp && (dead.Disk.HasCrashed || (dead.Replica?.Failure is not null)))
            {
                Faults.OnNodeFailed(dead);
            }
        }

        _consumers.ForEach(consumer => consumer.CheckWakeUp());
        var checks = _deferredChecks.ToList();
        _deferredChecks.Clear();
        checks.ForEach(check => check());
    }

    private static bool IsReady(ReplicaNode node)
    {
        if (node is not { IsUp: true, IsPaused: false })
        {
            return false;
        }

        node.Loops.TickDue();
        return node.Loops.CountReady() > 0;
    }
}
