using Barnabas.Log;

namespace Barnabas.Cluster.Reading;

/// <summary>What a read may download from tiered storage.</summary>
public enum RemoteLoad : byte
{
    /// <summary>The records, and those that a sequential reader will need next.</summary>
    Ahead,

    /// <summary>Only the chunk with the records.</summary>
    Chunk,

    /// <summary>Nothing new. The result may be <see cref="ReadResult.NotRequested"/>.</summary>
    None,
}

/// <summary>The batches that a read requests. Immutable.</summary>
/// <param name="Offset">An offset in the first batch.</param>
/// <param name="MaxBytes">The maximum total size of the batches.</param>
/// <param name="Limit">The offset up to which the caller may read.</param>
/// <param name="MinOneBatch">Whether the first batch is returned even if it exceeds the maximum size.</param>
/// <param name="Load">What the read may download.</param>
public readonly record struct ReadRange(
    long Offset,
    int MaxBytes,
    ReadLimit Limit,
    bool MinOneBatch = true,
    RemoteLoad Load = RemoteLoad.Ahead
);
