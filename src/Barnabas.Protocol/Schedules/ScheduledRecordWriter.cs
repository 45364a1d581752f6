using System.Buffers.Text;
using Barnabas.Base.Bytes;
using Barnabas.Protocol.Records;

namespace Barnabas.Protocol.Schedules;

/// <summary>
/// Appends the records that a schedule partition's leader writes to a batch: released records, checks, copies and other progress records.
/// Owned by the owner of the batch builder.
/// </summary>
/// <param name="batch">A batch that has begun.</param>
/// <param name="topic">The schedule topic.</param>
/// <param name="partition">The schedule partition.</param>
/// <param name="nowMs">The timestamp of the records.</param>
public sealed class ScheduledRecordWriter(RecordBatchBuilder batch, string topic, int partition, long nowMs) : IDisposable
{
    private readonly ByteWriter _headers = new(),
        _value = new();
    private int _headerCount;

    /// <summary>Appends a record for the target or the check topic.</summary>
    public void AppendReleased(Record record, in ScheduleEntry entry, bool isCheck)
    {
        CopyHeaders(record, isReleased: true);
        AddHeader(ScheduleHeaders.ScheduledDue, entry.DueMs);
        AddHeader(ScheduleHeaders.ScheduledOffset, entry.OriginalOffset);
        if (isCheck)
        {
            _value.WriteUtf8(topic);
            AddHeader(ScheduleHeaders.ScheduledTopic);
            AddHeader(ScheduleHeaders.ScheduledPartition, partition);
            AddHeader(ScheduleHeaders.CheckAttempt, entry.Attempts + 1);
        }

        Append(record.Key, record.Value);
    }

    /// <summary>
    /// Appends a copy of a record for the schedule topic. A parked record without a name gets one, so that actions reach it.
    /// </summary>
    public void AppendCarried(Record record, in CarriedRecord carried)
    {
        CopyHeaders(record, isReleased: false);
        if ((carried.Traits & ScheduleTraits.Parked) != 0 && !ScheduleRecord.Parse(record).Name.HasValue)
        {
            _value.WriteUtf8($"parked-{partition}-{carried.OriginalOffset}");
            AddHeader(ScheduleHeaders.Id);
        }

        ProgressRecords.WriteCarry(_value, carried);
        AddHeader(ScheduleHeaders.Journal);
        Append(record.Key, record.Value);
    }

    /// <summary>Appends the progress record that opens a release. See <see cref="ScheduleRelease.Write"/>.</summary>
    public void AppendRelease(
        in ReleaseIdentity identity,
        ScheduleKey firstWaitingKey,
        long defaultDelayMs,
        ReadOnlySpan<ScheduleEntry> entries
    )
    {
        ScheduleRelease.Write(_value, identity, firstWaitingKey, defaultDelayMs, entries);
        AddHeader(ScheduleHeaders.Journal);
        Append(OptionalBytes.Null, OptionalBytes.Null);
    }

    /// <summary>Appends the progress record that ends the open release.</summary>
    public void AppendDone(ReleaseOutcome outcome)
    {
        ProgressRecords.WriteDone(_value, outcome);
        AddHeader(ScheduleHeaders.Journal);
        Append(OptionalBytes.Null, OptionalBytes.Null);
    }

    public void Dispose()
    {
        _headers.Dispose();
        _value.Dispose();
    }

    private void CopyHeaders(Record record, bool isReleased)
    {
        var headers = record.Headers;
        while (headers.TryRead(out var key, out var value))
        {
            var header = ScheduleHeaderNames.Identify(key);
            if (isReleased ? ScheduleHeaderNames.IsKept(header) : header != ScheduleHeader.Progress)
            {
                RecordHeaders.Write(_headers, key, value);
                _headerCount++;
            }
        }
    }

    private void AddHeader(string name, long number)
    {
        Utf8Formatter.TryFormat(number, _value.GetSpan(20), out var length);
        _value.Advance(length);
        AddHeader(name);
    }

    /// <summary>Adds a header with an ASCII name and the bytes in the value buffer, and clears that buffer.</summary>
    private void AddHeader(string name)
    {
        _headers.WriteVarInt(name.Length);
        _headers.WriteUtf8(name);
        _headers.WriteVarInt(_value.Length);
        _headers.WriteSpan(_value.Written);
        _value.Reset();
        _headerCount++;
    }

    private void Append(OptionalBytes key, OptionalBytes value)
    {
        batch.Append(batch.Count, nowMs, key, value, _headerCount, _headers.Written);
        _headers.Reset();
        _headerCount = 0;
    }
}
