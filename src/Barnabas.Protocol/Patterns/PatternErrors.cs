namespace Barnabas.Protocol.Patterns;

/// <summary>Each fault that a pattern can have, with its remedy. Callers put the text after a colon, and add the period.</summary>
internal static class PatternErrors
{
    public const string UnclosedSet = @"a character class is not closed; add ']', or write '\[' to match a bracket";

    public const string UnclosedGroup = @"a group is not closed; add ')', or write '\(' to match a parenthesis";

    public const string UnopenedGroup = @"a ')' closes no group; remove it, or write '\)' to match a parenthesis";

    public const string GroupOptions =
        "'(?' starts an unknown construct; use (?:...), (?<name>...), or the flags i, m, s and U, as in (?i)";

    public const string GroupName = "a group's name is malformed; put ASCII letters, digits or underscores between '<' and '>'";

    public const string ReusedGroupName = "two groups have the same name; rename one of them";

    public const string NothingToRepeat = "a repetition has nothing to repeat; put a character or group before it, as in '.*'";

    public const string AdjacentRepetitions =
        @"a repetition directly follows another or a '{'; put the first in parentheses, or write '\{' to match a brace";

    public const string CountTooLarge = "a repetition count is too large; use at most 1000";

    public const string DescendingCounts = "a repetition's minimum exceeds its maximum; put the smaller number first";

    public const string DescendingRange = @"a character range ends before it starts; swap its ends, or write '\-' to match a hyphen";

    public const string PosixClass = "a POSIX class has an unknown name; use one such as [:alpha:] or [:digit:]";

    public const string UnicodeClass = @"'\p' or '\P' names no known Unicode class; give a category or script, as in \pL or \p{Greek}";

    public const string UnfinishedEscape = @"the last backslash escapes nothing; remove it, or write '\\' to match a backslash";

    public const string UnknownEscape = "a letter or digit after a backslash has no meaning there; remove or double the backslash";

    public const string HexEscape = @"'\x' has no valid code point; give two hexadecimal digits, or a value up to 10FFFF in braces";

    public const string TooDeep = "groups or repetitions have too many levels; use at most 500";

    public const string TooLarge = "the pattern is too large with its repetitions expanded; shorten it or lower the counts";
}
