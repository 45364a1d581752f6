using System.Buffers;
using System.Collections.Concurrent;
using Avro;
using Avro.Generic;
using Barnabas.Client.Avro;
using Barnabas.Client.JsonSchema;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Client.Serialization;
using Barnabas.Client.Tests.Consuming;
using Barnabas.Client.Tests.Schemas;
using Barnabas.Client.Tests.Sharing;
using Barnabas.Client.Tests.Support;
using Barnabas.Embedded.Registry;
using Barnabas.Extensions.Hosting;
using Barnabas.Shared;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static Barnabas.Client.Tests.Support.ScheduleBroker;

namespace Barnabas.Client.Tests.Hosting;

/// <summary>Tests which serde a client receives if a container has several.</summary>
[Collection(RegistryCollection.Name)]
public sealed class SerdeScopeTests(RegistryBroker broker)
{
    private static readonly RecordSchema Payment = CreateSchema("Payment", "cents"),
        Stock = CreateSchema("Stock", "count");

    private readonly string _topic = broker.CreateName();
    private readonly ConcurrentQueue<string> _seen = new(),
        _log = new();

    [Theory, InlineData(false), InlineData(true)]
    public async Task Each_cluster_reads_with_its_own_registry(bool hasSerdes)
    {
        await using var other = await Consumers.StartBrokerAsync();
        var url = other.StartSchemaRegistry();
        using var registry = new SchemaRegistryClient(new SchemaRegistryOptions { Url = url, Timeout = Polling.Limit });
        await WriteAsync(broker.BootstrapServers, broker.Client, Payment);
        await WriteAsync(other.BootstrapServers, registry, Stock);

        // Both builders receive the same delegate, as they do from a shared method.
        Func<SchemaRegistryClient, CancellationToken, Task<SchemaSerde<GenericRecord>>> create = async (client, token) =>
            await CreateSerdeAsync(client, (await client.ListSubjectsAsync(token)).Contains($"{_topic}-Stock") ? Stock : Payment);
        var host = await Hosts.StartAsync(broker.Port, (services, barnabas) =>
        {
            Add(barnabas, broker.Url, "first");
            Add(CreateServices(services).AddBarnabas(other.BootstrapServers), url, "second");
        });
        await Polling.Until(() => _seen.Count == 2, () => Task.Delay(10));
        await Hosts.StopAsync(host);
        Assert.Equal(["first Payment", "second Stock"], _seen.Order());
        Assert.Empty(_log);

        void Add(BarnabasBuilder barnabas, string registryUrl, string name) =>
            (hasSerdes ? barnabas.AddSchemaSerde(create) : barnabas.AddSchemaDeserializer(client => client.CreateAvroDeserializer()))
                .AddSchemaRegistry(options => (options.Url, options.Timeout) = (registryUrl, Polling.Limit))
                .AddConsumer<string, GenericRecord>(
                    _topic,
                    _topic,
                    (record, _) => See($"{name} {record.Value.Schema.Name}"),
                    options => options.Consumer.OffsetReset = OffsetReset.Earliest
                );
    }

    [Fact]
    public async Task Each_kind_of_consumer_uses_the_serde_that_precedes_it()
    {
        await using var queue = await WorkQueue.CreateAsync(broker.Port, ["v"]);
        var topic = queue.Name;
        var host = await Hosts.StartAsync(broker.Port, (_, barnabas) =>
            barnabas
                .AddSerde(new Marker("common"))
                .WithValueSerde(new Marker("hosted"))
                .AddConsumer<string, string>(topic + "1", topic, (record, _) => See(record.Value))
                .AddConsumer<string, string>(topic + "2", topic, (record, _) => See(record.Value))
                .WithKeyDeserializer(new Marker("key"))
                .WithValueDeserializer(new Marker("batch"))
                .AddBatchConsumer<string, string>(
                    topic + "3",
                    topic,
                    (records, _) => See($"{records[0].Key} {records[0].Value}"),
                    options => options.MaxBatchSize = 1
                )
                .WithValueSerde(new Marker("share"))
                .AddShareConsumer<string, string>(topic, topic, (record, _) => See(record.Value))
                .WithValueSerde(new Marker("plain"))
                .AddConsumer<string, string>()
        );
        var consumer = host.Services.GetRequiredService<Consumer<string, string>>();
        consumer.Assign(queue.Partition);
        await See((await consumer.ReadAsync().FirstAsync()).Value);
        await Polling.Until(() => _seen.Count == 5, () => Task.Delay(10));
        await Hosts.StopAsync(host);
        Assert.Equal(["common", "hosted", "key batch", "plain", "share"], _seen.Order());
    }

