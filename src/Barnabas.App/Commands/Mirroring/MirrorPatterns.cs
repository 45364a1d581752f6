using Barnabas.Protocol.Patterns;

namespace Barnabas.App.Commands.Mirroring;

/// <summary>Validates the lists of patterns in the options of the mirror commands, as the brokers do. Stateless.</summary>
internal static class MirrorPatterns
{
    public const string HelpName = "PATTERNS";

    /// <summary>Validates the value of an option, and returns its predicate.</summary>
    /// <exception cref="ArgumentException">A pattern is invalid.</exception>
    public static Predicate<string> Parse(string option, string patterns)
    {
        foreach (var pattern in PatternList.Split(patterns))
        {
            if (TopicPattern.Validate(pattern) is { } error)
            {
                throw new ArgumentException(
                    $"{option} {pattern}: {error}. A pattern is a regular expression, in which .* matches any text"
                );
            }
        }

        return PatternList.Compile(patterns);
    }
}
