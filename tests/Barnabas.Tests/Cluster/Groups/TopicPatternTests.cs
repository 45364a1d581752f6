using System.Text.RegularExpressions;
using Barnabas.Protocol.Patterns;
using Barnabas.Shared;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Checks subscription regexes against what RE2/J 1.8 accepts, rejects and matches.</summary>
public sealed class TopicPatternTests
{
    [Theory]
    [InlineData("[", PatternErrors.UnclosedSet)]
    [InlineData("[a", PatternErrors.UnclosedSet)]
    [InlineData("(", PatternErrors.UnclosedGroup)]
    [InlineData("(a", PatternErrors.UnclosedGroup)]
    [InlineData("a)", PatternErrors.UnopenedGroup)]
    [InlineData("a{1,2000}", PatternErrors.CountTooLarge)]
    [InlineData("x{1001}", PatternErrors.CountTooLarge)]
    [InlineData("(?:(?:||||||||||){1000}){99}", PatternErrors.TooLarge)]
    [InlineData("(?:(?:a*(?)*(?)*(?)*){1000}){49}", PatternErrors.TooLarge)]
    [InlineData("a{3,2}", PatternErrors.DescendingCounts)]
    [InlineData("(?=a)", PatternErrors.GroupOptions)]
    [InlineData("(?>a)", PatternErrors.GroupOptions)]
    [InlineData("(?#c)", PatternErrors.GroupOptions)]
    [InlineData("(?i", PatternErrors.GroupOptions)]
    [InlineData("(?x)a", PatternErrors.GroupOptions)]
    [InlineData("a**", PatternErrors.AdjacentRepetitions)]
    [InlineData("a++", PatternErrors.AdjacentRepetitions)]
    [InlineData("a{2}{3}", PatternErrors.AdjacentRepetitions)]
    [InlineData("*a", PatternErrors.NothingToRepeat)]
    [InlineData("{2}", PatternErrors.NothingToRepeat)]
    [InlineData("{+", PatternErrors.AdjacentRepetitions)]
    [InlineData("[b-a]", PatternErrors.DescendingRange)]
    [InlineData(@"\p{IsGreek}", PatternErrors.UnicodeClass)]
    [InlineData(@"\p{Foo}", PatternErrors.UnicodeClass)]
    [InlineData("[[:foo:]]", PatternErrors.PosixClass)]
    [InlineData(@"\", PatternErrors.UnfinishedEscape)]
    [InlineData("(?P<n>a)(?P<n>b)", PatternErrors.ReusedGroupName)]
    [InlineData("(?<a-b>c)", PatternErrors.GroupName)]
    [InlineData("{1001}", PatternErrors.CountTooLarge)]
    [InlineData("a*{3,2}", PatternErrors.DescendingCounts)]
    [InlineData("a{1,99999999999999999999}", PatternErrors.CountTooLarge)]
    [InlineData(@"\x6", PatternErrors.HexEscape)]
    [InlineData(@"\x{}", PatternErrors.HexEscape)]
    [InlineData(@"\x{61", PatternErrors.HexEscape)]
    [InlineData(@"\x{110000}", PatternErrors.HexEscape)]
    [InlineData(@"\x{FFFFFFFF}", PatternErrors.HexEscape)]
    [InlineData(@"\x{100000061}", PatternErrors.HexEscape)]
    public void Invalid_pattern_is_rejected_with_its_fault_and_remedy(string pattern, string expectedError) =>
        Assert.Equal(expectedError, TopicPattern.Validate(pattern));

    [Fact]
    public void Escapes_unknown_to_RE2J_are_rejected()
    {
        foreach (var escape in "1 8 C Z h R X G e cA u0041 k<n> y".Split(' '))
        {
            Assert.Equal(PatternErrors.UnknownEscape, TopicPattern.Validate('\\' + escape));
        }
    }

    [Theory]
    [InlineData("a|b", "a b")]
    [InlineData("a.*", "a ab a-1 a.b")]
    [InlineData("(?P<n>a)", "a")]
    [InlineData("(?<n>a)b?", "a ab")]
    [InlineData(@"\pN", "7")]
    [InlineData(@"\p{Greek}", "")]
    [InlineData(@"\PN", "a b _ A")]
    [InlineData("(?i)A", "a A")]
    [InlineData("(?i:A)b", "ab")]
    [InlineData("[[:alpha:]]", "a b A")]
    [InlineData("[^[:alpha:]]", "_ 7")]
    [InlineData(@"\Qa.b\E", "a.b")]
    [InlineData(@"a\z", "a")]
    [InlineData(@"\Aa", "a")]
    [InlineData(@"\ba\b", "a")]
    [InlineData("^a$", "a")]
    [InlineData(@"\x61", "a")]
    [InlineData(@"\x{61}", "a")]
    [InlineData(@"\141", "a")]
    [InlineData("[a&&b]", "a b")]
    [InlineData("(?U)a+?", "a")]
    [InlineData("(?s).", "a b _ 7 A")]
    [InlineData("(?-i)a", "a")]
    [InlineData(@"[\d]", "7")]
    [InlineData(@"\pL", "a b A")]
    [InlineData(@"\p{Lu}", "A")]
    [InlineData("a{,3}", "")]
    [InlineData("{", "")]
    [InlineData("a{", "")]
    [InlineData("a|", "a")]
    [InlineData("", "")]
    [InlineData("(|a)b", "b ab")]
    [InlineData(@"a\-1", "a-1")]
    [InlineData("a[.-]\\w", "a-1 a.b")]
    [InlineData("a{1,2}[^-]b", "a.b")]
    [InlineData(@"\_", "_")]
    [InlineData("é", "")]
    [InlineData("a[a-z0-9-_]+", "ab a-1")]
    [InlineData(@"a[\w-.]+", "ab a-1 a.b")]
    [InlineData("[[:a]", "a")]
    [InlineData("a(?i)?b", "b ab")]
    [InlineData("(?i)[[:^lower:]]", "_ 7")]
    public void Valid_pattern_matches_whole_names(string pattern, string matched)
    {
        string[] names = ["a", "b", "ab", "a-1", "a.b", "_", "7", "A"];
        Assert.Null(TopicPattern.Validate(pattern));
        Assert.Equal(matched, string.Join(' ', TopicPattern.Compile(pattern).Match(names)));
    }

    [Theory]
    [InlineData("a{0,1000}")]
    [InlineData("(a{1,100}){1,10}")]
    [InlineData("((((((((((((((((((((a+)+)+)+)+)+)+)+)+)+)+)+)+)+)+)+)+)+)+)+)+")]
    [InlineData("(a?){1000}a{248}")]
    [InlineData("(a|a)*(a|a)*(a|a)*")]
    [InlineData("(a*)*(a*)*(a*){2,}")]
    [InlineData("(a{1,4}b?){60,200}")]
    [InlineData("(.?.?.?){500}")]
    [InlineData("((a{1,10}){1,10}){1,10}")]
    public void Large_patterns_match_correctly(string pattern)
    {
        Assert.Null(TopicPattern.Validate(pattern));
        var name = new string('a', 248);
        Assert.Equal(name, string.Join(' ', TopicPattern.Compile(pattern).Match([name, name[1..] + "!\n"])));
    }

    [Fact]
    public void Operators_that_flags_separate_cannot_exhaust_the_stack() =>
        Assert.Equal(PatternErrors.TooDeep, TopicPattern.Validate("a" + string.Concat(Enumerable.Repeat("*(?)", 8_000))));

    [PeerFact(Need.Kafka)]
    [Trait("Category", "Slow")]
    public void Generated_patterns_are_rejected_and_matched_as_by_RE2J()
    {
        using var folder = new TempFolder();
        var random = new Random(1);
        var generated = Enumerable.Range(0, 20_000).Select(_ => PatternGenerator.Create(random));
        string[] patterns = [.. generated.Concat(PatternGenerator.ListCounts()).Concat(PatternGenerator.ListEscapes()).Distinct()];
        File.WriteAllLines(folder.At("patterns"), patterns);
        using var java = Programs.Start(
            "java",
            [
                "-cp",
                ApacheKafka.ClassPath,
                Checkout.At("tests/kafka/PatternOracle.java"),
                folder.At("patterns"),
                folder.At("results"),
                string.Join(' ', PatternGenerator.Names),
            ]
        );
        java.WaitForExit();
        var expected = File.ReadAllLines(folder.At("results"));
        Assert.Equal(patterns.Zip(expected), patterns.Select(pattern => (pattern, Describe(pattern))));

        static string Describe(string pattern) => TopicPattern.Validate(pattern) is { Length: > 0 } ? "rejected" : Match(pattern);

        static string Match(string pattern)
        {
            var isMatch = TopicPattern.Compile(pattern).CreateMatcher();
            return string.Concat(PatternGenerator.Names.Select(name => isMatch(name) ? '1' : '0'));
        }
    }

    /// <summary>Generates random patterns in the syntax that both engines support.</summary>
    [Fact]
    public void Random_patterns_match_like_the_dotnet_engine()
    {
        var random = new Random(20261128);
        for (var i = 0; i < 3_000; i++)
        {
            var pattern = Expression(random, 4);
            var reference = new Regex($@"\A(?:{pattern})\z", RegexOptions.CultureInvariant, TimeSpan.FromSeconds(10));
            var names = Enumerable.Range(0, 20).Select(_ => new string(random.GetItems<char>("ab_-", random.Next(7)))).ToList();
            var matched = TopicPattern.Compile(pattern).Match(names);
            Assert.Equal((pattern, string.Join(' ', names.Where(name => reference.IsMatch(name)))), (pattern, string.Join(' ', matched)));
        }
    }

    [Fact]
    public void Non_ASCII_characters_match_as_literals_and_wildcards() =>
        Assert.Equal("é é😀 x", string.Join(' ', TopicPattern.Compile(@"é.+|[^y]{1}|\x{D800}").Match(["é", "é😀", "x", "y", "àx"])));

    [Theory, InlineData(0xD800), InlineData(0xDFFF)]
    public void Escaped_lone_surrogate_is_the_replacement_character(int surrogate)
    {
        var escape = $@"\{(char)surrogate}";
        Assert.Equal("\uFFFD", Assert.Single(TopicPattern.Compile(escape).Match(["\uFFFD", "a", escape[1..]])));
        Assert.Equal("\uFFFDa", Assert.Single(TopicPattern.Compile(escape + "a").Match(["\uFFFD", "\uFFFDa"])));
        Assert.Null(TopicPattern.Validate($"[\uFFFD-{escape}]"));
        Assert.Equal(PatternErrors.DescendingRange, TopicPattern.Validate($"[\uFFFE-{escape}]"));
    }

    [Fact]
    public void Pathological_patterns_run_quickly_or_are_rejected()
    {
        var name = new string('a', 248) + "!";
        Assert.Empty(TopicPattern.Compile("(a+)+").Match([name]));
        Assert.Empty(TopicPattern.Compile("(a|aa)*(a|aa)*(a|aa)*b").Match([name]));
        Assert.NotNull(TopicPattern.Validate("((((a{100}){100}){100}){100})"));
        Assert.NotNull(TopicPattern.Validate(new string('(', 10_000)));
        Assert.Null(TopicPattern.Validate(new string('a', 10_000)));
    }

    private static string Expression(Random random, int depth) =>
        depth == 0
            ? new[] { "a", "b", ".", "[^a]", "[a_]", @"\w", @"\b", @"\B", "^", "$", "" }[random.Next(11)]
            : random.Next(5) switch
            {
                0 => $"{Expression(random, depth - 1)}|{Expression(random, depth - 1)}",
                1 => $"(?:{Expression(random, depth - 1)}){new[] { "*", "+", "?", "{2}", "{1,3}", "{0,2}", "{2,}" }[random.Next(7)]}",
                2 => $"({Expression(random, depth - 1)})",
                _ => Expression(random, depth - 1) + Expression(random, depth - 1),
            };
}
