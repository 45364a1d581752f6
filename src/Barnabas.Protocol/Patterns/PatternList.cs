namespace Barnabas.Protocol.Patterns;

/// <summary>
/// A comma-separated list of RE2/J expressions, as the brokers store it for a mirror. Every entry is an expression, so the dot of a plain
/// name matches any character. Another rule would change which topics an existing mirror copies. Stateless.
/// </summary>
public static class PatternList
{
    /// <summary>Splits a list of patterns at the commas that are not escaped and not inside brackets, braces or parentheses.</summary>
    public static IEnumerable<string> Split(string list)
    {
        var start = 0;
        var depth = 0;
        var isInClass = false;
        var patterns = new List<string>();
        for (var i = 0; i < list.Length; i++)
        {
            switch (list[i])
            {
                case '\\':
                    i++;
                    break;
                case '[' or ']':
                    isInClass = list[i] == '[';
                    break;
                case '(' or '{' or ')' or '}' when !isInClass:
                    depth += list[i] is '(' or '{' ? 1 : -1;
                    break;
                case ',' when depth <= 0 && !isInClass:
                    patterns.Add(list[start..i].Trim());
                    start = i + 1;
                    break;
            }
        }

        return patterns.Append(list[start..].Trim()).Where(pattern => pattern.Length > 0);
    }

    /// <summary>Returns a predicate for whole names, which is not thread-safe. An empty list matches nothing.</summary>
    public static Predicate<string> Compile(string list)
    {
        var matchers = Split(list).Select(pattern => TopicPattern.Compile(pattern).CreateMatcher()).ToList();
        return name => matchers.Exists(matches => matches(name));
    }
}
