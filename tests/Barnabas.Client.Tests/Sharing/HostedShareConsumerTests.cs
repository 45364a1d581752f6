using System.Collections.Concurrent;
using Barnabas.Client.Tests.Hosting;
using Barnabas.Client.Tests.Support;
using Barnabas.Extensions.Hosting;
using Barnabas.Shared;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Barnabas.Client.Tests.Sharing;

[Collection(QueueCollection.Name)]
public sealed class HostedShareConsumerTests(QueueBrokers brokers)
{
    private static readonly (string, string)[] Fast = [("ShareConsumer:fetch.max.wait.ms", "50"), ("ShareConsumer:MaxBackoffMs", "100")];

    [Fact]
    public async Task Handler_class_accepts_releases_and_rejects_in_a_new_scope_for_each_record()
    {
        await using var queue = await brokers.CreateAsync("good", "flaky", "poison");
        var calls = new ConcurrentQueue<(Worker Worker, string Record)>();
        var host = await Hosts.StartAsync(
            queue.Port,
            (services, barnabas) =>
            {
                services.AddSingleton(calls);
                barnabas.AddShareConsumer<string, string, Worker>(queue.Name, queue.Name);
            },
            Fast
        );

        await queue.WaitUntilDrainedAsync();
        Assert.Equal(HealthStatus.Healthy, (await CheckAsync(host)).Status);
        await Hosts.StopAsync(host);

        Assert.Equal(["flaky#1", "flaky#2", "good#1", "poison#1"], calls.Select(call => call.Record).Order());
        Assert.Distinct(calls.Select(call => call.Worker));
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Shutdown_lets_a_running_handler_finish_until_the_timeout(bool finishes)
    {
        await using var queue = await brokers.CreateAsync("a", "b");
        TaskCompletionSource started = new(TaskCreationOptions.RunContinuationsAsynchronously),
            finish = new();
        var host = await Hosts.StartAsync(
            queue.Port,
            (_, barnabas) =>
                barnabas.AddShareConsumer<string, string>(
                    queue.Name,
                    queue.Name,
                    async (_, token) =>
                    {
                        started.TrySetResult();
                        await finish.Task.WaitAsync(token);
                    },
                    options => (options.Concurrency, options.Consumer.DisposeTimeoutMs) = (1, 120_000)
                ),
            Fast
        );
        await started.Task.WaitAsync(queue.Limit);

        using var timeout = new CancellationTokenSource();
        var stopping = host.Services.GetRequiredService<IHostedService>().StopAsync(timeout.Token);
        await (finishes ? Task.Run(finish.SetResult) : timeout.CancelAsync());
        await stopping.WaitAsync(queue.Limit);
        await Hosts.StopAsync(host);

        Assert.Equal(finishes ? ["b#1"] : ["a#2", "b#1"], await queue.DrainAsync());
    }

    [Fact]
    public async Task Denied_consumer_is_unhealthy_and_resumes_without_a_restart()
    {
        await using var queue = await brokers.CreateAsync("a");
        using var proxy = new ProtocolProxy(queue.Port) { Intercept = ShareFaultTests.DenyFetches };
        var host = await Hosts.StartAsync(
            proxy.Port,
            (_, barnabas) => barnabas.AddShareConsumer<string, string>(queue.Name, queue.Name, (_, _) => default),
            Fast
        );

        Polling.Until(() =>
            CheckAsync(host).Result is { Status: HealthStatus.Unhealthy, Description: var text }
            && text!.Contains("Grant this principal READ on the group", StringComparison.Ordinal)
        );
        proxy.Intercept = null;

        await queue.WaitUntilDrainedAsync();
        await Hosts.StopAsync(host);
    }

    [Fact]
    public async Task Registered_consumer_takes_the_common_settings_and_its_own_section()
    {
        await using var queue = await brokers.CreateAsync("a");
        ClientOptions? share = null,
            producer = null;
        var host = await Hosts.StartAsync(
            queue.Port,
            (_, barnabas) =>
                barnabas
                    .AddShareConsumer<string, string>(options => share = options)
                    .AddProducer<string, string>(options => producer = options),
            [.. Fast, ("ShareConsumer:GroupId", queue.Name), ("ShareConsumer:AcquireMode", "BatchOptimized")]
        );
        host.Services.GetRequiredService<IProducer<string, string>>();
        var consumer = host.Services.GetRequiredService<IShareConsumer<string, string>>();
        consumer.Subscribe(queue.Name);

        Assert.Equal("a", (await consumer.ReadAsync(queue.Limit).FirstAsync()).Value);
        await Hosts.StopAsync(host);
        Assert.Equal(ShareAcquireMode.BatchOptimized, ((ShareConsumerOptions)share!).AcquireMode);
        Assert.Empty(share.UnknownKeys.Concat(producer!.UnknownKeys));
    }

    private static Task<HealthCheckResult> CheckAsync(IHost host) =>
        host.Services.GetRequiredService<BarnabasHealthCheck>().CheckHealthAsync(new HealthCheckContext());

    public sealed class Worker(ConcurrentQueue<(Worker Worker, string Record)> calls) : IRecordHandler<string, string>
    {
        public ValueTask HandleAsync(ConsumeRecord<string, string> record, CancellationToken cancel)
        {
            calls.Enqueue((this, WorkQueue.Format(record)));
            return record switch
            {
                { Value: "flaky", DeliveryCount: 1 } => throw new IOException(),
                { Value: "poison" } => throw new RejectRecordException("never"),
                _ => default,
            };
        }
    }
}
