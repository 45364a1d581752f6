using System.Buffers;
using System.Globalization;
using System.Text;

namespace Barnabas.App.Output;

/// <summary>Escapes untrusted text for a terminal, where control characters could hide or forge output. Stateless.</summary>
internal static class Terminal
{
    /// <summary>Decodes UTF-8, and writes unprintable bytes as <c>\xNN</c>.</summary>
    public static string Escape(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder(bytes.Length);
        while (bytes.Length > 0)
        {
            if (Rune.DecodeFromUtf8(bytes, out var rune, out var length) == OperationStatus.Done && IsPrintable(rune))
            {
                text.Append(rune);
            }
            else
            {
                foreach (var unprintable in bytes[..length])
                {
                    text.Append(CultureInfo.InvariantCulture, $"\\x{unprintable:x2}");
                }
            }

            bytes = bytes[length..];
        }

        return text.ToString();
    }

    /// <inheritdoc cref="Escape(ReadOnlySpan{byte})"/>
    public static string Escape(string text) => Escape(Encoding.UTF8.GetBytes(text));

    /// <summary>Like <see cref="Escape(ReadOnlySpan{byte})"/>, but keeps line feeds and tabs.</summary>
    public static void Write(ReadOnlySpan<byte> bytes, IBufferWriter<byte> output)
    {
        while (bytes.Length > 0)
        {
            var end = bytes.IndexOfAny((byte)'\n', (byte)'\t');
            Encoding.UTF8.GetBytes(Escape(end < 0 ? bytes : bytes[..end]), output);
            output.Write(end < 0 ? [] : bytes.Slice(end, 1));
            bytes = end < 0 ? [] : bytes[(end + 1)..];
        }
    }

    // Bidirectional formatting characters can change how the text appears.
    private static bool IsPrintable(Rune rune) =>
        !Rune.IsControl(rune)
        && Rune.GetUnicodeCategory(rune)
            is not (UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator or UnicodeCategory.Format);
}
