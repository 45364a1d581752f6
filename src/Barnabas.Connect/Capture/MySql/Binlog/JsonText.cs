using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Barnabas.Base.Bytes;
using Barnabas.Connect.Capture.MySql.Wire;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>Writes binary JSON as the text that MySQL prints, so that the stream and a snapshot give the same bytes. Stateless.</summary>
internal static class JsonText
{
    /// <summary>The server allows 100 levels.</summary>
    public const int MaxDepth = 128;

    private const int MaxExpansion = 8,
        MaxScalarBytes = 128,
        Base64LineBytes = 57;

    private static readonly SearchValues<byte> Escaped = SearchValues.Create([
        (byte)'"',
        (byte)'\\',
        .. Enumerable.Range(0, 0x20).Select(control => (byte)control),
    ]);

    /// <summary>Appends the text of a document whose binary form has <paramref name="binaryBytes"/> bytes.</summary>
    /// <exception cref="InvalidDataException">The document is invalid, too deep, or expands more than any valid document.</exception>
    public static void Write(JsonValue document, int binaryBytes, ByteWriter output)
    {
        // Members that share their bytes would otherwise expand exponentially.
        Write(document, output, 0, (int)Math.Min(((long)binaryBytes * MaxExpansion) + MaxScalarBytes, MySqlSession.MaxPacketBytes));
    }

    private static void Write(in JsonValue value, ByteWriter output, int depth, int maxBytes)
    {
        if (depth > MaxDepth || output.Length > maxBytes)
        {
            throw new InvalidDataException($"a JSON document exceeds {MaxDepth} levels or {maxBytes} bytes");
        }

        if (!value.IsObject && !value.IsArray)
        {
            WriteScalar(value.Type, new FieldReader(value.Data.Span), output, maxBytes);
            return;
        }

        output.WriteSpan(value.IsObject ? "{"u8 : "["u8);
        for (int i = 0, count = value.Count; i < count; i++)
        {
            var member = value.GetMember(i);
            output.WriteSpan(i > 0 ? ", "u8 : []);
            if (value.IsObject)
            {
                WriteString(member.Key.Span, output, maxBytes);
                output.WriteSpan(": "u8);
            }

            Write(member.Value, output, depth + 1, maxBytes);
        }

        output.WriteSpan(value.IsObject ? "}"u8 : "]"u8);
    }

    private static void WriteScalar(JsonType type, FieldReader fields, ByteWriter output, int maxBytes)
    {
        switch (type)
        {
            case JsonType.Literal:
                output.WriteSpan(
                    fields.ReadByte() switch
                    {
                        0 => "null"u8,
                        1 => "true"u8,
                        2 => "false"u8,
                        var other => throw new InvalidDataException($"the JSON literal {other} is unknown"),
                    }
                );
                break;
            case JsonType.Int16 or JsonType.Int32 or JsonType.Int64:
                WriteNumber(
                    type == JsonType.Int16 ? (short)fields.ReadUInt16()
                        : type == JsonType.Int32 ? (int)fields.ReadUInt32()
                        : (long)fields.ReadUInt64(),
                    output
                );
                break;
            case JsonType.UInt16 or JsonType.UInt32 or JsonType.UInt64:
                WriteNumber(
                    fields.ReadUnsigned(
                        type == JsonType.UInt16 ? 2
                        : type == JsonType.UInt32 ? 4
                        : 8
                    ),
                    output
                );
                break;
            case JsonType.Double:
                WriteDouble(BitConverter.UInt64BitsToDouble(fields.ReadUInt64()), output);
                break;
            case JsonType.String:
                WriteString(ReadSized(ref fields), output, maxBytes);
                break;
            case JsonType.Opaque:
                WriteOpaque((FieldType)fields.ReadByte(), new FieldReader(ReadSized(ref fields)), output);
                break;
            default:
                throw new InvalidDataException($"the JSON type {(int)type} is unknown");
        }
    }

    /// <summary>Reads bytes after a length of seven bits per byte.</summary>
    private static ReadOnlySpan<byte> ReadSized(scoped ref FieldReader fields)
    {
        long length = 0;
        for (var shift = 0; shift < 35; shift += 7)
        {
            var next = fields.ReadByte();
            length |= (long)(next & 0x7F) << shift;
            if (next < 0x80)
            {
                return fields.ReadBytes(length);
            }
        }

        throw new InvalidDataException("a length in a JSON document has more than five bytes");
    }

    private static void WriteNumber<T>(T value, ByteWriter output, string? format = null)
        where T : IUtf8SpanFormattable
    {
        value.TryFormat(output.GetSpan(MaxScalarBytes), out var length, format, CultureInfo.InvariantCulture);
        output.Advance(length);
    }

