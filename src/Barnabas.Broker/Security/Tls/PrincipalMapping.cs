using System.Text;
using System.Text.RegularExpressions;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Regexes;

namespace Barnabas.Broker.Security.Tls;

/// <summary>A peer has a certificate, and no rule gives it a name.</summary>
internal sealed class UnnamedException(string message) : Exception(message);

/// <summary>
/// The rules that make a user's name of a certificate's subject: <c>ssl.principal.mapping.rules</c>. The first one that fits the whole subject gives
/// the name. Immutable.
/// </summary>
internal sealed class PrincipalMapping
{
    /// <summary>The setting, and its value where nobody has set it.</summary>
    public const string Key = "ssl.principal.mapping.rules", Default = "DEFAULT";

    private const string RuleStart = "RULE:";
    private static readonly TimeSpan MatchTimeMax = TimeSpan.FromMilliseconds(100);

    private readonly List<Rule> _rules;

    private PrincipalMapping(List<Rule> rules) => _rules = rules;

    /// <summary>One rule; no pattern takes every subject as it is.</summary>
    /// <param name="Pattern">Has to match the whole subject. Every match is replaced: for <c>.*</c> that is twice, as in Java.</param>
    /// <param name="Replacement">In Java's form.</param>
    /// <param name="Case">L, U, or a blank for as it is.</param>
    private sealed record Rule(JavaRegex? Pattern, string Replacement, char Case);

    /// <summary>Those of a listener.</summary>
    /// <exception cref="StartupException">They are none.</exception>
    public static PrincipalMapping Of(BrokerConfig config, string listener)
    {
        var own = ConfigLoader.PrefixOf(listener) + Key;
        var key = config.Find(own) is null ? Key : own;
        return Read(config.Find(key) ?? Default, config.OriginOf(key));
    }

    /// <summary>Reads the rules as one text: commas and blanks may be part of a pattern.</summary>
    /// <exception cref="StartupException">They are none.</exception>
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

    /// <summary>The name for a subject.</summary>
    /// <exception cref="UnnamedException">No rule matches, or the matching rule is invalid or takes too long.</exception>
    public string NameOf(string subject)
    {
        try
        {
            return NameIn(subject);
        }
        catch (FormatException fault)
        {
            throw new UnnamedException($"the rule of {Key} that matches its certificate {subject} is invalid: {fault.Message}");
        }
        catch (RegexMatchTimeoutException)
        {
            throw new UnnamedException($"its certificate is of {subject}, and a rule of {Key} takes over {MatchTimeMax.TotalMilliseconds} ms for that; write it more simply");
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

        throw new UnnamedException($"its certificate is of {subject}, which no rule of {Key} fits");
    }

    /// <summary>Everything before the next slash that has no backslash before it.</summary>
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
            throw new StartupException($"{origin}: {Key}: '{pattern}' is no regular expression: {fault.Message}", fault);
        }
    }

    /// <summary>Kafka takes a numbered reference to a missing group as text, provided that the pattern has a group.</summary>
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
        new($"{origin}: {Key}: '{rest}' is no rule; write DEFAULT, or RULE:pattern/replacement/ with L or U behind it, with commas between rules");
}
