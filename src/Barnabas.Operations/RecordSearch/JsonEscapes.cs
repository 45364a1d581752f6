using System.Buffers;
using System.Globalization;
using System.Text;

namespace Barnabas.Operations.RecordSearch;

/// <summary>
/// Decodes the escapes in JSON text, with which serializers write the same string in different ways. It also works on truncated or
/// malformed text, and leaves invalid escapes unchanged. Stateless.
/// </summary>
internal static class JsonEscapes
{
    private const int UnitLength = 6;

    /// <summary>Returns whether some bytes contain a text, as they are stored or, for JSON, with their escapes decoded.</summary>
    public static bool Contains(ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> text)
    {
        if (bytes.IndexOf(text) >= 0)
        {
            return true;
        }

        if (!HasEscapes(bytes))
        {
            return false;
        }

        var buffer = ArrayPool<byte>.Shared.Rent(bytes.Length);
        var isFound =
            buffer.AsSpan(0, Decode(bytes, buffer, keepsSyntax: false)).IndexOf(text) >= 0
            || buffer.AsSpan(0, Decode(bytes, buffer, keepsSyntax: true)).IndexOf(text) >= 0;
        ArrayPool<byte>.Shared.Return(buffer);
        return isFound;
    }

    /// <summary>Returns equivalent JSON in which only quotes, backslashes and control characters are escaped.</summary>
    public static ReadOnlySpan<byte> Normalize(ReadOnlySpan<byte> bytes)
    {
        if (!HasEscapes(bytes))
        {
            return bytes;
        }

        var buffer = new byte[bytes.Length];
        return buffer.AsSpan(0, Decode(bytes, buffer, keepsSyntax: true));
    }

    private static bool HasEscapes(ReadOnlySpan<byte> bytes) =>
        bytes.TrimStart(" \t\r\n\uFEFF"u8) is [(byte)'{' or (byte)'[' or (byte)'"', ..] && bytes.Contains((byte)'\\');

    private static int Decode(ReadOnlySpan<byte> text, Span<byte> output, bool keepsSyntax)
    {
        var written = 0;
        while (text.IndexOf((byte)'\\') is >= 0 and var start)
        {
            var (character, length) = ReadEscape(text[start..]);
            var decoded = keepsSyntax && character?.Value is < ' ' or '"' or '\\' ? null : character;
            var copied = decoded is null ? start + length : start;
            text[..copied].CopyTo(output[written..]);
            written += copied;
            written += decoded?.EncodeToUtf8(output[written..]) ?? 0;
            text = text[(start + length)..];
        }

        text.CopyTo(output[written..]);
        return written + text.Length;
    }

    private static (Rune? Character, int Length) ReadEscape(ReadOnlySpan<byte> text)
    {
        if (text is [_, var letter, ..] && "\"\\/bfnrt"u8.IndexOf(letter) is >= 0 and var index)
        {
            return (new Rune("\"\\/\b\f\n\r\t"[index]), 2);
        }

        if (ReadUnit(text) is not { } unit)
        {
            return (null, 1);
        }

        if (Rune.TryCreate(unit, out var single))
        {
            return (single, UnitLength);
        }

        return ReadUnit(text[UnitLength..]) is { } low && Rune.TryCreate(unit, low, out var pair) ? (pair, 2 * UnitLength) : (null, 1);
    }

    private static char? ReadUnit(ReadOnlySpan<byte> text) =>
        text.Length >= UnitLength
        && text.StartsWith("\\u"u8)
        && ushort.TryParse(text[2..UnitLength], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var unit)
            ? (char)unit
            : null;
}
