using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Connections;

namespace Barnabas.Simulation.Handlers;

/// <summary>
/// Produces a backlog and live records, while it starts, stops and kills the instances of a service. Owned by the simulator's thread.
/// </summary>
internal sealed class HandlerScenario
{
    public const string Topic = "orders",
        Shutdown = "shutdown",
        ShortShutdown = "shutdown that timed out",
        Crash = "crash",
        SecondInstance = "second instance";

    private const int TickMs = 200;

    private readonly HandlerWorld _world;
    private readonly HandlerPlan _plan;
    private readonly List<PlannedRecord>[] _log;
    private readonly GroupLedger[] _groups;
    private readonly List<ServiceInstance> _instances = [];
    private readonly List<Task> _stopping = [];
    private readonly Admin _admin;
    private readonly Producer<string?, byte[]> _producer;
    private bool _isFinished;

    public HandlerScenario(HandlerWorld world)
    {
        (_world, _plan) = (world, world.Plan);
        _log = [.. Enumerable.Range(0, _plan.Partitions).Select(_ => new List<PlannedRecord>())];
        _groups = [.. Enumerable.Range(0, _plan.Groups).Select(group => new GroupLedger($"group{group}", world, _log))];
        _admin = new Admin(world.CreateOptions<AdminOptions>("admin"));
        var options = world.CreateOptions<ProducerOptions>("producer");
        options.Set("compression.type", _plan.Compression);
        options.Set("batch.size", "4096");
        _producer = new Producer<string?, byte[]>(options);
    }

    public async Task RunAsync()
    {
        await _admin.Topics.CreateAsync(new NewTopic(Topic, _plan.Partitions, 1));
        foreach (var group in _plan.Kind == ConsumerKind.Share ? _groups : [])
        {
            var values = new Dictionary<string, string?> { ["share.auto.offset.reset"] = "earliest" };
            await _admin.Configs.SetAsync(ConfigResource.Group(group.Name), values);
        }

        await Task.WhenAll(Enumerable.Range(0, _plan.Partitions).Select(each => ProduceAsync(each, _plan.DrawBacklog(each))));
        await StartInstanceAsync();
        var watching = WatchAsync();
        for (var events = 3 + _world.Random.Next(3); events > 0; events--)
        {
            for (var ticks = 5 + _world.Random.Next(40); ticks > 0; ticks--)
            {
                await ClientPlatform.DelayAsync(TickMs);
                if (!_plan.IsCalm && _plan.Kind != ConsumerKind.Share && _world.Random.Chance(0.05))
                {
                    _world.Wire.BreakOne();
                }

                await ProduceAsync(_world.Random.Next(_plan.Partitions), 1 + _world.Random.Next(3));
            }

            await ChangeInstancesAsync();
        }

        _world.Log("the faults stop");
        _world.IsHealed = true;
        await Task.WhenAll(_stopping);
        await StartInstanceAsync();
        while (!Array.TrueForAll(_groups, group => group.IsComplete))
        {
            await ClientPlatform.DelayAsync(TickMs);
        }

        await Task.WhenAll(_instances.Where(instance => instance.IsRunning).Select(ShutDownAsync));
        _isFinished = true;
        await watching;
    }

    private Task ProduceAsync(int partition, int count)
    {
        List<Task> sends = [];
        for (var i = 0; i < count; i++)
        {
            var record = _plan.DrawRecord(partition, _log[partition].Count);
            _log[partition].Add(record);
            sends.Add(_producer.SendAsync(new(Topic, record.Key, new byte[record.Bytes]) { Partition = partition }).AsTask());
        }

        return Task.WhenAll(sends);
    }

    private async Task StartInstanceAsync()
    {
        var instance = new ServiceInstance($"instance{_instances.Count}", _world, _groups);
        _instances.Add(instance);
        await instance.StartAsync();
    }

    private async Task ChangeInstancesAsync()
    {
        var running = _instances.FindAll(instance => instance.IsRunning);
        if (running.Count == 1 && _world.Random.Chance(0.5))
        {
            _world.Count(SecondInstance);
            await StartInstanceAsync();
            return;
        }

        var leaving = running[_world.Random.Next(running.Count)];
        switch (_plan.IsCalm ? 0 : _world.Random.Next(4))
        {
            case 1:
                _world.Count(ShortShutdown);
                _stopping.Add(leaving.StopAsync(timeoutMs: _world.Random.Next(300)));
                break;
            case 2:
                _world.Count(Crash);
                _world.Platform.Isolate(leaving.Name);
                _stopping.Add(leaving.StopAsync(timeoutMs: 0));
                break;
            default:
                _stopping.Add(ShutDownAsync(leaving));
                break;
        }

        if (running.Count == 1)
        {
            // A rolling deployment starts the replacement immediately.
            await (_world.Random.Chance(0.5) ? _stopping[^1] : Task.CompletedTask);
            await StartInstanceAsync();
        }
    }

    private async Task ShutDownAsync(ServiceInstance instance)
    {
        _world.Count(Shutdown);
        await instance.StopAsync(timeoutMs: null);
        foreach (var member in _plan.Kind == ConsumerKind.Share ? [] : instance.Members)
        {
            var committed = await GetCommittedAsync(member.Group);
            _world.Verify(() => member.VerifyShutdown(committed));
        }
    }

    private async Task WatchAsync()
    {
        while (!_isFinished)
        {
            await ClientPlatform.DelayAsync(TickMs);
            foreach (var member in _instances.Where(instance => instance.IsRunning).SelectMany(instance => instance.Members))
            {
                _world.Verify(() => member.VerifyProgress(TickMs));
                _world.Verify(member.VerifyMemory);
            }

            foreach (var group in _plan.Kind == ConsumerKind.Share ? [] : _groups)
            {
                var committed = await GetCommittedAsync(group);
                _world.Verify(() => group.VerifyCommitted(committed));
            }
        }
    }

    private async Task<long[]> GetCommittedAsync(GroupLedger group)
    {
        var offsets = await _admin.Groups.GetOffsetsAsync(group.Name);
        return [.. Enumerable.Range(0, _plan.Partitions).Select(each => offsets.GetValueOrDefault(new(Topic, each))?.Offset ?? 0)];
    }
}
