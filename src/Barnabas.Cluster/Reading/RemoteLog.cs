using Barnabas.Cluster.Partitions.Extensions;
using Barnabas.Log;
using Barnabas.Log.Lookups;
using Barnabas.Log.Tiering;

namespace Barnabas.Cluster.Reading;

/// <summary>The extension of a replica whose log may have records in tiered storage.</summary>
public abstract class RemoteLog : ReplicaExtension
{
    public abstract IRemoteReader Reader { get; }

    /// <summary>Whether the store shows that the uploaded records after this log are discarded. Use only on the shard.</summary>
    public abstract bool IsTruncationStored { get; }

    /// <summary>Whether remote copies that may be used again could bring back what a compaction removes. Thread-safe.</summary>
    public abstract bool PreventsCompaction { get; }

    /// <summary>Returns the state with which the log can end at a remote offset, or null while it is loading. Call on the shard.</summary>
    public abstract RemotePrefix? FindPrefix(long endOffset);
}

/// <summary>
/// Reads the part of a view that is below its local log start offset. No call blocks or fails: it starts the downloads that it needs,
/// returns "pending", and wakes the replica's fetches when they end. Thread-safe.
/// </summary>
public interface IRemoteReader
{
    /// <summary>Finds batches. Returns null if no remote record follows the offset, so that the read continues in the local log.</summary>
    ReadResult? Read(LogView view, in ReadRange range, out LogSlice slice);

    /// <summary>Finds the uploaded copy of local batches. Returns null if there is none.</summary>
    ReadResult? ReadCopy(LogView view, in ReadRange range, out LogSlice slice);

    /// <summary>Finds the first record with this timestamp or a later one.</summary>
    ReadResult FindByTimestamp(LogView view, long timestampMs, out TimestampedOffset? found);

    /// <summary>Replaces the local record with the largest timestamp if a remote one has the same or a larger timestamp.</summary>
    ReadResult FindMaxTimestamp(LogView view, ref TimestampedOffset? found);

    /// <summary>Estimates the timestamp at an offset from the metadata alone, or returns null.</summary>
    long? EstimateTimestamp(LogView view, long offset);

    /// <summary>Returns the offset after the last uploaded record, 0 if there is none, or null until the metadata has been read.</summary>
    long? FindUploadedEnd(LogView view);

    /// <summary>
    /// Returns whether a follower at this offset can restart after a remote segment. Otherwise, an unclean election has left only a part of
    /// the segment, and the follower must fetch its records.
    /// </summary>
    bool CanRestartAfter(LogView view, long offset);

    /// <summary><c>remote.fetch.max.wait.ms</c>: how long a fetch that would not wait for new records waits for a download.</summary>
    int MaxWaitMs { get; }
}
