using System.Collections.Concurrent;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Client.Tests.Consuming;
using Barnabas.Client.Tests.Support;
using Barnabas.Extensions.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Barnabas.Client.Tests.Hosting;

/// <summary>Configuration, registration and disposal of clients in a service container.</summary>
[Collection(BrokersCollection.Name)]
public sealed class ServicesTests(BrokersFixture brokers)
{
    [Fact]
    public void Property_names_bind_for_producers_and_consumers()
    {
        var (producer, consumer) = Bind(
            "BootstrapServers:0=127.0.0.1:1",
            "BootstrapServers:1=127.0.0.1:2",
            "CLIENTID=all",
            "Consumer:ClientId=reader",
            "RequestTimeout=00:00:07",
            "Security:UseTls=true",
            "Security:Sasl=ScramSha512",
            "Security:Username=u",
            "Security:Password=p",
            "Producer:Acks=Leader",
            "Producer:LingerMs=0.5",
            "Producer:BufferBytes=5000000000",
            "Producer:Compression=zstd",
            "Consumer:OffsetReset=Earliest",
            "Consumer:SessionTimeout=00:00:10",
            "Consumer:Assignors:0=Sticky",
            "Consumer:Assignors:1=Range",
            "Consumer:EnableAutoCommit=false"
        );
        Assert.Equal(("127.0.0.1:1,127.0.0.1:2", "all", "reader"), (producer.BootstrapServers, producer.ClientId, consumer.ClientId));
        Assert.Equal(
            (7000, true, SaslMechanism.ScramSha512),
            (consumer.RequestTimeoutMs, consumer.Security.UseTls, producer.Security.Sasl)
        );
        Assert.Equal(
            (Acks.Leader, 0.5, 5_000_000_000, "Zstd"),
            (producer.Acks, producer.LingerMs, producer.BufferBytes, $"{producer.Compression}")
        );
        Assert.Equal((OffsetReset.Earliest, 10_000, false), (consumer.OffsetReset, consumer.SessionTimeoutMs, consumer.EnableAutoCommit));
        Assert.Equal([GroupAssignor.Sticky, GroupAssignor.Range], consumer.Assignors);
        Assert.Empty(producer.UnknownKeys.Concat(consumer.UnknownKeys));
    }

    [Fact]
    public void Kafka_keys_bind_in_Pascal_case()
    {
        var (_, consumer) = Bind(
            "BootstrapServers=127.0.0.1:1",
            "SecurityProtocol=SaslSsl",
            "SaslMechanism=ScramSha256",
            "SaslUsername=u",
            "SaslPassword=p",
            "Consumer:AutoOffsetReset=Earliest",
            "Consumer:IsolationLevel=ReadUncommitted",
            "Consumer:MaxPollIntervalMs=9000"
        );
        Assert.Equal(
            (true, SaslMechanism.ScramSha256, "u"),
            (consumer.Security.UseTls, consumer.Security.Sasl, consumer.Security.Username)
        );
        Assert.Equal(
            (OffsetReset.Earliest, ConsumerIsolationLevel.ReadUncommitted, 9000),
            (consumer.OffsetReset, consumer.IsolationLevel, consumer.MaxPollIntervalMs)
        );
    }

    [Theory]
    [InlineData("Consumer:SessionTimeout=30", "00:00:30")]
    [InlineData("Consumer:SessionTimeout=00:00:00", "SessionTimeout")]
    [InlineData("Consumer:OffsetReset=7", "Earliest")]
    [InlineData("Consumer:EnableAutoCommit=no", "true or false")]
    [InlineData("Security:UseSsl=true", "unknown")]
    [InlineData("SslSomething=true", "unknown")]
    [InlineData("OnWarning=x", "in code")]
    public void Invalid_setting_is_rejected(string setting, string hint) =>
        Assert.Contains(hint, Assert.ThrowsAny<ArgumentException>(() => Bind("BootstrapServers=127.0.0.1:1", setting)).Message);

    [Theory]
    [InlineData("bootstrap:servers", "BootstrapServers", "SERVER")]
    [InlineData("bootstrap:servers", "bootstrap.servers", "SERVER")]
    [InlineData("Consumer:session:timeout:ms", "Consumer:SessionTimeout", "00:00:20", "30000")]
    [InlineData("sasl:password", "Security:Password", "first-secret", "second-secret")]
    [InlineData("SchemaRegistry:schema:registry:url", "SchemaRegistry:Url", "http://127.0.0.1:1", "http://127.0.0.1:2")]
    public async Task Setting_that_loses_to_another_form_is_reported(
        string loser,
        string winner,
        string winning,
        string losing = "127.0.0.1:1"
    )
    {
        var log = await ConnectAsync($"{loser}={losing}", $"{winner}={winning}");

        Assert.Contains(log, line => line.Contains($"the setting {winner} overrides an option that {loser} sets"));
        Assert.DoesNotContain(log, line => line.Contains("secret"));
    }

