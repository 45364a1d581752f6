using Barnabas.Base;
using Barnabas.Cluster.Reading;
using Barnabas.Log.Tiering;

namespace Barnabas.Cluster.Tiering.Downloads;

/// <summary>What is downloaded or computed from a remote segment.</summary>
public enum RemoteItemKind
{
    ChunkIndex,
    Aborted,
    StableOffset,
    Chunk,
    FirstTimestamp,
    MaxTimestamp,
}

/// <summary>Identifies an item, whose value never changes. Immutable.</summary>
/// <param name="SegmentId">The segment.</param>
/// <param name="Kind">The kind of item.</param>
/// <param name="Number">The number of a chunk, or the timestamp of a search.</param>
/// <param name="Offsets">The offsets that a search covers.</param>
public readonly record struct RemoteItemKey(Uuid SegmentId, RemoteItemKind Kind, long Number = 0, (long Start, long End) Offsets = default);

/// <summary>An item that a reader needs. Immutable.</summary>
/// <param name="Key">The item.</param>
/// <param name="SizeBytes">The bytes that it will occupy, or 0 if it is small.</param>
/// <param name="Load">Returns its value. Blocks.</param>
public readonly record struct RemoteItem(RemoteItemKey Key, int SizeBytes, Func<object?> Load);

/// <summary>
/// The memory that all readers of remote segments share. A download continues even if its reader has given up. Thread-safe.
/// </summary>
public interface IRemoteCache
{
    /// <summary>
    /// Returns an item, or starts loading it and later wakes the replica's readers. The caller must release the memory of a <see
    /// cref="RemoteChunk"/>.
    /// </summary>
    ReadResult Get(TieredReplica replica, in RemoteItem item, out object? value, bool mayRequest = true);

    /// <summary>Starts loading an item if that displaces nothing that a reader needs.</summary>
    void ReadAhead(TieredReplica replica, in RemoteItem item);

    /// <summary>Notes that a reader has passed an item, whose memory is then the first to be reused.</summary>
    void OnConsumed(in RemoteItemKey key);
}
