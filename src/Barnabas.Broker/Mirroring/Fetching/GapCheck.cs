using Barnabas.Protocol.Records;

namespace Barnabas.Broker.Mirroring.Fetching;

/// <summary>The meaning of a response to a <see cref="GapCheck"/>.</summary>
internal enum GapCheckResult
{
    /// <summary>The check needs another fetch.</summary>
    Pending,

    /// <summary>The response starts with the batch and may be appended. The append rejects batches that overlap.</summary>
    Confirmed,

    /// <summary>The source has another batch at the offsets of this one.</summary>
    Contradicted,
}

/// <summary>
/// Checks a batch that has arrived alone after a gap. The checksum does not cover its base offset, so only an overlap with the later
/// batches shows that corruption has raised it. Owned by the source's loop.
/// </summary>
/// <param name="batch">The batch.</param>
/// <param name="responseBytes">The size limit of an ordinary response.</param>
/// <param name="networkBytes">The size of a response that the network delivers in time.</param>
internal sealed class GapCheck(RecordBatchHeader batch, int responseBytes, int networkBytes)
{
    /// <summary>A check discards up to three batches. With only one pair in a response, it would waste most of a rate limit.</summary>
    private const int PairsPerResponse = 3;

    /// <summary>The fetch offset: first the offset after the batch, and then its last offset.</summary>
    public long Offset { get; private set; } = batch.NextOffset;

    /// <summary>The size limit of the next response, which must contain no other partition. The first batch may exceed it.</summary>
    public int MaxBytes { get; private set; } = 1;

    /// <summary>Evaluates the response to a fetch of <see cref="Offset"/>.</summary>
    public GapCheckResult OnResponse(ReadOnlySpan<byte> records, bool isSingleBatch)
    {
        var hasBatch = RecordBatchHeader.TryRead(records, out var first);
        if (Offset == batch.NextOffset)
        {
            var pairBytes = batch.SizeBytes + (hasBatch ? first.SizeBytes : 0);
            var preferredBytes = Math.Clamp(PairsPerResponse * pairBytes, responseBytes, networkBytes);

            // This finds a partial overlap even if the source never sends both batches in one response.
            return hasBatch && first.BaseOffset < Offset ? GapCheckResult.Contradicted : FetchAgain(Math.Max(pairBytes, preferredBytes));
        }

        if (!hasBatch || (first.BaseOffset, first.Crc) != (batch.BaseOffset, batch.Crc))
        {
            return GapCheckResult.Contradicted;
        }

        // A batch whose offsets are covered completely may be reachable only by reading past this one, and its size is unknown. The last
        // batch of a segment stays alone, but an offset of the next segment would not have returned it.
        return isSingleBatch && MaxBytes < MirrorFetchers.MaxResponseBytes
            ? FetchAgain(MirrorFetchers.MaxResponseBytes)
            : GapCheckResult.Confirmed;
    }

    private GapCheckResult FetchAgain(long maxBytes)
    {
        Offset = batch.LastOffset;
        MaxBytes = (int)Math.Min(maxBytes, MirrorFetchers.MaxResponseBytes);
        return GapCheckResult.Pending;
    }
}