    /// <summary>The server prints the shortest digits, with an exponent only if more than 15 places would be padding.</summary>
    private static void WriteDouble(double value, ByteWriter output)
    {
        const int MaxPlaces = 15;
        if (!double.IsFinite(value))
        {
            throw new InvalidDataException("a JSON number is not finite");
        }

        Span<byte> text = stackalloc byte[32];
        Math.Abs(value).TryFormat(text, out var length, default, CultureInfo.InvariantCulture);
        var exponent = text[..length].IndexOf((byte)'E');
        var mantissa = text[..(exponent < 0 ? length : exponent)];
        var point = mantissa.IndexOf((byte)'.');
        var places =
            (point < 0 ? mantissa.Length : point)
            + (exponent < 0 ? 0 : int.Parse(text[(exponent + 1)..length], CultureInfo.InvariantCulture));
        if (point >= 0)
        {
            mantissa[(point + 1)..].CopyTo(mantissa[point..]);
            mantissa = mantissa[..^1];
        }

        // The value is now 0.DIGITS times ten to the power of places.
        var digits = mantissa.Trim((byte)'0');
        places = digits.IsEmpty ? 1 : places - mantissa.IndexOfAnyExcept((byte)'0');
        output.WriteSpan(double.IsNegative(value) ? "-"u8 : []);
        if (places <= -MaxPlaces || (places > MaxPlaces && digits.Length <= places))
        {
            output.WriteUInt8(digits[0]);
            output.WriteSpan(digits.Length > 1 ? "."u8 : []);
            output.WriteSpan(digits[1..]);
            output.WriteSpan("e"u8);
            WriteNumber(places - 1, output);
            return;
        }

        var whole = Math.Clamp(places, 0, digits.Length);
        output.WriteSpan(digits[..whole]);
        output.Take(places <= 0 ? 1 : places - whole).Fill((byte)'0');
        output.WriteSpan("."u8);
        output.Take(Math.Max(-places, 0)).Fill((byte)'0');
        output.WriteSpan(whole < digits.Length ? digits[whole..] : "0"u8);
    }

    private static void WriteString(ReadOnlySpan<byte> text, ByteWriter output, int maxBytes)
    {
        // The server stores lone surrogates, which are not valid UTF-8.
        text = Utf8.IsValid(text) ? text : Encoding.UTF8.GetBytes(Encoding.UTF8.GetString(text));
        output.WriteSpan("\""u8);
        while (text.IndexOfAny(Escaped) is >= 0 and var index)
        {
            output.WriteSpan(text[..index]);
            if ("\"\\\b\f\n\r\t"u8.IndexOf(text[index]) is >= 0 and var known)
            {
                output.WriteSpan([(byte)'\\', "\"\\bfnrt"u8[known]]);
            }
            else
            {
                output.WriteSpan("\\u"u8);
                WriteNumber(text[index], output, "x4");
            }

            text = output.Length <= maxBytes ? text[(index + 1)..] : throw new InvalidDataException($"JSON text exceeds {maxBytes} bytes");
        }

        output.WriteSpan(text);
        output.WriteSpan("\""u8);
    }

    private static void WriteOpaque(FieldType type, FieldReader fields, ByteWriter output)
    {
        if (type == FieldType.Decimal)
        {
            var precision = fields.ReadByte();
            var scale = fields.ReadByte();
            output.Advance(
                precision is > 0 and <= PackedDecimal.MaxPrecision && scale <= precision
                    ? PackedDecimal.Read(ref fields, precision, scale, output.GetSpan(PackedDecimal.MaxTextBytes))
                    : throw new InvalidDataException($"a JSON decimal has precision {precision} and scale {scale}")
            );
            return;
        }

        output.WriteSpan("\""u8);
        if (type == FieldType.OldTime)
        {
            WriteTime(PackedTime.UnpackTime((long)fields.ReadUInt64()), output);
        }
        else if (type is FieldType.Date or FieldType.OldDateTime or FieldType.OldTimestamp)
        {
            var time = PackedTime.UnpackDateTime((long)fields.ReadUInt64());
            Utf8.TryWrite(output.GetSpan(MaxScalarBytes), $"{time.Year:0000}-{time.Month:00}-{time.Day:00}", out var length);
            output.Advance(length);
            if (type != FieldType.Date)
            {
                output.WriteSpan(" "u8);
                WriteTime(time.Microseconds, output);
            }
        }
        else
        {
            WriteBase64(type, fields.Remaining, output);
        }

        output.WriteSpan("\""u8);
    }

    private static void WriteTime(long microseconds, ByteWriter output)
    {
        var (seconds, fraction) = Math.DivRem(Math.Abs(microseconds), 1_000_000);
        output.WriteSpan(microseconds < 0 ? "-"u8 : []);
        Utf8.TryWrite(
            output.GetSpan(MaxScalarBytes),
            $"{seconds / 3600:00}:{seconds / 60 % 60:00}:{seconds % 60:00}.{fraction:000000}",
            out var length
        );
        output.Advance(length);
    }

    private static void WriteBase64(FieldType type, ReadOnlySpan<byte> bytes, ByteWriter output)
    {
        output.WriteSpan("base64:type"u8);
        WriteNumber((int)type, output);
        output.WriteSpan(":"u8);
        for (var start = 0; start < bytes.Length; start += Base64LineBytes)
        {
            output.WriteSpan(start > 0 ? "\\n"u8 : []);
            var line = bytes.Slice(start, Math.Min(Base64LineBytes, bytes.Length - start));
            Base64.EncodeToUtf8(line, output.GetSpan(MaxScalarBytes), out _, out var length);
            output.Advance(length);
        }
    }
}
