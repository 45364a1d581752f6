using Barnabas.Cluster.Controller;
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
        TopicPartitions = config.Int("transaction.state.log.num.partitions");
        TopicMinIsr = (int?)config.LongIfSet("transaction.state.log.min.isr");
        Topic = new InternalTopic(
            "__transaction_state", (short?)config.LongIfSet("transaction.state.log.replication.factor"), HasDefaultMinIsr: TopicMinIsr is null);
        TopicSegmentBytes = config.Int("transaction.state.log.segment.bytes");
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

    /// <summary>Partitions of the transactions topic when it is created.</summary>
    public int TopicPartitions { get; }

    /// <summary>The replication of the transactions topic.</summary>
    public InternalTopic Topic { get; }

    /// <summary>The minimum ISR size of the transactions topic; null if the key is not set.</summary>
    public int? TopicMinIsr { get; }

    /// <summary>Segment size of the transactions topic.</summary>
    public int TopicSegmentBytes { get; }
}
