using Barnabas.Base.Seams;
using Barnabas.Simulation.Nodes;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Faults;

/// <summary>
/// Injects faults into a single node, at the rates of the scenario and the times that the seed picks. Owned by the world.
/// </summary>
internal sealed class FaultInjector
{
    private static readonly string[] Failing = ["write", "fsync", "rename"];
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
        world.Disk.Fault = FaultOf;
        world.Disk.TakesUs = operation => _slowSteps > 0 && Array.IndexOf(Failing, operation) >= 0 ? _random.Next(40_000) : 0;
    }

    /// <summary>The kind of crash that a scheduled disk operation causes.</summary>
    public StopKind KindOfDeath { get; private set; } = StopKind.ProcessCrash;

    /// <summary>Whether a disk operation has failed in the current process.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>Stops injecting faults and cancels the scheduled ones.</summary>
    public void Stop()
    {
        _isStopped = true;
        _failsNext = false;
        _slowSteps = 0;
        _world.Disk.DiesAtOperation = long.MaxValue;
        _world.Node?.Held.ForEach(replica => LeaderChanges.Make(_world, replica, LeaderChanges.Alone));
    }

    /// <summary>May inject faults after a step.</summary>
    public void Strike()
    {
        var scenario = _world.Scenario;
        if (Comes(scenario.BreakMean))
        {
            _world.Faults.Add("connection broken");
            _world.Clients[_random.Next(_world.Clients.Count)].Break();
        }

        if (Comes(scenario.ClockJumpMean))
        {
            _world.Faults.Add("clock jump");
            _world.Clock.JumpWall(_random.Next(172_800_000) - 86_400_000);
        }

        if (Comes(scenario.LeaderChangeMean) && _world.Node is { IsOpen: true, Held.Count: > 0 } node)
        {
            _world.Faults.Add("leader change");
            LeaderChanges.Make(_world, node.Held[_random.Next(node.Held.Count)], _random.Next(4));
        }

        _slowSteps--;
        if (Comes(scenario.SlowDiskMean))
        {
            _world.Faults.Add("slow disk");
            _slowSteps = 50 + _random.Next(200);
        }

        if (Comes(scenario.DiskErrorMean))
        {
            _failsNext = true;
        }

        if (Comes(scenario.CleanStopMean) && _world.Node is { IsOpen: true, Failure: null })
        {
            _world.Faults.Add("clean stop");
            if (_random.Chance(scenario.InterruptedStopPercent / 100.0))
            {
                // The power fails during the shutdown.
                _world.Faults.Add("power loss");
                KindOfDeath = StopKind.PowerLoss;
                _world.Disk.DiesAtOperation = _world.Disk.Operations + 1 + _random.Next(60);
            }

            _world.Restart(StopKind.Clean);
        }
        else if (Comes(scenario.ProcessCrashMean))
        {
            Kill(StopKind.ProcessCrash, "process crash");
        }
        else if (Comes(scenario.PowerLossMean))
        {
            Kill(StopKind.PowerLoss, "power loss");
        }
    }

    /// <summary>Lets a node with a failed disk run for a few more steps, and then ends its process.</summary>
    public void LookAt(SimNode node)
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

    private bool Comes(int mean) => mean > 0 && !_isStopped && _random.Next(mean) == 0;

    // Half of the crashes happen between two turns, and half during a disk operation.
    private void Kill(StopKind kind, string name)
    {
        _world.Faults.Add(name);
        KindOfDeath = kind;
        if (_random.Chance(0.5))
        {
            _world.Restart(kind);
        }
        else
        {
            _world.Disk.DiesAtOperation = _world.Disk.Operations + 1 + _random.Next(30);
        }
    }

    private string? FaultOf(string operation, string path)
    {
        if (!_failsNext || Array.IndexOf(Failing, operation) < 0)
        {
            return null;
        }

        _failsNext = false;
        HasFailed = true;
        _world.Faults.Add("disk error");
        _world.Trace.Say(_world.Clock.MonotonicUs, $"{operation} of {path} fails");
        return operation == "fsync" ? "Input/output error" : "No space left on device";
    }
}
