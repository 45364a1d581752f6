using System.Text;
using System.Text.RegularExpressions;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Regexes;

namespace Barnabas.Broker.Security.Tls;

/// <summary>The exception that is thrown when no rule maps a peer's certificate to a principal.</summary>
internal sealed class UnnamedException(string message) : Exception(message);

/// <summary>
/// The rules in <c>ssl.principal.mapping.rules</c>, which map a certificate's subject to a principal name. The first rule that matches the
/// whole subject applies. Immutable.
/// </summary>
internal sealed class PrincipalMapping
{
    /// <summary>The configuration key and its default.</summary>
    public const string Key = "ssl.principal.mapping.rules", Default = "DEFAULT";

    private const string RuleStart = "RULE:";
    private static readonly TimeSpan MatchTimeMax = TimeSpan.FromMilliseconds(100);

    private readonly List<Rule> _rules;

    private PrincipalMapping(List<Rule> rules) => _rules = rules;

    /// <summary>A mapping rule. A rule without a pattern returns the subject unchanged.</summary>
    /// <param name="Pattern">Must match the whole subject. Every match is replaced, so <c>.*</c> is replaced twice, as in Java.</param>
    /// <param name="Replacement">The replacement, in Java's syntax.</param>
    /// <param name="Case">L for lower case, U for upper case, or a space to keep the case.</param>
    private sealed record Rule(JavaRegex? Pattern, string Replacement, char Case);

    /// <summary>Returns the rules of a listener.</summary>
    /// <exception cref="StartupException">The rules are invalid.</exception>
    public static PrincipalMapping Of(BrokerConfig config, string listener)
    {
        var own = ConfigLoader.PrefixOf(listener) + Key;
        var key = config.Find(own) is null ? Key : own;
        return Read(config.Find(key) ?? Default, config.OriginOf(key));
    }

    /// <summary>Parses the rules without splitting them first, because patterns may contain commas and spaces.</summary>
    /// <exception cref="StartupException">The rules are invalid.</exception>
    public static PrincipalMapping Read(string text, string origin)
    {
        var rules = new List<Rule>();
        var rest = text.AsSpan().Trim();
        while (!rest.IsEmpty)
        {
            if (rest.StartsWith(Default))
            {
                rules.Add(new Rule(null, "", ' '));
                rest = rest[Default.Length..];
            }
            else if (rest.StartsWith(RuleStart) && TakePart(rest[RuleStart.Length..], out var pattern, out var behind)
                && TakePart(behind, out var replacement, out behind))
            {
                var letter = behind is ['L' or 'U', ..] ? behind[0] : ' ';
                rest = letter == ' ' ? behind : behind[1..];
                var regex = Compile(pattern, origin);
                rules.Add(new Rule(regex, QuoteMissingGroups(replacement, regex.GroupCount), letter));
            }
            else
            {
                throw Wrong(origin, rest.ToString());
            }

            rest = rest.TrimStart();
            if (!rest.IsEmpty && rest[0] != ',')
            {
                throw Wrong(origin, rest.ToString());
            }

            rest = rest.IsEmpty ? rest : rest[1..].TrimStart();
        }

        return new PrincipalMapping(rules);
    }

    /// <summary>Returns the principal name for a subject.</summary>
    /// <exception cref="UnnamedException">No rule matches, or the matching rule is invalid or takes too long.</exception>
    public string NameOf(string subject)
    {
        try
        {
            return NameIn(subject);
        }
        catch (FormatException fault)
        {
            throw new UnnamedException($"the rule of {Key} that matches the certificate subject {subject} is invalid: {fault.Message}");
        }
        catch (RegexMatchTimeoutException)
        {
            throw new UnnamedException($"a rule of {Key} took more than {MatchTimeMax.TotalMilliseconds} ms to match the certificate subject {subject}; simplify the rule");
        }
    }

    private string NameIn(string subject)
    {
        foreach (var rule in _rules)
        {
            if (rule.Pattern is null)
            {
                return subject;
            }

            if (rule.Pattern.Matches(subject))
            {
                var name = rule.Pattern.ReplaceAll(subject, rule.Replacement);
                return rule.Case switch { 'L' => JavaCasing.ToLower(name), 'U' => JavaCasing.ToUpper(name), _ => name };
            }
        }

        throw new UnnamedException($"no rule of {Key} matches the certificate subject {subject}");
    }

    /// <summary>Splits the text at the next unescaped slash.</summary>
    private static bool TakePart(ReadOnlySpan<char> text, out string part, out ReadOnlySpan<char> behind)
    {
        for (var i = 0; i < text.Length; i++)
        {
            if (text[i] == '/')
            {
                part = text[..i].ToString();
                behind = text[(i + 1)..];
                return true;
            }

            i += text[i] == '\\' ? 1 : 0;
        }

        part = "";
        behind = default;
        return false;
    }

    private static JavaRegex Compile(string pattern, string origin)
    {
        try
        {
            return new JavaRegex(pattern, MatchTimeMax);
        }
        catch (ArgumentException fault)
        {
            throw new StartupException($"{origin}: {Key}: '{pattern}' is not a valid regular expression: {fault.Message}", fault);
        }
    }

    /// <summary>Escapes numbered references to missing groups, which Kafka treats as literal text if the pattern has any group.</summary>
    private static string QuoteMissingGroups(string replacement, int groupCount)
    {
        var text = new StringBuilder();
        for (var i = 0; i < replacement.Length; i++)
        {
            if (replacement[i] == '\\' && i + 1 < replacement.Length)
            {
                text.Append(replacement[i++]);
            }
            else if (groupCount > 0 && replacement.AsSpan(i) is ['$', >= '1' and <= '9' and var digit, ..] && digit - '0' > groupCount)
            {
                text.Append('\\');
            }

            text.Append(replacement[i]);
        }

        return text.ToString();
    }

    private static StartupException Wrong(string origin, string rest) =>
        new($"{origin}: {Key}: '{rest}' is not a valid rule; use DEFAULT or RULE:pattern/replacement/ with an optional L or U, separated by commas");
}
