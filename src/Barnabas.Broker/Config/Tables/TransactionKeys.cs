namespace Barnabas.Broker.Config.Tables;

/// <summary>The broker keys for transactions and producer state, in the row format of <see cref="ConfigTable"/>.</summary>
internal static class TransactionKeys
{
    public static ReadOnlySpan<byte> Rows =>
        """
        add.partitions.to.txn.retry.backoff.max.ms | int | 100 | read-only | [0,...]
            How long a produce request waits for the producer's previous transaction to complete.
        add.partitions.to.txn.retry.backoff.ms | int | 20 | read-only | [1,...]
            The backoff between attempts to add a partition while the previous transaction completes.
        producer.id.expiration.check.interval.ms | int | 600000 | read-only internal | [1,...]
            The interval between checks for expired producer IDs.
        producer.id.expiration.ms | int | 86400000 | cluster-wide | [1,...]
            How long a partition retains the state of an inactive producer.
        transaction.abort.timed.out.transaction.cleanup.interval.ms | int | 10000 | read-only | [1,...]
            The interval between checks for timed-out transactions, which are aborted.
        transaction.max.timeout.ms | int | 900000 | read-only | [1,...]
            The maximum transaction timeout that a producer may request.
        transaction.partition.verification.enable | boolean | true | cluster-wide
            Whether the leader verifies with the coordinator that a partition is in the transaction before it appends.
        transaction.remove.expired.transaction.cleanup.interval.ms | int | 3600000 | read-only | [1,...]
            The interval between checks for expired transactional IDs.
        transaction.state.log.load.buffer.size | int | 5242880 | read-only | [1,...]
            The read size used when a coordinator loads transaction state.
        transaction.state.log.min.isr | int | 2 | read-only | [1,...]
            The min.insync.replicas that __transaction_state is created with.
        transaction.state.log.num.partitions | int | 50 | read-only | [1,...]
            The number of partitions that __transaction_state is created with.
        transaction.state.log.replication.factor | short | 3 | read-only | [1,...]
            The replication factor that __transaction_state is created with.
        transaction.state.log.segment.bytes | int | 104857600 | read-only | [1,...]
            The segment size that __transaction_state is created with.
        transaction.two.phase.commit.enable | boolean | false | read-only
            Whether transactions may participate in an external two-phase commit.
        transactional.id.expiration.ms | int | 604800000 | read-only | [1,...]
            How long the coordinator retains an inactive transactional ID.
        """u8;
}
