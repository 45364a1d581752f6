namespace Barnabas.Protocol.Records;

/// <summary>
/// Validates the records of a produced batch in one pass, and tracks the largest timestamp, whether offsets are consecutive, and the
/// rejected records. The input may arrive in several chunks. Owned by one validation call, on its stack.
/// </summary>
internal ref struct RecordWalk
{
    private readonly ref readonly BatchRules _rules;
    private readonly ref readonly RecordBatchHeader _header;
    private readonly bool _createTime, _stampedByProducer, _takesPlain;
    private readonly long _timestampMin, _timestampMax;
    private readonly int _recordBytesMax;

    public RecordWalk(in RecordBatchHeader header, in BatchRules rules)
    {
        _header = ref header;
        _rules = ref rules;
        _createTime = rules.TimestampType == TimestampType.CreateTime;
        _stampedByProducer = header.TimestampType == TimestampType.LogAppendTime;
        _timestampMin = rules.TimestampMinMs;
        _timestampMax = rules.TimestampMaxMs;
        _recordBytesMax = header.Compression == CompressionType.None ? int.MaxValue : rules.OpenedRecordBytesMax;
        _takesPlain = !_stampedByProducer && _recordBytesMax >= PlainRecords.NumberMax && header.BaseTimestamp >= _timestampMin
            && header.BaseTimestamp >= 0 && header.BaseTimestamp <= Math.Max(0, _timestampMax) - PlainRecords.NumberMax;
        MaxTimestamp = -1;
    }

    /// <summary>The number of records processed so far.</summary>
    public int Index { get; private set; }

    /// <summary>The largest timestamp so far, or -1.</summary>
    public long MaxTimestamp { get; private set; }

    /// <summary>Whether any record's offset delta differs from its index.</summary>
    public bool OffsetsSparse { get; private set; }

    /// <summary>The rejected records, or null.</summary>
    public RecordErrors? Errors { get; private set; }

    /// <summary>Whether all records that the header declares have been processed.</summary>
    public readonly bool Done => Index == _header.RecordCount;

    /// <summary>
    /// Processes complete records up to the declared count, and returns their size in <paramref name="taken"/>. Returns
    /// <see cref="RecordFault.Incomplete"/> if the next record is truncated.
    /// </summary>
    public RecordFault Advance(ReadOnlySpan<byte> bytes, out int taken)
    {
        taken = 0;
        var record = default(RecordFields);
        for (; Index < _header.RecordCount; Index++)
        {
            // After a record with headers, the next probably has headers too, so the fast path is skipped.
            if (_takesPlain && record.HeaderCount == 0)
            {
                taken += SkipPlain(bytes[taken..]);
                if (Done)
                {
                    break;
                }
            }

            var at = taken;
            var fault = RecordFields.Read(bytes, at, _recordBytesMax, ref record);
            if (fault != RecordFault.None)
            {
                return fault;
            }

            taken = record.End;
            OffsetsSparse |= record.OffsetDelta != Index;
            var timestamp = _stampedByProducer ? _header.MaxTimestamp : _header.BaseTimestamp + record.TimestampDelta;
            if (timestamp > MaxTimestamp)
            {
                MaxTimestamp = timestamp;
            }

            if (_rules.KeysRequired && record.KeyLength < 0)
            {
                (Errors ??= new RecordErrors()).AddKeyMissing(Index, _rules);
            }
            else if (_createTime ? timestamp != -1 && (timestamp < _timestampMin || timestamp > _timestampMax) : _stampedByProducer)
            {
                RefuseTimestamp(bytes[at..], timestamp);
            }
        }

        return RecordFault.None;
    }

    private int SkipPlain(ReadOnlySpan<byte> bytes)
    {
        var plain = PlainRecords.AtFrontOf(bytes, Index, _header.RecordCount, _rules.KeysRequired);
        if (plain.SizeBytes > 0)
        {
            Index = plain.NextIndex;
            MaxTimestamp = Math.Max(MaxTimestamp, _header.BaseTimestamp + plain.TimestampDeltaMax);
        }

        return plain.SizeBytes;
    }

    // Parses the record again, so that the hot loop need not keep fields that only the error message uses.
    private void RefuseTimestamp(ReadOnlySpan<byte> bytes, long timestamp)
    {
        var record = default(RecordFields);
        RecordFields.Read(bytes, 0, _recordBytesMax, ref record);
        Errors ??= new RecordErrors();
        if (_createTime)
        {
            Errors.AddTimestampOutside(Index, record.OffsetDelta, timestamp, _rules);
        }
        else
        {
            Errors.AddTimestampType(Index, record, _header);
        }
    }
}
