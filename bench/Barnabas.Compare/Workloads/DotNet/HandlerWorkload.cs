using Barnabas.Client;

namespace Barnabas.Compare.Workloads.DotNet;

/// <summary>
/// Measures how well a consumer keeps 16 handlers of 10 ms busy with a backlog of 16 partitions. Owned by the main thread.
/// </summary>
/// <param name="name">The name.</param>
/// <param name="title">The title.</param>
/// <param name="hasOneKey">Whether each partition has one key, rather than a different key for each record.</param>
/// <param name="hasFailingKey">Whether all records of the first partition have a key that fails permanently.</param>
internal sealed class HandlerWorkload(string name, string title, bool hasOneKey, bool hasFailingKey)
    : Workload(name, title, new BrokerSetup("handlers") { Peer = null })
{
    private const int Handlers = 16,
        Partitions = 16,
        HandlerMs = 10,
        ValueBytes = 1000;

    // More than the consumer can queue for one partition.
    private const int RecordsPerPartition = 40_000;

    private static readonly TopicSet Stored = new("handled", Topics: 1, Partitions);

    public static Workload[] All { get; } =
    [
        new HandlerWorkload("handlers-uniform", "Uniform keys", hasOneKey: false, hasFailingKey: false),
        new HandlerWorkload("handlers-one-key", "One key per partition", hasOneKey: true, hasFailingKey: false),
        new HandlerWorkload("handlers-uniform-failing", "Uniform keys, and a failing key", hasOneKey: false, hasFailingKey: true),
        new HandlerWorkload("handlers-one-key-failing", "One key per partition, of which one fails", hasOneKey: true, hasFailingKey: true),
    ];

    /// <inheritdoc/>
    public override int Rounds => 5;

    /// <inheritdoc/>
    public override void Prepare(Contender contender)
    {
        Stored.Create(contender.Port);
        using var producer = new Producer<int, byte[]>(new ProducerOptions { BootstrapServers = contender.Broker.Address });
        var value = new byte[ValueBytes];
        for (var i = 0; i < contender.Scaled(RecordsPerPartition * Partitions); i++)
        {
            var partition = i % Partitions;
            var key = hasOneKey || (hasFailingKey && partition == 0) ? partition : i;
            _ = producer.SendAsync(new(Stored.GetName(0), key, value) { Partition = partition }).AsTask();
        }

        producer.FlushAsync().GetAwaiter().GetResult();
    }

    /// <inheritdoc/>
    public override (Metric, double)[] Run(Contender contender)
    {
        // The handlers sleep, because Task.Delay takes up to 4 ms longer than requested.
        ThreadPool.GetMinThreads(out var threads, out var ports);
        ThreadPool.SetMinThreads(threads + Handlers, ports);
        var rate = MeasureAsync(contender).GetAwaiter().GetResult();
        ThreadPool.SetMinThreads(threads, ports);
        var usableHandlers = hasOneKey && hasFailingKey ? Partitions - 1 : Handlers;
        return [(Metric.Rate, rate), (Metric.IdealShare, 100 * rate / (usableHandlers * 1000.0 / HandlerMs))];
    }

    /// <inheritdoc/>
    public override void CleanUp(Contender contender) => Stored.Delete(contender.Broker);

    /// <summary>Returns the handled records per second, including the time to connect and to fetch the first records.</summary>
    private async Task<double> MeasureAsync(Contender contender)
    {
        var (startNs, handled) = (Linux.NowNs, 0);
        var consumer = new Consumer<int, byte[]>(new() { BootstrapServers = contender.Broker.Address, OffsetReset = OffsetReset.Earliest });
        consumer.Assign([.. Enumerable.Range(0, Partitions).Select(partition => new TopicPartition(Stored.GetName(0), partition))]);
        var handling = consumer.HandleAsync(Handle, Handlers, (_, _, _) => new(TimeSpan.FromSeconds(1)));
        Wait.For(contender.Seconds);
        var rate = Volatile.Read(ref handled) * 1e9 / (Linux.NowNs - startNs);
        await consumer.DisposeAsync();
        await handling;
        return rate;

        ValueTask Handle(ConsumeRecord<int, byte[]> record, CancellationToken cancellationToken)
        {
            Thread.Sleep(HandlerMs);
            if (hasFailingKey && record.Key == 0)
            {
                throw new InvalidOperationException("This key fails permanently.");
            }

            Interlocked.Increment(ref handled);
            return default;
        }
    }
}