    [Theory]
    [InlineData("ClientId=a", "client.id=a", "client:id=a")]
    [InlineData("ClientId=a", "Consumer:client.id=b", "Producer:ClientId=c")]
    [InlineData("SecurityProtocol=SaslSsl", "SaslMechanism=ScramSha512", "SaslUsername=u", "SaslPassword=p")]
    [InlineData("security.protocol=SASL_SSL", "Security:Sasl=ScramSha512", "Security:Username=u", "sasl.password=p")]
    [InlineData("EnableAutoCommit=false", "AutoCommitIntervalMs=100", "Acks=All", "EnableIdempotence=true", "AutoOffsetReset=Earliest")]
    public async Task Settings_that_agree_or_belong_to_different_sections_are_not_reported(params string[] settings) =>
        Assert.DoesNotContain(await ConnectAsync(settings), line => line.Contains("overrides an option"));

    [Fact]
    public async Task Interfaces_resolve_to_the_clients_and_a_synchronous_disposal_commits()
    {
        var (port, topic) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas));
        var services = new ServiceCollection().AddLogging();
        services
            .AddBarnabas($"127.0.0.1:{port}")
            .AddProducer<string, string>()
            .AddConsumer<string, string>(options => (options.GroupId, options.OffsetReset) = (topic, OffsetReset.Earliest), "keyed");
        using (var provider = services.BuildServiceProvider())
        {
            var producer = provider.GetRequiredService<IProducer<string, string>>();
            var consumer = provider.GetRequiredKeyedService<IConsumer<string, string>>("keyed");
            Assert.Same(provider.GetRequiredService<Producer<string, string>>(), producer);
            await producer.SendAsync(topic, "k", "a");
            await producer.SendAsync(topic, "k", "b");
            consumer.Subscribe(topic);
            await consumer.ReadAsync().FirstAsync(record => record.Value == "b");
        }

        Assert.Equal(1, await Hosts.GetCommittedOffsetAsync(port, topic, topic));
    }

    [Fact]
    public async Task Disposing_a_host_that_was_not_stopped_commits_and_leaves_the_group()
    {
        var (port, topic) = (brokers.Port(BrokerKind.Barnabas), brokers.NewTopic(BrokerKind.Barnabas));
        WrittenRecords.Write(port, topic, 0, "a", "b");
        var seen = new ConcurrentQueue<string>();
        var host = await Hosts.StartAsync(
            port,
            (_, barnabas) => barnabas.AddConsumer<string, string>(topic, topic, async (record, cancellationToken) =>
                {
                    seen.Enqueue(record.Value);
                    await Task.Delay(record.Value == "b" ? Timeout.Infinite : 0, cancellationToken);
                }),
            ("Consumer:enable.auto.offset.store", "false"),
            ("Consumer:AutoCommitInterval", "1.00:00:00")
        );
        seen.WaitFor("b");
        host.Dispose();
        Assert.Equal(1, await Hosts.GetCommittedOffsetAsync(port, topic, topic));
        await using var admin = Admins.To(port);
        Assert.Empty((await admin.Groups.DescribeAsync(topic)).Members);
    }

    /// <summary>Creates clients of the test's broker with these settings, and returns their warnings.</summary>
    private async Task<string[]> ConnectAsync(params string[] settings)
    {
        var server = $"127.0.0.1:{brokers.Port(BrokerKind.Barnabas)}";
        var configuration = new ConfigurationBuilder()
            .AddInMemoryCollection(
                settings
                    .Select(line => line.Replace("SERVER", server).Split('='))
                    .Select(pair => KeyValuePair.Create(pair[0], (string?)pair[1]))
            )
            .Build();
        var log = new HostLog();
        var services = log.AddTo(new ServiceCollection());
        services
            .AddBarnabas(configuration)
            .AddSchemaRegistry(options => options.Url = $"http://{server}")
            .AddProducer<string, string>(options => options.BootstrapServers = server)
            .AddConsumer<string, string>(options => options.BootstrapServers = server);
        await using var provider = services.BuildServiceProvider();
        provider.GetRequiredService<IProducer<string, string>>();
        provider.GetRequiredService<IConsumer<string, string>>();
        provider.GetRequiredService<SchemaRegistryClient>();
        return [.. log.Lines];
    }

    /// <summary>Returns the options that the callbacks receive. The callbacks throw, so no client is created.</summary>
    private static (ProducerOptions Producer, ConsumerOptions Consumer) Bind(params string[] settings)
    {
        var configuration = new ConfigurationBuilder()
            .AddInMemoryCollection(settings.Select(line => line.Split('=')).Select(pair => KeyValuePair.Create(pair[0], (string?)pair[1])))
            .Build();
        (ProducerOptions Producer, ConsumerOptions Consumer) bound = (null!, null!);
        var services = new ServiceCollection().AddLogging();
        services
            .AddBarnabas(configuration)
            .AddProducer<string, string>(options => Capture(ref bound.Producer, options))
            .AddConsumer<string, string>(options => Capture(ref bound.Consumer, options));
        using var provider = services.BuildServiceProvider();
        foreach (var type in (Type[])[typeof(IProducer<string, string>), typeof(IConsumer<string, string>)])
        {
            try
            {
                provider.GetRequiredService(type);
            }
            catch (OperationCanceledException)
            {
                // The options were captured.
            }
        }

        return bound;

        static void Capture<T>(ref T target, T options)
        {
            target = options;
            throw new OperationCanceledException();
        }
    }
}
