using System.Globalization;
using System.Text;

namespace Barnabas.Operations.Text;

/// <summary>A <c>barnabas</c> command line that a user can paste into a shell. Immutable.</summary>
/// <param name="Name">The command, such as <c>topic create</c>.</param>
/// <param name="Arguments">The positional arguments.</param>
internal sealed record ShellCommand(string Name, params string[] Arguments)
{
    /// <summary>The options, with a value of null for a flag.</summary>
    public IReadOnlyList<(string Name, string? Value)> Options { get; private init; } = [];

    /// <summary>Adds an option, unless its value is null.</summary>
    public ShellCommand With(string option, object? value) =>
        value is null ? this : this with { Options = [.. Options, (option, FormattableString.Invariant($"{value}"))] };

    /// <summary>Adds an option without a value.</summary>
    public ShellCommand WithFlag(string option, bool isSet = true) => isSet ? this with { Options = [.. Options, (option, null)] } : this;

    /// <summary>Formats the command, with the options that select the cluster.</summary>
    public string Format(IEnumerable<string> connection)
    {
        IEnumerable<string> options =
        [
            .. Options.SelectMany(
                IEnumerable<string> (option) =>
                    option.Value is null ? [option.Name]
                    : option.Value.StartsWith('-') ? [$"{option.Name}={option.Value}"]
                    : [option.Name, option.Value]
            ),
            .. connection,
        ];

        // Anyone who can create a group chooses its name, which must not become an option.
        IEnumerable<string> words = Arguments.Any(argument => argument.StartsWith('-'))
            ? [.. options, "--", .. Arguments]
            : [.. Arguments, .. options];
        return string.Join(' ', words.Select(Quote).Prepend($"barnabas {Name}"));
    }

    /// <summary>Formats the command for a message that recommends it.</summary>
    public override string ToString() => $"'{Format([])}'";

    /// <summary>Quotes a word for a POSIX shell. Invisible characters become escapes, so that the word is what it appears to be.</summary>
    public static string Quote(string word) =>
        word.Length > 0 && word.All(character => char.IsAsciiLetterOrDigit(character) || "-_.,:=/@+".Contains(character)) ? word
        : word.EnumerateRunes().All(IsPrintable) ? $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'"
        : $"$'{string.Concat(word.EnumerateRunes().Select(Escape))}'";

    /// <summary>Returns false for the control and bidirectional characters with which text could hide or reorder itself.</summary>
    public static bool IsPrintable(Rune rune) =>
        Rune.GetUnicodeCategory(rune)
            is not (
                UnicodeCategory.Control
                or UnicodeCategory.Format
                or UnicodeCategory.LineSeparator
                or UnicodeCategory.ParagraphSeparator
            );

    private static string Escape(Rune rune) =>
        IsPrintable(rune) && rune.Value is not ('\'' or '\\')
            ? $"{rune}"
            : string.Concat(Encoding.UTF8.GetBytes($"{rune}").Select(each => $"\\x{each:x2}"));
}
