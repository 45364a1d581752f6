namespace Barnabas.Cluster.Controller;

/// <summary>
/// The replication settings of an internal topic. Immutable. A key that is not set has Kafka's
/// default, limited to what the cluster can provide, so that groups and transactions also work with one or two brokers.
/// </summary>
/// <param name="Name">The topic name.</param>
/// <param name="ConfiguredReplicationFactor">The replication factor that the operator set, or null.</param>
/// <param name="HasDefaultMinIsr">True if the topic has a broker key for its minimum ISR size, and that key is not set.</param>
public sealed record InternalTopic(string Name, short? ConfiguredReplicationFactor, bool HasDefaultMinIsr = false)
{
    /// <summary>Kafka's default replication factor of internal topics.</summary>
    public const short DefaultReplicationFactor = 3;

    /// <summary>The replication factor in a cluster with this number of brokers.</summary>
    public short GetReplicationFactor(int brokerCount) =>
        ConfiguredReplicationFactor ?? (short)Math.Clamp(brokerCount, 1, DefaultReplicationFactor);

    /// <summary>
    /// Returns the default minimum ISR size of an internal topic: Kafka's default of 2, or 1 with fewer than three replicas, where one
    /// stopped broker would otherwise block its coordinators.
    /// </summary>
    public static int GetDefaultMinIsr(int replicationFactor) => replicationFactor >= DefaultReplicationFactor ? 2 : 1;
}
