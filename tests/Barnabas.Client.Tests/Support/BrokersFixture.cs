using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Client.Connections;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Support;

/// <summary>One broker of each kind for a collection of tests. Kafka is started on first use.</summary>
public sealed class BrokersFixture : IAsyncLifetime
{
    /// <summary>Short rebalance delays and heartbeat intervals keep the tests fast.</summary>
    internal static readonly Dictionary<string, string> Settings = new()
    {
        ["group.initial.rebalance.delay.ms"] = "0",
        ["group.consumer.min.heartbeat.interval.ms"] = "100",
        ["group.consumer.heartbeat.interval.ms"] = "100",
        ["group.consumer.assignment.interval.ms"] = "0",

        // Tests write records with old timestamps.
        ["log.retention.ms"] = "-1",
    };

    private readonly Lazy<KafkaProcess> _kafka = new(() => new KafkaProcess());
    private readonly SecureListeners _secure = new();
    private EmbeddedBroker _barnabas = null!;
    private int _topicCount;

    /// <summary>Returns the broker's plaintext port.</summary>
    public int Port(BrokerKind kind) => kind == BrokerKind.Kafka ? _kafka.Value.Port : _barnabas.Port;

    /// <summary>Returns the broker's SASL listeners.</summary>
    internal SecureListeners Secure(BrokerKind kind) => kind == BrokerKind.Kafka ? _kafka.Value.Secure : _secure;

    /// <summary>Creates a topic with a unique name.</summary>
    public string NewTopic(BrokerKind kind, int partitions = 1, Dictionary<string, string>? config = null)
    {
        var name = $"topic-{Interlocked.Increment(ref _topicCount)}";
        CreateTopic(Port(kind), name, partitions, config);
        return name;
    }

    /// <summary>Creates a topic and waits until all its partitions have a leader.</summary>
    public static void CreateTopic(int port, string name, int partitions = 1, Dictionary<string, string>? config = null, short replicas = 1)
    {
        using var client = new WireClient(port);
        var created = client.Call<CreateTopicsResponse>(
            new CreateTopicsRequest
            {
                TimeoutMs = 30_000,
                Topics =
                [
                    new()
                    {
                        Name = name,
                        NumPartitions = partitions,
                        ReplicationFactor = replicas,
                        Configs =
                        [
                            .. (config ?? []).Select(pair => new CreateTopicsRequest.CreatableTopicConfig
                            {
                                Name = pair.Key,
                                Value = pair.Value,
                            }),
                        ],
                    },
                ],
            },
            7
        );
        Assert.Equal(ErrorCode.None, created.Topics![0].ErrorCode);
        Polling.Until(() =>
            client.Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = name }] }, 12).Topics![0]
                is { ErrorCode: ErrorCode.None, Partitions: var found }
            && found!.All(partition => partition.LeaderId >= 0)
        );
    }

    /// <summary>Creates a client for the broker.</summary>
    internal ClientCore Connect(BrokerKind kind) => new(CreateSettings(Port(kind)));

    /// <summary>Returns the connection settings for brokers on these loopback ports.</summary>
    internal static ConnectionSettings CreateSettings(params int[] ports) =>
        new() { Bootstrap = [.. ports.Select(port => new BrokerAddress("127.0.0.1", port))], ClientId = "tests" };

    async ValueTask IAsyncLifetime.InitializeAsync()
    {
        _barnabas = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions
            {
                Config = Settings.Concat(_secure.CreateBrokerConfig(port: 0, controllerPort: 0)).ToDictionary(StringComparer.Ordinal),
            }
        );
        await using var admin = Admins.To(_barnabas.Port);
        await admin.Users.SetPasswordAsync(SecureListeners.User, SecureListeners.Password);
    }

    async ValueTask IAsyncDisposable.DisposeAsync()
    {
        await _barnabas.DisposeAsync();
        _secure.Dispose();
        if (_kafka.IsValueCreated)
        {
            _kafka.Value.Dispose();
        }
    }
}

/// <summary>The tests that share the two brokers.</summary>
[CollectionDefinition(Name)]
public sealed class BrokersCollection : ICollectionFixture<BrokersFixture>
{
    public const string Name = "brokers";
}

/// <summary>A collection runs its tests one at a time, so the slowest classes share a second pair of brokers.</summary>
[CollectionDefinition(Name)]
public sealed class SlowBrokersCollection : ICollectionFixture<BrokersFixture>
{
    public const string Name = "brokers for slow tests";
}
