using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Transactions.Requests;
using Barnabas.Log;

namespace Barnabas.Cluster.Transactions;

/// <summary>
/// The state of one transactional ID: its last record, and soft state that a new coordinator rebuilds. Owned by the coordinator's loop.
/// </summary>
internal sealed class Transaction(string id, TransactionValue value)
{
    private const int EmptyBytes = 320,
        PartitionBytes = 16;

    public string Id { get; } = id;

    /// <summary>The last record's value. Changed only by replay.</summary>
    public TransactionValue Value { get; set; } = value;

    /// <summary>The time at which the ongoing transaction times out, in monotonic microseconds. Soft state.</summary>
    public long DeadlineUs { get; set; }

    /// <summary>Requests that wait for the markers to be written before they add a partition. Soft state.</summary>
    public List<AddPartitionsOperation> Waiting { get; } = [];

    /// <summary>Estimates the memory of a transactional ID without a transaction.</summary>
    public static long Measure(string id) => EmptyBytes + StateSize.Measure(id);

    /// <summary>Estimates the memory of a transaction's partitions.</summary>
    public static long Measure(IReadOnlyCollection<TopicPartition> partitions) =>
        partitions.Count == 0 ? 0 : partitions.Sum(partition => PartitionBytes + StateSize.Measure(partition.Topic));
}
