using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;
using System.Text;
using Barnabas.Base.Bytes;
using Barnabas.Connect.Capture.Config.Output;
using Barnabas.Connect.Capture.Formats.Encodings;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.Formats.Debezium;

/// <summary>Converts column values to the representations of their <see cref="ColumnSchemas"/>. Owned by one encoder.</summary>
internal sealed class DebeziumValues(DataWriter writer, UnsignedHandling unsigned = default)
{
    // Debezium counts a month as a twelfth of 365.25 days.
    private const long MicrosecondsPerMonth = 2_629_800_000_000;
    private const int Int128Digits = 38;
    private const int PointBytes = 21;

    private readonly ByteWriter _scratch = new();
    private string? _problem;

    /// <summary>The placeholder of an unchanged TOAST value that PostgreSQL did not send.</summary>
    public static ReadOnlySpan<byte> Unavailable => "__debezium_unavailable_value"u8;

    /// <summary>Writes a value and returns null, or writes null or zero and returns why the schema cannot represent the value.</summary>
    public string? Write(ConnectSchema schema, Column column, Row row, int slot)
    {
        _problem = null;
        WriteValue(schema, column, row, slot);
        return _problem;
    }

    private void WriteValue(ConnectSchema schema, Column column, Row row, int slot)
    {
        switch (row.GetKind(slot))
        {
            case ValueKind.Integer:
                WriteInteger(schema, column, row.GetInteger(slot));
                break;
            case ValueKind.Bytes:
                WriteBytes(schema, column, row.GetBytes(slot));
                break;
            case ValueKind.Double:
                writer.WriteFloat(schema, row.GetDouble(slot), isSingle: column.Type == ColumnType.Float32);
                break;
            case ValueKind.CivilTime:
                WriteCivilTime(schema, column, row.GetCivilTime(slot));
                break;
            case ValueKind.Interval:
                var (months, days, microseconds) = row.GetInterval(slot);
                WriteWide(schema, (Int128)months * MicrosecondsPerMonth + (Int128)days * CivilTime.MicrosecondsPerDay + microseconds);
                break;
            case ValueKind.Array when writer.IsTyped && schema.Items is null:
                Reject(schema, "the array has several dimensions");
                break;
            case ValueKind.Array:
                WriteArray(schema, column.Element ?? column, row, slot);
                break;
            case ValueKind.PositiveInfinity or ValueKind.NegativeInfinity:
                WriteInfinity(schema, column.Type, row.GetKind(slot) == ValueKind.PositiveInfinity);
                break;
            case ValueKind.Unavailable:
                WriteUnavailable(schema, column);
                break;
            case ValueKind.Absent when schema is { IsOptional: false, Default: not null }:
                WriteValue(schema, column, column.Default!, 0);
                break;
            default:
                WriteMissing(schema);
                break;
        }
    }

    private void Reject(ConnectSchema schema, string problem)
    {
        _problem = problem;
        WriteMissing(schema);
    }

    /// <summary>Writes null, or the zero of the type if consumers would reject a null.</summary>
    private void WriteMissing(ConnectSchema schema)
    {
        switch (schema.Type)
        {
            case var _ when schema.IsOptional || !writer.IsTyped:
                writer.WriteNull(schema);
                break;
            case ConnectType.Boolean:
                writer.WriteBoolean(schema, false);
                break;
            case ConnectType.String:
                writer.WriteString(
                    schema,
                    schema.Name == ColumnSchemas.ZonedTimestamp ? "1970-01-01T00:00:00Z"u8
                        : schema.Name == ColumnSchemas.ZonedTime ? "00:00:00Z"u8
                        : default
                );
                break;
            case ConnectType.Bytes:
                writer.WriteBytes(schema, schema.Name == ConnectSchema.DecimalName ? [0] : []);
                break;
            case ConnectType.Array:
                writer.BeginArray(schema, 0);
                writer.EndArray();
                break;
            case ConnectType.Struct when schema.Name == ColumnSchemas.VariableDecimal:
                WritePreciseDecimal(schema, "0"u8);
                break;
            case ConnectType.Struct:
                writer.BeginStruct(schema);
                foreach (var field in schema.Fields)
                {
                    WriteMissing(writer.BeginField(field));
                }

                writer.EndStruct();
                break;
            default:
                WriteNumber(schema, 0);
                break;
        }
    }

    private void WriteNumber(ConnectSchema schema, int value)
    {
        if (schema.Type is ConnectType.Float or ConnectType.Double)
        {
            writer.WriteFloat(schema, value);
        }
        else
        {
            writer.WriteInteger(schema, value);
        }
    }

    private void WriteWide(ConnectSchema schema, Int128 value, string problem = "its microseconds exceed 64 bits")
    {
        if (value == (long)value)
        {
            writer.WriteInteger(schema, (long)value);
        }
        else if (writer.IsTyped)
        {
            Reject(schema, problem);
        }
        else
        {
            writer.Buffer.WriteNumber(value);
        }
    }

