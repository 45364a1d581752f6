using System.Text.RegularExpressions;

namespace Barnabas.Shared;

/// <summary>A block of code on a page.</summary>
internal sealed record Snippet(string Page, int Line, string Language, string Text);

/// <summary>
/// The blocks of code of pages, for the tests that run them. Name page and block by literals: a convention test reads the calls, to find blocks that no test
/// takes. Stateless.
/// </summary>
internal static partial class Snippets
{
    /// <summary>The one block of a page that has a text in it.</summary>
    public static string With(string page, string text) => Of(page).Where(block => block.Text.Contains(text, StringComparison.Ordinal)).ToList() is [var one]
        ? one.Text : throw new InvalidOperationException($"{page} has no block with '{text}', or several");

    /// <summary>The blocks of a page in a language, which is empty for commands.</summary>
    public static string[] In(string page, string language) => [.. Of(page).Where(block => block.Language == language).Select(block => block.Text)];

    /// <summary>The blocks between a title and the next one of its rank.</summary>
    public static string[] Under(string page, string title)
    {
        var lines = File.ReadAllLines(Checkout.At(page));
        var first = Array.IndexOf(lines, $"## {title}") + 1;
        var count = lines.Skip(first).TakeWhile(line => !line.StartsWith("## ", StringComparison.Ordinal)).Count();
        return [.. Of(page).Where(block => first > 0 && block.Line > first && block.Line <= first + count).Select(block => block.Text)];
    }

    /// <summary>The commands of a block, each in one line.</summary>
    public static string[] Commands(string block) => block.Replace("\\\n", "").Split('\n', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>All blocks of a page, fenced or indented.</summary>
    public static IEnumerable<Snippet> Of(string page)
    {
        var text = File.ReadAllText(Checkout.At(page));
        return Block().Matches(text).Select(
            block => new Snippet(page, text.AsSpan(0, block.Index).Count('\n') + 1, block.Groups["language"].Value, block.Groups["text"].Value));
    }

    [GeneratedRegex(@"^ *(?<fence>```|~~~)(?<language>.*)\n(?<text>(.*\n)*?) *\k<fence>|(?<=\n\n)(?<text>    .*\n(\n?    .*\n)*)", RegexOptions.Multiline)]
    private static partial Regex Block();
}
