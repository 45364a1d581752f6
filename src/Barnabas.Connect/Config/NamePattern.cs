using System.Text.RegularExpressions;
using Barnabas.Protocol.Patterns;

namespace Barnabas.Connect.Config;

/// <summary>An entry of a list of patterns in a settings file, whose errors name the setting. Immutable.</summary>
internal sealed class NamePattern
{
    private readonly string _key;
    private readonly NameMatcher _matcher;

    /// <summary>Parses a pattern. It is a regular expression if it contains any of <c>*?+|(){}[]\$^</c>.</summary>
    /// <param name="key">The setting that contains the pattern, for the error message.</param>
    /// <param name="text">The pattern.</param>
    /// <param name="syntax">The syntax, or null for Canal's.</param>
    /// <exception cref="ConnectException">The regular expression is invalid.</exception>
    public NamePattern(string key, string text, PatternSyntax? syntax = null)
    {
        _key = key;
        Text = text;
        try
        {
            _matcher = new NameMatcher(text, syntax ?? PatternSyntax.Canal);
        }
        catch (ArgumentException invalid)
        {
            throw new ConnectException($"{key} contains an invalid regular expression: {invalid.Message}", invalid);
        }
    }

    public string Text { get; }

    public bool IsLiteral => _matcher.IsLiteral;

    /// <summary>Splits a list at commas and semicolons, except within the braces of a quantifier such as <c>{1,3}</c>.</summary>
    public static IReadOnlyList<string> SplitList(string? list)
    {
        List<string> entries = [];
        string text = list + ",";
        bool isInBraces = false;
        for (int start = 0, i = 0; i < text.Length; i++)
        {
            isInBraces = text[i] == '{' || (isInBraces && (char.IsAsciiDigit(text[i]) || text[i] == ',') && i < text.Length - 1);
            if (!isInBraces && text[i] is ',' or ';')
            {
                entries.Add(text[start..i].Trim());
                start = i + 1;
            }
        }

        entries.RemoveAll(entry => entry.Length == 0);
        return entries;
    }

    /// <exception cref="ConnectException">An expression that needs backtracking exceeds its time limit.</exception>
    public bool IsMatch(string name)
    {
        try
        {
            return _matcher.IsMatch(name);
        }
        catch (RegexMatchTimeoutException slow)
        {
            throw new ConnectException(
                $"The expression {Text} of {_key} takes too long to match {name}. Remove its lookarounds and backreferences.",
                slow
            );
        }
    }

    /// <summary>Returns true if the text of the pattern contains a name as a whole word.</summary>
    public bool Mentions(string name)
    {
        var text = $" {Text} ";
        bool IsBoundary(int index) => !char.IsLetterOrDigit(text[index]) && text[index] != '_';
        return Enumerable
            .Range(1, Math.Max(Text.Length - name.Length + 1, 0))
            .Any(start =>
                text.AsSpan(start).StartsWith(name, StringComparison.OrdinalIgnoreCase)
                && IsBoundary(start - 1)
                && IsBoundary(start + name.Length)
            );
    }
}
