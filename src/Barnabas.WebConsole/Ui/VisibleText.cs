using System.Text;
using Barnabas.Operations.Text;

namespace Barnabas.WebConsole.Ui;

/// <summary>Escapes the control and bidirectional characters with which untrusted text could hide or reorder itself. Stateless.</summary>
internal static class VisibleText
{
    /// <summary>Replaces each invisible character with an escape such as <c>\u202e</c>.</summary>
    /// <param name="text">The text.</param>
    /// <param name="keepsLines">Whether line feeds and tabs remain.</param>
    public static string Escape(string? text, bool keepsLines = false)
    {
        if (text is null || !text.AsSpan().ContainsAnyExceptInRange(' ', '~'))
        {
            return text ?? "";
        }

        var escaped = new StringBuilder(text.Length);
        foreach (var rune in text.EnumerateRunes())
        {
            var isKept = ShellCommand.IsPrintable(rune) || (keepsLines && rune.Value is '\n' or '\t');
            escaped.Append(
                isKept
                    ? rune.ToString()
                    : rune.Value switch
                    {
                        '\n' => @"\n",
                        '\r' => @"\r",
                        '\t' => @"\t",
                        <= char.MaxValue => $@"\u{rune.Value:x4}",
                        _ => $@"\U{rune.Value:x8}",
                    }
            );
        }

        return escaped.ToString();
    }
}