    private void WriteCivilTime(ConnectSchema schema, Column column, CivilTime time)
    {
        if (time.IsZeroDate)
        {
            WriteMissing(schema);
        }
        else if (column.Type == ColumnType.Date)
        {
            writer.WriteInteger(schema, time.UnixDays);
        }
        else if (column.Type == ColumnType.Timestamp)
        {
            _scratch.Reset();
            _scratch.WriteSpan(time.Year > 9999 ? "+"u8 : default);
            _scratch.WriteDate(time);
            _scratch.WriteAscii('T');
            _scratch.WriteTime(time.Microseconds, column.Scale ?? 6);
            _scratch.WriteAscii('Z');
            writer.WriteString(schema, _scratch.Written);
        }
        else if (schema.Name == ColumnSchemas.MicroTimestamp)
        {
            WriteWide(schema, time.UnixMicroseconds);
        }
        else
        {
            writer.WriteInteger(schema, time.UnixMilliseconds);
        }
    }

    private void WriteInfinity(ConnectSchema schema, ColumnType type, bool isPositive)
    {
        if (type == ColumnType.Timestamp)
        {
            writer.WriteString(schema, isPositive ? "infinity"u8 : "-infinity"u8);
            return;
        }

        var value = type switch
        {
            ColumnType.DateTime => isPositive ? 9223372036825200000 : -9223372036832400000,
            ColumnType.Date => isPositive ? int.MaxValue : int.MinValue,
            _ => isPositive ? long.MaxValue : long.MinValue,
        };
        writer.WriteInteger(schema, schema.Name == ConnectSchema.TimestampName ? value / 1000 : value);
    }

    private void WriteUnavailable(ConnectSchema schema, Column column)
    {
        if (writer.IsTyped && schema.Items is { Type: >= ConnectType.Int16 and <= ConnectType.Double } numbers)
        {
            writer.BeginArray(schema, Unavailable.Length);
            for (var i = 0; i < Unavailable.Length; i++)
            {
                writer.BeginItem(i);
                WriteNumber(numbers, Unavailable[i]);
            }

            writer.EndArray();
        }
        else if (column.Element is { } element)
        {
            writer.BeginArray(schema, 1);
            WriteUnavailable(schema.Items!, element);
            writer.EndArray();
        }
        else if (column.Type == ColumnType.Binary || (writer.IsTyped && column.Type == ColumnType.BitString && column.Length != 1))
        {
            writer.WriteBytes(schema, Unavailable);
        }
        else if (schema.Type == ConnectType.String || !writer.IsTyped)
        {
            writer.WriteString(schema, Unavailable);
        }
        else
        {
            Reject(schema, "PostgreSQL omitted the unchanged value, and the type has no placeholder; REPLICA IDENTITY FULL prevents that");
        }
    }

    private void WriteGeometry(ConnectSchema schema, ReadOnlySpan<byte> value)
    {
        var wkb = value[Math.Min(value.Length, 4)..];
        schema = writer.IsTyped || wkb.Length == PointBytes ? schema : ColumnSchemas.GeometrySchema;
        writer.BeginStruct(schema);
        if (schema.Name == ColumnSchemas.Point)
        {
            writer.WriteFloat(writer.BeginField(schema.Fields[0]), ReadCoordinate(wkb, 5));
            writer.WriteFloat(writer.BeginField(schema.Fields[1]), ReadCoordinate(wkb, 13));
        }

        writer.WriteBytes(writer.BeginField(schema.Fields[^2]), wkb);
        BinaryPrimitives.TryReadUInt32LittleEndian(value, out var srid);
        writer.WriteIntegerOrNull(
            writer.BeginField(schema.Fields[^1]),
            srid == 0 ? null
                : writer.IsTyped ? (int)srid
                : (long)srid
        );
        writer.EndStruct();

        // A POINT column that was added as NOT NULL has empty values.
        static double ReadCoordinate(ReadOnlySpan<byte> point, int offset) =>
            point.Length != PointBytes ? double.NaN
            : point[0] == 0 ? BinaryPrimitives.ReadDoubleBigEndian(point[offset..])
            : BinaryPrimitives.ReadDoubleLittleEndian(point[offset..]);
    }

