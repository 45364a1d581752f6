using System.Text;
using System.Text.RegularExpressions;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Regexes;

namespace Barnabas.Broker.Security.Tls;

/// <summary>The exception that is thrown when no rule maps a peer's certificate to a principal.</summary>
internal sealed class PrincipalMappingException(string message) : Exception(message);

/// <summary>
/// The rules in <c>ssl.principal.mapping.rules</c>, which map a certificate's subject to a principal name. The first rule that matches the
/// whole subject applies. Immutable.
/// </summary>
internal sealed class PrincipalMapping
{
    /// <summary>The configuration key and its default.</summary>
    public const string Key = "ssl.principal.mapping.rules",
        Default = "DEFAULT";

    private const string RuleStart = "RULE:";
    private static readonly TimeSpan MatchTimeout = TimeSpan.FromMilliseconds(100);

    private readonly List<Rule> _rules;

    private PrincipalMapping(List<Rule> rules) => _rules = rules;

    /// <summary>A mapping rule. A rule without a pattern returns the subject unchanged.</summary>
    /// <param name="Pattern">Must match the whole subject. As in Java, every match is replaced, so <c>.*</c> is also replaced for the empty
    /// match at the end.</param>
    /// <param name="Replacement">The replacement, in Java's syntax.</param>
    /// <param name="Case">L for lower case, U for upper case, or a space to keep the case.</param>
    private sealed record Rule(JavaRegex? Pattern, string Replacement, char Case);

    /// <summary>Returns the rules of a listener.</summary>
    /// <exception cref="StartupException">The rules are invalid.</exception>
    public static PrincipalMapping ForListener(BrokerConfig config, string listener)
    {
        var listenerKey = ConfigLoader.GetListenerPrefix(listener) + Key;
        var key = config.Find(listenerKey) is null ? Key : listenerKey;
        return Read(config.Find(key) ?? Default, config.GetOrigin(key));
    }

    /// <summary>Parses the rules without splitting them first, because patterns may contain commas and spaces.</summary>
    /// <exception cref="StartupException">The rules are invalid.</exception>
    public static PrincipalMapping Read(string text, string origin)
    {
        var rules = new List<Rule>();
        var remaining = text.AsSpan().Trim();
        while (!remaining.IsEmpty)
        {
            if (remaining.StartsWith(Default))
            {
                rules.Add(new Rule(null, "", ' '));
                remaining = remaining[Default.Length..];
            }
            else if (
                remaining.StartsWith(RuleStart)
                && TryReadPart(remaining[RuleStart.Length..], out var pattern, out var after)
                && TryReadPart(after, out var replacement, out after)
            )
            {
                var letter = after is ['L' or 'U', ..] ? after[0] : ' ';
                remaining = letter == ' ' ? after : after[1..];
                var regex = Compile(pattern, origin);
                rules.Add(new Rule(regex, QuoteMissingGroups(replacement, regex.GroupCount), letter));
            }
            else
            {
                throw InvalidRule(origin, remaining.ToString());
            }

            remaining = remaining.TrimStart();
            if (!remaining.IsEmpty && remaining[0] != ',')
            {
                throw InvalidRule(origin, remaining.ToString());
            }

            remaining = remaining.IsEmpty ? remaining : remaining[1..].TrimStart();
        }

        return new PrincipalMapping(rules);
    }

    /// <summary>Returns the principal name for a subject.</summary>
    /// <exception cref="PrincipalMappingException">No rule matches, or the matching rule is invalid or takes too long.</exception>
    public string GetPrincipalName(string subject)
    {
        try
        {
            return ApplyRules(subject);
        }
        catch (FormatException exception)
        {
            throw new PrincipalMappingException(
                $"the rule of {Key} that matches the certificate subject {subject} is invalid: {exception.Message}"
            );
        }
        catch (RegexMatchTimeoutException)
        {
            throw new PrincipalMappingException(
                $"a rule of {Key} took more than {MatchTimeout.TotalMilliseconds} ms to match the "
                    + $"certificate subject {subject}; simplify the rule"
            );
        }
    }

    private string ApplyRules(string subject)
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
                return rule.Case switch
                {
                    'L' => JavaCasing.ToLower(name),
                    'U' => JavaCasing.ToUpper(name),
                    _ => name,
                };
            }
        }

        throw new PrincipalMappingException($"no rule of {Key} matches the certificate subject {subject}");
    }

    /// <summary>Splits the text at the next unescaped slash.</summary>
    private static bool TryReadPart(ReadOnlySpan<char> text, out string part, out ReadOnlySpan<char> after)
    {
        for (var i = 0; i < text.Length; i++)
        {
            if (text[i] == '/')
            {
                part = text[..i].ToString();
                after = text[(i + 1)..];
                return true;
            }

            i += text[i] == '\\' ? 1 : 0;
        }

        part = "";
        after = default;
        return false;
    }

    private static JavaRegex Compile(string pattern, string origin)
    {
        try
        {
            return new JavaRegex(pattern, MatchTimeout);
        }
        catch (ArgumentException exception)
        {
            throw new StartupException($"{origin}: {Key}: '{pattern}' is not a valid regular expression: {exception.Message}", exception);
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

    private static StartupException InvalidRule(string origin, string remaining) =>
        new(
            $"{origin}: {Key}: '{remaining}' is not a valid rule; use DEFAULT or RULE:pattern/replacement/ with an optional L or U, "
                + $"separated by commas"
        );
}
