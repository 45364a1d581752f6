using System.Text.RegularExpressions;

namespace Barnabas.Shared;

/// <summary>A code block of a Markdown page.</summary>
internal sealed record Snippet(string Page, int Line, string Language, string Text);

/// <summary>
/// Extracts code blocks from Markdown pages for the tests that run them. Pass both arguments as string literals, because a convention test
/// parses these calls to find untested blocks. Stateless.
/// </summary>
internal static partial class Snippets
{
    /// <summary>Returns the only block of a page that contains the text.</summary>
    public static string With(string page, string text) =>
        ReadAll(page).Where(block => block.Text.Contains(text, StringComparison.Ordinal)).ToList() is [var match]
            ? match.Text
            : throw new InvalidOperationException($"{page} must have exactly one code block that contains '{text}'");

    /// <summary>Returns the blocks of a page that have the given language. Shell commands have an empty language.</summary>
    public static string[] In(string page, string language) =>
        [.. ReadAll(page).Where(block => block.Language == language).Select(block => block.Text)];

    /// <summary>Returns the blocks of the section with the given second-level heading.</summary>
    public static string[] Under(string page, string title)
    {
        var lines = File.ReadAllLines(Checkout.At(page));
        var first = Array.IndexOf(lines, $"## {title}") + 1;
        var count = lines.Skip(first).TakeWhile(line => !line.StartsWith("## ", StringComparison.Ordinal)).Count();
        return
        [
            .. ReadAll(page).Where(block => first > 0 && block.Line > first && block.Line <= first + count).Select(block => block.Text),
        ];
    }

    /// <summary>Splits a block into commands, joining continuation lines.</summary>
    public static string[] Commands(string block) => block.Replace("\\\n", "").Split('\n', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Returns all fenced and indented blocks of a page.</summary>
    public static IEnumerable<Snippet> ReadAll(string page)
    {
        var text = File.ReadAllText(Checkout.At(page));
        return Block()
            .Matches(text)
            .Select(block => new Snippet(
                page,
                text.AsSpan(0, block.Index).Count('\n') + 1,
                block.Groups["language"].Value,
                block.Groups["text"].Value
            ));
    }

    [GeneratedRegex(
        @"^ *(?<fence>```|~~~)(?<language>.*)\n(?<text>(.*\n)*?) *\k<fence>|(?<=\n\n)(?<text>    .*\n(\n?    .*\n)*)",
        RegexOptions.Multiline
    )]
    private static partial Regex Block();
}
