using Confluent.Kafka;

namespace Barnabas.Conformance.Histories.Mixed.Clients;

/// <summary>Creates the settings of librdkafka clients, which reconnect soon after a fault. Stateless.</summary>
internal static class RdkafkaSettings
{
    public const int SessionMs = 6_000,
        PollIntervalMs = 300_000;

    /// <summary>The timeout of the transactional calls.</summary>
    public static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);

    public static ProducerConfig CreateProducer(string bootstrap, string transactionalId) =>
        new(CreateClient(bootstrap))
        {
            EnableIdempotence = true,
            TransactionalId = transactionalId.Length > 0 ? transactionalId : null,
            TransactionTimeoutMs = 30_000,

            // When a record times out, an idempotent producer resends the batches in flight in a new epoch, where no broker can recognize
            // them as duplicates. Its timeout must therefore exceed every outage. A transactional producer aborts instead.
            MessageTimeoutMs = transactionalId.Length > 0 ? 30_000 : 240_000,
        };

    public static ConsumerConfig CreateConsumer(string bootstrap, string group, bool isCommitted) =>
        new(CreateClient(bootstrap))
        {
            GroupId = group,
            EnableAutoCommit = false,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            CheckCrcs = true,
            IsolationLevel = isCommitted ? IsolationLevel.ReadCommitted : IsolationLevel.ReadUncommitted,
            SessionTimeoutMs = SessionMs,
            HeartbeatIntervalMs = 500,
            MaxPollIntervalMs = PollIntervalMs,
            MaxPartitionFetchBytes = 50_000,
            FetchWaitMaxMs = 100,
            FetchMinBytes = 20_000,
            FetchErrorBackoffMs = 200,
        };

    // A rebootstrap after an outage of all nodes would drop the brokers, which causes the hangs that RdkafkaHandle describes.
    private static ClientConfig CreateClient(string bootstrap) =>
        new(new Dictionary<string, string> { ["enable.sparse.connections"] = "false", ["metadata.recovery.strategy"] = "none" })
        {
            BootstrapServers = bootstrap,
            ReconnectBackoffMaxMs = 500,
        };
}
