using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Client.Consuming.Fetching;

/// <summary>
/// Iterates over fetched records in place, decompressing one batch at a time. It allocates nothing per record. Owned by the read loop.
/// </summary>
internal sealed class RecordCursor(ConsumerSettings settings) : IDisposable
{
    private readonly AbortedProducers _aborted = new();
    private readonly ByteWriter _decompressed = new(0);
    private CompletedFetch? _fetched;
    private RecordBatchHeader _batch;
    private int _nextBatchPosition,
        _recordsStart,
        _recordsEnd,
        _nextRecordPosition,
        _recordsLeft;
    private (long ReadTo, int ReadEpoch) _beforeRecord;

    /// <summary>A counter that changes with each batch, so that references into an earlier batch can be detected.</summary>
    public int BatchNumber { get; private set; }

    /// <summary>Whether the cursor holds fetched data.</summary>
    public bool HasData => _fetched is not null;

    /// <summary>The run of the current record.</summary>
    public PartitionRun Run => _fetched!.Run;

    /// <summary>The offset of the current record.</summary>
    public long Offset { get; private set; }

    /// <summary>The offset after the last record that was read or skipped.</summary>
    public long ReadTo { get; private set; }

    /// <summary>The leader epoch of the record before <see cref="ReadTo"/>, or -1 if it is unknown.</summary>
    public int ReadEpoch { get; private set; } = -1;

    /// <summary>The position of the current record in its batch, for <see cref="Reread"/>.</summary>
    public int RecordPosition { get; private set; }

    public RecordBatchHeader Batch => _batch;

    /// <summary>The current record in the encoding of a batch.</summary>
    public ReadOnlySpan<byte> RecordBytes => Records[RecordPosition.._nextRecordPosition];

    /// <summary>Returns the timestamp of a record of the current batch in Unix milliseconds, or -1.</summary>
    public long GetTimestamp(in Record record) =>
        _batch.TimestampType == TimestampType.LogAppendTime ? _batch.MaxTimestamp : _batch.BaseTimestamp + record.TimestampDelta;

    /// <summary>Starts reading new fetched data. The previous data must have been ended.</summary>
    public void Begin(CompletedFetch fetched)
    {
        Check.That(_fetched is null);
        _fetched = fetched;
        _nextBatchPosition = 0;
        _recordsLeft = 0;
        ReadTo = fetched.Position;
        ReadEpoch = fetched.PositionEpoch;
        _aborted.Begin(fetched.Aborted);
    }

