using System.Text;

namespace Barnabas.App.Records;

/// <summary>A character encoding of input files. Invalid bytes fail the decoding; they are never replaced. Immutable.</summary>
internal sealed class InputEncoding
{
    // The characters of the bytes 0x80 to 0x9f in Windows-1252. The framework's code pages would add their tables to the program.
    private const string Windows1252Block = "€\0‚ƒ„…†‡ˆ‰Š‹Œ\0Ž\0\0‘’“”•–—˜™š›œ\0žŸ";
    private const string Windows1252 = "windows-1252";

    private readonly Encoding _encoding;

    private InputEncoding(string name, Encoding encoding)
    {
        Name = name;
        _encoding = encoding;
    }

    /// <summary>The default for text.</summary>
    public static InputEncoding Utf8 { get; } = new("utf-8", new UTF8Encoding(true, true));

    /// <summary>All encodings. Where one byte order mark starts with another, the longer one is first.</summary>
    public static IReadOnlyList<InputEncoding> All { get; } =
    [
        Utf8,
        new("utf-32le", new UTF32Encoding(false, true, true)),
        new("utf-32be", new UTF32Encoding(true, true, true)),
        new("utf-16le", new UnicodeEncoding(false, true, true)),
        new("utf-16be", new UnicodeEncoding(true, true, true)),
        new(Windows1252, Encoding.Latin1),
        new("latin1", Encoding.Latin1),
    ];

    /// <summary>The value of <c>--encoding</c>.</summary>
    public string Name { get; }

    /// <summary>The byte order mark; empty if the encoding has none.</summary>
    public byte[] ByteOrderMark => _encoding.GetPreamble();

    /// <summary>The size of a code unit.</summary>
    public int UnitBytes => _encoding.GetByteCount("\n");

    /// <summary>Converts a delimiter from UTF-8.</summary>
    public byte[] Encode(byte[] utf8) => this == Utf8 ? utf8 : _encoding.GetBytes(Encoding.UTF8.GetString(utf8));

    /// <summary>Converts to UTF-8. False if the bytes are invalid in this encoding.</summary>
    public bool TryDecode(ReadOnlyMemory<byte> bytes, out ReadOnlyMemory<byte> utf8)
    {
        utf8 = bytes;
        if (this == Utf8)
        {
            return System.Text.Unicode.Utf8.IsValid(bytes.Span);
        }

        try
        {
            var text = _encoding.GetChars(bytes.ToArray());
            for (var i = 0; Name == Windows1252 && i < text.Length; i++)
            {
                if (text[i] is >= '\u0080' and < '\u00a0' && (text[i] = Windows1252Block[text[i] - 0x80]) == '\0')
                {
                    return false;
                }
            }

            utf8 = Encoding.UTF8.GetBytes(text);
            return true;
        }
        catch (DecoderFallbackException)
        {
            return false;
        }
    }
}
