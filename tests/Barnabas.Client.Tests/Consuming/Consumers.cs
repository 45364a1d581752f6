using System.Collections.Concurrent;
using Barnabas.Broker;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming;

/// <summary>Creates and reads consumers through the public API. Stateless.</summary>
internal static class Consumers
{
    /// <summary>The upper bound of every wait.</summary>
    public static readonly TimeSpan Limit = Polling.Limit;

    /// <summary>Starts a broker whose groups rebalance immediately.</summary>
    public static Task<EmbeddedBroker> StartBrokerAsync() =>
        EmbeddedBroker.StartAsync(new EmbeddedBrokerOptions { Config = BrokersFixture.Settings });

    /// <summary>Creates a consumer that starts at the earliest offset and has short intervals.</summary>
    public static Consumer<string, string> Create(int port, string? group = null, Action<ConsumerOptions>? configure = null) =>
        new(CreateOptions(port, group, configure));

    /// <inheritdoc cref="Create"/>
    public static ConsumerOptions CreateOptions(int port, string? group = null, Action<ConsumerOptions>? configure = null)
    {
        var options = new ConsumerOptions
        {
            BootstrapServers = $"127.0.0.1:{port}",
            GroupId = group,
            OffsetReset = OffsetReset.Earliest,
            HeartbeatIntervalMs = 100,
            RetryBackoffMs = 10,
            MaxBackoffMs = 100,
            MaxFetchWaitMs = 50,
            DisposeTimeoutMs = 60_000,
            OnWarning = _ => { },
        };
        configure?.Invoke(options);
        return options;
    }

    /// <summary>Reads records in a loop that ends with <c>break</c> at the last one, or at the limit.</summary>
    public static Task<List<string>> TakeAsync(this Consumer<string, string> consumer, int count) =>
        Reader.Take(consumer, count).WaitAsync(Limit);

    /// <summary>Reads until the record with this value, which is included.</summary>
    public static async Task<List<string>> TakeUntilAsync(this Consumer<string, string> consumer, string last)
    {
        using var limit = new CancellationTokenSource(Limit);
        var values = new List<string>();
        await foreach (var record in consumer.ReadAsync(limit.Token))
        {
            values.Add(record.Value);
            if (record.Value == last)
            {
                break;
            }
        }

        return values;
    }

    /// <summary>Reads until the loop ends with an error.</summary>
    public static Task<BarnabasException> FailsAsync(this Consumer<string, string> consumer) =>
        Assert.ThrowsAsync<BarnabasException>(() => consumer.TakeAsync(int.MaxValue));

    /// <summary>Waits for a message that contains the text.</summary>
    public static void WaitFor(this ConcurrentQueue<string> messages, string text) =>
        Polling.Until(() => messages.Any(message => message.Contains(text, StringComparison.Ordinal)), text, Limit);
}