    /// <summary>Reads the next record. Returns false at the end of the data, or if the run is no longer active.</summary>
    /// <exception cref="RecordException">The record is corrupt. Calling again throws again.</exception>
    public bool TryNext(out Record record)
    {
        record = default;
        while (_fetched is { } fetched && fetched.Run.State == RunState.Active)
        {
            if (_recordsLeft == 0 && !TryStartNextBatch(fetched))
            {
                ReadTo = Math.Max(ReadTo, fetched.EndOffset);
                ReadEpoch = fetched.EndEpoch;
                return false;
            }

            while (_recordsLeft > 0)
            {
                var offset = Read(out record);
                if (offset >= ReadTo)
                {
                    _beforeRecord = (ReadTo, ReadEpoch);
                    Offset = offset;
                    ReadTo = offset + 1;
                    ReadEpoch = _batch.PartitionLeaderEpoch;
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>Moves back before the record that <see cref="TryNext"/> just returned, which was not delivered.</summary>
    public void Unread()
    {
        (ReadTo, ReadEpoch) = _beforeRecord;
        _nextRecordPosition = RecordPosition;
        _recordsLeft++;
    }

    /// <summary>Skips the rest of the batch for which <see cref="TryNext"/> just threw.</summary>
    public void SkipCorruptBatch()
    {
        _nextBatchPosition = _nextBatchPosition + (_recordsLeft == 0 ? (int)_batch.SizeBytes : 0);
        _recordsLeft = 0;
    }

    /// <summary>Marks all records that were read as processed.</summary>
    public void MarkProcessed()
    {
        if (_fetched is { } fetched && ReadTo > fetched.Position)
        {
            Advance(fetched);
            fetched.Run.MarkProcessed(ReadTo, ReadEpoch);
        }
    }

    /// <summary>
    /// Detaches and returns the fetched data. Records that were read but not marked as processed are delivered again, unless
    /// <paramref name="advanceAll"/> is true because the caller tracks those records.
    /// </summary>
    public CompletedFetch? End(bool advanceAll = false)
    {
        var fetched = _fetched;
        if (advanceAll && fetched is not null)
        {
            Advance(fetched);
        }

        _fetched = null;
        _recordsLeft = 0;
        BatchNumber++;
        return fetched;
    }

    /// <summary>Decodes a record of the current batch again.</summary>
    public Record Reread(int batchNumber, int recordPosition)
    {
        if (batchNumber != BatchNumber)
        {
            throw new InvalidOperationException(
                "A record's headers and bytes are valid only until the next record is requested. Copy them to keep them longer."
            );
        }

        new RecordReader(Records[recordPosition..], 2).TryRead(out var record);
        return record;
    }

    /// <inheritdoc/>
    public void Dispose() => _decompressed.Dispose();

    private ReadOnlySpan<byte> Records => _recordsStart < 0 ? _decompressed.Written : _fetched!.Records[_recordsStart.._recordsEnd];

    private long Read(out Record record)
    {
        var reader = new RecordReader(Records[_nextRecordPosition..], _recordsLeft);
        try
        {
            reader.TryRead(out record);
        }
        catch (MalformedException malformed)
        {
            throw CreateRecordException(malformed.Message, malformed);
        }

        RecordPosition = _nextRecordPosition;
        _nextRecordPosition += reader.Position;
        _recordsLeft--;
        return _batch.BaseOffset + record.OffsetDelta;
    }

    /// <summary>Advances to the next batch with records to deliver. Returns false at the end.</summary>
    private bool TryStartNextBatch(CompletedFetch fetched)
    {
        while (_nextBatchPosition < fetched.Length)
        {
            var batch = fetched.Records[_nextBatchPosition..];
            Check.That(RecordBatchHeader.TryRead(batch, out _batch));
            batch = batch[..(int)_batch.SizeBytes];
            BatchNumber++;
            var isWanted = _batch.LastOffset >= ReadTo;
            if (isWanted && settings.CheckCrcs && BatchStamp.ComputeCrc(batch) != _batch.Crc)
            {
                throw CreateRecordException("its batch has an invalid checksum", null);
            }

            if (!IsAborted(batch) && isWanted && !_batch.IsControl)
            {
                StartBatch(batch);
                _nextBatchPosition += batch.Length;
                return true;
            }

            _nextBatchPosition += batch.Length;
        }

        return false;
    }

    private bool IsAborted(ReadOnlySpan<byte> batch)
    {
        try
        {
            return _aborted.IsAborted(_batch, batch);
        }
        catch (MalformedException malformed)
        {
            throw CreateRecordException($"its transaction marker is corrupt: {malformed.Message}", malformed);
        }
    }

    private void StartBatch(ReadOnlySpan<byte> batch)
    {
        _recordsStart = _nextBatchPosition + RecordBatchHeader.HeaderBytes;
        _recordsEnd = _nextBatchPosition + batch.Length;
        if (_batch.Compression != CompressionType.None)
        {
            _decompressed.Reset();
            _recordsStart = -1;
            try
            {
                var error = RecordCompression.Decompress(
                    _batch.Compression,
                    batch[RecordBatchHeader.HeaderBytes..],
                    _decompressed,
                    settings.MaxDecompressedBytes
                );
                if (error != ErrorCode.None)
                {
                    throw CreateRecordException(
                        error == ErrorCode.MessageTooLarge
                            ? $"its batch exceeds {settings.MaxDecompressedBytes} bytes when decompressed"
                            : "its compression codec is unknown",
                        null
                    );
                }
            }
            catch (MalformedException malformed)
            {
                throw CreateRecordException($"its batch is not valid {_batch.Compression}: {malformed.Message}", malformed);
            }
        }

        _nextRecordPosition = 0;
        _recordsLeft = _batch.RecordCount;
    }

    private RecordException CreateRecordException(string reason, Exception? cause)
    {
        var offset = Math.Max(ReadTo, _batch.BaseOffset);
        Run.UnreadableTo = _batch.NextOffset;
        return new RecordException(Run.TopicPartition, offset, _batch.NextOffset, $"The record cannot be read: {reason}.", cause);
    }

    private void Advance(CompletedFetch fetched)
    {
        fetched.Position = ReadTo;
        fetched.PositionEpoch = ReadEpoch;
    }
}
