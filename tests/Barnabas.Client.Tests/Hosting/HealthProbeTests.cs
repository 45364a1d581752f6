using Barnabas.Broker;
using Barnabas.Client.Tests.Support;
using Barnabas.Extensions.Hosting;
using Barnabas.Messages;
using Barnabas.Shared;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Barnabas.Client.Tests.Hosting;

/// <summary>The health check finds a broker that responds, although some connections hang.</summary>
[Trait("Category", "Slow")]
public sealed class HealthProbeTests
{
    [Fact]
    public async Task Healthy_although_the_first_two_attempts_hang()
    {
        await using var cluster = await EmbeddedCluster.StartAsync(3);
        using var released = new ManualResetEventSlim();
        using var proxy = new ProtocolProxy(cluster.GetPort(1), cluster.GetPort(2), cluster.GetPort(3));
        using var host = await Hosts.StartAsync(proxy.Port, (_, barnabas) =>
            barnabas.AddProducer<string, string>(options => options.BootstrapServers = proxy.BootstrapServers)
        );
        var check = host.Services.GetRequiredService<BarnabasHealthCheck>();

        // One hung broker receives two attempts if its bootstrap address differs from its advertised address.
        var attempts = 0;
        proxy.Intercept = exchange =>
            _ = exchange.Api == ApiKey.Metadata && Interlocked.Increment(ref attempts) <= 2 && released.Wait(Polling.Limit);
        var result = await check.CheckHealthAsync(new());
        released.Set();

        Assert.Equal((HealthStatus.Healthy, null), (result.Status, result.Description));
    }

    [Fact]
    public async Task Healthy_while_a_produce_request_waits_for_a_hung_follower()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        using ManualResetEventSlim waits = new(),
            released = new();
        using var proxy = new ProtocolProxy(broker.Port);
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.Produce)
            {
                waits.Set();
                released.Wait(Polling.Limit);
            }
        };
        using var host = await Hosts.StartAsync(proxy.Port, (_, barnabas) => barnabas.AddProducer<string, string>());
        var sent = host.Services.GetRequiredService<Producer<string, string>>().SendAsync("orders", "k", "v").AsTask();
        Polling.Until(() => waits.IsSet);

        var result = await host.Services.GetRequiredService<BarnabasHealthCheck>().CheckHealthAsync(new());
        released.Set();
        await sent;

        Assert.Equal((HealthStatus.Healthy, null), (result.Status, result.Description));
    }
}
