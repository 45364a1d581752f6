using Barnabas.Cluster.Transactions;

namespace Barnabas.Broker.Config;

/// <summary>The settings of transactions and producer state. Immutable and thread-safe.</summary>
public sealed class TransactionsConfig
{
    internal TransactionsConfig(BrokerConfig config)
    {
        ProducerIdExpirationMs = config.Int("producer.id.expiration.ms");
        ProducerIdCheckIntervalMs = config.Int("producer.id.expiration.check.interval.ms");
        VerifiesPartitions = config.Boolean("transaction.partition.verification.enable");
        Coordinator = new TransactionConfig
        {
            MaxTimeoutMs = config.Int("transaction.max.timeout.ms"),
            IdExpirationMs = config.Int("transactional.id.expiration.ms"),
            TimeoutCheckIntervalMs = config.Int("transaction.abort.timed.out.transaction.cleanup.interval.ms"),
            ExpirationCheckIntervalMs = config.Int("transaction.remove.expired.transaction.cleanup.interval.ms"),
        };
        MaxAddPartitionWaitMs = config.Int("add.partitions.to.txn.retry.backoff.max.ms");
    }

    /// <summary>How long a partition retains the state of an inactive producer.</summary>
    public int ProducerIdExpirationMs { get; }

    /// <summary>The interval between checks for expired producer IDs.</summary>
    public int ProducerIdCheckIntervalMs { get; }

    /// <summary>
    /// Whether a transactional batch is appended only after the coordinator confirms that the partition is in the transaction.
    /// </summary>
    public bool VerifiesPartitions { get; }

    /// <summary>The settings passed to the transaction coordinators.</summary>
    public TransactionConfig Coordinator { get; }

    /// <summary>How long a produce request waits for the markers of the producer's previous transaction.</summary>
    public int MaxAddPartitionWaitMs { get; }
}
