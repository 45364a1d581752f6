using Barnabas.Protocol.Records;

namespace Barnabas.Log.Batches;

/// <summary>
/// Verifies the checksums and the order of consecutive batches whose bytes arrive in pieces of any size. Owned by its creator.
/// </summary>
/// <param name="firstOffset">The lowest valid offset.</param>
/// <param name="endOffset">The offset after the highest valid one.</param>
public sealed class BatchVerifier(long firstOffset, long endOffset)
{
    private readonly byte[] _header = new byte[StoredBatch.HeaderBytes];
    private StoredBatch _batch;
    private int _headerLength;
    private long _remainingBytes;
    private BatchChecksum _checksum;

    /// <summary>The size of the complete batches before the first invalid one.</summary>
    public int ValidBytes { get; private set; }

    /// <summary>The offset after those batches.</summary>
    public long NextOffset { get; private set; } = firstOffset;

    /// <summary>Whether no batch was invalid so far. The last one may be incomplete.</summary>
    public bool IsValid { get; private set; } = true;

    /// <summary>Whether the bytes so far end with a complete batch.</summary>
    public bool IsAtBoundary => _headerLength == 0;

    // The shortest message is smaller than the header of a batch.
    private int HeaderBytes =>
        _headerLength >= StoredBatch.MinLegacyBytes && _header[RecordBatchHeader.MagicAt] == RecordBatchHeader.MagicV2
            ? StoredBatch.HeaderBytes
            : StoredBatch.MinLegacyBytes;

    /// <summary>Returns whether no batch in these bytes is invalid. The last one may be incomplete.</summary>
    public static bool AreValid(ReadOnlySpan<byte> batches)
    {
        var verifier = new BatchVerifier(0, long.MaxValue);
        verifier.Append(batches);
        return verifier.IsValid;
    }

    /// <summary>Verifies the next bytes.</summary>
    public void Append(ReadOnlySpan<byte> bytes)
    {
        while (IsValid && !bytes.IsEmpty)
        {
            bytes = bytes[(_headerLength < HeaderBytes ? AppendHeader(bytes) : AppendBody(bytes))..];
            if (IsValid && _headerLength == HeaderBytes && _remainingBytes == 0)
            {
                EndBatch();
            }
        }
    }

    private int AppendHeader(ReadOnlySpan<byte> bytes)
    {
        var length = Math.Min(bytes.Length, HeaderBytes - _headerLength);
        bytes[..length].CopyTo(_header.AsSpan(_headerLength));
        _headerLength += length;
        if (_headerLength == HeaderBytes)
        {
            // The checksum does not cover the base offset.
            var header = _header.AsSpan(0, _headerLength);
            IsValid =
                StoredBatch.TryRead(header, out _batch)
                && _batch.BaseOffset >= NextOffset
                && _batch.BaseOffset < endOffset
                && _batch.LastOffset < endOffset;
            _remainingBytes = _batch.SizeBytes - _headerLength;
            _checksum = new BatchChecksum(header);
        }

        return length;
    }

    private int AppendBody(ReadOnlySpan<byte> bytes)
    {
        var length = (int)Math.Min(bytes.Length, _remainingBytes);
        _checksum.Append(bytes[..length]);
        _remainingBytes -= length;
        return length;
    }

    private void EndBatch()
    {
        IsValid = _checksum.IsValid;
        if (IsValid)
        {
            (ValidBytes, NextOffset, _headerLength) = (ValidBytes + (int)_batch.SizeBytes, _batch.LastOffset + 1, 0);
        }
    }
}
