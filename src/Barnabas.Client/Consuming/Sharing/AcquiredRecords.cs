using System.Buffers;
using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Fetching;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Messages;

namespace Barnabas.Client.Consuming.Sharing;

/// <summary>A partition of one incarnation of a topic. Immutable.</summary>
internal readonly record struct SharePartition(Uuid TopicId, TopicPartition TopicPartition);

/// <summary>Consecutive offsets with the same acknowledgement type of the protocol. Immutable.</summary>
internal readonly record struct AcknowledgedRange(long First, long Last, sbyte Type)
{
    /// <summary>The type for offsets that have no record, such as transaction markers and compacted offsets.</summary>
    public const sbyte Gap = 0;
}

/// <summary>One acquired record, with the position of its encoded form. Immutable.</summary>
internal readonly record struct AcquiredRecord(long Offset, long TimestampMs, int LeaderEpoch, int DeliveryCount, int Position, int Length);

/// <summary>
/// The records of one partition that one ShareFetch response acquired. A response contains whole batches, so the acquired records are
/// copied out of them. Immutable.
/// </summary>
internal sealed class AcquiredRecords
{
    private readonly ArrayBufferWriter<byte> _bytes = new();
    private readonly List<AcquiredRecord> _records = [];
    private readonly List<AcknowledgedRange> _missing = [];

    /// <summary>Decompresses and indexes the acquired records. Corrupt batches are skipped.</summary>
    public AcquiredRecords(SharePartition partition, ShareFetchResponse.PartitionData data, ConsumerSettings settings)
    {
        Partition = partition;
        var ranges = data.AcquiredRecords.OrderBy(range => range.FirstOffset).ToArray();
        var length = CompletedFetch.GetCompleteBatchesLength(data.Records, out var last);
        var frame = FrameBlocks.Rent(length);
        data.Records.AsSpan(0, length).CopyTo(frame.Span);
        var first = ranges[0].FirstOffset;
        var fetched = new CompletedFetch(new PartitionRun(partition.TopicPartition, first, -1), frame, 0, length, [])
        {
            Position = first,
            PositionEpoch = -1,
            EndOffset = length > 0 ? last.NextOffset : first,
            EndEpoch = -1,
        };
        using var cursor = new RecordCursor(settings);
        try
        {
            cursor.Begin(fetched);
            Read(cursor, ranges, fetched.EndOffset);
        }
        finally
        {
            fetched.Release();
        }
    }

    public SharePartition Partition { get; }

    /// <summary>The records, in offset order.</summary>
    public IReadOnlyList<AcquiredRecord> Records => _records;

    /// <summary>The acknowledgements of the acquired offsets for which no record was read.</summary>
    public IReadOnlyList<AcknowledgedRange> Missing => _missing;

    /// <summary>The error of the first corrupt batch, or null.</summary>
    public RecordException? Corruption { get; private set; }

    /// <summary>Returns a record in the encoding of a batch.</summary>
    public ReadOnlyMemory<byte> GetBytes(in AcquiredRecord record) => _bytes.WrittenMemory.Slice(record.Position, record.Length);

    /// <summary>Returns the index of the record with an offset, which must exist.</summary>
    public int IndexOf(long offset)
    {
        var low = 0;
        var high = _records.Count - 1;
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = _records[middle].Offset < offset ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    private void Read(RecordCursor cursor, ShareFetchResponse.AcquiredRecords[] ranges, long endOffset)
    {
        var hasRecord = TryNext(cursor, out var timestampMs);
        var next = long.MinValue;
        foreach (var range in ranges)
        {
            next = Math.Max(next, range.FirstOffset);
            for (; hasRecord && cursor.Offset <= range.LastOffset; hasRecord = TryNext(cursor, out timestampMs))
            {
                if (cursor.Offset >= next)
                {
                    AddMissing(next, cursor.Offset - 1, isProven: true);
                    _records.Add(
                        new AcquiredRecord(
                            cursor.Offset,
                            timestampMs,
                            cursor.Batch.PartitionLeaderEpoch,
                            range.DeliveryCount,
                            _bytes.WrittenCount,
                            cursor.RecordBytes.Length
                        )
                    );
                    _bytes.Write(cursor.RecordBytes);
                    next = cursor.Offset + 1;
                }
            }

            AddMissing(next, Math.Min(range.LastOffset, endOffset - 1), isProven: true);
            AddMissing(Math.Max(next, endOffset), range.LastOffset, isProven: false);
            next = Math.Max(next, range.LastOffset + 1);
        }
    }

    private bool TryNext(RecordCursor cursor, out long timestampMs)
    {
        while (true)
        {
            try
            {
                var hasRecord = cursor.TryNext(out var record);
                timestampMs = hasRecord ? cursor.GetTimestamp(record) : -1;
                return hasRecord;
            }
            catch (RecordException error)
            {
                Corruption ??= error;
                cursor.SkipCorruptBatch();
            }
        }
    }

    /// <summary>
    /// The broker archives a gap for good. An offset is therefore released instead, unless intact batches prove that it has no record.
    /// </summary>
    private void AddMissing(long first, long last, bool isProven)
    {
        if (first <= last)
        {
            _missing.Add(new(first, last, isProven && Corruption is null ? AcknowledgedRange.Gap : (sbyte)AcknowledgeType.Release));
        }
    }
}
