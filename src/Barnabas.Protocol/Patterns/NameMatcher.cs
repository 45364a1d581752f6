using System.Text.RegularExpressions;

namespace Barnabas.Protocol.Patterns;

/// <summary>
/// Matches whole names in a client or a tool. It accepts .NET's syntax, and the RE2/J syntax of the brokers' <see cref="TopicPattern"/>.
/// A pattern that is valid in both has .NET's meaning. Thread-safe.
/// </summary>
public sealed class NameMatcher
{
    private static readonly TimeSpan BacktrackingTimeout = TimeSpan.FromSeconds(5);

    private readonly Predicate<string> _matches;

    /// <summary>Compiles a pattern.</summary>
    /// <exception cref="ArgumentException">The pattern is invalid.</exception>
    /// <exception cref="NotSupportedException">The pattern needs backtracking, which the syntax does not allow.</exception>
    public NameMatcher(string pattern, PatternSyntax syntax)
    {
        IsLiteral = syntax.HasLiterals && !IsExpression(pattern);
        if (IsLiteral)
        {
            var comparison = syntax.IsCanal ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;
            _matches = name => pattern.Equals(name, comparison);
            return;
        }

        try
        {
            _matches = CompileDotNet(pattern, syntax).IsMatch;
        }
        catch (ArgumentException) when (!syntax.IsCanal && TopicPattern.Validate(pattern) is null)
        {
            _matches = CompileRe2(pattern);
        }
    }

    /// <summary>Whether the pattern is a name rather than a regular expression.</summary>
    public bool IsLiteral { get; }

    /// <summary>Returns whether a text contains any of <c>*?+|(){}[]\$^</c>.</summary>
    public static bool IsExpression(string text) => text.AsSpan().ContainsAny(@"*?+|(){}[]\$^");

    /// <summary>Returns whether the whole name matches.</summary>
    /// <exception cref="RegexMatchTimeoutException">An expression that needs backtracking exceeds its time limit.</exception>
    public bool IsMatch(string name) => _matches(name);

    private static Regex CompileDotNet(string pattern, PatternSyntax syntax)
    {
        var options = RegexOptions.CultureInvariant | RegexOptions.Singleline;
        options |= syntax.IsCanal ? RegexOptions.IgnoreCase : RegexOptions.None;
        var whole = $@"\A(?:{pattern})\z";
        if (!syntax.AllowsBacktracking)
        {
            return new Regex(whole, options | RegexOptions.NonBacktracking);
        }

        // The anchors would hide unbalanced parentheses such as those of "a)(b".
        _ = new Regex(pattern, options);
        try
        {
            return new Regex(whole, options | RegexOptions.NonBacktracking);
        }
        catch (NotSupportedException)
        {
            return new Regex(whole, options, BacktrackingTimeout);
        }
    }

    private static Predicate<string> CompileRe2(string pattern)
    {
        var matches = TopicPattern.Compile(pattern).CreateMatcher();
        var gate = new Lock();
        return name =>
        {
            lock (gate)
            {
                return matches(name);
            }
        };
    }
}
