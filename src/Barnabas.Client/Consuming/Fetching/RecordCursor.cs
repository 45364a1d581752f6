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
    private readonly ByteWriter _unpacked = new(0);
    private FetchedPart? _part;
    private RecordBatchHeader _batch;
    private int _nextBatchAt, _recordsAt, _recordsEnd, _nextRecordAt, _recordsLeft;
    private (long ReadTo, int ReadEpoch) _beforeRecord;

    /// <summary>A counter that changes with each batch, which invalidates references into the previous batch.</summary>
    public int BatchNumber { get; private set; }

    /// <summary>Whether the cursor holds fetched data.</summary>
    public bool HasPart => _part is not null;

    /// <summary>The run of the current record.</summary>
    public PartitionRun Run => _part!.Run;

    /// <summary>The offset of the current record.</summary>
    public long Offset { get; private set; }

    /// <summary>The offset before which everything has been read.</summary>
    public long ReadTo { get; private set; }

    /// <summary>The leader epoch of the record before <see cref="ReadTo"/>, or -1 if it is unknown.</summary>
    public int ReadEpoch { get; private set; } = -1;

    /// <summary>The position of the current record in its batch, for <see cref="Reread"/>.</summary>
    public int RecordAt { get; private set; }

    public RecordBatchHeader Batch => _batch;

    /// <summary>Returns the timestamp of a record of the current batch in Unix milliseconds, or -1.</summary>
    public long TimestampOf(in Record record) =>
        _batch.TimestampType == TimestampType.LogAppendTime ? _batch.MaxTimestamp : _batch.BaseTimestamp + record.TimestampDelta;

    /// <summary>Starts reading new fetched data. The previous data must have been ended.</summary>
    public void Begin(FetchedPart part)
    {
        Check.That(_part is null);
        _part = part;
        (_nextBatchAt, _recordsLeft, ReadTo, ReadEpoch) = (0, 0, part.Position, part.PositionEpoch);
        _aborted.Begin(part.Aborted);
    }

    /// <summary>Reads the next record. Returns false at the end of the data, or if the run is no longer active.</summary>
    /// <exception cref="RecordException">The record is corrupt. Calling again throws again.</exception>
    public bool TryNext(out Record record)
    {
        record = default;
        while (_part is { } part && part.Run.State == RunState.Wanted)
        {
            if (_recordsLeft == 0 && !OpenBatch(part))
            {
                (ReadTo, ReadEpoch) = (Math.Max(ReadTo, part.EndOffset), part.EndEpoch);
                return false;
            }

            while (_recordsLeft > 0)
            {
                var offset = Read(out record);
                if (offset >= ReadTo)
                {
                    _beforeRecord = (ReadTo, ReadEpoch);
                    (Offset, ReadTo, ReadEpoch) = (offset, offset + 1, _batch.PartitionLeaderEpoch);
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
        _nextRecordAt = RecordAt;
        _recordsLeft++;
    }

    /// <summary>Marks all records that were read as processed.</summary>
    public void Done()
    {
        if (_part is { } part && ReadTo > part.Position)
        {
            Pass(part);
            part.Run.Done(ReadTo, ReadEpoch);
        }
    }

    /// <summary>
    /// Detaches and returns the fetched data. Unprocessed records are delivered again, unless <paramref name="passesAll"/> indicates that
    /// the caller tracks them.
    /// </summary>
    public FetchedPart? End(bool passesAll = false)
    {
        var part = _part;
        if (passesAll && part is not null)
        {
            Pass(part);
        }

        (_part, _recordsLeft) = (null, 0);
        BatchNumber++;
        return part;
    }

    /// <summary>Decodes a record of the current batch again.</summary>
    public Record Reread(int batchNumber, int recordAt)
    {
        if (batchNumber != BatchNumber)
        {
            throw new InvalidOperationException("A record's headers and bytes are valid only until the next record is requested. Copy them to keep them longer.");
        }

        new RecordReader(Records[recordAt..], 2).TryRead(out var record);
        return record;
    }

    /// <inheritdoc/>
    public void Dispose() => _unpacked.Dispose();

    private ReadOnlySpan<byte> Records => _recordsAt < 0 ? _unpacked.Written : _part!.Records[_recordsAt.._recordsEnd];

    private long Read(out Record record)
    {
        var reader = new RecordReader(Records[_nextRecordAt..], _recordsLeft);
        try
        {
            reader.TryRead(out record);
        }
        catch (MalformedException malformed)
        {
            throw Unreadable(malformed.Message, malformed);
        }

        RecordAt = _nextRecordAt;
        _nextRecordAt += reader.Position;
        _recordsLeft--;
        return _batch.BaseOffset + record.OffsetDelta;
    }

    /// <summary>Advances to the next batch with records to deliver. Returns false at the end.</summary>
    private bool OpenBatch(FetchedPart part)
    {
        while (_nextBatchAt < part.Length)
        {
            var batch = part.Records[_nextBatchAt..];
            Check.That(RecordBatchHeader.TryRead(batch, out _batch));
            batch = batch[..(int)_batch.SizeBytes];
            BatchNumber++;
            var isWanted = _batch.LastOffset >= ReadTo;
            if (isWanted && settings.CheckCrcs && BatchStamp.ComputeCrc(batch) != _batch.Crc)
            {
                throw Unreadable("its batch has an invalid checksum", null);
            }

            if (!IsAborted(batch) && isWanted && !_batch.IsControl)
            {
                Open(batch);
                _nextBatchAt += batch.Length;
                return true;
            }

            _nextBatchAt += batch.Length;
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
            throw Unreadable($"its transaction marker is corrupt: {malformed.Message}", malformed);
        }
    }

    private void Open(ReadOnlySpan<byte> batch)
    {
        (_recordsAt, _recordsEnd) = (_nextBatchAt + RecordBatchHeader.HeaderBytes, _nextBatchAt + batch.Length);
        if (_batch.Compression != CompressionType.None)
        {
            _unpacked.Reset();
            _recordsAt = -1;
            try
            {
                var error = RecordCompression.Decompress(
                    _batch.Compression, batch[RecordBatchHeader.HeaderBytes..], _unpacked, settings.UnpackedBytesMax);
                if (error != ErrorCode.None)
                {
                    throw Unreadable(
                        error == ErrorCode.MessageTooLarge ? $"its batch exceeds {settings.UnpackedBytesMax} bytes when decompressed" : "its compression codec is unknown", null);
                }
            }
            catch (MalformedException malformed)
            {
                throw Unreadable($"its batch is not valid {_batch.Compression}: {malformed.Message}", malformed);
            }
        }

        (_nextRecordAt, _recordsLeft) = (0, _batch.RecordCount);
    }

    private RecordException Unreadable(string why, Exception? cause)
    {
        var offset = Math.Max(ReadTo, _batch.BaseOffset);
        Run.UnreadableTo = _batch.NextOffset;
        return new RecordException(Run.At, offset, _batch.NextOffset, $"The record cannot be read: {why}.", cause);
    }

    private void Pass(FetchedPart part) => (part.Position, part.PositionEpoch) = (ReadTo, ReadEpoch);
}
