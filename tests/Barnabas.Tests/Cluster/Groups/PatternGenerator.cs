namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Generates valid and invalid regular expressions from fragments of RE2/J's syntax. Stateless.</summary>
internal static class PatternGenerator
{
    // RE2/J does not terminate if it ignores the case of a range that ends beyond U+1C80, so no range can end with those characters.
    private static readonly string[] Characters =
    [
        .. "a b k K s Z 0 1 9 _ - - . : , ^ $ é ſ & { } < > = ! # P".Split(' '),
        " ",
        "_\u212A_",
        "_\U0001F600_",
    ];

    private static readonly string[] Escapes =
    [
        .. @"d D w W s S b B A z Z Q E Q. pL PL pN p{Lu} p{Ll} P{Ll} p{^Lu} p{Latin} p{Greek} p{Any} p{Pd} p{ p{} p pé"
            .Split(' ')
            .Select(escape => $@"\{escape}"),
        .. "x61 x{4b} x{} x{110000} x6 p{Lt} p{Common} p{Inherited} pM p{Mn} pP pS".Split(' ').Select(escape => $@"\{escape}"),
        .. @"- . _ ] [ \ ^ * 0 1 8 12 141 055 a n e y C é x{17F} <".Split(' ').Select(escape => $@"\{escape}"),
    ];

    private static readonly string[] ClassItems =
    [
        .. "a-z A-Z 0-9 a-b z-a --0 +-- a- - - ] [ [: :] [:alpha:] [:^alpha:] [:upper:] [:^lower:] [:word:] [:ascii:] [:x:] [:alpha".Split(
            ' '
        ),
        @"\d-z",
        @"a-\d",
        @"\x00-\x{10FFFF}",
        "a-é",
    ];

    private static readonly string[] Operators =
    [
        .. "* + ? *? +? ?? {2} {0} {1,} {0,2} {2,1} {,2} {01} {1 {1, {1001} {1,2}? {99999999999} | | ( ) [ ]".Split(' '),
        .. "(?i) (?-i) (?s) (?m) (?U) (?) (?-) (?i-) (?i-s) (?x) (?".Split(' '),
    ];

    private static readonly string[] GroupStarts = "( ( (?: (?i: (?-i: (?P<n> (?<m> (?P<> (?P<1> (?P<a-> (?P (?P= (?<= (?<! (?= (?-:".Split(
        ' '
    );

    /// <summary>Topic names that the fragments can match.</summary>
    public static string[] Names { get; } = [.. "a b k K s S Z 0 1 9 _ - . A P aa ab aA a- a. a1 ba -a 0a a_ kk 11 aaa a-b a.b".Split(' ')];

    public static string Create(Random random) => (random.Next(4) == 0 ? "(?i)" : "") + Create(random, depth: 2);

    /// <summary>Lists complete and incomplete repetition counts around every limit.</summary>
    public static IEnumerable<string> ListCounts()
    {
        string[] bounds = ["", " 1", .. "0 1 2 3 00 01 -1 +1 x \u0663 1000 1001 01001 4294967297 99999999999999999999".Split(' ')];
        return bounds
            .Concat(bounds.SelectMany(min => bounds.Select(max => $"{min},{max}")))
            .SelectMany(count => new[] { $"a{{{count}}}", $"a{{{count}", $"{{{count}}}", $"a*{{{count}}}", $"a{{{count},}}" });
    }

    /// <summary>Lists character escapes. Ranges reveal the values of the characters that no topic name contains.</summary>
    public static IEnumerable<string> ListEscapes()
    {
        string[] escapes =
        [
            .. Enumerable.Range(' ', 95).Select(code => $"{(char)code}"),
            .. "é \U0001F600 00 08 18 60 608 0601 1411 400 777 x4B x4b x611 x6g xg x\u0663\u0663 x{ x{61 x{g} x{+61}".Split(' '),
            .. "x{0} x{0000000000061} x{D800} x{10FFFF} x{110000} x{100000061}".Split(' '),
            "x{ 61}",
            "",
        ];
        int[] codes = [0, 7, 9, 10, 11, 12, 13, 0xE9, 0x100, 0x1FF, 0x1F600];
        return escapes.SelectMany(escape =>
            codes
                .SelectMany(code => new[] { $@"[\{escape}-\x{{{code:X}}}]", $@"[\x{{{code:X}}}-\{escape}]" })
                .Concat([$@"\{escape}", $@"[\{escape}]"])
        );
    }

    private static string Create(Random random, int depth) =>
        string.Concat(
            Enumerable
                .Range(0, 1 + random.Next(3))
                .Select(_ =>
                    random.Next(depth > 0 ? 12 : 10) switch
                    {
                        < 3 => Pick(random, Characters),
                        < 5 => Pick(random, Escapes),
                        < 8 => Pick(random, Operators),
                        < 10 => CreateClass(random),
                        _ => $"{Pick(random, GroupStarts)}{Create(random, depth - 1)})",
                    }
                )
        );

    private static string CreateClass(Random random) =>
        $"{(random.Next(4) == 0 ? "[^" : "[")}{string.Concat(Enumerable.Range(0, 1 + random.Next(3)).Select(_ =>
            Pick(random, random.Next(5) switch { < 2 => Characters, < 3 => Escapes, _ => ClassItems })))}]";

    private static string Pick(Random random, string[] choices) => choices[random.Next(choices.Length)];
}
