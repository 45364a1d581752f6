using Barnabas.Base;
using Barnabas.Log;

namespace Barnabas.Cluster.Partitions;

/// <summary>
/// Makes the rejection of a broker's idempotent batch proof that the batch is not stored, because that broker then keeps the records for a
/// later delivery. A retry of a stored batch succeeds although the topic's limits have changed, and a delayed attempt of a rejected batch
/// fails although the limits were restored. A producer ID is not used again after a rejection. Owned by the partition's shard.
/// </summary>
internal sealed class FinalRejections
{
    private const int MaxRemembered = 64;

    private readonly Queue<long> _rejectedProducerIds = new();

    /// <summary>Returns false after rejecting the part.</summary>
    public bool Admit(PartitionAppend part, PartitionLog log)
    {
        if (log.IsDuplicate(part.Header))
        {
            return true;
        }

        if (_rejectedProducerIds.Contains(part.Header.ProducerId))
        {
            part.Reject(ErrorCode.InvalidRecord, "An earlier attempt of this batch was rejected.");
            return false;
        }

        var error = part.DeferredError != ErrorCode.None ? part.DeferredError : log.ValidateSize(part.Batch.Length, part.Origin);
        if (!error.IsFinalRejection())
        {
            return true;
        }

        if (_rejectedProducerIds.Count == MaxRemembered)
        {
            _rejectedProducerIds.Dequeue();
        }

        _rejectedProducerIds.Enqueue(part.Header.ProducerId);
        part.Reject(error);
        return false;
    }
}

/// <summary>Classifies the errors of an append. Stateless.</summary>
public static class AppendErrors
{
    /// <summary>Returns whether an error means that the topic's settings do not allow the batch's records.</summary>
    public static bool IsFinalRejection(this ErrorCode error) =>
        error is ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge or ErrorCode.InvalidRecord;
}
