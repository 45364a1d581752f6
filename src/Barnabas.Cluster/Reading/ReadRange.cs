using Barnabas.Log;

namespace Barnabas.Cluster.Reading;

/// <summary>The batches that a read requests. Immutable.</summary>
/// <param name="Offset">An offset in the first batch.</param>
/// <param name="MaxBytes">The maximum total size of the batches.</param>
/// <param name="Limit">The offset up to which the caller may read.</param>
/// <param name="MinOneBatch">Whether the first batch is returned even if it exceeds the maximum size.</param>
public readonly record struct ReadRange(long Offset, int MaxBytes, ReadLimit Limit, bool MinOneBatch = true);
