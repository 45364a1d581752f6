using System.Text;

namespace Barnabas.Base.Text;

/// <summary>An entry of a properties file, with the 1-based number of its first line.</summary>
public readonly record struct PropertyEntry(string Key, string Value, int Line);

/// <summary>Parses Java's properties format, including comments, continuation lines, escapes and all three separators. Stateless.</summary>
public static class JavaProperties
{
    private const string SaveAsUtf8 = "save it as UTF-8 and start again";

    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>Returns the entries of a file in UTF-8, ISO 8859-1, or UTF-16 with a byte order mark.</summary>
    /// <param name="path">The file's name, for error messages.</param>
    /// <param name="bytes">The file's contents.</param>
    /// <param name="example">A valid line, for error messages.</param>
    /// <param name="allowsUtf16">Whether UTF-16 is decoded. Otherwise, it is rejected.</param>
    /// <exception cref="FormatException">The file is not a properties file. The message names the file and the fix.</exception>
    public static List<PropertyEntry> Decode(string path, ReadOnlySpan<byte> bytes, string example, bool allowsUtf16 = true)
    {
        var isUtf16 = allowsUtf16 && bytes is [0xff, 0xfe, ..] or [0xfe, 0xff, ..];
        if (!isUtf16 && DescribeUnsupportedEncoding(bytes, example) is { } kind)
        {
            throw new FormatException($"{path} is {kind}");
        }

        if (bytes.StartsWith(Encoding.UTF32.Preamble))
        {
            throw new FormatException($"{path} is in UTF-32; {SaveAsUtf8}");
        }

        if (isUtf16 && EndsWithAsciiSetting(bytes))
        {
            throw new FormatException($"{path} starts as UTF-16 but also has ASCII lines; {SaveAsUtf8}");
        }

        try
        {
            if (!isUtf16)
            {
                return Read(bytes);
            }

            var utf16 = new UnicodeEncoding(bigEndian: bytes[0] == 0xfe, byteOrderMark: false, throwOnInvalidBytes: true);
            return Read(utf16.GetString(bytes[2..]));
        }
        catch (DecoderFallbackException error)
        {
            throw new FormatException($"{path} starts as UTF-16 but is not valid UTF-16; save it as UTF-8", error);
        }
        catch (FormatException error)
        {
            throw new FormatException($"{path}, {error.Message}; write Windows paths with / or \\\\", error);
        }
    }

    /// <summary>
    /// Returns the entries in file order, including duplicate keys. The bytes are decoded as UTF-8, or as ISO 8859-1 if they are not valid
    /// UTF-8.
    /// </summary>
    /// <exception cref="FormatException">A <c>\u</c> escape lacks four hexadecimal digits. The message names the line.</exception>
    public static List<PropertyEntry> Read(ReadOnlySpan<byte> bytes)
    {
        bytes = bytes.StartsWith(Encoding.UTF8.Preamble) ? bytes[3..] : bytes;
        string text;
        try
        {
            text = StrictUtf8.GetString(bytes);
        }
        catch (DecoderFallbackException)
        {
            text = Encoding.Latin1.GetString(bytes);
        }

        return Read(text);
    }

    /// <summary>Returns the entries in a string.</summary>
    /// <exception cref="FormatException">A <c>\u</c> escape lacks four hexadecimal digits. The message names the line.</exception>
    public static List<PropertyEntry> Read(string text)
    {
        var entries = new List<PropertyEntry>();
        var rest = text.AsSpan();
        var number = 0;
        while (!rest.IsEmpty)
        {
            var first = number + 1;
            var line = TakeLine(ref rest, ref number).TrimStart(" \t\f");
            if (line.IsEmpty || line[0] is '#' or '!')
            {
                continue;
            }

            var logical = line.ToString();
            while (EndsInOddBackslashes(logical))
            {
                logical = string.Concat(logical.AsSpan(0, logical.Length - 1), TakeLine(ref rest, ref number).TrimStart(" \t\f"));
            }

            entries.Add(Split(logical, first));
        }

        return entries;
    }

    private static string? DescribeUnsupportedEncoding(ReadOnlySpan<byte> bytes, string example)
    {
        var zeros = bytes.Count((byte)0);
        if (zeros == 0)
        {
            return null;
        }

        // In UTF-16, every second byte of Latin text is zero.
        var isUtf16 = (bytes is [0xff, 0xfe, ..] or [0xfe, 0xff, ..] || zeros >= bytes.Length / 3) && bytes.IndexOf("\0\0"u8) < 0;
        return isUtf16 ? $"in UTF-16; {SaveAsUtf8}" : $"a binary file; specify a text file with lines like {example}";
    }

    // A line that a script appends to a UTF-16 file would decode as other characters, and its setting would be ignored. In UTF-16, both
    // the equals sign and the line feed have a zero byte.
    private static bool EndsWithAsciiSetting(ReadOnlySpan<byte> bytes)
    {
        var tail = bytes[(bytes.LastIndexOf((byte)0) + 1)..];
        return tail.EndsWith("\n"u8) && tail.IndexOf((byte)'=') > 1 && Ascii.IsValid(tail);
    }

    private static ReadOnlySpan<char> TakeLine(ref ReadOnlySpan<char> rest, ref int number)
    {
        number++;
        var end = rest.IndexOfAny('\n', '\r');
        if (end < 0)
        {
            var last = rest;
            rest = default;
            return last;
        }

        var line = rest[..end];
        var isCrLf = rest[end] == '\r' && end + 1 < rest.Length && rest[end + 1] == '\n';
        rest = rest[(end + (isCrLf ? 2 : 1))..];
        return line;
    }

    private static bool EndsInOddBackslashes(string line) => (line.Length - line.AsSpan().TrimEnd('\\').Length) % 2 == 1;

    private static PropertyEntry Split(string line, int number)
    {
        var end = 0;
        while (end < line.Length && line[end] is not ('=' or ':' or ' ' or '\t' or '\f'))
        {
            end += line[end] == '\\' ? 2 : 1;
        }

        end = Math.Min(end, line.Length);
        var value = line.AsSpan(end).TrimStart(" \t\f");
        if (!value.IsEmpty && value[0] is '=' or ':')
        {
            value = value[1..].TrimStart(" \t\f");
        }

        return new PropertyEntry(Unescape(line.AsSpan(0, end), number), Unescape(value, number), number);
    }

    private static string Unescape(ReadOnlySpan<char> text, int number)
    {
        if (!text.Contains('\\'))
        {
            return text.ToString();
        }

        var unescaped = new StringBuilder(text.Length);
        for (var i = 0; i < text.Length; i++)
        {
            if (text[i] != '\\' || ++i == text.Length)
            {
                if (i < text.Length)
                {
                    unescaped.Append(text[i]);
                }

                continue;
            }

            if (text[i] == 'u')
            {
                var digits = text.Slice(i + 1, Math.Min(4, text.Length - i - 1));
                if (digits.Length < 4 || digits.IndexOfAnyExcept("0123456789abcdefABCDEF") >= 0)
                {
                    throw new FormatException($"line {number}: \\u needs four hexadecimal digits");
                }

                unescaped.Append((char)Convert.ToInt32(digits.ToString(), 16));
                i += 4;
                continue;
            }

            unescaped.Append(
                text[i] switch
                {
                    't' => '\t',
                    'n' => '\n',
                    'r' => '\r',
                    'f' => '\f',
                    var other => other,
                }
            );
        }

        return unescaped.ToString();
    }
}