    [Fact]
    public async Task Checker_uses_its_own_serde()
    {
        await using var schedules = await StartAsync();
        await using var producer = schedules.CreateProducer();
        await producer.SendAsync(new(Schedule, "k", "v") { Id = "a", Action = RecordAction.Hold });
        schedules.Time.Advance(CheckAfter);
        var host = await Hosts.StartAsync(schedules.Port, (services, barnabas) =>
        {
            services.AddSingleton(_seen);
            barnabas.WithValueDeserializer(new Marker("checker")).AddTransactionChecker<string, string, Checker>("checkers", Checks);
        });
        await Polling.Until(() => !_seen.IsEmpty, () => Task.Delay(10));
        await Hosts.StopAsync(host);
        Assert.Equal("checker", _seen.First());
    }

    [Fact]
    public async Task Two_schemas_of_one_type_fail_the_start_unless_each_client_has_its_own()
    {
        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => RunAsync(Payment, Stock, isOwn: false));
        Assert.Matches(@"GenericRecord with the schema IDs \d+ and \d+.*WithValueSchemaSerde", error.Message);
        await RunAsync(Payment, Payment, isOwn: false);
        await RunAsync(Payment, Stock, isOwn: true);

        async Task RunAsync(RecordSchema first, RecordSchema second, bool isOwn)
        {
            var host = await Hosts.StartAsync(broker.Port, (_, barnabas) =>
            {
                barnabas.AddSchemaRegistry(options => (options.Url, options.Timeout) = (broker.Url, Polling.Limit));
                foreach (var (key, schema) in new[] { first, second }.Index())
                {
                    var builder = isOwn
                        ? barnabas.WithValueSchemaSerde((registry, _) => CreateSerdeAsync(registry, schema))
                        : barnabas.AddSchemaSerde((registry, _) => CreateSerdeAsync(registry, schema));
                    builder.AddProducer<string, GenericRecord>(serviceKey: key);
                }
            });
            foreach (var (key, schema) in new[] { first, second }.Index())
            {
                await host.Services.GetRequiredKeyedService<IProducer<string, GenericRecord>>(key).SendAsync(_topic, "k", Fill(schema));
            }

            await Hosts.StopAsync(host);
        }
    }

    [Theory]
    [InlineData("two builders", "own", false)]
    [InlineData("only another builder", "other", false)]
    [InlineData("only the container", "container", false)]
    [InlineData("container before", "own", false)]
    [InlineData("container after", "container", false)]
    [InlineData("builder without clients after", "own", true)]
    [InlineData("twice", "other", true)]
    public async Task Producer_uses_the_serde_of_its_builder_unless_that_is_missing_or_overridden(string setup, string expected, bool warns)
    {
        var services = CreateServices();
        ISerde<string> own = new Marker("own"),
            other = new Marker("other"),
            container = new Marker("container");
        var first = services.AddBarnabas(broker.BootstrapServers).AddProducer<string, string>();
        var second = services.AddBarnabas(broker.BootstrapServers);
        Action[] steps = setup switch
        {
            "two builders" => [() => first.AddSerde(own), () => second.AddSerde(other).AddProducer<string, string>(serviceKey: 2)],
            "only another builder" => [() => second.AddSerde(other).AddProducer<string, string>(serviceKey: 2)],
            "only the container" => [() => services.AddSingleton(container)],
            "container before" => [() => services.AddSingleton(container), () => first.AddSerde(own)],
            "container after" => [() => first.AddSerde(own), () => services.AddSingleton(container)],
            "builder without clients after" => [() => first.AddSerde(own), () => second.AddSerde(other)],
            _ => [() => first.AddSerde(own).AddSerde(other)],
        };
        Array.ForEach(steps, step => step());
        await using var provider = services.BuildServiceProvider();
        await provider.GetRequiredService<IProducer<string, string>>().SendAsync(_topic, "k", "v");

        Assert.Equal(expected, Assert.Single(TopicReader.ReadAll(broker.Port, _topic)).Value);
        Assert.Equal(warns, _log.Any(line => line.Contains("uses the last one") || line.Contains("later builder")));
        Assert.NotNull(provider.GetService<ISerde<string>>());
    }

    [Theory, InlineData(true, false, false), InlineData(true, true, true), InlineData(false, false, true)]
    public async Task Borrowed_schema_deserializer_of_another_cluster_or_registry_is_a_warning(bool isSameCluster, bool hasUrl, bool warns)
    {
        var services = CreateServices();
        services
            .AddBarnabas(isSameCluster ? broker.BootstrapServers : $"localhost:{broker.Port}")
            .AddSchemaRegistry(options => options.Url = broker.Url)
            .AddSchemaDeserializer(registry => registry.CreateAvroDeserializer());
        var borrower = services.AddBarnabas(broker.BootstrapServers).AddConsumer<string, GenericRecord>();
        _ = hasUrl ? borrower.AddSchemaRegistry(options => options.Url = $"{broker.Url}/other") : null;
        await using var provider = services.BuildServiceProvider();

        provider.GetRequiredService<Consumer<string, GenericRecord>>();

        Assert.Equal(warns, _log.Any(line => line.Contains("of another cluster or schema registry")));
    }

    [Fact]
    public async Task Mirrored_records_are_read_with_the_deserializer_of_their_source_and_a_warning()
    {
        await using var source = await Consumers.StartBrokerAsync();
        await using var target = await Consumers.StartBrokerAsync();
        var (sourceUrl, targetUrl) = (source.StartSchemaRegistry(), target.StartSchemaRegistry());
        using (var sourceRegistry = new SchemaRegistryClient(new SchemaRegistryOptions { Url = sourceUrl, Timeout = Polling.Limit }))
        {
            await WriteAsync(target.BootstrapServers, sourceRegistry, Payment);
        }

        var services = CreateServices();
        services
            .AddBarnabas(source.BootstrapServers)
            .AddSchemaRegistry(options => options.Url = sourceUrl)
            .AddSchemaDeserializer(registry => registry.CreateAvroDeserializer());
        services
            .AddBarnabas(target.BootstrapServers)
            .AddSchemaRegistry(options => options.Url = targetUrl)
            .AddConsumer<string, GenericRecord>(options => options.OffsetReset = OffsetReset.Earliest);
        await using var provider = services.BuildServiceProvider();

        var consumer = provider.GetRequiredService<Consumer<string, GenericRecord>>();
        consumer.Assign(new TopicPartition(_topic, 0));
        Assert.Equal("Payment", (await consumer.ReadAsync().FirstAsync()).Value.Schema.Name);
        Assert.Contains(_log, line => line.Contains("of another cluster or schema registry"));
    }

    [Fact]
    public async Task Clusters_with_one_registry_share_a_schema_deserializer_without_a_warning()
    {
        var services = CreateServices();
        services
            .AddBarnabas($"localhost:{broker.Port}")
            .AddSchemaRegistry(options => options.Url = broker.Url)
            .AddSchemaDeserializer(registry => registry.CreateAvroDeserializer());
        services
            .AddBarnabas(broker.BootstrapServers)
            .AddSchemaRegistry(options => options.Url = broker.Url)
            .AddConsumer<string, GenericRecord>();
        await using var provider = services.BuildServiceProvider();

        provider.GetRequiredService<Consumer<string, GenericRecord>>();

        Assert.Empty(_log);
    }

    [Theory, InlineData(false, false), InlineData(false, true), InlineData(true, false)]
    public async Task Schema_serde_for_a_built_in_type_is_borrowed_only_within_its_cluster(bool isSameCluster, bool isInstance)
    {
        var services = CreateServices();
        using var client = new SchemaRegistryClient(new SchemaRegistryOptions { Url = broker.Url, Timeout = Polling.Limit });
        var serde = await client.CreateAvroPrimitiveSerdeAsync<string>(_topic);
        var owner = services.AddBarnabas(isSameCluster ? broker.BootstrapServers : $"localhost:{broker.Port}");
        _ = isInstance
            ? owner.AddSerde(serde)
            : owner.AddSchemaRegistry(options => options.Url = broker.Url).AddSchemaSerde((_, _) => Task.FromResult(serde));
        services.AddBarnabas(broker.BootstrapServers).AddProducer<string, string>();
        await using var provider = services.BuildServiceProvider();
        await Task.WhenAll(provider.GetServices<IHostedService>().Select(service => service.StartAsync(default)));

        await provider.GetRequiredService<IProducer<string, string>>().SendAsync(_topic, "k", "v");

        Assert.Equal(isSameCluster, Assert.Single(TopicReader.ReadAll(broker.Port, _topic)).Value != "v");
    }

    [Fact]
    public async Task Schema_deserializer_serves_another_builder_of_its_cluster_that_has_a_plain_serde()
    {
        var services = CreateServices();
        using var client = new SchemaRegistryClient(new SchemaRegistryOptions { Url = broker.Url, Timeout = Polling.Limit });
        var serde = await client.CreateAvroPrimitiveSerdeAsync<string>(_topic);
        await using var producer = new Producer<string, string>(new() { BootstrapServers = broker.BootstrapServers }, values: serde);
        await producer.SendAsync(new(_topic, null!, "v"));
        services
            .AddBarnabas(broker.BootstrapServers)
            .AddSchemaRegistry(options => options.Url = broker.Url)
            .AddSchemaDeserializer<string?>(_ => serde);
        services
            .AddBarnabas(broker.BootstrapServers)
            .AddSerde(Serdes.For<string>())
            .AddConsumer<byte[]?, string>(options => options.OffsetReset = OffsetReset.Earliest);
        await using var provider = services.BuildServiceProvider();
        var consumer = provider.GetRequiredService<Consumer<byte[]?, string>>();
        consumer.Assign(new TopicPartition(_topic, 0));

        Assert.Equal("v", Uri.EscapeDataString((await consumer.ReadAsync().FirstAsync()).Value));
    }

    [Fact]
    public async Task Two_schemas_of_one_class_are_a_warning_for_consumers_and_an_error_for_producers()
    {
        await Hosts.StopAsync(await StartHostAsync((barnabas, key) => barnabas.AddConsumer<string, Payment>(serviceKey: key), true));
        Assert.Contains(_log, line => line.Contains("uses the last one"));
        await Assert.ThrowsAsync<InvalidOperationException>(() =>
            StartHostAsync((barnabas, key) => barnabas.AddProducer<string, Payment>(serviceKey: key), false)
        );

        async Task<Microsoft.Extensions.Hosting.IHost> StartHostAsync(Action<BarnabasBuilder, string> addClient, bool isConsumer)
        {
            var host = await Hosts.StartAsync(broker.Port, (services, barnabas) =>
            {
                CreateServices(services);
                barnabas.AddSchemaRegistry(options => (options.Url, options.Timeout) = (broker.Url, Polling.Limit));
                foreach (var key in (string[])["eu", "us"])
                {
                    var schema = new SchemaDefinition(SchemaFormat.Json, $$"""{"description":"{{key}}"}""");
                    barnabas.AddSchemaSerde(
                        (registry, token) =>
                            registry.CreateJsonSerdeAsync(_topic + key, PaymentJson.Default.Payment, schema, cancellationToken: token)
                    );
                    addClient(barnabas, key);
                }
            });
            _ = isConsumer ? host.Services.GetRequiredKeyedService<Consumer<string, Payment>>("eu") : null;
            return host;
        }
    }

    [Fact]
    public async Task Serde_of_another_type_is_rejected()
    {
        var services = CreateServices();
        services.AddBarnabas(broker.BootstrapServers).WithKeySerde(Serdes.Int32).AddShareConsumer<string, string>();
        await using var provider = services.BuildServiceProvider();
        var error = Assert.Throws<InvalidOperationException>(provider.GetRequiredService<IShareConsumer<string, string>>);
        Assert.Contains("must read System.String", error.Message);
    }

    [Fact]
    public async Task Clients_and_registries_that_hide_each_other_are_reported_and_keys_separate_them()
    {
        var services = CreateServices();
        foreach (var key in (string?[])[null, null, "keyed"])
        {
            var barnabas = services.AddBarnabas(broker.BootstrapServers).AddProducer<string, string>(serviceKey: key);
            _ = key is null ? barnabas.AddSchemaRegistry(SetUrl) : barnabas.AddKeyedSchemaRegistry(key, SetUrl);
        }

        await using var provider = services.BuildServiceProvider();
        var keyed = provider.GetRequiredKeyedService<SchemaRegistryClient>("keyed");
        provider.GetRequiredKeyedService<IProducer<string, string>>("keyed");
        Assert.Empty(_log);

        Assert.NotSame(keyed, provider.GetRequiredService<SchemaRegistryClient>());
        provider.GetRequiredService<IProducer<string, string>>();
        Assert.Collection(
            _log,
            line => Assert.Contains("2 builders register a SchemaRegistryClient", line),
            line => Assert.Contains("Producer<String, String> is registered 2 times with no service key", line)
        );

        void SetUrl(SchemaRegistryOptions options) => options.Url = broker.Url;
    }

    private static RecordSchema CreateSchema(string name, string field) =>
        (RecordSchema)Schema.Parse($$"""{"type":"record","name":"{{name}}","fields":[{"name":"{{field}}","type":"long"}]}""");

    private static GenericRecord Fill(RecordSchema schema)
    {
        var record = new GenericRecord(schema);
        record.Add(0, 1250L);
        return record;
    }

    private IServiceCollection CreateServices(IServiceCollection? services = null) =>
        new HostLog { Lines = _log }.AddTo(services ?? new ServiceCollection());

    private Task<SchemaSerde<GenericRecord>> CreateSerdeAsync(SchemaRegistryClient registry, RecordSchema schema) =>
        registry.CreateAvroSerdeAsync($"{_topic}-{schema.Name}", schema);

    private async Task WriteAsync(string servers, SchemaRegistryClient registry, RecordSchema schema)
    {
        await using var producer = new Producer<string, GenericRecord>(
            new() { BootstrapServers = servers },
            values: await CreateSerdeAsync(registry, schema)
        );
        await producer.SendAsync(_topic, "k", Fill(schema));
    }

    private ValueTask See(string text)
    {
        _seen.Enqueue(text);
        return default;
    }

    /// <summary>Writes and reads its name in place of any text.</summary>
    private sealed class Marker(string name) : ISerde<string>
    {
        public bool Serialize(string value, IBufferWriter<byte> output) => Serdes.Text.Serialize(name, output);

        public string Deserialize(ReadOnlySpan<byte> bytes, bool isNull) => name;
    }

    private sealed class Checker(ConcurrentQueue<string> seen) : ITransactionChecker<string, string>
    {
        public Task<LocalTransactionOutcome> CheckAsync(TransactionCheck<string, string> check, CancellationToken cancellationToken)
        {
            seen.Enqueue(check.Record.Value);
            return Task.FromResult(LocalTransactionOutcome.Rollback);
        }
    }
}
