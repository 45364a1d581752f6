using Barnabas.Base;
using Barnabas.Log;

namespace Barnabas.Cluster.Transactions.Markers;

/// <summary>A request to write the markers of one transaction. Immutable.</summary>
/// <param name="ProducerId">The producer ID.</param>
/// <param name="Epoch">The producer epoch. From transaction version 2, it is higher than the epoch of the transaction's records.</param>
/// <param name="IsCommit">True to commit, false to abort.</param>
/// <param name="TransactionVersion">2 if a partition may require the higher epoch; otherwise 0.</param>
/// <param name="CoordinatorEpoch">The coordinator epoch.</param>
/// <param name="Partitions">The partitions that need a marker.</param>
public sealed record MarkerRequest(
    long ProducerId,
    short Epoch,
    bool IsCommit,
    short TransactionVersion,
    int CoordinatorEpoch,
    IReadOnlyList<TopicPartition> Partitions
);

/// <summary>The result of writing markers. Immutable.</summary>
/// <param name="Failed">The partitions that still lack a marker, with their errors. A deleted partition needs no marker.</param>
public sealed record MarkerResult(IReadOnlyList<(TopicPartition Partition, ErrorCode Error)> Failed);
