using Barnabas.Base.Bytes;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Messages.Views;
using Barnabas.Protocol.Records;

namespace Barnabas.Client.Consuming.Fetching;

/// <summary>
/// The batches of one partition in one fetch response, referenced in place. Owned by the client's loop, or by the read loop while it reads
/// them.
/// </summary>
internal sealed class CompletedFetch
{
    private BufferLease _frame;
    private int _recordsPosition;

    /// <summary>Takes ownership of one reference to the frame.</summary>
    public CompletedFetch(PartitionRun run, BufferLease frame, int recordsPosition, int length, AbortedTransaction[] aborted)
    {
        Run = run;
        _frame = frame;
        _recordsPosition = recordsPosition;
        Length = length;
        Aborted = aborted;
    }

    public PartitionRun Run { get; }

    /// <summary>The size of the complete batches, before decompression.</summary>
    public int Length { get; }

    /// <summary>The aborted transactions, under <c>read_committed</c>.</summary>
    public AbortedTransaction[] Aborted { get; }

    /// <summary>The first offset to deliver, which can be in the middle of a batch.</summary>
    public required long Position { get; set; }

    /// <summary>The leader epoch of the record before <see cref="Position"/>, or -1 if it is unknown.</summary>
    public required int PositionEpoch { get; set; }

    /// <summary>The offset after the last batch.</summary>
    public required long EndOffset { get; init; }

    /// <summary>The leader epoch of the last batch.</summary>
    public required int EndEpoch { get; init; }

    /// <summary>Whether the data was copied out of its response, and the fetcher no longer counts it.</summary>
    public bool IsCopy { get; private set; }

    public ReadOnlySpan<byte> Records => _frame.Span.Slice(_recordsPosition, Length);

    /// <summary>Returns the size of the complete batches at the start of fetched data, and the header of the last.</summary>
    public static int GetCompleteBatchesLength(ReadOnlySpan<byte> records, out RecordBatchHeader last)
    {
        var length = 0;
        last = default;
        while (RecordBatchHeader.TryRead(records[length..], out var header) && header.SizeBytes <= records.Length - length)
        {
            last = header;
            length += (int)header.SizeBytes;
        }

        return length;
    }

    /// <summary>Copies the data, which would otherwise keep the whole response in memory.</summary>
    public void Copy()
    {
        var copy = BufferPool.RentUnpooled(Length);
        Records.CopyTo(copy.Span);
        _frame.Release();
        (_frame, _recordsPosition, IsCopy) = (copy, 0, true);
    }

    /// <summary>Releases the frame. Call it exactly once.</summary>
    public void Release() => _frame.Release();
}
