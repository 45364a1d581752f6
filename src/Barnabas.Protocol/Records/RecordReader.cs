using Barnabas.Base;

namespace Barnabas.Protocol.Records;

/// <summary>
/// A cursor over uncompressed records, either from an uncompressed batch or from <see cref="Compression.RecordCompression"/>. It validates
/// all input, and neither copies nor allocates.
/// </summary>
public ref struct RecordReader
{
    private readonly ReadOnlySpan<byte> _records;
    private readonly int _count;
    private int _position;

    /// <summary>Reads <paramref name="count"/> records from <paramref name="records"/>.</summary>
    public RecordReader(ReadOnlySpan<byte> records, int count)
    {
        _records = records;
        _count = count;
    }

    /// <summary>
    /// Reads the records of one uncompressed batch, given with its header. Bytes after the batch are ignored. Throws
    /// <see cref="MalformedException"/> if the batch is compressed or incomplete.
    /// </summary>
    public RecordReader(ReadOnlySpan<byte> batch, in RecordBatchHeader header)
    {
        if (header.Compression != CompressionType.None || header.SizeBytes > batch.Length)
        {
            throw new MalformedException(
                $"expected a complete uncompressed batch, "
                    + $"but found {batch.Length} of {header.SizeBytes} bytes with codec {header.Compression}"
            );
        }

        _records = batch[RecordBatchHeader.HeaderBytes..(int)header.SizeBytes];
        _count = header.RecordCount;
    }

    /// <summary>The number of records read so far.</summary>
    public int Index { get; private set; }

    /// <summary>The number of bytes read so far.</summary>
    public readonly int Position => _position;

    /// <summary>
    /// Reads the next record, or returns false after the declared count. Throws <see cref="MalformedException"/> if the record is invalid,
    /// or bytes remain after the last record.
    /// </summary>
    public bool TryRead(out Record record)
    {
        if (Index >= _count)
        {
            record = default;
            return _position == _records.Length || Index != _count
                ? false
                : throw new MalformedException($"{_records.Length - _position} bytes remain after {_count} records");
        }

        var fields = default(RecordFields);
        if (RecordFields.Read(_records, _position, int.MaxValue, ref fields) is not RecordParseError.None and var error)
        {
            throw new MalformedException($"record {Index} of {_count} at byte {_position} of {_records.Length}: {error}");
        }

        record = new Record(_records, fields);
        _position = fields.End;
        Index++;
        return true;
    }
}

/// <summary>One record, whose spans refer to the buffer that it was read from.</summary>
public readonly ref struct Record
{
    private readonly ReadOnlySpan<byte> _records;
    private readonly RecordFields _fields;

    internal Record(ReadOnlySpan<byte> records, scoped in RecordFields fields)
    {
        _records = records;
        _fields = fields;
    }

    /// <summary>The attributes, which Kafka does not use.</summary>
    public sbyte Attributes => _fields.Attributes;

    /// <summary>The record's offset minus the batch's base offset.</summary>
    public int OffsetDelta => _fields.OffsetDelta;

    /// <summary>The record's timestamp minus the batch's base timestamp, in milliseconds.</summary>
    public long TimestampDelta => _fields.TimestampDelta;

    public OptionalBytes Key => RecordFields.Slice(_records, _fields.KeyAt, _fields.KeyLength);

    public OptionalBytes Value => RecordFields.Slice(_records, _fields.ValueAt, _fields.ValueLength);

    public int HeaderCount => _fields.HeaderCount;

    /// <summary>The encoded headers, without their count.</summary>
    public ReadOnlySpan<byte> HeaderBytes => _records[_fields.HeadersAt.._fields.End];

    /// <summary>A cursor over the headers.</summary>
    public RecordHeaderReader Headers => new(HeaderBytes, _fields.HeaderCount);
}

/// <summary>A cursor over the headers of one record.</summary>
public ref struct RecordHeaderReader
{
    private readonly ReadOnlySpan<byte> _headers;
    private int _remaining;
    private int _position;

    internal RecordHeaderReader(ReadOnlySpan<byte> headers, int count)
    {
        _headers = headers;
        _remaining = count;
    }

    /// <summary>
    /// Reads the next header, or returns false after the last. The key should be UTF-8, but is not validated. The value may be null.
    /// </summary>
    public bool TryRead(out ReadOnlySpan<byte> key, out OptionalBytes value)
    {
        if (_remaining == 0)
        {
            key = default;
            value = default;
            return false;
        }

        RecordFields.ReadHeader(_headers, ref _position, out var name, out value);
        key = name.Span;
        _remaining--;
        return true;
    }
}
