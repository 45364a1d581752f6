using Barnabas.Cluster.Transactions;

namespace Barnabas.Broker.Config;

/// <summary>Transactions and what partitions remember of producers. Immutable, for any thread.</summary>
public sealed class TransactionsConfig
{
    internal TransactionsConfig(BrokerConfig config)
    {
        ProducerIdExpirationMs = config.Int("producer.id.expiration.ms");
        ProducerIdCheckIntervalMs = config.Int("producer.id.expiration.check.interval.ms");
        VerifiesPartitions = config.Boolean("transaction.partition.verification.enable");
        Coordinator = new TransactionConfig
        {
            TimeoutMsMax = config.Int("transaction.max.timeout.ms"),
            IdExpirationMs = config.Int("transactional.id.expiration.ms"),
            TimeoutCheckIntervalMs = config.Int("transaction.abort.timed.out.transaction.cleanup.interval.ms"),
            ExpirationCheckIntervalMs = config.Int("transaction.remove.expired.transaction.cleanup.interval.ms"),
        };
        JoinWaitMs = config.Int("add.partitions.to.txn.retry.backoff.max.ms");
    }

    /// <summary>How long a partition remembers a silent producer.</summary>
    public int ProducerIdExpirationMs { get; }

    /// <summary>How often silent producers are looked for.</summary>
    public int ProducerIdCheckIntervalMs { get; }

    /// <summary>Whether a batch of a transaction is taken only if the coordinator knows that the transaction is under way.</summary>
    public bool VerifiesPartitions { get; }

    /// <summary>What the coordinators are told.</summary>
    public TransactionConfig Coordinator { get; }

    /// <summary>How long a produce waits for the markers of its producer's last transaction.</summary>
    public int JoinWaitMs { get; }
}
