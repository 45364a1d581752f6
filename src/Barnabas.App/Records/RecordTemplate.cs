using System.Buffers;
using System.Globalization;
using System.Text;
using Barnabas.App.Output;
using Barnabas.Client.Reading;
using Barnabas.Operations.RecordSearch;

namespace Barnabas.App.Records;

/// <summary>A line format such as <c>%k\t%v</c>, for printing and parsing records. Immutable.</summary>
internal sealed class RecordTemplate
{
    /// <summary>The help text for the fields.</summary>
    public const string Fields =
        "%k key, %v value, %h headers, %t topic, %p partition, %o offset, %d time (UTC), %T Unix milliseconds; "
        + "%k{hex}, %v{base64}; \\n \\t \\xNN; %% is %";

    private const string Hex = "{hex}",
        Base64 = "{base64}";
    private const int MaxQuotedBytes = 100;

    private readonly List<Part> _parts;
    private readonly byte[]? _delimiter;

    private RecordTemplate(List<Part> parts, byte[]? delimiter = null)
    {
        _parts = parts;
        _delimiter = delimiter;
    }

    /// <summary>Parses text with escapes, in which % is an ordinary character.</summary>
    /// <exception cref="ArgumentException">An escape is invalid.</exception>
    public static byte[] ParseLiteral(string option, string text) =>
        TryParse(text.Replace("%", "%%", StringComparison.Ordinal), out var template, out var problem)
            ? [.. template._parts.SelectMany(part => part.Literal)]
            : throw new ArgumentException($"{option} {problem}");

    /// <summary>True if the template has a field, such as <c>k</c>.</summary>
    public bool Has(char field) => _parts.Exists(part => part.Field == field);

    /// <summary>This template with a delimiter that is written in place of the implicit line break.</summary>
    public RecordTemplate WithDelimiter(byte[] delimiter) => new(_parts, delimiter);

    /// <summary>Returns this template with the given characters trimmed from its end, because input lines have no line ending.</summary>
    public RecordTemplate WithoutLineEnd(ReadOnlySpan<byte> characters) =>
        _parts is not [.., { Field: '\0' } last] ? this
        : last.Literal.AsSpan().TrimEnd(characters) is { Length: > 0 } rest ? new([.. _parts[..^1], new Part('\0', rest.ToArray())])
        : new(_parts[..^1]);

    /// <summary>Parses a template. Returns false and an error message if it is invalid.</summary>
    public static bool TryParse(string text, out RecordTemplate template, out string problem)
    {
        var parts = new List<Part>();
        var literal = new ArrayBufferWriter<byte>();
        template = new RecordTemplate(parts);
        problem = "";
        for (var i = 0; i < text.Length; i++)
        {
            if (text[i] is '\\' or '%' && i + 1 == text.Length)
            {
                problem = $"'{text}' ends with an incomplete {text[i]}; write {text[i]}{text[i]} for the character itself";
                return false;
            }

            if (text[i] == '\\')
            {
                if (!TryEscape(text, ref i, literal))
                {
                    problem = $"'{text}' has the unknown escape \\{text[i]}; the escapes are \\n \\r \\t \\0 \\\\ and \\xNN";
                    return false;
                }
            }
            else if (text[i] == '%' && text[i + 1] != '%')
            {
                var field = text[++i] == 's' ? 'v' : text[i];
                if (!"kvhtpodT".Contains(field))
                {
                    problem = $"'{text}' has the unknown field %{text[i]}; the fields are {Fields}";
                    return false;
                }

                FlushLiteral(parts, literal);
                var codec = field is 'k' or 'v' ? Array.Find([Hex, Base64], name => text.AsSpan(i + 1).StartsWith(name)) : null;
                i += codec?.Length ?? 0;
                parts.Add(new Part(field, [], codec));
            }
            else
            {
                i += text[i] == '%' ? 1 : 0;
                var length = char.IsHighSurrogate(text[i]) && i + 1 < text.Length ? 2 : 1;
                Encoding.UTF8.GetBytes(text.AsSpan(i, length), literal);
                i += length - 1;
            }
        }

        FlushLiteral(parts, literal);
        return true;
    }

    /// <summary>Returns the reason why the template cannot parse records, or null if it can.</summary>
    public string? FindInputProblem()
    {
        for (var i = 0; i < _parts.Count; i++)
        {
            if (!"\0kvp".Contains(_parts[i].Field))
            {
                return $"%{_parts[i].Field} is not an input field; use %k, %v and %p, or -i jsonl for other fields";
            }

            if (i > 0 && _parts[i].Field != '\0' && _parts[i - 1].Field != '\0')
            {
                return $"%{_parts[i - 1].Field} and %{_parts[i].Field} need a separator between them";
            }
        }

        return _parts.Exists(part => part.Field is 'k' or 'v') ? null : "the template needs %k or %v";
    }

