using System.Text;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Simulation.Schedules;

/// <summary>Formats the batches of a schedule partition for the trace. Stateless.</summary>
internal static class ScheduleLogText
{
    public static string Describe(RecordBatchHeader header, List<TextRecord> records) =>
        header.IsControl
            ? $"producer {header.ProducerId} {(records[0].Key![3] == 1 ? "commits" : "aborts")}"
            : (header.IsTransactional ? $"transaction of {header.ProducerId}: " : "")
                + string.Join(", ", records.Select((record, index) => Describe(record, header.BaseOffset + index)));

    private static string Describe(TextRecord record, long offset)
    {
        var journal = Encoding.Latin1.GetBytes(record[ScheduleHeaders.Journal] ?? "");
        if (ScheduleRelease.TryRead(journal, offset) is not { } release)
        {
            return ProgressRecords.TryReadCarry(journal, out var carried) ? $"{offset}: Carry {carried.OriginalOffset} ({carried.Traits})"
                : ProgressRecords.TryReadDone(journal, out var outcome) ? $"{offset}: Done ({outcome})"
                : $"{offset}: {record}";
        }

        var listed = new List<long>();
        foreach (var entry in release)
        {
            listed.Add(entry.OriginalOffset);
        }

        var (isCheck, _, producerId, sequence) = release.Identity;
        return $"{offset}: {(isCheck ? "Check" : "Release")} {string.Join(' ', listed)} as {producerId}/{sequence}";
    }
}
