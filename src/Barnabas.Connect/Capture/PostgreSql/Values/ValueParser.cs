using System.Buffers;
using System.Globalization;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.PostgreSql.Values;

/// <summary>Parses the text of a value into a row. The stream and COPY deliver the same text. Stateless.</summary>
internal static class ValueParser
{
    /// <summary>Parses a value that is not null. The text may be overwritten.</summary>
    /// <exception cref="FormatException">The text is not a value of the type.</exception>
    /// <exception cref="OverflowException">A number is out of range.</exception>
    public static void Parse(Span<byte> text, ServerType type, Row row, int slot)
    {
        switch (type.Column.Type)
        {
            case ColumnType.Boolean:
                row.SetInteger(
                    slot,
                    text switch
                    {
                        [(byte)'t'] => 1,
                        [(byte)'f'] => 0,
                        _ => throw new FormatException(),
                    }
                );
                break;
            case ColumnType.Integer:
                row.SetInteger(slot, long.Parse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture));
                break;
            case ColumnType.Float32:
                row.SetDouble(slot, float.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture));
                break;
            case ColumnType.Float64:
                row.SetDouble(slot, double.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture));
                break;
            case ColumnType.Decimal when type.IsMoney:
                ParseMoney(text, type.Column.Scale ?? 0, row, slot);
                break;
            case ColumnType.Binary:
                ParseHex(text, row, slot);
                break;
            case ColumnType.Date or ColumnType.DateTime or ColumnType.Timestamp or ColumnType.Interval when text.EndsWith("infinity"u8):
                row.SetInfinity(slot, isNegative: text[0] == '-');
                break;
            case ColumnType.Date or ColumnType.DateTime or ColumnType.Timestamp:
                row.SetCivilTime(slot, TimeParser.ParseCivilTime(text));
                break;
            case ColumnType.Time:
                row.SetInteger(slot, TimeParser.ParseTime(text));
                break;
            case ColumnType.TimeWithZone:
                row.SetInteger(slot, TimeParser.ParseTimeWithZone(text));
                break;
            case ColumnType.Interval:
                row.SetInterval(slot, TimeParser.ParseInterval(text));
                break;
            case ColumnType.Array:
                ArrayParser.Parse(text, type.Element!, row, slot);
                break;
            default:
                row.SetBytes(slot, text);
                break;
        }
    }

    private static void ParseHex(ReadOnlySpan<byte> text, Row row, int slot)
    {
        if (
            !text.StartsWith(@"\x"u8)
            || Convert.FromHexString(text[2..], row.Reserve(text.Length / 2), out _, out int length) != OperationStatus.Done
        )
        {
            throw new FormatException();
        }

        row.SetReserved(slot, length);
    }

    /// <summary>Every locale writes all digits of the amount, and marks a negative amount with a minus sign or parentheses.</summary>
    private static void ParseMoney(ReadOnlySpan<byte> text, int scale, Row row, int slot)
    {
        ulong amount = 0;
        foreach (byte digit in text)
        {
            amount = char.IsAsciiDigit((char)digit) ? checked(amount * 10 + (uint)(digit - '0')) : amount;
        }

        const int MaxDigits = 20;
        Span<byte> digits = stackalloc byte[MaxDigits];
        amount.TryFormat(digits, out _, "D20", CultureInfo.InvariantCulture);
        ReadOnlySpan<byte> whole = digits[..^scale].TrimStart((byte)'0');
        Span<byte> result = row.Reserve(MaxDigits + 3);
        int length = 0;
        Append(text.ContainsAny((byte)'-', (byte)'(') ? "-"u8 : [], result, ref length);
        Append(whole.IsEmpty ? "0"u8 : whole, result, ref length);
        Append(scale > 0 ? "."u8 : [], result, ref length);
        Append(digits[^scale..], result, ref length);
        row.SetReserved(slot, length);
    }

    private static void Append(ReadOnlySpan<byte> part, Span<byte> result, ref int length)
    {
        part.CopyTo(result[length..]);
        length += part.Length;
    }
}