    /// <summary>Writes a record as one line.</summary>
    /// <param name="record">The record.</param>
    /// <param name="output">Receives the key, value and headers without escaping.</param>
    public void Write(in PlainRecord record, IBufferWriter<byte> output)
    {
        foreach (var part in _parts)
        {
            switch (part.Field)
            {
                case '\0':
                    output.Write(part.Literal);
                    break;
                case 'k' or 'v':
                    var bytes = (part.Field == 'k' ? record.Key : record.Value) ?? [];
                    output.Write(
                        part.Codec is null
                            ? bytes
                            : Encoding.ASCII.GetBytes(part.Codec == Hex ? Convert.ToHexStringLower(bytes) : Convert.ToBase64String(bytes))
                    );
                    break;
                case 'h':
                    WriteHeaders(record, output);
                    break;
                default:
                    Encoding.UTF8.GetBytes(FormatField(part.Field, record), output);
                    break;
            }
        }

        output.Write(_delimiter ?? (_parts is [.., { Literal: [.., (byte)'\n'] }] ? [] : "\n"u8));
    }

    /// <summary>
    /// Parses a record from a line without its line ending. A field extends to the next literal of the template, or to the end of the line.
    /// Returns false and an error message if the line does not match.
    /// </summary>
    public bool TryRead(ReadOnlySpan<byte> line, out PlainRecord record, out string problem)
    {
        record = new PlainRecord(null, -1, -1, -1, null, null, []);
        problem = "";
        for (var i = 0; i < _parts.Count; i++)
        {
            if (_parts[i].Field == '\0')
            {
                if (!line.StartsWith(_parts[i].Literal))
                {
                    problem = $"expected '{Terminal.Escape(_parts[i].Literal)}'";
                    return false;
                }

                line = line[_parts[i].Literal.Length..];
                continue;
            }

            var end = i + 1 < _parts.Count ? line.IndexOf(_parts[i + 1].Literal) : line.Length;
            if (end < 0)
            {
                problem = $"expected '{Terminal.Escape(_parts[i + 1].Literal)}' after %{_parts[i].Field}";
                return false;
            }

            var field = line[..end];
            line = line[end..];
            if (_parts[i].Field == 'p')
            {
                if (!int.TryParse(field, NumberStyles.None, CultureInfo.InvariantCulture, out var partition))
                {
                    problem = $"'{Quote(field)}' is not a partition number";
                    return false;
                }

                record = record with { Partition = partition };
            }
            else if (Decode(field, _parts[i].Codec) is { } bytes)
            {
                record = _parts[i].Field == 'k' ? record with { Key = bytes } : record with { Value = bytes };
            }
            else
            {
                problem = $"'{Quote(field)}' is not valid {_parts[i].Codec![1..^1]}";
                return false;
            }
        }

        problem = line.Length > 0 ? $"unexpected '{Quote(line)}' at the end" : "";
        return line.Length == 0;
    }

    private static string Quote(ReadOnlySpan<byte> text) =>
        text.Length > MaxQuotedBytes ? $"{Terminal.Escape(text[..MaxQuotedBytes])}…" : Terminal.Escape(text);

    private static byte[]? Decode(ReadOnlySpan<byte> field, string? codec)
    {
        try
        {
            return codec is null ? field.ToArray()
                : codec == Hex ? Convert.FromHexString(Encoding.UTF8.GetString(field))
                : Convert.FromBase64String(Encoding.UTF8.GetString(field));
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private static bool TryEscape(string text, ref int index, ArrayBufferWriter<byte> literal)
    {
        var code = text[++index];
        if (
            code == 'x'
            && index + 2 < text.Length
            && byte.TryParse(text.AsSpan(index + 1, 2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var escaped)
        )
        {
            literal.Write([escaped]);
            index += 2;
            return true;
        }

        var plain = "nrt0\\".IndexOf(code);
        literal.Write(plain < 0 ? [] : "\n\r\t\0\\"u8.Slice(plain, 1));
        return plain >= 0;
    }

    private static void FlushLiteral(List<Part> parts, ArrayBufferWriter<byte> literal)
    {
        if (literal.WrittenCount > 0)
        {
            parts.Add(new Part('\0', literal.WrittenSpan.ToArray()));
            literal.ResetWrittenCount();
        }
    }

    private static void WriteHeaders(in PlainRecord record, IBufferWriter<byte> output)
    {
        for (var i = 0; i < record.Headers.Count; i++)
        {
            Encoding.UTF8.GetBytes($"{(i > 0 ? "," : "")}{record.Headers[i].Key}=", output);
            output.Write(record.Headers[i].Value);
        }
    }

    private static string FormatField(char field, in PlainRecord record) =>
        field switch
        {
            't' => record.Topic ?? "",
            'p' => record.Partition.ToString(CultureInfo.InvariantCulture),
            'o' => record.Offset.ToString(CultureInfo.InvariantCulture),
            'T' => record.TimestampMs.ToString(CultureInfo.InvariantCulture),
            _ => record.TimestampMs < 0 ? "" : RecordTime.Format(record.TimestampMs),
        };

    /// <summary>A field, identified by its letter, or a literal, for which the letter is <c>\0</c>.</summary>
    private readonly record struct Part(char Field, byte[] Literal, string? Codec = null);
}
