using System.Buffers;
using System.Collections.Concurrent;
using System.Text;
using System.Text.Unicode;
using Barnabas.Connect.Capture.Rows;

namespace Barnabas.Connect.Capture.MySql.Binlog;

/// <summary>
/// Converts text in one of the server's character sets to UTF-8. Invalid bytes become a replacement character. Immutable.
/// </summary>
internal sealed class CharacterSet
{
    private const int Utf8CodePage = 65001,
        EucJpCodePage = 20932;

    private static readonly ConcurrentDictionary<string, CharacterSet> Known = new(StringComparer.Ordinal);

    private readonly Encoding? _encoding;
    private readonly int _codePage;
    private readonly bool _extendsAscii;
    private readonly string _from,
        _to;
    private readonly SearchValues<char> _corrected;

    private CharacterSet(string name, string description)
    {
        Name = name;
        Description = description;
        (_codePage, MaxBytes) = GetCodePage(name);
        (_from, _to) = CodePageCorrections.GetReplacements(name);
        _corrected = SearchValues.Create(_from);
        _extendsAscii = _codePage is not (1200 or 1201 or 12001);

        // Only the default fallback decodes the second code of a character that has two, as hundreds in cp932 do.
        _encoding = _codePage == 0 ? null : CodePagesEncodingProvider.Instance.GetEncoding(_codePage) ?? Encoding.GetEncoding(_codePage);
    }

    public static CharacterSet Utf8Mb4 { get; } = Get("utf8mb4");

    public string Name { get; }

    /// <summary>The name for messages, such as <c>character set dec8</c> or <c>collation 999</c>.</summary>
    public string Description { get; }

    /// <summary>The bytes of the longest character. The binlog gives the lengths of columns in multiples of it.</summary>
    public int MaxBytes { get; }

    public bool IsBinary => Name == "binary";

    /// <summary>Whether text can be converted. The conversion methods require it.</summary>
    public bool IsSupported => _encoding is not null;

    /// <summary>Returns the character set with a name, which may be unsupported.</summary>
    public static CharacterSet Get(string name) => Known.GetOrAdd(name, static name => new CharacterSet(name, $"character set {name}"));

    public static CharacterSet CreateUnknown(int collation) => new("", $"collation {collation}");

    /// <summary>Converts a statement or label. Binary text is taken as UTF-8.</summary>
    public string GetString(ReadOnlySpan<byte> text)
    {
        var characters = ArrayPool<char>.Shared.Rent(_encoding!.GetMaxCharCount(text.Length));
        var result = new string(characters, 0, Decode(text, characters));
        ArrayPool<char>.Shared.Return(characters);
        return result;
    }

    /// <summary>Sets a slot of a row to the UTF-8 form of the text.</summary>
    public void SetText(Row row, int slot, ReadOnlySpan<byte> text)
    {
        if (_codePage == Utf8CodePage ? Utf8.IsValid(text) : _extendsAscii && Ascii.IsValid(text))
        {
            row.SetBytes(slot, text);
            return;
        }

        var buffer = ArrayPool<char>.Shared.Rent(_encoding!.GetMaxCharCount(text.Length));
        var characters = buffer.AsSpan(0, Decode(text, buffer));
        row.SetReserved(slot, Encoding.UTF8.GetBytes(characters, row.Reserve(Encoding.UTF8.GetByteCount(characters))));
        ArrayPool<char>.Shared.Return(buffer);
    }

    private static (int CodePage, int MaxBytes) GetCodePage(string name) =>
        name switch
        {
            "utf8mb4" => (Utf8CodePage, 4),
            "utf8mb3" or "utf8" => (Utf8CodePage, 3),
            "binary" => (Utf8CodePage, 1),
            "ucs2" => (1201, 2),
            "utf16" => (1201, 4),
            "utf16le" => (1200, 4),
            "utf32" => (12001, 4),
            "ascii" => (20127, 1),
            "latin1" => (1252, 1),
            "latin2" => (28592, 1),
            "latin5" => (28599, 1),
            "latin7" => (28603, 1),
            "greek" => (28597, 1),
            "hebrew" => (28598, 1),
            "tis620" => (874, 1),
            "koi8r" => (20866, 1),
            "koi8u" => (21866, 1),
            "macroman" => (10000, 1),
            "macce" => (10029, 1),
            "cp850" => (850, 1),
            "cp852" => (852, 1),
            "cp866" => (866, 1),
            "cp1250" => (1250, 1),
            "cp1251" => (1251, 1),
            "cp1256" => (1256, 1),
            "cp1257" => (1257, 1),
            "gbk" or "gb2312" => (936, 2),
            "gb18030" => (54936, 4),
            "big5" => (950, 2),
            "sjis" or "cp932" => (932, 2),
            "euckr" => (949, 2),
            "ujis" or "eucjpms" => (EucJpCodePage, 3),
            _ => (0, 1),
        };

    private int Decode(ReadOnlySpan<byte> text, Span<char> output)
    {
        var length = _codePage == EucJpCodePage ? DecodeEucJp(text, output) : _encoding!.GetChars(text, output);
        for (var rest = output[..length]; rest.IndexOfAny(_corrected) is >= 0 and var index; rest = rest[(index + 1)..])
        {
            rest[index] = _to[_from.IndexOf(rest[index])];
        }

        return length;
    }

    /// <summary>Code page 20932 writes the three bytes of a JIS X 0212 character as two, of which the second lacks its high bit.</summary>
    private int DecodeEucJp(ReadOnlySpan<byte> text, Span<char> output)
    {
        var length = 0;
        while (!text.IsEmpty)
        {
            var code = text[
                ..Math.Min(
                    text[0] < 0x80 ? 1
                        : text[0] == 0x8F ? 3
                        : 2,
                    text.Length
                )
            ];
            text = text[code.Length..];
            if (CodePageCorrections.GetEucJpExtension(code) is { } extension)
            {
                output[length++] = extension;
            }
            else
            {
                length += _encoding!.GetChars(code.Length == 3 ? [code[1], (byte)(code[2] & 0x7F)] : code, output[length..]);
            }
        }

        return length;
    }
}
