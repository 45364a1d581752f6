using System.Text.Json;
using Barnabas.Client;
using Confluent.Kafka;

namespace Barnabas.Compare.Workloads.DotNet;

/// <summary>What a .NET client does.</summary>
internal enum ClientTask
{
    /// <summary>One caller sends records without waiting for them.</summary>
    Produce,

    /// <summary>Many callers await each record.</summary>
    Await,

    /// <summary>One caller reads a partition from its start, record by record.</summary>
    Consume,
}

/// <summary>One pass of a .NET client, which ends after a time or a number of records. Immutable.</summary>
internal sealed record ClientPass(
    bool IsConfluent,
    ClientTask Task,
    string Broker,
    string Topic,
    int ValueBytes,
    double Seconds,
    long Records,
    string ConfluentSetting
);

/// <summary>
/// Runs a .NET client in a separate process, so that its CPU time can be measured. Each pass takes three lines of input: its parameters,
/// the start, and the end. Stateless.
/// </summary>
internal static class ClientDriver
{
    /// <summary>The argument that runs this program as the driver.</summary>
    public const string Command = "client-driver";

    private const int Callers = 64,
        RecordsPerClockReading = 256;

    public static async Task RunAsync()
    {
        while (Console.ReadLine() is { } line)
        {
            var pass = JsonSerializer.Deserialize<ClientPass>(line)!;
            var config = new ClientConfig { BootstrapServers = pass.Broker };
            if (pass.ConfluentSetting.Split('=') is [var key, var value])
            {
                config.Set(key, value);
            }

            if (pass.Task != ClientTask.Consume)
            {
                await ProduceAsync(pass, config);
            }
            else if (pass.IsConfluent)
            {
                ConsumeWithConfluent(pass, config);
            }
            else
            {
                await ConsumeWithBarnabasAsync(pass);
            }

            Console.WriteLine("ok");
        }
    }

    private static async Task ProduceAsync(ClientPass pass, ClientConfig config)
    {
        await using IBenchProducer producer = pass.IsConfluent
            ? new ConfluentBenchProducer(config)
            : new BarnabasBenchProducer(pass.Broker);
        var value = new byte[pass.ValueBytes];
        Random.Shared.NextBytes(value);
        await producer.SendAsync(pass.Topic, value);
        var (endNs, count) = (AwaitStart(pass), 0L);
        async Task AwaitEachAsync()
        {
            do
            {
                await producer.SendAsync(pass.Topic, value);
            } while (Interlocked.Increment(ref count) < pass.Records && Linux.NowNs < endNs);
        }

        if (pass.Task == ClientTask.Await)
        {
            await Task.WhenAll(Enumerable.Range(0, Callers).Select(_ => Task.Run(AwaitEachAsync)));
        }
        else
        {
            do
            {
                producer.Send(pass.Topic, value);
            } while (Continues(pass, ++count, endNs));
            await producer.FlushAsync();
        }

        Reply($"ok {count}");
    }

    private static async Task ConsumeWithBarnabasAsync(ClientPass pass)
    {
        // A seek after the assignment could wait behind a fetch at the end of the log.
        await using var consumer = new Consumer<byte[]?, byte[]?>(
            ConsumerOptions.FromProperties([new("bootstrap.servers", pass.Broker), new("auto.offset.reset", "earliest")])
        );
        var partition = new Client.TopicPartition(pass.Topic, 0);
        await consumer.GetEndOffsetAsync(partition);
        var (endNs, count) = (AwaitStart(pass), 0L);
        consumer.Assign(partition);
        await foreach (var _ in consumer.ReadAsync())
        {
            if (!Continues(pass, ++count, endNs))
            {
                break;
            }
        }

        Reply($"ok {count}");
    }

    private static void ConsumeWithConfluent(ClientPass pass, ClientConfig config)
    {
        using var consumer = new ConsumerBuilder<Ignore, byte[]>(new ConsumerConfig(config) { GroupId = "bench" }).Build();
        consumer.QueryWatermarkOffsets(new(pass.Topic, 0), TimeSpan.FromMinutes(1));
        var (endNs, count) = (AwaitStart(pass), 0L);
        consumer.Assign(new TopicPartitionOffset(pass.Topic, 0, 0));
        do
        {
            consumer.Consume();
        } while (Continues(pass, ++count, endNs));
        Reply($"ok {count}");
    }

    private static bool Continues(ClientPass pass, long count, long endNs) =>
        count < pass.Records && (count % RecordsPerClockReading != 0 || Linux.NowNs < endNs);

    // Returns the time at which the pass ends.
    private static long AwaitStart(ClientPass pass)
    {
        Reply("ok");
        return Linux.NowNs + (long)(pass.Seconds * 1e9);
    }

    // Also waits for the next command.
    private static void Reply(string line)
    {
        Console.WriteLine(line);
        Console.ReadLine();
    }
}
