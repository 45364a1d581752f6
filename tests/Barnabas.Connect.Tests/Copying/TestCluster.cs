using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Barnabas.Broker;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.Copying;

/// <summary>A committed record.</summary>
internal sealed record Stored(
    int Partition,
    long Offset,
    string? Key,
    string? Value,
    long TimestampMs,
    KeyValuePair<string, byte[]?>[] Headers
)
{
    /// <summary>The parts of the origin header.</summary>
    public string[] Origin => Encoding.ASCII.GetString(Assert.Single(Headers, header => header.Key == "barnabas.origin").Value!).Split(',');

    public long OriginOffset => long.Parse(Origin[0], CultureInfo.InvariantCulture);
}

/// <summary>An embedded broker with its clients. Owned by a test.</summary>
internal sealed class TestCluster : IAsyncDisposable
{
    private TestCluster(EmbeddedBroker broker)
    {
        Broker = broker;
        Admin = new Admin(new AdminOptions { BootstrapServers = Bootstrap, RetryBackoffMs = 5 });
    }

    public EmbeddedBroker Broker { get; }

    public string Bootstrap => Broker.BootstrapServers;

    public Admin Admin { get; }

    public static async Task<TestCluster> StartAsync(string? folder = null, params KeyValuePair<string, string>[] config) =>
        new(
            await EmbeddedBroker.StartAsync(
                new EmbeddedBrokerOptions
                {
                    DataDirectory = folder,
                    Config = new Dictionary<string, string>(config)
                    {
                        ["offsets.topic.num.partitions"] = "1",
                        ["transaction.state.log.num.partitions"] = "1",
                        ["num.partitions"] = "1",
                        ["log.cleaner.backoff.ms"] = "20",
                        ["group.initial.rebalance.delay.ms"] = "0",
                    },
                }
            )
        );

    public static IEnumerable<string> Numbers(int first, int count) => Enumerable.Range(first, count).Select(number => $"{number}");

    /// <summary>Creates a topic with settings such as <c>cleanup.policy=compact</c>.</summary>
    public Task CreateAsync(string topic, int partitions = 1, params string[] configs) =>
        Admin.Topics.CreateAsync(
            new NewTopic(topic, partitions)
            {
                Configs = configs.Select(each => each.Split('=')).ToDictionary(each => each[0], each => each[1]),
            }
        );

    public async Task ConfigureAsync(string topic, string key, string value)
    {
        await Admin.Configs.SetAsync(ConfigResource.Topic(topic), new Dictionary<string, string?> { [key] = value });
        ReplicaBarrier.Wait(Broker.Port);
    }

    public Producer<string?, string?> CreateProducer(string? transactionalId = null) =>
        new(
            new ProducerOptions
            {
                BootstrapServers = Bootstrap,
                TransactionalId = transactionalId,
                RetryBackoffMs = 5,
                BatchBytes = 8192,
            }
        );

    /// <summary>Writes records whose keys equal their values.</summary>
    public Task WriteAsync(string topic, IEnumerable<string> values, int partition = 0) =>
        SendAsync([.. values.Select(value => new ProduceRecord<string?, string?>(topic, value, value) { Partition = partition })]);

    public async Task SendAsync(params ProduceRecord<string?, string?>[] records)
    {
        await using var producer = CreateProducer();
        await Task.WhenAll(Array.ConvertAll(records, record => producer.SendAsync(record).AsTask()));
    }

    public async Task WriteTransactionAsync(string topic, IEnumerable<string> values, bool commits)
    {
        await using var producer = CreateProducer("writer");
        await using var transaction = await producer.BeginTransactionAsync();
        await Task.WhenAll([.. values.Select(value => producer.SendAsync(topic, value, value).AsTask())]);
        await (commits ? transaction.CommitAsync() : transaction.AbortAsync());
    }

    public async Task<long> GetEndAsync(string topic, int partition = 0) =>
        (await Admin.Topics.GetEndOffsetsAsync([new(topic, partition)])).Values.Single();

    public async Task<List<string>> ListAsync() =>
        [.. (await Admin.Topics.ListAsync()).Select(topic => topic.Name).Where(name => name[0] != '_')];

    public Task CommitAsync(string group, string topic, long offset, int partition = 0, string metadata = "") =>
        Admin.Groups.SetOffsetsAsync(
            group,
            new Dictionary<TopicPartition, GroupOffset> { [new(topic, partition)] = new(offset, metadata) }
        );

    public async Task<GroupOffset?> FindOffsetAsync(string group, string topic, int partition = 0) =>
        (await Admin.Groups.GetOffsetsAsync(group)).GetValueOrDefault(new(topic, partition));

    /// <summary>Returns the committed records up to the high watermarks, by partition and offset.</summary>
    public async Task<List<Stored>> ReadAsync(string topic)
    {
        TopicPartition[] partitions =
        [
            .. (await Admin.Topics.DescribeAsync(topic)).Partitions.Select(each => new TopicPartition(topic, each.Partition)),
        ];
        var ends = await Admin.Topics.GetEndOffsetsAsync(partitions);
        ConcurrentQueue<Stored> records = [];
        var consumer = new Consumer<string?, string?>(
            new ConsumerOptions { BootstrapServers = Bootstrap, OffsetReset = OffsetReset.Earliest }
        );
        consumer.Assign(partitions);
        var reading = Task.Run(async () =>
        {
            await foreach (var each in consumer.ReadAsync())
            {
                records.Enqueue(new(each.Partition.Partition, each.Offset, each.Key, each.Value, each.TimestampMs, each.Headers.ToArray()));
            }
        });
        await Polling.Until(
            () => partitions.All(partition => (consumer.GetPosition(partition) ?? 0) >= ends[partition]),
            () => reading.IsFaulted ? reading : Task.Delay(3)
        );
        await consumer.DisposeAsync();
        await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return [.. records.OrderBy(record => (record.Partition, record.Offset))];
    }

    public async Task<string> ReadTextAsync(string topic) => string.Join(' ', (await ReadAsync(topic)).Select(record => record.Value));

    public async ValueTask DisposeAsync()
    {
        Broker.Faults.Clear();
        await Admin.DisposeAsync();
        await Broker.DisposeAsync();
    }
}
