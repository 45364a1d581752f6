namespace Barnabas.Cluster.Controller;

/// <summary>
/// The replication that the configuration specifies for <c>__consumer_offsets</c> or <c>__transaction_state</c>. Immutable. A key that is
/// not set has Kafka's default, limited to what the cluster can provide, so that groups and transactions also work with one or two brokers.
/// </summary>
/// <param name="Name">The topic.</param>
/// <param name="ConfiguredReplicationFactor">The replication factor that the operator set, or null.</param>
/// <param name="HasDefaultMinIsr">True for the transaction log where <c>transaction.state.log.min.isr</c> is not set.</param>
public sealed record InternalTopic(string Name, short? ConfiguredReplicationFactor, bool HasDefaultMinIsr = false)
{
    /// <summary>Kafka's default replication factor of both topics.</summary>
    public const short DefaultReplicationFactor = 3;

    /// <summary>The replication factor in a cluster with this number of brokers.</summary>
    public short GetReplicationFactor(int brokerCount) =>
        ConfiguredReplicationFactor ?? (short)Math.Clamp(brokerCount, 1, DefaultReplicationFactor);

    /// <summary>
    /// The default minimum ISR size of the transaction log: Kafka's 2, unless one stopped broker would then block transactions.
    /// </summary>
    public static int GetDefaultMinIsr(int replicationFactor) => replicationFactor >= DefaultReplicationFactor ? 2 : 1;
}
