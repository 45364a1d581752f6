using Barnabas.Protocol.Records;

namespace Barnabas.Client.Reading;

/// <summary>Splits the records of a fetch response into batches. Used by one caller.</summary>
internal ref struct BatchCursor(ReadOnlySpan<byte> batches)
{
    private ReadOnlySpan<byte> _rest = batches;

    /// <summary>Reads the next batch. Returns false at the end, and at a batch that is truncated or has an old message format.</summary>
    public bool TryRead(out RecordBatchHeader header, out ReadOnlySpan<byte> batch)
    {
        if (!RecordBatchHeader.TryRead(_rest, out header) || header.SizeBytes > _rest.Length)
        {
            batch = default;
            return false;
        }

        batch = _rest[..(int)header.SizeBytes];
        _rest = _rest[batch.Length..];
        return true;
    }
}
