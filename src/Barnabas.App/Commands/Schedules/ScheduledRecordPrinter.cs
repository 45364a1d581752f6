using System.Buffers;
using System.Text;
using Barnabas.App.Commands.Administration;
using Barnabas.App.Output;
using Barnabas.App.Records;
using Barnabas.Client.Administering;
using Barnabas.Operations.RecordSearch;

namespace Barnabas.App.Commands.Schedules;

/// <summary>Prints the records of a schedule topic as they arrive, so that a long listing needs little memory. Stateless.</summary>
internal static class ScheduledRecordPrinter
{
    /// <summary>The rows after which a long table starts again with its heading, because aligning columns needs all their rows.</summary>
    private const int PageRows = 10_000;

    private const int MaxValueBytes = 40;

    /// <summary>Returns the name of a state in options and in the output.</summary>
    public static string FormatState(ScheduledRecordState state) =>
        state switch
        {
            ScheduledRecordState.Held => "held",
            ScheduledRecordState.Parked => "parked",
            _ => "waiting",
        };

    /// <summary>Creates the table that <see cref="AddRow"/> fills.</summary>
    public static Table CreateTable() => new("due", "state", "name", "partition", "offset", "checks", "value");

    /// <summary>Adds a record to a table, with the beginning of its value.</summary>
    public static void AddRow(Table table, ScheduledRecord record) =>
        table.Add(
            RecordTime.Format(record.DueTime),
            FormatState(record.State),
            record.Name is { } name ? Terminal.Escape(name) : null,
            record.Partition.Partition,
            record.Offset,
            record.Checks,
            record.Value is { } value ? Shorten(value) : null
        );

    /// <summary>Prints records to standard output, in a format of <see cref="AdminCommand.CreateFormatOption"/>.</summary>
    public static Task PrintAsync(IAsyncEnumerable<ScheduledRecord> records, string? format) =>
        format is null or "table" ? PrintTablesAsync(records) : PrintJsonAsync(records, isArray: format == "json");

    private static async Task PrintTablesAsync(IAsyncEnumerable<ScheduledRecord> records)
    {
        var table = CreateTable();
        var rows = 0;
        await foreach (var record in records.ConfigureAwait(false))
        {
            if (rows++ == PageRows)
            {
                AdminCommand.Print(table, null);
                table = CreateTable();
                rows = 1;
            }

            AddRow(table, record);
        }

        AdminCommand.Print(table, null);
    }

    private static async Task PrintJsonAsync(IAsyncEnumerable<ScheduledRecord> records, bool isArray)
    {
        using var output = new RecordOutput();
        var isFirst = true;
        await foreach (var record in records.ConfigureAwait(false))
        {
            output.Lines.Write(
                !isArray ? []
                : isFirst ? "["u8
                : ","u8
            );
            ScheduledRecordJson.Write(record, FormatState(record.State), output.Lines);
            isFirst = false;
            if (output.IsFull)
            {
                output.Flush();
            }
        }

        output.Lines.Write(
            !isArray ? []
            : isFirst ? "[]\n"u8
            : "]\n"u8
        );
        output.Flush();
    }

    private static string Shorten(ReadOnlySpan<byte> value)
    {
        if (value.Length <= MaxValueBytes)
        {
            return Terminal.Escape(value);
        }

        // A character that the limit splits is omitted.
        var start = value[..MaxValueBytes];
        var isSplit = Rune.DecodeLastFromUtf8(start, out _, out var length) == OperationStatus.NeedMoreData;
        return Terminal.Escape(isSplit ? start[..^length] : start) + "...";
    }
}
