using System.Text.Json;
using Barnabas.Client.Reading;
using Barnabas.Operations.RecordSearch;
using Barnabas.Protocol.Schedules;

namespace Barnabas.App.Commands.LogFiles;

/// <summary>Decodes the progress records of schedule topics as JSON. Stateless.</summary>
internal static class ProgressRecordJson
{
    /// <summary>Writes the fields of a progress record.</summary>
    /// <param name="json">An open object.</param>
    /// <param name="progress">The value of the record's progress header.</param>
    /// <param name="record">The record, whose content is written if it is a copy or is not understood.</param>
    public static void Write(Utf8JsonWriter json, ReadOnlySpan<byte> progress, in PlainRecord record)
    {
        if (ScheduleRelease.TryRead(progress, record.Offset) is { } release)
        {
            WriteRelease(json, release);
        }
        else if (ProgressRecords.TryReadDone(progress, out var outcome))
        {
            json.WriteString(RecordJson.Journal, nameof(ProgressRecordType.Done));
            json.WriteString("outcome", outcome.ToString());
        }
        else if (ProgressRecords.TryReadCarry(progress, out var carried))
        {
            json.WriteString(RecordJson.Journal, nameof(ProgressRecordType.Carry));
            json.WriteNumber("originalOffset", carried.OriginalOffset);
            json.WriteString("originalTime", RecordTime.Format(carried.AppendMs));
            json.WriteString(
                "state",
                carried.Traits.HasFlag(ScheduleTraits.Parked) ? "parked"
                    : carried.Traits.HasFlag(ScheduleTraits.Held) ? "held"
                    : "waiting"
            );
            json.WriteNumber("checks", carried.Attempts);
            RecordJson.WriteContent(
                json,
                record.Key,
                record.Value,
                [.. record.Headers.Where(header => header.Key != ScheduleHeaders.Journal)]
            );
        }
        else
        {
            json.WriteString(RecordJson.Journal, nameof(ProgressRecordType.Unknown));
            RecordJson.WriteContent(json, record.Key, record.Value, record.Headers);
        }
    }

    private static void WriteRelease(Utf8JsonWriter json, ScheduleRelease release)
    {
        json.WriteString(RecordJson.Journal, nameof(ProgressRecordType.Release));
        json.WriteString("to", release.Identity.IsCheck ? "check topic" : "target");
        json.WriteNumber("toPartition", release.Identity.Partition);
        json.WriteNumber("producerId", release.Identity.ProducerId);
        json.WriteNumber("baseSequence", release.Identity.BaseSequence);
        json.WriteStartArray("originalOffsets");
        foreach (var entry in release)
        {
            json.WriteNumberValue(entry.OriginalOffset);
        }

        json.WriteEndArray();
    }
}
