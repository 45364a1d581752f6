using System.Buffers;
using System.Buffers.Text;
using Barnabas.App.Records;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Reading;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;

namespace Barnabas.App.Commands.Mirroring;

/// <summary>
/// Saves each unmirrored record of a schedule partition once. A trimmed record survives only as a carried copy, or as a released record in
/// the target, so the first of those takes its place. Used by one caller.
/// </summary>
/// <param name="partition">The schedule partition.</param>
/// <param name="unmirroredOffset">The offset from which the other cluster may lack a record.</param>
/// <param name="logStartOffset">The offset from which the original records can be saved.</param>
/// <param name="defaultDelayMs">The delay of records without a time header.</param>
/// <param name="releases">Receives the partition's releases.</param>
internal sealed class ScheduleTail(
    TopicPartition partition,
    long unmirroredOffset,
    long logStartOffset,
    long defaultDelayMs,
    ScheduleTail.Releases releases
)
{
    // The original offsets of the records whose copies are saved.
    private readonly HashSet<long> _carried = [];

    /// <summary>Returns whether a record of a schedule topic is a progress record.</summary>
    public static bool IsProgress(in RecordBatchHeader header, in PlainRecord record) =>
        !header.HasProducerId
        && ProgressRecords.ReadType(record.Headers.FirstOrDefault(each => each.Key == ScheduleHeaders.Journal).Value)
            != ProgressRecordType.Unknown;

    /// <summary>Reads the progress records of a batch, writes the copies that must be saved, and returns their number.</summary>
    public int ReadProgress(in RecordBatchHeader header, ReadOnlySpan<byte> batch, IBufferWriter<byte> output)
    {
        if (header.HasProducerId || header.Compression != CompressionType.None)
        {
            return 0;
        }

        var before = _carried.Count;
        for (var reader = new RecordReader(batch, header); reader.TryRead(out var record); )
        {
            var offset = header.BaseOffset + reader.Index - 1;
            var progress = offset < logStartOffset ? [] : ScheduleRecord.Parse(record).Progress.Span;
            if (ProgressRecords.TryReadCarry(progress, out var carried) && IsUnsaved(carried.OriginalOffset))
            {
                _carried.Add(carried.OriginalOffset);
                Write(record, carried, output);
            }
            else if (ScheduleRelease.TryRead(progress, offset) is { } release)
            {
                ScheduleEntry[] entries = release.Identity.IsCheck ? [] : [.. release];
                releases.Add(release.Identity, [.. entries.Select(entry => entry.OriginalOffset).Where(IsUnsaved)]);
            }
        }

        return _carried.Count - before;
    }

    private bool IsUnsaved(long originalOffset) =>
        originalOffset >= unmirroredOffset && originalOffset < logStartOffset && !_carried.Contains(originalOffset);

    // A line of a listing keeps the due time and the state, which the trimmed actions may have changed.
    private void Write(Record record, in CarriedRecord carried, IBufferWriter<byte> output)
    {
        var parsed = ScheduleRecord.Parse(record);
        var dueMs = Math.Max(parsed.Error is null ? parsed.GetDueMs(carried.AppendMs, defaultDelayMs) : 0, carried.NotBeforeMs);
        var state =
            carried.Traits.HasFlag(ScheduleTraits.Parked) ? ScheduledRecordState.Parked
            : carried.Traits.HasFlag(ScheduleTraits.Held) ? ScheduledRecordState.Held
            : ScheduledRecordState.Waiting;
        var content = new RecordView
        {
            Partition = partition.Partition,
            Offset = carried.OriginalOffset,
            TimestampMs = carried.AppendMs,
            Key = record.Key,
            Value = record.Value,
            Headers = record.Headers,
        }
            .Copy(partition.Topic, int.MaxValue)
            .Record;
        var dueTime = DateTimeOffset.FromUnixTimeMilliseconds(Math.Clamp(dueMs, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));
        var listed = new ScheduledRecord(partition, carried.OriginalOffset, state, dueTime)
        {
            Name = parsed.Name.ToArray(),
            Checks = carried.Attempts,
            Key = content.Key,
            Value = content.Value,
            Headers = [.. content.Headers.Where(header => header.Key != ScheduleHeaders.Journal)],
        };
        ScheduledRecordJson.Write(listed, state.ToString().ToLowerInvariant(), output);
    }

    /// <summary>The releases that only this cluster has recorded. Used by one caller.</summary>
    internal sealed class Releases
    {
        private readonly Dictionary<(long ProducerId, int BaseSequence), HashSet<long>> _unsaved = [];

        /// <summary>Adds a release, with the original offsets of the records that exist only in its destination.</summary>
        public void Add(in ReleaseIdentity identity, HashSet<long> unsaved) =>
            _unsaved[(identity.ProducerId, identity.BaseSequence)] = unsaved;

        /// <summary>Returns whether a record was released from one that the other cluster has, or that is already saved.</summary>
        public bool IsDuplicate(in RecordBatchHeader header, in PlainRecord record) =>
            _unsaved.TryGetValue((header.ProducerId, header.BaseSequence), out var unsaved)
            && Utf8Parser.TryParse(
                record.Headers.LastOrDefault(each => each.Key == ScheduleHeaders.ScheduledOffset).Value,
                out long offset,
                out _
            )
            && !unsaved.Contains(offset);
    }
}
