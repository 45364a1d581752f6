using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;
using System.Text;
using Barnabas.Base.Bytes;
using Barnabas.Connect.Capture.Config;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Formats.Debezium;

/// <summary>Writes column values as Debezium's JSON converter does. Owned by one encoder.</summary>
internal sealed class DebeziumValues(DecimalHandling decimals, bool isPostgreSql)
{
    // Debezium counts a month as a twelfth of 365.25 days.
    private const long MicrosecondsPerMonth = 2_629_800_000_000;
    private const int Int128Digits = 38;
    private const int PointBytes = 21;

    private readonly ByteWriter _scratch = new();

    /// <summary>The placeholder of an unchanged TOAST value that PostgreSQL did not send.</summary>
    public static ReadOnlySpan<byte> Unavailable => "__debezium_unavailable_value"u8;

    public void Write(ByteWriter json, Column column, Row row, int slot)
    {
        switch (row.GetKind(slot))
        {
            case ValueKind.Integer:
                WriteInteger(json, column, row.GetInteger(slot));
                break;
            case ValueKind.Bytes:
                WriteBytes(json, column, row.GetBytes(slot));
                break;
            case ValueKind.Double when column.Type == ColumnType.Float32:
                WriteFloat(json, (float)row.GetDouble(slot));
                break;
            case ValueKind.Double:
                WriteFloat(json, row.GetDouble(slot));
                break;
            case ValueKind.CivilTime:
                WriteCivilTime(json, column, row.GetCivilTime(slot));
                break;
            case ValueKind.Interval:
                var (months, days, microseconds) = row.GetInterval(slot);
                json.WriteNumber((Int128)months * MicrosecondsPerMonth + (Int128)days * CivilTime.MicrosecondsPerDay + microseconds);
                break;
            case ValueKind.Array:
                WriteArray(json, column.Element ?? column, row, slot);
                break;
            case ValueKind.PositiveInfinity or ValueKind.NegativeInfinity:
                WriteInfinity(json, column.Type, row.GetKind(slot) == ValueKind.PositiveInfinity);
                break;
            case ValueKind.Unavailable:
                WriteUnavailable(json, column);
                break;
            default:
                json.WriteSpan("null"u8);
                break;
        }
    }

    private static void WriteFloat<T>(ByteWriter json, T value)
        where T : IFloatingPointIeee754<T>
    {
        var quote = T.IsFinite(value) ? default : "\""u8;
        json.WriteSpan(quote);
        json.WriteJavaNumber(value);
        json.WriteSpan(quote);
    }

    private static void WriteCivilTime(ByteWriter json, Column column, CivilTime time)
    {
        if (time.IsZeroDate)
        {
            json.WriteSpan("null"u8);
        }
        else if (column.Type == ColumnType.Date)
        {
            json.WriteNumber(time.UnixDays);
        }
        else if (column.Type == ColumnType.Timestamp)
        {
            json.WriteSpan(time.Year > 9999 ? "\"+"u8 : "\""u8);
            json.WriteDate(time);
            json.WriteAscii('T');
            json.WriteTime(time.Microseconds, column.Scale ?? 6);
            json.WriteSpan("Z\""u8);
        }
        else if (column.Scale <= 3)
        {
            json.WriteNumber(time.UnixDays * 86_400_000 + time.Microseconds / 1000);
        }
        else
        {
            json.WriteNumber(time.UnixMicroseconds);
        }
    }

    private static void WriteInfinity(ByteWriter json, ColumnType type, bool isPositive) =>
        json.WriteSpan(
            type switch
            {
                ColumnType.Timestamp => isPositive ? "\"infinity\""u8 : "\"-infinity\""u8,
                ColumnType.DateTime => isPositive ? "9223372036825200000"u8 : "-9223372036832400000"u8,
                ColumnType.Date => isPositive ? "2147483647"u8 : "-2147483648"u8,
                _ => isPositive ? "9223372036854775807"u8 : "-9223372036854775808"u8,
            }
        );

    private static void WriteUnavailable(ByteWriter json, Column column)
    {
        if (column.Element is { } element)
        {
            json.WriteAscii('[');
            WriteUnavailable(json, element);
            json.WriteAscii(']');
        }
        else if (column.Type == ColumnType.Binary)
        {
            json.WriteJsonBase64(Unavailable);
        }
        else
        {
            json.WriteJsonString(Unavailable);
        }
    }

    private static void WriteGeometry(ByteWriter json, Column column, ReadOnlySpan<byte> value)
    {
        var wkb = value[Math.Min(value.Length, 4)..];
        json.WriteAscii('{');
        if (wkb.Length == PointBytes && column.TypeText == "point")
        {
            json.WriteSpan("\"x\":"u8);
            WriteFloat(json, ReadCoordinate(wkb, 5));
            json.WriteSpan(",\"y\":"u8);
            WriteFloat(json, ReadCoordinate(wkb, 13));
            json.WriteAscii(',');
        }

        json.WriteSpan("\"wkb\":"u8);
        json.WriteJsonBase64(wkb);
        json.WriteSpan(",\"srid\":"u8);
        json.WriteNumberOrNull(BinaryPrimitives.TryReadUInt32LittleEndian(value, out var srid) && srid != 0 ? srid : null);
        json.WriteAscii('}');

        static double ReadCoordinate(ReadOnlySpan<byte> point, int offset) =>
            point[0] == 0
                ? BinaryPrimitives.ReadDoubleBigEndian(point[offset..])
                : BinaryPrimitives.ReadDoubleLittleEndian(point[offset..]);
    }

