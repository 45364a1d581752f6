using Barnabas.Schemas.Json;
using static Barnabas.Schemas.Tests.Json.JsonNotation;

namespace Barnabas.Schemas.Tests.Json;

public sealed class JsonLimitTests
{
    [Theory]
    [InlineData("@", 5000)]
    [InlineData("{properties:{a:@}}", 2000)]
    [InlineData("{not:{required:[a],properties:{a:@}}}", 2000)]
    [InlineData("{anyOf:[@,@]}", 40)]
    [Trait("Category", "Slow")]
    public void A_long_chain_is_too_complex_only_if_it_changes(string link, int length) =>
        RunOnSmallStack(() =>
        {
            var start = "{$ref:#/x/0,x:[" + Repeat(length, i => link.Replace("@", $"{{$ref:#/x/{i + 1}}}"));
            Assert.Equal("", Compare(start + ",NUMBER]}", start + ",NUMBER]}"));
            Assert.Equal("TOO_COMPLEX", Compare(start + ",INTEGER]}", start + ",NUMBER]}"));
        });

    [Fact]
    public void The_deepest_schema_and_pattern_fit_the_stack() =>
        RunOnSmallStack(() =>
        {
            static string Nest(string leaf) =>
                string.Concat(Enumerable.Repeat("{additionalProperties:", 199)) + leaf + new string('}', 199);
            Assert.Equal("", Compare(Nest($"{{pattern:'{new string('(', 249)}a{new string(')', 249)}'}}"), Nest("{const:a}")));
        });

    [Fact]
    public void Diamonds_of_references_are_compared_once()
    {
        static JsonSchema Create(string leaf) =>
            Enumerable
                .Range(0, 60)
                .Aggregate(Parse(leaf), (inner, _) => Parse("{properties:{a:{$ref:a},b:{$ref:b}}}", new("a", inner), new("b", inner)));
        Assert.Empty(Create("NUMBER").FindIncompatibilities(Create("INTEGER")));
        Assert.NotEmpty(Create("INTEGER").FindIncompatibilities(Create("NUMBER")));
    }

    [Theory]
    [InlineData("^(a+)+$", false)]
    [InlineData("((a{999}){999}){999}", null)]
    [InlineData(@"(a)\1", null)]
    public void An_expensive_pattern_has_bounded_work(string pattern, bool? expected) =>
        Assert.Equal(expected, new PatternMatcher(new()).Match(pattern, new string('a', 1000) + "b"));

    [Fact]
    public void Reports_are_bounded()
    {
        var found = Parse("{required:[" + Repeat(50, i => $"a{i}{new string('a', 5000)}") + "]}").FindIncompatibilities(Parse("{}"));
        Assert.Equal(SchemaLimits.MaxIncompatibilities, found.Count(entry => entry.Path.Length < 200));
    }

    [Fact]
    public void Text_that_references_multiply_is_rejected()
    {
        var uris = $"{{$id:{new string('a', 1900)}/,allOf:[{Repeat(3000, i => $"{{$id:a{i}}}")}]}}";
        var values = "{allOf:[{$ref:#/x},{$ref:#/x/const}],x:{const:{const:" + new string('a', 600_000) + "}}}";
        Assert.All([uris, values], text => Assert.Contains("exceed", Assert.Throws<InvalidSchemaException>(() => Parse(text)).Message));
    }

    private static void RunOnSmallStack(Action test)
    {
        Exception? failure = null;
        var thread = new Thread(() => failure = Record.Exception(test), 1 << 20);
        thread.Start();
        thread.Join();
        Assert.Null(failure);
    }
}
