namespace Barnabas.Client.Consuming;

/// <summary>Receives changes to a consumer's assignment (Kafka's <c>ConsumerRebalanceListener</c>).</summary>
/// <remarks>Methods run on the thread pool, one at a time. Disposal waits for an earlier call for only a quarter of its timeout. Reading,
/// or the rebalance, continues when the returned task completes. An exception is reported as a warning.</remarks>
public interface IRebalanceListener
{
    /// <summary>Called after partitions are assigned and before they are read. Seek here to choose the start offsets.</summary>
    /// <remarks>After an exception, it is called again for the partitions without a position. If it still fails after
    /// <see cref="ConsumerOptions.CallTimeout"/>, the read loop throws.</remarks>
    ValueTask AssignedAsync(IReadOnlyCollection<TopicPartition> partitions) => default;

    /// <summary>
    /// Called before partitions move to other members. With automatic commits, their processed records have already been committed.
    /// </summary>
    ValueTask RevokedAsync(IReadOnlyCollection<TopicPartition> partitions) => default;

    /// <summary>
    /// Called when partitions were lost without a chance to commit, so that some records will be delivered again. The default
    /// implementation calls <see cref="RevokedAsync"/>.
    /// </summary>
    ValueTask LostAsync(IReadOnlyCollection<TopicPartition> partitions) => RevokedAsync(partitions);
}
