using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Barnabas.Client.Administering;
using Barnabas.Operations.RecordSearch;
using Barnabas.Protocol.Schedules;

namespace Barnabas.App.Records;

/// <summary>Writes and reads the JSON lines of <c>schedule list</c>: the fields of a record, plus its schedule. Stateless.</summary>
internal static class ScheduledRecordJson
{
    private const string Due = "due",
        State = "state",
        Name = "name",
        Checks = "checks";

    /// <summary>Writes a record as one line.</summary>
    public static void Write(ScheduledRecord record, string state, IBufferWriter<byte> output)
    {
        using (var json = new Utf8JsonWriter(output, RecordJson.Options))
        {
            json.WriteStartObject();
            json.WriteString("topic", record.Partition.Topic);
            json.WriteNumber("partition", record.Partition.Partition);
            json.WriteNumber("offset", record.Offset);
            json.WriteString(Due, RecordTime.Format(record.DueTime));
            json.WriteString(State, state);
            RecordJson.WriteBytes(json, Name, record.Name);
            json.WriteNumber(Checks, record.Checks);
            RecordJson.WriteContent(json, record.Key, record.Value, record.Headers);
            json.WriteEndObject();
        }

        output.Write("\n"u8);
    }

    /// <summary>Whether an object is a line of a listing.</summary>
    public static bool IsListing(JsonElement json) =>
        json.TryGetProperty(Due, out _) && json.TryGetProperty(State, out var state) && state.ToString() is "waiting" or "held" or "parked";

    /// <summary>Whether a field of a listing describes the schedule rather than the record.</summary>
    public static bool IsScheduleField(string field) => field is Due or State or Name or Name + RecordJson.Base64 or Checks;

    /// <summary>
    /// Returns the headers that give a listed record the same due time and state in another schedule topic. With its original headers, its
    /// delay would start again, a committed record would be held again, and a replacement would drop records a second time.
    /// </summary>
    /// <exception cref="FormatException">The due time is invalid.</exception>
    public static List<KeyValuePair<string, byte[]?>> Reschedule(JsonElement json, IReadOnlyList<KeyValuePair<string, byte[]?>> headers)
    {
        var result = headers
            .Where(header =>
                header.Key
                    is not (ScheduleHeaders.DeliverAt or ScheduleHeaders.DelayMs or ScheduleHeaders.DelayLevel or ScheduleHeaders.Action)
            )
            .ToList();
        if (json.GetProperty(Due) is { ValueKind: not JsonValueKind.Null } due)
        {
            result.Add(
                new(
                    ScheduleHeaders.DeliverAt,
                    RecordTime.TryParse(due.ToString(), out var dueMs)
                        ? Encoding.UTF8.GetBytes(dueMs.ToString(CultureInfo.InvariantCulture))
                        : throw new FormatException($"the due time '{due}' is invalid; use a form like 2026-01-31T10:00:00Z")
                )
            );
        }

        if (!json.GetProperty(State).ValueEquals("waiting"))
        {
            result.Add(new(ScheduleHeaders.Action, Encoding.UTF8.GetBytes(ScheduleHeaders.Hold)));
        }

        return result;
    }
}
