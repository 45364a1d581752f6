using System.Collections.Concurrent;
using Barnabas.Client.Avro;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Client.Serialization;
using Barnabas.Client.Tests.Hosting;
using Barnabas.Client.Tests.Sharing;
using Barnabas.Client.Tests.Support;
using Barnabas.Extensions.Hosting;
using Barnabas.Shared;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Barnabas.Client.Tests.Schemas;

[Collection(RegistryCollection.Name)]
public sealed class HostedSchemaTests(RegistryBroker broker) : IDisposable
{
    private readonly RegistryOutage _outage = new(broker);
    private readonly ConcurrentQueue<string> _seen = new();
    private readonly string _topic = broker.CreateName();

    private string Dead => _topic + ".dead";

    private string Retry => _topic + ".retry";

    public void Dispose() => _outage.Dispose();

    [Theory, InlineData(false), InlineData(true)]
    [Trait("Category", "Slow")]
    public async Task Outage_postpones_records_and_forwarded_records_keep_their_schema(bool isBatch)
    {
        var host = await StartConsumerAsync(isBatch);

        var health = host.Services.GetRequiredService<BarnabasHealthCheck>();
        await Polling.Until(async () => (await health.CheckHealthAsync(new())).Description?.Contains("cannot be deserialized yet") == true);
        await _outage.WaitForFailuresAsync(2);
        AssertNothingForwarded();
        _outage.End();
        await Polling.Until(() => TopicReader.ReadAll(broker.Port, Dead).Count == 2, () => Task.Delay(10));
        await Hosts.StopAsync(host);

        Assert.Contains($"{_topic} tea", _seen);
        Assert.Contains($"{Retry} rice", _seen);
        Assert.Equal(RegistryOutage.Unknown, (await Hosts.ReadFirstAsync(broker.Port, Dead)).Value);
        await using var letters = new Consumer<string, Purchase?>(
            new() { BootstrapServers = broker.BootstrapServers },
            values: broker.Client.CreateAvroDeserializer<Purchase>()
        );
        letters.Assign(new TopicPartition(Dead, 0));
        letters.Seek(new(Dead, 0), 1);
        Assert.Equal("rice", (await letters.ReadAsync().FirstAsync()).Value!.Item);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Host_stops_during_a_lookup_without_committing_or_forwarding_the_record(bool isBatch)
    {
        _outage.End();
        _outage.Relay.IsStalled = true;
        var host = await StartConsumerAsync(isBatch);
        await Polling.Until(() => _outage.Relay.Accepted > 0, () => Task.Delay(10));

        await Hosts.StopAsync(host).WaitAsync(Polling.Limit);

        Assert.InRange(await Hosts.GetCommittedOffsetAsync(broker.Port, _topic, _topic) ?? 0, 0, 1);
        AssertNothingForwarded();
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Missing_schema_degrades_the_health_and_forwards_nothing(bool isBatch)
    {
        _outage.End();
        var host = await StartConsumerAsync(isBatch, abandonedId: 1);
        var health = host.Services.GetRequiredService<BarnabasHealthCheck>();

        await Polling.Until(async () =>
        {
            AssertNothingForwarded();
            return (await health.CheckHealthAsync(new())).Description?.Contains($"ID {int.MaxValue} to AbandonedSchemaIds") == true;
        });
        await Hosts.StopAsync(host);

        Assert.InRange(await Hosts.GetCommittedOffsetAsync(broker.Port, _topic, _topic) ?? 0, 0, 2);
        AssertNothingForwarded();
    }

    [Fact]
    public async Task Outage_degrades_the_health_of_a_share_consumer()
    {
        await using var queue = await WorkQueue.CreateAsync(broker.Port, []);
        await _outage.WriteRecordsAsync(queue.Name);
        var host = await Hosts.StartAsync(broker.Port, (_, barnabas) =>
            barnabas
                .AddShareConsumer<string, Purchase?>(queue.Name, queue.Name, (_, _) => default)
                .AddSchemaDeserializer(registry => registry.CreateAvroDeserializer<Purchase>())
                .AddSchemaRegistry(options => (options.Url, options.AbandonedSchemaIds) = (_outage.Url, "*"))
        );
        var health = host.Services.GetRequiredService<BarnabasHealthCheck>();

        await Polling.Until(async () => (await health.CheckHealthAsync(new())).Description?.Contains("cannot be deserialized yet") == true);
        _outage.End();

        await Polling.Until(async () => (await health.CheckHealthAsync(new())).Description is null);
        await Hosts.StopAsync(host);
    }

    /// <summary>The keys are too many for the handler's queue, and each lookup takes 100 ms, so the consumer cannot read on.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Consumer_stays_in_its_group_while_many_keys_wait_for_the_registry()
    {
        BrokersFixture.CreateTopic(broker.Port, _topic);
        await using var producer = new Producer<string, byte[]>(new() { BootstrapServers = broker.BootstrapServers });
        await Task.WhenAll(Enumerable.Range(0, 100).Select(async i => await producer.SendAsync(_topic, $"{i}", RegistryOutage.Unknown)));
        var warnings = new ConcurrentQueue<string>();
        var host = await Hosts.StartAsync(
            broker.Port,
            (_, barnabas) =>
                barnabas
                    .AddSchemaRegistry(options => options.Url = _outage.Url)
                    .AddSchemaDeserializer(registry => new SlowLookup(registry.CreateAvroDeserializer<Purchase>()))
                    .AddConsumer<string, Purchase?>(
                        _topic,
                        _topic,
                        (record, _) => HandleAsync([record]),
                        options => (options.Concurrency, options.MaxRetryDelayMs, options.Consumer.OnWarning) = (1, 10, warnings.Enqueue)
                    ),
            ("Consumer:max.poll.interval.ms", "3000")
        );

        await _outage.WaitForFailuresAsync(120);
        await Hosts.StopAsync(host);

        Assert.Empty(warnings);
    }

    /// <summary>An unknown ID is never cached, so each of these records needs a lookup. Together they exceed the limit of 300 ms.</summary>
    [Fact]
    public async Task Batch_is_handled_although_its_lookups_outlast_one_wait()
    {
        Array.ForEach([_topic, Dead], topic => BrokersFixture.CreateTopic(broker.Port, topic));
        await using var producer = new Producer<string, byte[]>(new() { BootstrapServers = broker.BootstrapServers });
        for (var i = 0; i < 4; i++)
        {
            await producer.SendAsync(_topic, "k", RegistryOutage.Unknown);
        }

        var host = await Hosts.StartAsync(
            broker.Port,
            (_, barnabas) =>
                barnabas
                    .AddSchemaRegistry(options => (options.Url, options.AbandonedSchemaIds) = (broker.Url, "*"))
                    .AddSchemaDeserializer(registry => new SlowLookup(registry.CreateAvroDeserializer<Purchase>()))
                    .AddBatchConsumer<string, Purchase?>(
                        _topic,
                        _topic,
                        (records, _) => HandleAsync(records),
                        options => (options.DeadLetterTopic, options.MaxRetryDelayMs, options.MaxBatchSize) = (Dead, 10, 4)
                    ),
            ("Consumer:max.poll.interval.ms", "3000")
        );

        await Polling.Until(() => TopicReader.ReadAll(broker.Port, Dead).Count >= 4, () => Task.Delay(10));
        await Hosts.StopAsync(host);
    }

    [Fact]
    public async Task Registered_serde_serves_a_producer_and_a_share_consumer()
    {
        await using var queue = await WorkQueue.CreateAsync(broker.Port, []);
        var host = await Hosts.StartAsync(broker.Port, (_, barnabas) =>
            barnabas
                .AddProducer<string, Purchase>()
                .AddShareConsumer<string, Purchase>(queue.Name, queue.Name, (record, _) => HandleAsync([record!]))
                .AddSchemaSerde((registry, token) => registry.CreateAvroSerdeAsync<Purchase>(_topic, cancellationToken: token))
                .AddSchemaRegistry(options => options.Url = broker.Url)
        );
        Assert.Contains(_topic, await host.Services.GetRequiredService<SchemaRegistryClient>().ListSubjectsAsync());

        await host.Services.GetRequiredService<IProducer<string, Purchase>>().SendAsync(queue.Name, "k", new() { Item = "tea" });

        await Polling.Until(() => _seen.Contains($"{queue.Name} tea"), () => Task.Delay(10));
        await Hosts.StopAsync(host);
    }

    [Fact]
    public async Task Host_fails_to_start_if_a_serde_cannot_be_created_or_a_setting_is_unknown()
    {
        Assert.True((await Assert.ThrowsAsync<SchemaRegistryException>(() => StartAsync("Url"))).IsRetriable);
        Assert.Contains("SchemaRegistry:Uri", (await Assert.ThrowsAsync<ArgumentException>(() => StartAsync("Uri"))).Message);

        Task StartAsync(string key) =>
            Hosts.StartAsync(
                broker.Port,
                (_, barnabas) =>
                    barnabas.AddSchemaRegistry().AddSchemaSerde((registry, _) => registry.CreateAvroSerdeAsync<Purchase>(_topic)),
                ($"SchemaRegistry:{key}", _outage.Url)
            );
    }

    // The values are binary, and do not belong in a failure message.
    private void AssertNothingForwarded() =>
        Assert.Empty(TopicReader.ReadAll(broker.Port, Dead).Concat(TopicReader.ReadAll(broker.Port, Retry)).Select(record => record.Key));

    private async Task<IHost> StartConsumerAsync(bool isBatch, int abandonedId = int.MaxValue)
    {
        Array.ForEach([_topic, Retry, Dead], topic => BrokersFixture.CreateTopic(broker.Port, topic));
        await _outage.WriteRecordsAsync(_topic);
        return await Hosts.StartAsync(
            broker.Port,
            (_, barnabas) =>
                Add(barnabas.AddSchemaRegistry().AddSchemaDeserializer(registry => registry.CreateAvroDeserializer<Purchase>())),
            ("SchemaRegistry:Url", _outage.Url),
            ("SchemaRegistry:AbandonedSchemaIds", $"{abandonedId}"),
            ("SchemaRegistry:Timeout", "01:00:00"),
            ("Consumer:max.poll.interval.ms", "3600000")
        );

        BarnabasBuilder Add(BarnabasBuilder barnabas) =>
            isBatch
                ? barnabas.AddBatchConsumer<string, Purchase?>(_topic, _topic, (records, _) => HandleAsync(records), Configure)
                : barnabas.AddConsumer<string, Purchase?>(_topic, _topic, (record, _) => HandleAsync([record]), Configure);

        void Configure(HandlingOptions options)
        {
            (options.MaxAttempts, options.MaxRetryDelayMs, options.MaxBatchWait) = (1, 10, TimeSpan.FromMilliseconds(20));
            options.DeadLetterTopic = Dead;
            options.RetryTopics.Add(new(Retry, TimeSpan.Zero));
        }
    }

    private ValueTask HandleAsync(IReadOnlyList<ConsumeRecord<string, Purchase?>> records)
    {
        foreach (var record in records)
        {
            _seen.Enqueue($"{record.Topic} {record.Value?.Item}");
        }

        return records.Any(record => record.Value?.Item == "rice") ? throw new InvalidOperationException("Rice is sold out.") : default;
    }

    private sealed class SlowLookup(IPreparingDeserializer<Purchase?> inner) : IPreparingDeserializer<Purchase?>
    {
        public Purchase? Deserialize(ReadOnlySpan<byte> bytes, bool isNull) => inner.Deserialize(bytes, isNull);

        public ValueTask<IDeserializer<Purchase?>> PrepareAsync(
            ReadOnlySpan<byte> bytes,
            DeserializationContext context,
            CancellationToken cancellationToken
        ) => DelayAsync(inner.PrepareAsync(bytes, context, cancellationToken));

        private static async ValueTask<IDeserializer<Purchase?>> DelayAsync(ValueTask<IDeserializer<Purchase?>> lookup)
        {
            await Task.Delay(100);
            return await lookup;
        }
    }
}
