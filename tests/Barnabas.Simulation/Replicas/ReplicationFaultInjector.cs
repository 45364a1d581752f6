using Barnabas.Base.Seams;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Replicas;

/// <summary>Injects faults into the three replicas at the rates of the scenario. Owned by the simulator's thread.</summary>
internal sealed class ReplicationFaultInjector(ReplicationWorld world, Randomness random)
{
    private static readonly string[] FailingOperations = ["write", "fsync", "rename"];
    private readonly HashSet<(int From, int To)> _blocked = [];
    private readonly Dictionary<ReplicaNode, bool> _isPowerLossPending = [];
    private bool _isStopped;

    public FaultCounts Counts { get; } = new();

    /// <summary>Whether messages in this direction are dropped.</summary>
    public bool IsBlocked(int from, int to) => _blocked.Contains((from, to));

    /// <summary>Stops injecting faults, resumes all nodes and heals the network.</summary>
    public void Stop()
    {
        _isStopped = true;
        _blocked.Clear();
        foreach (var node in world.Nodes)
        {
            node.Disk.CrashAtOperation = long.MaxValue;
            node.Disk.Fault = (_, _) => null;
            if (node.IsPaused)
            {
                node.Resume();
            }
        }
    }

    /// <summary>May inject faults after a step.</summary>
    public void InjectFaults()
    {
        var scenario = world.Scenario;
        if (IsDue(scenario.ElectionMean))
        {
            Counts.Add("election");
            world.Controller.MoveLeader();
        }

        if (IsDue(scenario.BlockedLinkMean))
        {
            BlockLink();
        }

        if (IsDue(scenario.PauseMean) && Pick() is { IsPaused: false } paused)
        {
            Pause(paused);
        }

        if (IsDue(scenario.DeleteRecordsMean) && world.FindLeader()?.Replica is { } replica)
        {
            Counts.Add("records deleted");
            world.FindLeader()!.Post(() => replica.DeleteRecords(-1));
        }

        if (IsDue(scenario.DiskErrorMean) && Pick() is { } failing)
        {
            failing.Disk.Fault = (operation, _) => Fail(failing, operation);
        }

        if (IsDue(scenario.SlowSyncMean) && Pick() is { } slow)
        {
            Counts.Add("slow sync");
            slow.Loops.DiskDelayUs = random.Next(300_000);
            world.Events.After(random.Next(300_000), () => slow.Loops.DiskDelayUs = 0);
        }

        if (IsDue(scenario.KillMean) && Pick() is { } killed)
        {
            Kill(killed, isPowerLoss: false);
        }

        if (IsDue(scenario.PowerLossMean) && Pick() is { } cut && MayLosePower(cut))
        {
            Kill(cut, isPowerLoss: true);
        }
    }

    /// <summary>Ends the process of a node whose disk has failed or that has crashed during a disk operation.</summary>
    public void OnNodeFailed(ReplicaNode node)
    {
        if (node.IsUp)
        {
            End(node, _isPowerLossPending.GetValueOrDefault(node) && MayLosePower(node));
        }
    }

    private bool IsDue(int mean) => mean > 0 && !_isStopped && random.Next(mean) == 0;

    private ReplicaNode? Pick()
    {
        var node = world.Nodes[random.Next(world.Nodes.Count)];
        return node.IsUp ? node : null;
    }

    // Without flush on ack, the last ISR member must not lose unflushed data.
    private bool MayLosePower(ReplicaNode node) => world.Scenario.FlushesOnAck || world.Controller.Isr.Exists(id => id != node.Id);

    private void Kill(ReplicaNode node, bool isPowerLoss)
    {
        Counts.Add(isPowerLoss ? "power loss" : "process crash");
        _isPowerLossPending[node] = isPowerLoss;
        if (random.Chance(0.5))
        {
            OnNodeFailed(node);
        }
        else
        {
            node.Disk.CrashAtOperation = node.Disk.Operations + 1 + random.Next(20);
        }
    }

    private void End(ReplicaNode node, bool isPowerLoss)
    {
        world.Log($"node {node.Id} {(isPowerLoss ? "loses power" : "crashes")}");
        world.OnNodeExited(node, isPowerLoss);
        node.Crash(isPowerLoss);
        node.Disk.Fault = (_, _) => null;
        var incarnation = node.Incarnation;
        if (isPowerLoss && !world.Scenario.FlushesOnAck && world.Bug != ReplicationBug.PowerLossKeepsIsr)
        {
            world.Controller.Fence(node.Id);
        }
        else
        {
            world.Events.After(random.Next(400_000), () => NotifyController(node, incarnation));
        }

        world.Events.After(1 + random.Next(random.Chance(0.3) ? 900_000 : 60_000), () =>
        {
            if (!node.IsUp && node.Incarnation == incarnation)
            {
                world.Start(node);
            }
        });
    }

    private void NotifyController(ReplicaNode node, int incarnation)
    {
        if (!node.IsUp && node.Incarnation == incarnation)
        {
            world.Controller.Fence(node.Id);
        }
    }

    private void Pause(ReplicaNode node)
    {
        Counts.Add("pause");
        node.Pause();
        var incarnation = node.Incarnation;
        world.Events.After(random.Next(400_000), () =>
        {
            if (node.IsPaused && node.Incarnation == incarnation)
            {
                world.Controller.Fence(node.Id);
            }
        });
        world.Events.After(random.Next(900_000), () =>
        {
            if (node.IsPaused && node.Incarnation == incarnation)
            {
                node.Resume();
            }
        });
    }

    private void BlockLink()
    {
        var (from, to) = (1 + random.Next(3), 1 + random.Next(3));
        if (from == to)
        {
            return;
        }

        Counts.Add("link blocked");
        _blocked.Add((from, to));
        world.Events.After(random.Next(700_000), () => _blocked.Remove((from, to)));
    }

    private string? Fail(ReplicaNode node, string operation)
    {
        if (Array.IndexOf(FailingOperations, operation) < 0)
        {
            return null;
        }

        Counts.Add("disk error");
        _isPowerLossPending[node] = false;
        node.Disk.Fault = (_, _) => null;
        return "Input/output error";
    }
}
