using System.Text;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Client.Administering.Schedules;

/// <summary>An entry of a listing, and the bytes of its record once they are read. Owned by the listing.</summary>
internal sealed class ListedEntry(ScheduleLog log, ScheduleEntry entry)
{
    public ScheduleLog Log => log;

    public ScheduleEntry Entry => entry;

    /// <summary>The encoded record, or null if it has not been found.</summary>
    public byte[]? Bytes { get; set; }

    /// <summary>Decodes the record. Without the topic's settings, the due time of a record that has the default delay is unknown.</summary>
    public ScheduledRecord ToRecord(bool hasSettings)
    {
        new RecordReader(Bytes, 1).TryRead(out var record);
        var parsed = ScheduleRecord.Parse(record);
        var headers = new List<KeyValuePair<string, byte[]?>>(record.HeaderCount);
        for (var reader = record.Headers; reader.TryRead(out var key, out var value); )
        {
            if (!Ascii.Equals(key, ScheduleHeaders.Journal))
            {
                headers.Add(new(Encoding.UTF8.GetString(key), value.ToArray()));
            }
        }

        // A Kafka leader stores any due time.
        var due = DateTimeOffset.FromUnixTimeMilliseconds(Math.Clamp(entry.DueMs, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));
        return new(log.Partition, entry.OriginalOffset, ScheduleCursor.GetState(entry), hasSettings || parsed.HasTime ? due : null)
        {
            Name = parsed.Name.ToArray(),
            Checks = entry.Attempts,
            Key = record.Key.ToArray(),
            Value = record.Value.ToArray(),
            Headers = headers,
            IsUndecided =
                entry.AwaitsOutcome
                && (entry.Traits & ScheduleTraits.Decided) == 0
                && headers.Exists(header => header.Key == ScheduleHeaders.Action && Ascii.Equals(header.Value, ScheduleHeaders.Hold)),
        };
    }
}
