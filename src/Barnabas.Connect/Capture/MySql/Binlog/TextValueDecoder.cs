using System.Globalization;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>
/// Converts a value of a query result to the representation that <see cref="RowsDecoder"/> gives it. The session must have
/// <c>character_set_results=binary</c> and <c>time_zone='+00:00'</c>, and must select <see cref="GetExpression"/>. Stateless.
/// </summary>
internal static class TextValueDecoder
{
    /// <summary>Returns the SQL that selects a column without loss. The server prints only six digits of a plain FLOAT.</summary>
    public static string GetExpression(string quotedName, ColumnType type) =>
        type switch
        {
            ColumnType.Float32 or ColumnType.Float64 => $"{quotedName}*1e0",
            ColumnType.Enum or ColumnType.Set or ColumnType.Bit => $"CAST({quotedName} AS UNSIGNED)",
            _ => quotedName,
        };

    /// <summary>Sets a slot of a row to a value that is not NULL.</summary>
    /// <param name="row">The row.</param>
    /// <param name="slot">The ordinal of the column.</param>
    /// <param name="column">The column.</param>
    /// <param name="characterSet">The supported character set of a text column. Null stands for UTF-8 or ASCII.</param>
    /// <param name="text">The bytes that the server sent.</param>
    /// <exception cref="FormatException">The text does not fit the type, so the column has changed.</exception>
    public static void Set(Row row, int slot, Column column, CharacterSet? characterSet, ReadOnlySpan<byte> text)
    {
        switch (column.Type)
        {
            case ColumnType.Integer or ColumnType.Enum or ColumnType.Set or ColumnType.Bit:
                row.SetInteger(slot, text is [(byte)'-', .. var digits] ? -ParseDigits(digits) : ParseDigits(text));
                break;
            case ColumnType.Year:
                // MariaDB prints two digits for YEAR(2).
                row.SetInteger(slot, ParseDigits(text) is var year && text.Length == 2 ? year + (year < 70 ? 2000 : 1900) : year);
                break;
            case ColumnType.Float32:
                row.SetDouble(slot, (float)double.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture));
                break;
            case ColumnType.Float64:
                row.SetDouble(slot, double.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture));
                break;
            case ColumnType.Decimal:
                row.SetBytes(slot, TrimDecimal(text));
                break;
            case ColumnType.Date or ColumnType.DateTime or ColumnType.Timestamp:
                row.SetCivilTime(slot, ParseDateTime(text));
                break;
            case ColumnType.Time:
                row.SetInteger(slot, text is [(byte)'-', .. var time] ? -ParseTime(time) : ParseTime(text));
                break;
            case ColumnType.Text when characterSet is not null:
                characterSet.SetText(row, slot, text);
                break;
            case ColumnType.Json:
                CharacterSet.Utf8Mb4.SetText(row, slot, text);
                break;
            default:
                row.SetBytes(slot, text);
                break;
        }
    }

    private static long ParseDigits(ReadOnlySpan<byte> text) =>
        ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var value)
            ? (long)value
            : throw new FormatException("a number from the server is invalid");

    /// <summary>Removes the padding of ZEROFILL, and the sign of a negative zero.</summary>
    private static ReadOnlySpan<byte> TrimDecimal(ReadOnlySpan<byte> text)
    {
        text = text is [(byte)'-', .. var digits] && !digits.ContainsAnyExcept("0."u8) ? digits : text;
        while (text is [(byte)'0', not (byte)'.', ..])
        {
            text = text[1..];
        }

        return text;
    }

    private static CivilTime ParseDateTime(ReadOnlySpan<byte> text) =>
        text.Length >= 10
            ? new CivilTime(
                (int)ParseDigits(text[..4]),
                (int)ParseDigits(text[5..7]),
                (int)ParseDigits(text[8..10]),
                text.Length > 10 ? ParseTime(text[11..]) : 0
            )
            : throw new FormatException("a date from the server is truncated");

    private static long ParseTime(ReadOnlySpan<byte> text)
    {
        var colon = text.IndexOf((byte)':');
        if (colon < 0 || text.Length < colon + 6)
        {
            throw new FormatException("a time from the server is truncated");
        }

        var value =
            (ParseDigits(text[..colon]) * 3600) + (ParseDigits(text.Slice(colon + 1, 2)) * 60) + ParseDigits(text.Slice(colon + 4, 2));
        for (var i = colon + 7; i < colon + 13; i++)
        {
            value = (value * 10) + (i < text.Length ? text[i] - '0' : 0);
        }

        return value;
    }
}