    private void WriteInteger(ByteWriter json, Column column, long value)
    {
        switch (column.Type)
        {
            case ColumnType.Boolean:
            case ColumnType.Bit when column.Length == 1:
                json.WriteSpan(value != 0 ? "true"u8 : "false"u8);
                break;
            case ColumnType.Bit:
                _scratch.Reset();
                BinaryPrimitives.WriteInt64LittleEndian(_scratch.Take(8), value);
                json.WriteJsonBase64(_scratch.Written[..((column.Length + 7) / 8)]);
                break;
            case ColumnType.Enum:
                json.WriteJsonString(value == 0 ? "" : column.Labels[(int)value - 1]);
                break;
            case ColumnType.Set:
                WriteSet(json, column, (ulong)value);
                break;
            case ColumnType.Time when isPostgreSql && column.Scale <= 3:
                json.WriteNumber(value / 1000);
                break;
            case ColumnType.TimeWithZone:
                json.WriteAscii('"');
                json.WriteTime(value, TimeText.CountDigits(value));
                json.WriteSpan("Z\""u8);
                break;
            case ColumnType.Integer when column.IsUnsigned:
                json.WriteNumber((ulong)value);
                break;
            default:
                json.WriteNumber(value);
                break;
        }
    }

    private void WriteSet(ByteWriter json, Column column, ulong mask)
    {
        _scratch.Reset();
        for (; mask != 0; mask &= mask - 1)
        {
            _scratch.WriteAscii(',');
            _scratch.WriteUtf8(column.Labels[BitOperations.TrailingZeroCount(mask)]);
        }

        json.WriteJsonString(_scratch.Written[Math.Min(_scratch.Length, 1)..]);
    }

    private void WriteBytes(ByteWriter json, Column column, ReadOnlySpan<byte> value)
    {
        switch (column.Type)
        {
            case ColumnType.Binary:
                json.WriteJsonBase64(value);
                break;
            case ColumnType.Geometry:
                WriteGeometry(json, column, value);
                break;
            case ColumnType.BitString when column.Length == 1:
                json.WriteSpan(value.Contains((byte)'1') ? "true"u8 : "false"u8);
                break;
            case ColumnType.BitString:
                WriteBitString(json, value);
                break;

            // NaN and the infinities end with a letter, and remain strings in every mode.
            case ColumnType.Decimal when decimals == DecimalHandling.Double && char.IsAsciiDigit((char)value[^1]):
                WriteFloat(json, double.Parse(value, CultureInfo.InvariantCulture));
                break;
            case ColumnType.Decimal when decimals == DecimalHandling.Precise && char.IsAsciiDigit((char)value[^1]):
                WritePreciseDecimal(json, column, value);
                break;
            default:
                json.WriteJsonString(value);
                break;
        }
    }

    private void WriteBitString(ByteWriter json, ReadOnlySpan<byte> digits)
    {
        _scratch.Reset();
        var bytes = _scratch.Take((digits.Length + 7) / 8);
        bytes.Clear();
        for (var bit = 0; bit < digits.Length; bit++)
        {
            bytes[bit / 8] |= (byte)((digits[^(bit + 1)] & 1) << (bit % 8));
        }

        json.WriteJsonBase64(bytes.TrimEnd((byte)0));
    }

    private void WritePreciseDecimal(ByteWriter json, Column column, ReadOnlySpan<byte> text)
    {
        var point = text.IndexOf((byte)'.');
        var fraction = point < 0 ? default : text[(point + 1)..];
        fraction = column.Scale is null ? fraction.TrimEnd((byte)'0') : fraction;
        _scratch.Reset();
        _scratch.WriteSpan(point < 0 ? text : text[..point]);
        _scratch.WriteSpan(fraction);
        if (column.Scale is null)
        {
            json.WriteSpan("{\"scale\":"u8);
            json.WriteNumber(fraction.Length);
            json.WriteSpan(",\"value\":"u8);
        }

        // The value is the shortest two's complement of the digits, with the most significant byte first.
        if (_scratch.Length <= Int128Digits)
        {
            var unscaled = Int128.Parse(_scratch.Written, CultureInfo.InvariantCulture);
            Span<byte> bytes = stackalloc byte[16];
            BinaryPrimitives.WriteInt128BigEndian(bytes, unscaled);
            json.WriteJsonBase64(bytes[(((int)Int128.LeadingZeroCount(unscaled < 0 ? ~unscaled : unscaled) - 1) / 8)..]);
        }
        else
        {
            var unscaled = BigInteger.Parse(Encoding.ASCII.GetString(_scratch.Written), CultureInfo.InvariantCulture);
            json.WriteJsonBase64(unscaled.ToByteArray(isBigEndian: true));
        }

        json.WriteSpan(column.Scale is null ? "}"u8 : default);
    }

    private void WriteArray(ByteWriter json, Column element, Row row, int slot)
    {
        var (first, count) = row.GetArray(slot);
        json.WriteAscii('[');
        for (var i = 0; i < count; i++)
        {
            json.WriteSpan(i > 0 ? ","u8 : default);
            Write(json, element, row, first + i);
        }

        json.WriteAscii(']');
    }
}
