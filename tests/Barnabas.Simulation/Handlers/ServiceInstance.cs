using Barnabas.Client;
using Barnabas.Client.Connections;
using Barnabas.Extensions.Hosting;
using Barnabas.Extensions.Hosting.Consuming;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Barnabas.Simulation.Handlers;

/// <summary>A Generic Host with one hosted consumer for each group. Owned by the simulator's thread.</summary>
internal sealed class ServiceInstance
{
    // Much longer than the longest backlog of one key takes.
    private static readonly TimeSpan EnoughTime = TimeSpan.FromMinutes(30);

    private readonly HandlerWorld _world;
    private readonly IHost _host;

    public ServiceInstance(string name, HandlerWorld world, GroupLedger[] groups)
    {
        (Name, _world) = (name, world);
        Members = [.. groups.Select(group => new MemberModel($"{name} in {group.Name}", world, group))];
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton<IHostLifetime, SilentLifetime>();
        builder.Services.Configure<HostOptions>(options => options.ShutdownTimeout = Timeout.InfiniteTimeSpan);
        var barnabas = builder.Services.AddBarnabas(HandlerWorld.Bootstrap);
        foreach (var member in Members)
        {
            Add(barnabas, member);
        }

        _host = builder.Build();
    }

    public string Name { get; }

    public MemberModel[] Members { get; }

    public bool IsRunning { get; private set; }

    public async Task StartAsync()
    {
        _world.Log($"{Name} starts");
        await _host.StartAsync();
        foreach (var (service, member) in _host.Services.GetServices<IHostedService>().OfType<HostedConsumer>().Zip(Members))
        {
            member.Core = service.Loops.Single().Consumer.Core;
        }

        IsRunning = true;
    }

    /// <summary>Stops the host with a shutdown timeout, or with enough time if that is null.</summary>
    public async Task StopAsync(int? timeoutMs)
    {
        _world.Log($"{Name} begins to stop, with a timeout of {timeoutMs} ms");
        IsRunning = false;
        Array.ForEach(Members, member => member.BeginStop(hasEnoughTime: timeoutMs is null));
        using var timeout = new CancellationTokenSource(TimeSpan.FromMilliseconds(timeoutMs ?? -1), ClientPlatform.Current.Time);
        await _host.StopAsync(timeout.Token);
        await ((IAsyncDisposable)_host).DisposeAsync();
        _world.Log($"{Name} has stopped");
    }

    private void Add(BarnabasBuilder barnabas, MemberModel member)
    {
        var (group, plan) = (member.Group.Name, _world.Plan);
        switch (plan.Kind)
        {
            case ConsumerKind.Share:
                barnabas.AddShareConsumer<string?, byte[]>(group, HandlerScenario.Topic, member.HandleAsync, options =>
                {
                    Identify(options.Consumer);
                    options.Concurrency = plan.Concurrency;
                });
                break;
            case ConsumerKind.Batches:
                barnabas.AddBatchConsumer<string?, byte[]>(group, HandlerScenario.Topic, member.HandleAsync, Configure);
                break;
            default:
                barnabas.AddConsumer<string?, byte[]>(group, HandlerScenario.Topic, member.HandleAsync, Configure);
                break;
        }
    }

    private void Identify(ClientOptions options) => (options.ClientId, options.OnWarning) = (Name, text => _world.Log($"{Name}: {text}"));

    private void Configure(HandlingOptions options)
    {
        var (plan, consumer) = (_world.Plan, options.Consumer);
        options.Concurrency = plan.Concurrency;
        options.Order = plan.Kind == ConsumerKind.PartitionOrder ? HandlerOrder.Partition : HandlerOrder.Key;
        options.MaxAttempts = HandlerPlan.MaxAttempts;
        (options.MinRetryDelayMs, options.MaxRetryDelayMs) = (50, HandlerPlan.MaxRetryDelayMs);
        (options.MaxBatchSize, options.MaxBatchWait) = (50, TimeSpan.FromMilliseconds(100));
        Identify(consumer);
        consumer.OffsetReset = OffsetReset.Earliest;
        (consumer.GroupProtocol, consumer.Assignors) = (plan.Protocol, [plan.Assignor]);
        (consumer.SessionTimeoutMs, consumer.HeartbeatIntervalMs, consumer.AutoCommitIntervalMs) = (6000, 1000, 500);
        (consumer.BufferBytes, consumer.MaxPartitionFetchBytes) = (plan.BufferBytes, plan.FetchBytes);
        consumer.DisposeTimeoutMs = plan.IsCalm ? (int)EnoughTime.TotalMilliseconds : consumer.DisposeTimeoutMs;
    }

    /// <summary>Replaces the console's lifetime, which would handle the signals of the process.</summary>
    private sealed class SilentLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
