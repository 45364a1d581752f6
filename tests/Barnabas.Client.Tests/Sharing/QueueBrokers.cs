using Barnabas.Broker;
using Barnabas.Client.Tests.Support;

namespace Barnabas.Client.Tests.Sharing;

/// <summary>A Barnabas broker and an Apache Kafka 4.4 broker for the tests of share groups. Kafka is started on first use.</summary>
public sealed class QueueBrokers : IAsyncLifetime
{
    /// <summary>Locks outlast every test, so that a record returns only if the client releases it.</summary>
    internal static readonly Dictionary<string, string> Settings = new(BrokersFixture.Settings)
    {
        ["group.share.min.heartbeat.interval.ms"] = "100",
        ["group.share.heartbeat.interval.ms"] = "100",
        ["group.share.assignment.interval.ms"] = "0",
        ["share.coordinator.state.topic.num.partitions"] = "2",
        ["group.share.max.record.lock.duration.ms"] = "600000",
        ["group.share.record.lock.duration.ms"] = "600000",
        ["group.streams.initial.rebalance.delay.ms"] = "0",
        ["group.streams.assignment.interval.ms"] = "0",
    };

    private readonly Lazy<KafkaProcess> _kafka = new(() =>
        new KafkaProcess(
            "4.4.0",
            new Dictionary<string, string>(Settings)
            {
                ["share.coordinator.state.topic.replication.factor"] = "1",
                ["share.coordinator.state.topic.min.isr"] = "1",
            }
        )
    );

    private EmbeddedBroker _barnabas = null!;

    public int GetPort(BrokerKind kind) => kind == BrokerKind.Kafka ? _kafka.Value.Port : _barnabas.Port;

    /// <summary>Creates a topic with these values in one batch, and a share group that starts before them.</summary>
    internal Task<WorkQueue> CreateAsync(BrokerKind kind, params string[] values) => WorkQueue.CreateAsync(GetPort(kind), values);

    /// <summary>Creates a queue on the Barnabas broker.</summary>
    internal Task<WorkQueue> CreateAsync(params string[] values) => CreateAsync(BrokerKind.Barnabas, values);

    async ValueTask IAsyncLifetime.InitializeAsync() =>
        _barnabas = await EmbeddedBroker.StartAsync(new EmbeddedBrokerOptions { Config = Settings });

    async ValueTask IAsyncDisposable.DisposeAsync()
    {
        await _barnabas.DisposeAsync();
        if (_kafka.IsValueCreated)
        {
            _kafka.Value.Dispose();
        }
    }
}

/// <summary>The tests that share the two brokers.</summary>
[CollectionDefinition(Name)]
public sealed class QueueCollection : ICollectionFixture<QueueBrokers>
{
    public const string Name = "brokers for share groups";
}
