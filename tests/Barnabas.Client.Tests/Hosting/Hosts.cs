using Barnabas.Client.Tests.Support;
using Barnabas.Extensions.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Barnabas.Client.Tests.Hosting;

/// <summary>Programs with a host, and what they leave on brokers. Stateless.</summary>
internal static class Hosts
{
    /// <summary>Starts a program whose consumers begin with the first record; the settings are those that a file would have.</summary>
    public static async Task<IHost> StartAsync(int port, Action<IServiceCollection, BarnabasBuilder> add, params (string Key, string Value)[] settings)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection(
        [
            new("Kafka:bootstrap.servers", $"127.0.0.1:{port}"), new("Kafka:Consumer:auto.offset.reset", "earliest"),
            .. settings.Select(setting => KeyValuePair.Create("Kafka:" + setting.Key, (string?)setting.Value)),
        ]);
        add(builder.Services, builder.Services.AddBarnabas(builder.Configuration.GetSection("Kafka")));
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    /// <summary>Stops a program as its host does, within the time that it gives.</summary>
    public static async Task StopAsync(IHost host, CancellationToken limit = default)
    {
        await host.StopAsync(limit);
        await ((IAsyncDisposable)host).DisposeAsync();
    }

    /// <summary>Writes records one behind the other.</summary>
    public static async Task WriteAsync(int port, string topic, params (string? Key, string? Value)[] records)
    {
        await using var producer = Producers.To(port);
        foreach (var (key, value) in records)
        {
            await producer.SendAsync(topic, key, value);
        }
    }

    /// <summary>What the group has committed of the topic's first partition.</summary>
    public static async Task<long?> CommittedAsync(int port, string group, string topic)
    {
        await using var consumer = new Consumer<string, string>(new ConsumerOptions { BootstrapServers = $"127.0.0.1:{port}", GroupId = group });
        return await consumer.GetCommittedOffsetAsync(new TopicPartition(topic, 0));
    }

    /// <summary>The first record of the topic's first partition, as bytes.</summary>
    public static async Task<(byte[]? Key, byte[]? Value, KeyValuePair<string, byte[]?>[] Headers)> FirstAsync(int port, string topic)
    {
        await using var consumer = new Consumer<byte[]?, byte[]?>(
            new ConsumerOptions { BootstrapServers = $"127.0.0.1:{port}", OffsetReset = OffsetReset.Earliest });
        consumer.Assign(new TopicPartition(topic, 0));
        await foreach (var record in consumer.ReadAsync())
        {
            return (record.Key, record.Value, record.Headers.ToArray());
        }

        throw new InvalidOperationException("The consumer has ended.");
    }
}
