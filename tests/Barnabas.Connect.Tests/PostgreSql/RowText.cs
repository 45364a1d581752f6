using System.Globalization;
using System.Text;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Tests.PostgreSql;

/// <summary>Writes the row model as text that the tests compare. Stateless.</summary>
internal static class RowText
{
    /// <summary>Returns a text such as <c>Update orders (1, absent) (2, 'paid')</c>.</summary>
    public static string Describe(Change change) =>
        string.Join(
            ' ',
            new[] { change.Before, change.After }
                .OfType<Row>()
                .Select(row => $"({string.Join(", ", change.Table.Columns.Select((column, i) => Describe(row, i, column)))})")
                .Prepend($"{change.Kind} {change.Table.Name.Name}")
        );

    /// <summary>Returns everything that a format may use of a table's definition.</summary>
    public static string Describe(Table table) =>
        $"{table.Name} key {string.Join(',', table.Key)}: {string.Join(", ", table.Columns.Select(Describe))}";

    public static string Describe(Row row, int slot, Column column) =>
        row.GetKind(slot) switch
        {
            ValueKind.Integer => row.GetInteger(slot).ToString(CultureInfo.InvariantCulture),
            ValueKind.Double when column.Type == ColumnType.Float32 => ((float)row.GetDouble(slot)).ToString(CultureInfo.InvariantCulture),
            ValueKind.Double => row.GetDouble(slot).ToString(CultureInfo.InvariantCulture),
            ValueKind.Bytes when column.Type == ColumnType.Binary => $"0x{Convert.ToHexString(row.GetBytes(slot))}",
            ValueKind.Bytes => $"'{Encoding.UTF8.GetString(row.GetBytes(slot))}'",
            ValueKind.CivilTime when row.GetCivilTime(slot) is var time => $"{time.Year}/{time.Month}/{time.Day}+{time.Microseconds}",
            ValueKind.Interval when row.GetInterval(slot) is var span => $"{span.Months}m{span.Days}d{span.Microseconds}",
            ValueKind.Array when row.GetArray(slot) is var (first, count) =>
                $"[{string.Join(", ", Enumerable.Range(first, count).Select(i => Describe(row, i, column.Element ?? column)))}]",
            var kind => kind.ToString().ToLowerInvariant(),
        };

    private static string Describe(Column column) =>
        $"{column.Name} {column.TypeText}={column.Type}({column.Length},{column.Scale})"
        + (column.Element is null ? "" : $" of{Describe(column.Element)}");
}
