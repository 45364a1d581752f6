using System.Collections.Immutable;

namespace Barnabas.Protocol.Patterns;

/// <summary>
/// A subscription by regular expression in RE2/J syntax. Matching takes linear time (see <see cref="PatternProgram"/>), so no expression
/// can cause catastrophic backtracking. Immutable.
/// </summary>
public sealed class TopicPattern
{
    private readonly PatternNode? _expression;

    private TopicPattern(PatternNode? expression, long size)
    {
        _expression = expression;
        Size = size;
    }

    /// <summary>The maximum number of steps per character of a name.</summary>
    public long Size { get; }

    /// <summary>Returns what is wrong with an expression and how to correct it, or null if it is valid.</summary>
    public static string? Validate(string expression)
    {
        try
        {
            _ = PatternParser.Parse(expression);
            return null;
        }
        catch (PatternException e)
        {
            return e.Message;
        }
    }

    /// <summary>
    /// Compiles an expression. An invalid expression, which can come only from a record that another broker wrote, matches nothing.
    /// </summary>
    public static TopicPattern Compile(string expression)
    {
        try
        {
            var (node, size) = PatternParser.Parse(expression);
            return new TopicPattern(node, size);
        }
        catch (PatternException)
        {
            return new TopicPattern(null, 0);
        }
    }

    /// <summary>Returns the names that match entirely, in their original order.</summary>
    public ImmutableArray<string> Match(IEnumerable<string> names) => [.. names.Where(CreateMatcher().Invoke)];

    /// <summary>Returns a predicate that tests whether a name matches entirely. The predicate is not thread-safe.</summary>
    public Predicate<string> CreateMatcher()
    {
        PatternProgram? program = null;
        return name => _expression is not null && (program ??= new PatternProgram(_expression)).Matches(name);
    }
}

/// <summary>A regular expression is invalid. Never escapes from <see cref="TopicPattern"/>.</summary>
internal sealed class PatternException(string message) : Exception(message);
