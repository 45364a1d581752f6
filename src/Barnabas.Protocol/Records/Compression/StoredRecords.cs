using System.Numerics;
using Barnabas.Base;
using Barnabas.Base.Bytes;

namespace Barnabas.Protocol.Records.Compression;

/// <summary>
/// Decompresses stored batches within the heap limit. A broker with more memory may have accepted them, so the limits of produce requests
/// do not protect their readers. Thread-safe.
/// </summary>
public static class StoredRecords
{
    private const int HighestMaxBytes = 1 << 30;

    /// <summary>The maximum decompressed size of a batch in this process.</summary>
    public static int MaxBytes { get; private set; } = HighestMaxBytes;

    /// <summary>Returns the limit for a new batch. Compaction can enlarge a batch, because it rebases the timestamps.</summary>
    public static int GetAcceptedBytes(bool isCompacted) => MaxBytes / (isCompacted ? 2 : 1);

    /// <summary>Derives <see cref="MaxBytes"/> from the heap limit. The simulator never calls it, so its host does not affect it.</summary>
    public static void FitToHeap(long heapBytes)
    {
        // Buffers grow in powers of two, and compaction has three of them.
        var bufferBytes = 1L << BitOperations.Log2((ulong)heapBytes / 8);
        MaxBytes = (int)Math.Min(HighestMaxBytes, Math.Max(bufferBytes, heapBytes / 12));
    }

    /// <summary>Decompresses a batch body with the results of <see cref="RecordCompression.Decompress"/>.</summary>
    /// <exception cref="DecompressionLimitException">The batch exceeds <see cref="MaxBytes"/>, which is the lower limit.</exception>
    public static ErrorCode Decompress(in RecordBatchHeader header, ReadOnlySpan<byte> body, ByteWriter output, int maxBytes = int.MaxValue)
    {
        var error = RecordCompression.Decompress(header.Compression, body, output, Math.Min(maxBytes, MaxBytes));
        return error == ErrorCode.MessageTooLarge && MaxBytes < maxBytes
            ? throw new DecompressionLimitException(
                $"the batch at offset {header.BaseOffset} exceeds {MaxBytes >> 20} MiB when decompressed"
                    + (MaxBytes < HighestMaxBytes ? "; raise the broker's memory limit" : "")
            )
            : error;
    }
}

/// <summary>Thrown when a stored batch is too large for this process. It is not corrupt, so its reader must not skip it.</summary>
public sealed class DecompressionLimitException(string message) : Exception(message);
