namespace Barnabas.Broker.Config.Regexes;

/// <summary>
/// Builds .NET expressions that match one code point of a Java character class. Java's predefined classes cover only ASCII by default;
/// those of .NET cover Unicode. Stateless.
/// </summary>
internal static class JavaCharacterSets
{
    /// <summary>Matches any code point. .NET would otherwise match half of a surrogate pair.</summary>
    public const string Any = @"(?>[\uD800-\uDBFF][\uDC00-\uDFFF]|[\s\S])";

    /// <summary>The equivalent of Java's <c>\v</c>.</summary>
    public const string VerticalSpace = @"[\n-\r\u0085\u2028\u2029]";

    private const string Cased = @"[\p{Lu}\p{Ll}\p{Lt}]",
        Alphabetic = @"[\p{L}\p{Nl}]",
        WhiteSpace = @"[\t-\r\u0085\p{Z}]";

    public static string Not(string set) => $"(?:(?!{set}){Any})";

    public static string Union(List<string> sets) => sets is [var only] ? only : $"(?>{string.Join('|', sets)})";

    public static string Intersection(string left, string right) => $"(?:(?={left}){right})";

    /// <summary>
    /// Returns a class for the code points from <paramref name="first"/> to <paramref name="last"/>, or null for a range beyond U+FFFF.
    /// </summary>
    public static string? Range(int first, int last, JavaRegexFlags flags)
    {
        if (last > char.MaxValue)
        {
            return first == last ? $"(?:{char.ConvertFromUtf32(first)})" : null;
        }

        var range = Escape(first, last);
        if (!flags.HasFlag(JavaRegexFlags.IgnoreCase))
        {
            return $"[{range}]";
        }

        return flags.HasFlag(JavaRegexFlags.UnicodeCase) ? $"(?i:[{range}])" : $"[{range}{OtherCase('a', 'A')}{OtherCase('A', 'a')}]";

        string OtherCase(char from, char to) => Escape(Math.Max(first, from) - from + to, Math.Min(last, from + ('z' - 'a')) - from + to);

        static string Escape(int first, int last) => first > last ? "" : $@"\u{first:X4}-\u{last:X4}";
    }

    /// <summary>Returns the class for an escape such as <c>\d</c>, given its lower-case letter.</summary>
    public static string Predefined(char letter, JavaRegexFlags flags) =>
        (letter, flags.HasFlag(JavaRegexFlags.UnicodeClasses)) switch
        {
            ('d', false) => "[0-9]",
            ('d', true) => @"\p{Nd}",
            ('s', false) => @"[ \t-\r]",
            ('s', true) => WhiteSpace,
            ('w', false) => "[0-9A-Za-z_]",
            ('w', true) => @"[\p{L}\p{Nl}\p{M}\p{Nd}\p{Pc}\u200C\u200D]",
            ('h', _) => @"[ \t\u00A0\u1680\u180E\u2000-\u200A\u202F\u205F\u3000]",
            _ => VerticalSpace,
        };

    /// <summary>
    /// Returns the class for <c>\p{name}</c>, or null for scripts, blocks and other properties that .NET defines differently from Java.
    /// </summary>
    public static string? Property(string name, JavaRegexFlags flags)
    {
        var ignoresCase = flags.HasFlag(JavaRegexFlags.IgnoreCase);
        if (Posix(ignoresCase && name is "Lower" or "Upper" ? "Alpha" : name) is { } ascii)
        {
            return flags.HasFlag(JavaRegexFlags.UnicodeClasses) ? Unicode(name, ignoresCase) : ascii;
        }

        var category = name.StartsWith("Is", StringComparison.Ordinal) ? name[2..] : name;
        return category switch
        {
            "LC" => Cased,
            "Lu" or "Ll" or "Lt" when ignoresCase => Cased,
            ['L' or 'M' or 'N' or 'Z' or 'C' or 'P' or 'S'] or ['L' or 'M' or 'N' or 'Z' or 'C' or 'P' or 'S', >= 'a' and <= 'z'] =>
                $@"\p{{{category}}}",
            _ => category.Length < name.Length ? Unicode(category, ignoresCase) : null,
        };
    }

    private static string? Posix(string name) =>
        name switch
        {
            "Lower" => "[a-z]",
            "Upper" => "[A-Z]",
            "Alpha" => "[A-Za-z]",
            "Digit" => "[0-9]",
            "Alnum" => "[0-9A-Za-z]",
            "XDigit" => "[0-9A-Fa-f]",
            "Punct" => @"[!-/:-@\[-`{-~]",
            "Graph" => "[!-~]",
            "Print" => "[ -~]",
            "Blank" => @"[ \t]",
            "Space" => @"[ \t-\r]",
            "Cntrl" => @"[\x00-\x1F\x7F]",
            "ASCII" => @"[\x00-\x7F]",
            _ => null,
        };

    private static string? Unicode(string name, bool ignoresCase) =>
        name switch
        {
            "Alpha" or "Alphabetic" => Alphabetic,
            "Letter" => @"\p{L}",
            "Digit" => @"\p{Nd}",
            "Alnum" => @"[\p{L}\p{Nl}\p{Nd}]",
            "Lower" or "Lowercase" => ignoresCase ? Cased : @"\p{Ll}",
            "Upper" or "Uppercase" => ignoresCase ? Cased : @"\p{Lu}",
            "Punct" or "Punctuation" => @"\p{P}",
            "Space" or "WhiteSpace" or "White_Space" => WhiteSpace,
            _ => null,
        };
}
