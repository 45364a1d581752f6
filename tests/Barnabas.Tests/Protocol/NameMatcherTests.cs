using Barnabas.Protocol.Patterns;

namespace Barnabas.Tests.Protocol;

/// <summary>Pins what each option selects, because an upgrade must not start or stop the mirroring of a topic.</summary>
public sealed class NameMatcherTests
{
    private const string Invalid = "invalid",
        Unsupported = "unsupported",
        Both = "pay.eu pay-eu";

    private static readonly string[] Names = ["pay.eu", "pay-eu", "PAY.EU", "aa", "ab", "a1"];

    [Theory]
    [InlineData("pay", "", "", "", "", "")]
    [InlineData("pay.eu", Both, "pay.eu", Both, Both, "pay.eu PAY.EU")]
    [InlineData("pay[.]eu", "pay.eu", "pay.eu", "pay.eu", "pay.eu", "pay.eu PAY.EU")]
    [InlineData("^pay.*$", Both, Both, Both, Both, Both + " PAY.EU")]
    [InlineData("(?i)A|AB", "ab", "ab", "ab", "ab", "ab")]
    [InlineData("a{1,2}", "aa", "aa", "aa", "aa", "aa")]
    [InlineData("a(?!a).", Invalid, "ab a1", "ab a1", Unsupported, "ab a1")]
    [InlineData(@"(.)\1", Invalid, "aa", "aa", Unsupported, "aa")]
    [InlineData(@"(?'n'a)\u0062\Z", Invalid, "ab", "ab", "ab", "ab")]
    [InlineData("a[a-z-[a]]", "", "ab", "ab", "ab", "ab")]
    [InlineData("a[[:digit:]]", "a1", "", "", "", "")]
    [InlineData(@"\Qpay.eu\E", "pay.eu", "pay.eu", "pay.eu", "pay.eu", Invalid)]
    [InlineData(@"(?P<n>a)\pN", "a1", "a1", "a1", "a1", Invalid)]
    [InlineData("a)(b", Invalid, Invalid, Invalid, "ab", Invalid)]
    [InlineData("*", Invalid, Invalid, Invalid, Invalid, Invalid)]
    public void Pattern_selects_the_expected_names(
        string pattern,
        string mirror,
        string copy,
        string consume,
        string subscription,
        string canal
    )
    {
        Assert.Equal(mirror, TopicPattern.Validate(pattern) is null ? Select(PatternList.Compile(pattern)) : Invalid);
        Assert.Equal(copy, Select(pattern, PatternSyntax.NameOrExpression));
        Assert.Equal(consume, Select(pattern, PatternSyntax.Expression));
        Assert.Equal(subscription, Select(pattern, PatternSyntax.Subscription));
        Assert.Equal(canal, Select(pattern, PatternSyntax.Canal));
    }

    private static string Select(Predicate<string> matches) => string.Join(' ', Array.FindAll(Names, matches));

    private static string Select(string pattern, PatternSyntax syntax)
    {
        try
        {
            return Select(new NameMatcher(pattern, syntax).IsMatch);
        }
        catch (ArgumentException)
        {
            return Invalid;
        }
        catch (NotSupportedException)
        {
            return Unsupported;
        }
    }
}
