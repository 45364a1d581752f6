using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Barnabas.Broker.Config.Regexes;

/// <summary>
/// A regular expression with the syntax and semantics of <c>java.util.regex</c>, for settings and options that were written for Kafka.
/// Immutable and thread-safe.
/// </summary>
public sealed class JavaRegex
{
    private readonly Regex _whole,
        _part;
    private readonly IReadOnlyDictionary<string, int> _groupNumbers;

    /// <summary>Compiles a pattern.</summary>
    /// <param name="pattern">The pattern, in Java's syntax.</param>
    /// <param name="matchTimeout">The time after which a match throws <see cref="RegexMatchTimeoutException"/>.</param>
    /// <exception cref="ArgumentException">The pattern is invalid in Java, or uses a construct that .NET cannot express.</exception>
    public JavaRegex(string pattern, TimeSpan matchTimeout)
    {
        var translator = new JavaRegexTranslator(pattern);
        var translated = translator.Translate();
        GroupCount = translator.GroupCount;
        _groupNumbers = translator.GroupNumbers;
        _part = new Regex(translated, RegexOptions.CultureInvariant, matchTimeout);
        _whole = new Regex($@"\A(?:{translated})\z", RegexOptions.CultureInvariant, matchTimeout);
    }

    /// <summary>The number of capturing groups, named ones included.</summary>
    public int GroupCount { get; }

    /// <summary>Returns true if the whole input matches.</summary>
    public bool Matches(string input) => _whole.IsMatch(input);

    /// <summary>
    /// Replaces every match. In the replacement, <c>$1</c> and <c>${name}</c> are groups, and a backslash quotes a character.
    /// </summary>
    /// <exception cref="FormatException">The replacement is malformed, or names a group that does not exist.</exception>
    public string ReplaceAll(string input, string replacement) => _part.Replace(input, match => Expand(match, replacement));

    private string Expand(Match match, string replacement)
    {
        var text = new StringBuilder();
        for (var i = 0; i < replacement.Length; )
        {
            var next = replacement[i++];
            if (next is '\\' or '$' && i == replacement.Length)
            {
                throw new FormatException($"the replacement '{replacement}' ends with {next}");
            }

            if (next == '$')
            {
                text.Append(match.Groups[ReadGroup(replacement, ref i)].ValueSpan);
            }
            else
            {
                text.Append(next == '\\' ? replacement[i++] : next);
            }
        }

        return text.ToString();
    }

    private int ReadGroup(string replacement, ref int i)
    {
        var start = i;
        if (
            replacement[i] == '{'
            && replacement.IndexOf('}', i) is > 0 and var end
            && _groupNumbers.TryGetValue(replacement[(i + 1)..end], out var named)
        )
        {
            i = end + 1;
            return named;
        }

        // As in Java, the group number ends before a digit that would exceed the group count.
        var number = 0;
        while (i < replacement.Length && char.IsAsciiDigit(replacement[i]) && (number * 10) + replacement[i] - '0' <= GroupCount)
        {
            number = (number * 10) + replacement[i++] - '0';
        }

        return i > start
            ? number
            : throw new FormatException(
                string.Create(CultureInfo.InvariantCulture, $"the $ at position {start} of the replacement '{replacement}' names no group")
            );
    }
}