    private void WriteInteger(ConnectSchema schema, Column column, long value)
    {
        switch (column.Type)
        {
            case ColumnType.Boolean:
            case ColumnType.Bit when column.Length == 1:
                writer.WriteBoolean(schema, value != 0);
                break;
            case ColumnType.Bit:
                _scratch.Reset();
                BinaryPrimitives.WriteInt64LittleEndian(_scratch.Take(8), value);
                writer.WriteBytes(schema, _scratch.Written[..((column.Length + 7) / 8)]);
                break;
            case ColumnType.Enum or ColumnType.Set:
                writer.WriteString(schema, LabelText.Format(column, value, _scratch));
                break;
            case ColumnType.Time when schema.Type == ConnectType.Int32 && writer.IsTyped && value is < 0 or > CivilTime.MicrosecondsPerDay:
                Reject(schema, "the time is not within a day, which time.precision.mode=connect requires");
                break;
            case ColumnType.Time when schema.Type == ConnectType.Int32:
                writer.WriteInteger(schema, value / 1000);
                break;
            case ColumnType.TimeWithZone:
                _scratch.Reset();
                _scratch.WriteTime(value, TimeText.CountDigits(value));
                _scratch.WriteAscii('Z');
                writer.WriteString(schema, _scratch.Written);
                break;
            case ColumnType.Integer when schema.Type == ConnectType.Bytes && writer is not TextDataWriter:
                WriteUnscaled(schema, (ulong)value);
                break;
            case ColumnType.Integer when value > int.MaxValue && schema.Type == ConnectType.Int32 && writer.IsTyped:
                Reject(schema, $"the number exceeds 31 bits, so the column must be removed from {TypeAliases.Int32Key}");
                break;
            case ColumnType.Integer when column.IsUnsigned && unsigned != UnsignedHandling.Long:
                WriteWide(schema, (ulong)value, "the number exceeds 63 bits, which needs bigint.unsigned.handling.mode");
                break;
            default:
                writer.WriteInteger(schema, value);
                break;
        }
    }

    private void WriteBytes(ConnectSchema schema, Column column, ReadOnlySpan<byte> value)
    {
        switch (column.Type)
        {
            case ColumnType.Binary:
                writer.WriteBytes(schema, value);
                break;
            case ColumnType.Geometry:
                WriteGeometry(schema, value);
                break;
            case ColumnType.BitString when column.Length == 1:
                writer.WriteBoolean(schema, value.Contains((byte)'1'));
                break;
            case ColumnType.BitString:
                WriteBitString(schema, value);
                break;
            case ColumnType.Decimal when schema.Type == ConnectType.Double:
                writer.WriteFloat(schema, double.Parse(value, CultureInfo.InvariantCulture));
                break;

            // NaN and the infinities end with a letter.
            case ColumnType.Decimal
                when schema.Type != ConnectType.String && char.IsAsciiDigit((char)value[^1]) && writer is not TextDataWriter:
                WritePreciseDecimal(schema, value);
                break;
            case ColumnType.Decimal when schema.Type != ConnectType.String && writer.IsTyped:
                Reject(schema, "the number is not finite, which needs decimal.handling.mode=string or double");
                break;
            default:
                writer.WriteString(schema, value);
                break;
        }
    }

    private void WriteBitString(ConnectSchema schema, ReadOnlySpan<byte> digits)
    {
        _scratch.Reset();
        var bytes = _scratch.Take((digits.Length + 7) / 8);
        bytes.Clear();
        for (var bit = 0; bit < digits.Length; bit++)
        {
            bytes[bit / 8] |= (byte)((digits[^(bit + 1)] & 1) << (bit % 8));
        }

        writer.WriteBytes(schema, bytes.TrimEnd((byte)0));
    }

    private void WritePreciseDecimal(ConnectSchema schema, ReadOnlySpan<byte> text)
    {
        var hasOwnScale = schema.Type == ConnectType.Struct;
        var point = text.IndexOf((byte)'.');
        var fraction = point < 0 ? default : text[(point + 1)..];
        fraction = hasOwnScale ? fraction.TrimEnd((byte)'0') : fraction;
        _scratch.Reset();
        _scratch.WriteSpan(point < 0 ? text : text[..point]);
        _scratch.WriteSpan(fraction);
        if (hasOwnScale)
        {
            writer.BeginStruct(schema);
            writer.WriteInteger(writer.BeginField(schema.Fields[0]), fraction.Length);
            schema = writer.BeginField(schema.Fields[1]);
        }

        if (_scratch.Length <= Int128Digits)
        {
            WriteUnscaled(schema, Int128.Parse(_scratch.Written, CultureInfo.InvariantCulture));
        }
        else
        {
            var unscaled = BigInteger.Parse(Encoding.ASCII.GetString(_scratch.Written), CultureInfo.InvariantCulture);
            writer.WriteBytes(schema, unscaled.ToByteArray(isBigEndian: true));
        }

        if (hasOwnScale)
        {
            writer.EndStruct();
        }
    }

    /// <summary>Writes the shortest two's complement, with the most significant byte first.</summary>
    private void WriteUnscaled(ConnectSchema schema, Int128 unscaled)
    {
        Span<byte> bytes = stackalloc byte[16];
        BinaryPrimitives.WriteInt128BigEndian(bytes, unscaled);
        writer.WriteBytes(schema, bytes[(((int)Int128.LeadingZeroCount(unscaled < 0 ? ~unscaled : unscaled) - 1) / 8)..]);
    }

    private void WriteArray(ConnectSchema schema, Column element, Row row, int slot)
    {
        var (first, count) = row.GetArray(slot);
        writer.BeginArray(schema, count);
        for (var i = 0; i < count; i++)
        {
            writer.BeginItem(i);
            WriteValue(schema.Items ?? schema, element, row, first + i);
        }

        writer.EndArray();
    }
}
