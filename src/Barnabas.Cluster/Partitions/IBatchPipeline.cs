namespace Barnabas.Cluster.Partitions;

/// <summary>The batches that a client sends without waiting for the results of earlier ones. Thread-safe.</summary>
public interface IBatchPipeline
{
    /// <summary>Called as soon as a part has an error, and so before any later batch of its partition is appended.</summary>
    void OnFailed(PartitionAppend part);

    /// <summary>Returns false if an earlier batch of the part's producer and partition has failed, and awaits its retry.</summary>
    bool TryAdmit(PartitionAppend part);

    /// <summary>Returns false if the broker has no memory for the part's producer, which its partition does not know yet.</summary>
    bool TryAddProducer(PartitionAppend part);
}
