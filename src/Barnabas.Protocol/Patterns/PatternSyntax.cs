namespace Barnabas.Protocol.Patterns;

/// <summary>The rules by which an option reads its patterns. Changing them changes what existing settings select. Immutable.</summary>
/// <param name="HasLiterals">Whether a pattern whose only special characters are dots is a literal name.</param>
/// <param name="AllowsBacktracking">Whether lookarounds and backreferences are allowed.</param>
/// <param name="IsCanal">Whether case is ignored, and syntax that only RE2/J has is invalid.</param>
public sealed record PatternSyntax(bool HasLiterals = false, bool AllowsBacktracking = true, bool IsCanal = false)
{
    /// <summary>For an option that takes only regular expressions, such as <c>consume --regex</c>.</summary>
    public static PatternSyntax Expression { get; } = new();

    /// <summary>For the topics and groups of a mirror in copy mode.</summary>
    public static PatternSyntax NameOrExpression { get; } = new(HasLiterals: true);

    /// <summary>For a subscription, which is matched on the client's loop and must take linear time.</summary>
    public static PatternSyntax Subscription { get; } = new(AllowsBacktracking: false);

    /// <summary>For the filters and routing rules of a capture.</summary>
    public static PatternSyntax Canal { get; } = new(HasLiterals: true, IsCanal: true);
}
