using System.Text.RegularExpressions;

namespace Barnabas.Connect.Config;

/// <summary>A literal name, or a regular expression over a whole name. Immutable.</summary>
internal sealed class NamePattern
{
    private readonly RegexOptions _options = RegexOptions.CultureInvariant | RegexOptions.Singleline;
    private readonly string _key;
    private readonly Regex? _expression;

    /// <summary>Parses a pattern. It is a regular expression if it contains any of <c>*?+|(){}[]\$^</c>.</summary>
    /// <param name="key">The setting that contains the pattern, for the error message.</param>
    /// <param name="text">The pattern.</param>
    /// <param name="ignoresCase">Whether case is ignored, as it is in the names of tables.</param>
    /// <exception cref="ConnectException">The regular expression is invalid.</exception>
    public NamePattern(string key, string text, bool ignoresCase = true)
    {
        _key = key;
        Text = text;
        _options |= ignoresCase ? RegexOptions.IgnoreCase : RegexOptions.None;
        if (!IsExpression(text))
        {
            return;
        }

        try
        {
            // The anchors would hide unbalanced parentheses such as those of "a)(b".
            _ = new Regex(text, _options);
            _expression = Compile($@"\A(?:{text})\z");
        }
        catch (ArgumentException invalid)
        {
            throw new ConnectException($"{key} contains an invalid regular expression: {invalid.Message}", invalid);
        }
    }

    public string Text { get; }

    public bool IsLiteral => _expression is null;

    public static bool IsExpression(string text) => text.AsSpan().ContainsAny(@"*?+|(){}[]\$^");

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
            return _expression?.IsMatch(name)
                ?? Text.Equals(
                    name,
                    _options.HasFlag(RegexOptions.IgnoreCase) ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal
                );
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

    // Matching takes linear time. Only the backtracking engine supports lookarounds and backreferences, so it gets a time limit.
    private Regex Compile(string expression)
    {
        try
        {
            return new Regex(expression, _options | RegexOptions.NonBacktracking);
        }
        catch (NotSupportedException)
        {
            return new Regex(expression, _options, TimeSpan.FromSeconds(5));
        }
    }
}
