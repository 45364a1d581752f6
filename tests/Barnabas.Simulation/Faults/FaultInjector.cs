using Barnabas.Base.Seams;
using Barnabas.Simulation.Nodes;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Faults;

/// <summary>
/// Injects faults into a single node, at the rates of the scenario and the times that the seed picks. Owned by the simulator's thread.
/// </summary>
internal sealed class FaultInjector
{
    private static readonly string[] FailingOperations = ["write", "fsync", "rename"];
    private readonly SimWorld _world;
    private readonly Randomness _random;
    private bool _isStopped;
    private bool _failsNext;
    private int _stepsToLive = -1;
    private int _slowSteps;

    public FaultInjector(SimWorld world, Randomness random)
    {
        _world = world;
        _random = random;
        world.Disk.Fault = GetInjectedError;
        world.Disk.GetLatencyUs = operation =>
            _slowSteps > 0 && Array.IndexOf(FailingOperations, operation) >= 0 ? _random.Next(40_000) : 0;
    }

    /// <summary>The kind of crash that a scheduled disk operation causes.</summary>
    public StopKind CrashKind { get; private set; } = StopKind.ProcessCrash;

    /// <summary>Whether a disk operation has failed in the current process.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>Stops injecting faults and cancels the scheduled ones.</summary>
    public void Stop()
    {
        _isStopped = true;
        _failsNext = false;
        _slowSteps = 0;
        _world.Disk.CrashAtOperation = long.MaxValue;
        _world.Node?.Replicas.ForEach(replica => LeaderChanges.Apply(_world, replica, LeaderChanges.LeaderOnly));
    }

    /// <summary>May inject faults after a step.</summary>
    public void InjectFaults()
    {
        var scenario = _world.Scenario;
        if (IsDue(scenario.BreakMean))
        {
            _world.Faults.Add("connection broken");
            _world.Clients[_random.Next(_world.Clients.Count)].Break();
        }

        if (IsDue(scenario.ClockJumpMean))
        {
            _world.Faults.Add("clock jump");
            _world.Clock.JumpWall(_random.Next(172_800_000) - 86_400_000);
        }

        if (IsDue(scenario.LeaderChangeMean) && _world.Node is { IsOpen: true, Replicas.Count: > 0 } node)
        {
            _world.Faults.Add("leader change");
            LeaderChanges.Apply(_world, node.Replicas[_random.Next(node.Replicas.Count)], _random.Next(4));
        }

        _slowSteps--;
        if (IsDue(scenario.SlowDiskMean))
        {
            _world.Faults.Add("slow disk");
            _slowSteps = 50 + _random.Next(200);
        }

        if (IsDue(scenario.DiskErrorMean))
        {
            _failsNext = true;
        }

        if (IsDue(scenario.CleanStopMean) && _world.Node is { IsOpen: true, Failure: null })
        {
            _world.Faults.Add("clean stop");
            if (_random.Chance(scenario.InterruptedStopPercent / 100.0))
            {
                // The power fails during the shutdown.
                _world.Faults.Add("power loss");
                CrashKind = StopKind.PowerLoss;
                _world.Disk.CrashAtOperation = _world.Disk.Operations + 1 + _random.Next(60);
            }

            _world.Restart(StopKind.Clean);
        }
        else if (IsDue(scenario.ProcessCrashMean))
        {
            Kill(StopKind.ProcessCrash, "process crash");
        }
        else if (IsDue(scenario.PowerLossMean))
        {
            Kill(StopKind.PowerLoss, "power loss");
        }
    }

    /// <summary>Lets a node with a failed disk run for a few more steps, and then ends its process.</summary>
    public void RestartIfFailed(SimNode node)
    {
        if (node.Failure is not null && _stepsToLive < 0)
        {
            _stepsToLive = _random.Next(60);
        }

        if (_stepsToLive >= 0 && _stepsToLive-- == 0)
        {
            HasFailed = false;
            _world.Restart(StopKind.ProcessCrash);
        }
    }

    private bool IsDue(int mean) => mean > 0 && !_isStopped && _random.Next(mean) == 0;

    // Half of the crashes happen between two turns, and half during a disk operation.
    private void Kill(StopKind kind, string name)
    {
        _world.Faults.Add(name);
        CrashKind = kind;
        if (_random.Chance(0.5))
        {
            _world.Restart(kind);
        }
        else
        {
            _world.Disk.CrashAtOperation = _world.Disk.Operations + 1 + _random.Next(30);
        }
    }

    private string? GetInjectedError(string operation, string path)
    {
        if (!_failsNext || Array.IndexOf(FailingOperations, operation) < 0)
        {
            return null;
        }

        _failsNext = false;
        HasFailed = true;
        _world.Faults.Add("disk error");
        _world.Trace.Log(_world.Clock.MonotonicUs, $"{operation} of {path} fails");
        return operation == "fsync" ? "Input/output error" : "No space left on device";
    }
}
