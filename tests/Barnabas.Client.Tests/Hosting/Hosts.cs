using Barnabas.Client.Tests.Support;
using Barnabas.Extensions.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Barnabas.Client.Tests.Hosting;

/// <summary>Starts and stops generic hosts, and reads their results from a broker. Stateless.</summary>
internal static class Hosts
{
    /// <summary>Starts a host whose consumers read from the earliest offset. The settings use configuration file keys.</summary>
    public static async Task<IHost> StartAsync(
        int port,
        Action<IServiceCollection, BarnabasBuilder> add,
        params (string Key, string Value)[] settings
    )
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection([
            new("Kafka:bootstrap.servers", $"127.0.0.1:{port}"),
            new("Kafka:Consumer:auto.offset.reset", "earliest"),
            .. settings.Select(setting => KeyValuePair.Create("Kafka:" + setting.Key, (string?)setting.Value)),
        ]);
        add(builder.Services, builder.Services.AddBarnabas(builder.Configuration.GetSection("Kafka")));
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    /// <summary>Stops and disposes a host. <paramref name="cancellationToken"/> signals the shutdown timeout.</summary>
    public static async Task StopAsync(IHost host, CancellationToken cancellationToken = default)
    {
        await host.StopAsync(cancellationToken);
        await ((IAsyncDisposable)host).DisposeAsync();
    }

    /// <summary>Produces the records in order.</summary>
    public static async Task WriteAsync(int port, string topic, params (string? Key, string? Value)[] records)
    {
        await using var producer = Producers.To(port);
        foreach (var (key, value) in records)
        {
            await producer.SendAsync(topic, key, value);
        }
    }

    /// <summary>Returns the group's committed offset for the topic's partition 0.</summary>
    public static async Task<long?> GetCommittedOffsetAsync(int port, string group, string topic)
    {
        await using var consumer = new Consumer<string, string>(
            new ConsumerOptions { BootstrapServers = $"127.0.0.1:{port}", GroupId = group }
        );
        return await consumer.GetCommittedOffsetAsync(new TopicPartition(topic, 0));
    }

    /// <summary>Returns the raw first record of the topic's partition 0.</summary>
    public static async Task<(byte[]? Key, byte[]? Value, KeyValuePair<string, byte[]?>[] Headers)> ReadFirstAsync(int port, string topic)
    {
        await using var consumer = new Consumer<byte[]?, byte[]?>(
            new ConsumerOptions { BootstrapServers = $"127.0.0.1:{port}", OffsetReset = OffsetReset.Earliest }
        );
        consumer.Assign(new TopicPartition(topic, 0));
        await foreach (var record in consumer.ReadAsync())
        {
            return (record.Key, record.Value, record.Headers.ToArray());
        }

        throw new InvalidOperationException("The consumer has ended.");
    }
}
