using System.Text.Json;
using Barnabas.Client.Browsing;
using Barnabas.Protocol.Schedules;

namespace Barnabas.App.Commands.LogFiles;

/// <summary>Decodes the journal records of schedule topics as JSON. Stateless.</summary>
internal static class ScheduleJournalJson
{
    /// <summary>Writes the fields of a journal record.</summary>
    /// <param name="json">An open object.</param>
    /// <param name="journal">The value of the record's journal header.</param>
    /// <param name="record">The record, whose content is written if it is a copy or is not understood.</param>
    public static void Write(Utf8JsonWriter json, ReadOnlySpan<byte> journal, in PlainRecord record)
    {
        if (ScheduleRelease.TryRead(journal, record.Offset) is { } release)
        {
            WriteRelease(json, release);
        }
        else if (ScheduleJournal.TryReadDone(journal, out var outcome))
        {
            json.WriteString(RecordJson.Journal, nameof(JournalType.Done));
            json.WriteString("outcome", outcome.ToString());
        }
        else if (ScheduleJournal.TryReadCarry(journal, out var carried))
        {
            json.WriteString(RecordJson.Journal, nameof(JournalType.Carry));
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
            json.WriteString(RecordJson.Journal, nameof(JournalType.Unknown));
            RecordJson.WriteContent(json, record.Key, record.Value, record.Headers);
        }
    }

    private static void WriteRelease(Utf8JsonWriter json, ScheduleRelease release)
    {
        json.WriteString(RecordJson.Journal, nameof(JournalType.Release));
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
