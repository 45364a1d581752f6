using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Client.Reading;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Client.Administering.Schedules;

/// <summary>
/// Reads the records of some entries of one partition, in log order. A record that has been trimmed since the replay is read from its copy.
/// If there is no copy, the record has been released or dropped, and its entry gets no bytes. Owned by one operation.
/// </summary>
internal sealed class ListedEntryLoader(ScheduleLog log, IEnumerable<ListedEntry> entries) : IDisposable
{
    private readonly ListedEntry[] _entries = [.. entries.OrderBy(listed => listed.Entry.Location.Offset)];
    private readonly ByteWriter _decompressed = new(0);
    private Dictionary<long, ListedEntry> _missing = [];
    private int _next;

    private long NextOffset => _next < _entries.Length ? _entries[_next].Entry.Location.Offset : long.MaxValue;

    public async Task LoadAsync()
    {
        while (!await log.TryScanAsync(NextOffset, long.MaxValue, ReadRecords).ConfigureAwait(false))
        {
            var (start, end) = await log.GetRangeAsync().ConfigureAwait(false);
            while (_next < _entries.Length && (NextOffset < start || NextOffset >= end))
            {
                _next++;
            }
        }

        _missing = _entries.Where(listed => listed.Bytes is null).ToDictionary(listed => listed.Entry.OriginalOffset);
        for (var isComplete = false; _missing.Count > 0 && !isComplete; )
        {
            var (start, end) = await log.GetRangeAsync().ConfigureAwait(false);
            isComplete = await log.TryScanAsync(start, end, ReadCopies).ConfigureAwait(false);
        }
    }

    public void Dispose() => _decompressed.Dispose();

    private long ReadRecords(ReadOnlySpan<byte> batch, in RecordBatchHeader header)
    {
        var records = GetRecords(batch, header);
        var reader = new RecordReader(records, header.RecordCount);
        for (var position = 0; NextOffset < header.NextOffset && reader.TryRead(out _); position = reader.Position)
        {
            if (header.BaseOffset + reader.Index - 1 == NextOffset)
            {
                // After an unclean election, the offset can belong to another record.
                var listed = _entries[_next++];
                var bytes = records[position..reader.Position];
                listed.Bytes = Crc32C.Compute(bytes) == listed.Entry.Location.Crc ? bytes.ToArray() : null;
            }
        }

        while (NextOffset < header.NextOffset)
        {
            _next++;
        }

        return NextOffset;
    }

    private long ReadCopies(ReadOnlySpan<byte> batch, in RecordBatchHeader header)
    {
        if (header.HasProducerId || header.Compression != CompressionType.None)
        {
            return header.NextOffset;
        }

        var records = GetRecords(batch, header);
        var reader = new RecordReader(records, header.RecordCount);
        for (var position = 0; reader.TryRead(out var record); position = reader.Position)
        {
            if (
                ProgressRecords.TryReadCarry(ScheduleRecord.Parse(record).Progress.Span, out var carried)
                && _missing.Remove(carried.OriginalOffset, out var listed)
            )
            {
                listed.Bytes = records[position..reader.Position].ToArray();
            }
        }

        return _missing.Count > 0 ? header.NextOffset : long.MaxValue;
    }

    private ReadOnlySpan<byte> GetRecords(ReadOnlySpan<byte> batch, in RecordBatchHeader header)
    {
        var error = BatchDecoder.Decompress(header, batch, _decompressed, ScheduleState.MaxDecompressedBytes, out var records);
        return error == ErrorCode.None ? records : throw new MalformedException($"it cannot be decompressed: {error}");
    }
}
