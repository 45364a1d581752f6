using System.Collections.Concurrent;
using Barnabas.Client.Administering;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Sharing;

/// <summary>A topic and a share group of the same name, with the reports of its consumers. Owned by its test.</summary>
internal sealed class WorkQueue(int port, string name) : IAsyncDisposable
{
    private const string Sentinel = "end of the queue";

    private static int s_count;

    private readonly CancellationTokenSource _limit = new(Polling.Limit);

    public int Port => port;

    public string Name => name;

    public TopicPartition Partition => new(name, 0);

    public Admin Admin { get; } = Admins.To(port);

    /// <summary>Canceled when the test has waited too long.</summary>
    public CancellationToken Limit => _limit.Token;

    public ConcurrentQueue<string> Warnings { get; } = new();

    public ConcurrentQueue<AcknowledgementFailure> Failures { get; } = new();

    public static async Task<WorkQueue> CreateAsync(int port, string[] values, int partitions = 1, short replicas = 1)
    {
        var queue = new WorkQueue(port, $"queue-{Interlocked.Increment(ref s_count)}");
        BrokersFixture.CreateTopic(port, queue.Name, partitions, replicas: replicas);
        if (values.Length > 0)
        {
            queue.Write(values);
        }

        var starts = Enumerable.Range(0, partitions).ToDictionary(index => new TopicPartition(queue.Name, index), _ => 0L);
        while (true)
        {
            try
            {
                await queue.Admin.ShareGroups.SetOffsetsAsync(queue.Name, starts, queue.Limit);
                return queue;
            }
            catch (AdminException error) when (error.IsRetriable)
            {
                // A coordinator does not know the new topic yet.
                await Task.Delay(10, queue.Limit);
            }
        }
    }

    public static string[] Numbers(int count) => [.. Enumerable.Range(0, count).Select(number => $"{number}")];

    /// <summary>Returns a record as <c>value#deliveryCount</c>.</summary>
    public static string Format(ConsumeRecord<string, string> record) => $"{record.Value}#{record.DeliveryCount}";

    public void Write(params string[] values) => WrittenRecords.Write(port, name, 0, values);

    public ShareConsumerOptions CreateOptions(Action<ShareConsumerOptions>? configure = null)
    {
        var options = new ShareConsumerOptions
        {
            BootstrapServers = $"127.0.0.1:{port}",
            GroupId = name,
            RetryBackoffMs = 10,
            MaxBackoffMs = 100,
            MaxFetchWaitMs = 50,
            DisposeTimeoutMs = 120_000,
            OnWarning = Warnings.Enqueue,
            OnAcknowledgementFailed = Failures.Enqueue,
        };
        configure?.Invoke(options);
        return options;
    }

    public ShareConsumer<string, string> Subscribe(Action<ShareConsumerOptions>? configure = null)
    {
        var consumer = new ShareConsumer<string, string>(CreateOptions(configure));
        consumer.Subscribe(name);
        return consumer;
    }

    /// <summary>Subscribes through a proxy, with explicit acknowledgement.</summary>
    public ShareConsumer<string, string> Subscribe(ProtocolProxy proxy, Action<ShareConsumerOptions>? configure = null) =>
        Subscribe(options =>
        {
            (options.BootstrapServers, options.AcknowledgementMode) = (proxy.BootstrapServers, ShareAcknowledgementMode.Explicit);
            configure?.Invoke(options);
        });

    /// <summary>Reads records in one loop that ends normally, and acquires no more.</summary>
    public async Task<List<ConsumeRecord<string, string>>> TakeAsync(ShareConsumer<string, string> consumer, int count) =>
        await consumer.ReadAsync(count, Limit).ToListAsync(Limit);

    /// <summary>
    /// Accepts the remaining records with a new consumer, and returns them in offset order. Fails if a record stays locked.
    /// </summary>
    public async Task<string[]> DrainAsync()
    {
        Write(Sentinel);
        var records = new ConcurrentQueue<ConsumeRecord<string, string>>();
        await using (var consumer = Subscribe())
        {
            _ = consumer.HandleAsync(
                (record, _) =>
                {
                    records.Enqueue(record);
                    return default;
                },
                concurrency: 100
            );
            await WaitUntilDrainedAsync();
        }

        return [.. records.Where(record => record.Value != Sentinel).OrderBy(record => record.Offset).Select(Format)];
    }

    public async Task WaitUntilDrainedAsync()
    {
        while (!(await Admin.Groups.GetLagAsync(name, Limit)).All(lag => lag.Lag == 0))
        {
            await Task.Delay(10, Limit);
        }
    }

    public Task ConfigureAsync(string key, string value) =>
        Admin.Configs.SetAsync(ConfigResource.Group(name), new Dictionary<string, string?> { [key] = value });

    public ValueTask DisposeAsync()
    {
        _limit.Dispose();
        return Admin.DisposeAsync();
    }
}
