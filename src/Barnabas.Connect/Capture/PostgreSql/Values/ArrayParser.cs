using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.PostgreSql.Values;

/// <summary>Parses an array, such as <c>[0:1][1:2]={{a,NULL},{"b c","\""}}</c>. The row model has no lower bounds. Stateless.</summary>
internal static class ArrayParser
{
    private const int MaxDimensions = 6;

    /// <summary>Parses an array, and overwrites the text of its quoted elements.</summary>
    /// <exception cref="FormatException">The text is not an array.</exception>
    public static void Parse(Span<byte> text, ServerType element, Row row, int slot) =>
        ParseDimension(text.StartsWith((byte)'[') ? text[(text.IndexOf((byte)'=') + 1)..] : text, element, row, slot, dimension: 1);

    private static void ParseDimension(Span<byte> text, ServerType element, Row row, int slot, int dimension)
    {
        if (text is not [(byte)'{', .. var items, (byte)'}'] || dimension > MaxDimensions)
        {
            throw new FormatException();
        }

        // The elements need consecutive slots, so they are counted first.
        int count = 0;
        for (int start = 0; start < items.Length; count++)
        {
            start += Measure(items[start..], element.Delimiter) + 1;
        }

        int first = row.SetArray(slot, count);
        for (int i = 0, start = 0; i < count; i++)
        {
            Span<byte> item = items.Slice(start, Measure(items[start..], element.Delimiter));
            start += item.Length + 1;
            if (item.StartsWith((byte)'{'))
            {
                ParseDimension(item, element, row, first + i, dimension + 1);
            }
            else if (item.SequenceEqual("NULL"u8))
            {
                row.SetNull(first + i);
            }
            else
            {
                ValueParser.Parse(item is [(byte)'"', .. var quoted, (byte)'"'] ? Unescape(quoted) : item, element, row, first + i);
            }
        }
    }

    /// <summary>Returns the length of the first item, which may be quoted or be an array.</summary>
    private static int Measure(ReadOnlySpan<byte> items, byte delimiter)
    {
        bool isQuoted = false;
        for (int i = 0, depth = 0; i < items.Length; i++)
        {
            byte next = items[i];
            if (next == '\\')
            {
                i++;
            }
            else if (next == '"')
            {
                isQuoted = !isQuoted;
            }
            else if (!isQuoted && next == delimiter && depth == 0)
            {
                return i;
            }
            else if (!isQuoted)
            {
                depth +=
                    next == '{' ? 1
                    : next == '}' ? -1
                    : 0;
            }
        }

        return items.Length;
    }

    private static Span<byte> Unescape(Span<byte> text)
    {
        int length = 0;
        for (int i = 0; i < text.Length; i++)
        {
            text[length++] = text[i] == '\\' && i + 1 < text.Length ? text[++i] : text[i];
        }

        return text[..length];
    }
}
