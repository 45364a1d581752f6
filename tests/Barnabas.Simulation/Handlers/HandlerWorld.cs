using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Client;
using Barnabas.Client.Connections;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Nodes;
using Barnabas.Simulation.Runs;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Handlers;

/// <summary>
/// Runs a production broker, production clients and a <see cref="HandlerScenario"/> on one virtual clock. Owned by the only thread of the
/// thread pool.
/// </summary>
internal sealed class HandlerWorld
{
    public const string Bootstrap = "127.0.0.1:9092";

    private readonly SimClock _clock = new();
    private readonly SimEvents _events;
    private readonly SimLoops _loops;
    private readonly Trace _trace = new();
    private readonly SimEnvironment _environment;
    private readonly Randomness _schedule;
    private readonly Dictionary<string, int> _counts = [];
    private Exception? _failure;
    private long _steps;

    public HandlerWorld(HandlerPlan plan)
    {
        Plan = plan;
        var random = new Randomness(plan.Seed);
        _schedule = random.Split();
        Random = random.Split();
        _events = new SimEvents(_clock);
        _loops = new SimLoops(_clock, random.Split(), _trace);
        Wire = new SimTransport(_clock, _events, random.Split());
        Platform = new SimClientPlatform(_clock, _events, _loops, Wire, random.Split());
        _environment = new SimEnvironment
        {
            Clock = _clock,
            Disk = new SimDisk(_clock, random.Split()),
            Wire = Wire,
            Loops = _loops,
            Randomness = random.Split(),
            Config = BrokerConfig.FromSettings(
                new Dictionary<string, string>
                {
                    ["log.dirs"] = SimEnvironment.DataPath,
                    ["advertised.listeners"] = $"PLAINTEXT://{Bootstrap}",
                    ["log.cleaner.enable"] = "false",
                    ["offsets.topic.num.partitions"] = "1",
                    ["offsets.topic.replication.factor"] = "1",
                    ["share.coordinator.state.topic.num.partitions"] = "1",
                    ["share.coordinator.state.topic.replication.factor"] = "1",
                    ["share.coordinator.state.topic.min.isr"] = "1",
                    ["group.initial.rebalance.delay.ms"] = "100",
                    ["group.consumer.min.session.timeout.ms"] = "6000",
                    ["group.consumer.session.timeout.ms"] = "6000",
                    ["group.consumer.min.heartbeat.interval.ms"] = "1000",
                    ["group.consumer.heartbeat.interval.ms"] = "1000",
                }
            ),
        };
    }

    public HandlerPlan Plan { get; }

    /// <summary>The scenario's randomness.</summary>
    public Randomness Random { get; }

    public SimTransport Wire { get; }

    public SimClientPlatform Platform { get; }

    public long NowUs => _clock.MonotonicUs;

    /// <summary>Whether the faults have stopped, so that every handler succeeds.</summary>
    public bool IsHealed { get; set; }

    public void Log(string line) => _trace.Log(NowUs, line);

    /// <summary>Counts an event for the campaign's coverage.</summary>
    public void Count(string kind) => _counts[kind] = _counts.GetValueOrDefault(kind) + 1;

    /// <summary>Runs a check, and ends the run if it fails. The client would treat the exception as a failure of its handler.</summary>
    public void Verify(Action check)
    {
        try
        {
            check();
        }
        catch (ViolationException violation)
        {
            _failure ??= violation;
        }
    }

    public T CreateOptions<T>(string clientId)
        where T : ClientOptions, new() =>
        new()
        {
            BootstrapServers = Bootstrap,
            ClientId = clientId,
            OnWarning = Log,
        };

    public async Task<SeedResult> RunAsync()
    {
        ClientPlatform.Current = Platform;
        Check.OnFailure = failure => _failure ??= new CheckFailedException($"{failure}");
        try
        {
            await SimulateAsync();
        }
        catch (Exception error)
        {
            _failure ??= error;
        }

        await SettleAsync();
        var report = _failure is null
            ? null
            : $"{(_failure is ViolationException ? _failure.Message : _failure)}\n  {string.Join("\n  ", _trace.Lines)}";
        return new SeedResult(Plan.Seed, $"{Plan}", report, $"{_steps} steps, {NowUs / 1_000_000} s", _trace.Hash, _steps, _counts)
        {
            Violated = _failure is null ? null : ViolationException.Classify(_failure),
        };
    }

    /// <summary>Lets the thread pool run all continuations, which take no virtual time.</summary>
    private static async ValueTask SettleAsync()
    {
        while (ThreadPool.PendingWorkItemCount > 0)
        {
            await Task.Yield();
        }
    }

    private async Task SimulateAsync()
    {
        _environment.Disk.CreateDirectory(SimEnvironment.DataPath);
        var node = new SimNode(_environment, _ => { });
        node.Start();
        Task? scenario = null;
        while (_failure is null && scenario is not { IsCompleted: true })
        {
            scenario ??= node.IsOpen ? new HandlerScenario(this).RunAsync() : null;
            await SettleAsync();
            Platform.Flush();
            Step();
            await SettleAsync();
            Invariant.NodeHealthy.Require(node.Failure is null && node.HandlerErrors.Count == 0, $"the broker failed: {node.Failure}");
            Invariant.Progress.Require(NowUs < 3_600_000_000, $"the run does not end");
        }

        await (_failure is null ? scenario! : Task.CompletedTask);
    }

    private void Step()
    {
        _steps++;
        switch (SimScheduler.Pick(_clock, _events, _schedule, [_loops]))
        {
            case 0:
                _loops.RunOne(_ => { });
                break;
            case 1:
                _events.RunOne();
                break;
        }
    }
}
