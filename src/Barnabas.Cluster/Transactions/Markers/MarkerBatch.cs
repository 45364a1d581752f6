using Barnabas.Base.Bytes;
using Barnabas.Log.Producers;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Transactions.Markers;

/// <summary>Builds the control batch that ends a transaction on a partition. Stateless.</summary>
public static class MarkerBatch
{
    /// <summary>Returns the batch, which the caller must dispose. The append sets its offset and leader epoch.</summary>
    public static ByteWriter Create(long producerId, short producerEpoch, bool isCommit, int coordinatorEpoch, long nowMs)
    {
        var bytes = new ByteWriter(128);
        using var batch = new RecordBatchBuilder(bytes);
        batch.Begin(
            new BatchOptions
            {
                ProducerId = producerId,
                ProducerEpoch = producerEpoch,
                IsTransactional = true,
                IsControl = true,
            }
        );
        ControlRecords.AppendMarker(batch, nowMs, isCommit, coordinatorEpoch);
        batch.End();
        return bytes;
    }

    /// <summary>Like <see cref="Create"/>, for a producer's open transaction that no coordinator will end.</summary>
    public static ByteWriter CreateAbort(ProducerDescription producer, long nowMs) =>
        Create(producer.ProducerId, (short)producer.Epoch, isCommit: false, Math.Max(0, producer.CoordinatorEpoch), nowMs);
}
