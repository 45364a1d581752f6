using System.Text;
using Barnabas.Client;
using Barnabas.Client.Reading;
using Barnabas.Operations.RecordSearch.Filters;

namespace Barnabas.Tests.Operations;

public sealed class RecordFilterTests
{
    private const string Order = """
        {"id": 9223372036854775807, "amount": 10.50, "name": "M\u00fcller", "paid": true, "note": null, "huge": 1e300,
         "items": [{"sku": "a-1"}, {"sku": "b-2"}], "a b": {"c": [1, 2]}, "nested": "{\"x\": 1}"}
        """;

    [Theory]
    [InlineData("b-2", true)]
    [InlineData("B-2", false)]
    [InlineData("trace", true)]
    [InlineData("second", true)]
    [InlineData("offset", false)]
    [InlineData("key == \"42\" && value.amount > 10", true)]
    [InlineData("key == 42 && key != 43 && key < 100", true)]
    [InlineData("value.id == 9223372036854775807", true)]
    [InlineData("value.id == 9223372036854775806", false)]
    [InlineData("value.id > 9223372036854775806", true)]
    [InlineData("value.amount == 10.5 && value.amount >= 10.5 && value.amount <= 10.5", true)]
    [InlineData("value.amount < 10.5 || value.amount > 10.5", false)]
    [InlineData("value.huge > 1e299", true)]
    [InlineData("value.name == 'Müller'", true)]
    [InlineData("value.paid && value.paid == true && value.note == null", true)]
    [InlineData("!value.paid", false)]
    [InlineData("value.items[1].sku.startsWith('b') && value.items[0].sku.endsWith('1')", true)]
    [InlineData("value['a b'].c[1] == 2 && value.nested.x == 1", true)]
    [InlineData("value.items.contains('b-2')", true)]
    [InlineData(@"value.items[0].sku.matches('^[a-c]-\d$')", true)]
    [InlineData("value.matches('(?i)PAID')", true)]
    [InlineData("value.missing != 1", false)]
    [InlineData("!(value.missing == 1)", false)]
    [InlineData("value.missing == 1 || value.paid", true)]
    [InlineData("!has(value.missing) && has(value.note) && !has(value.items[2])", true)]
    [InlineData("headers.trace == 'second' && headers['no-value'] == null && !has(headers.other)", true)]
    [InlineData("partition in [1, 3] && offset == 7 && size(key) == 2", true)]
    [InlineData("timestamp > timestamp('2020-01-01') && timestamp < timestamp('2020-01-02T00:00Z')", true)]
    [InlineData("key == '1' || key == '42' && offset == 8", false)]
    public void Filter_selects_the_record(string filter, bool isMatch) =>
        Assert.Equal(isMatch ? FilterResult.Match : FilterResult.NoMatch, Evaluate(filter, Order));

    [Theory]
    [InlineData("plain text")]
    [InlineData("{\"a\": [1, ")]
    [InlineData("{\"b\": \"\\ud800\"}")]
    [InlineData("")]
    public void Field_of_a_value_that_is_not_JSON_is_undecodable(string value) =>
        Assert.Equal(FilterResult.Undecodable, Evaluate("value.b == 1", value));

    [Fact]
    public void Field_is_found_beside_the_deepest_JSON_that_decoding_writes() =>
        Assert.Equal(FilterResult.Match, Evaluate("value.b == 1", $$"""{"a":{{new string('[', 511)}}{{new string(']', 511)}},"b":1}"""));

    [Fact]
    public void Byte_order_mark_and_tombstone_are_handled()
    {
        Assert.Equal(FilterResult.Match, Evaluate("value.b == 1", "\uFEFF{\"b\": 1}"));
        Assert.Equal(FilterResult.NoMatch, Evaluate("value.b == 1", null));
        Assert.Equal(FilterResult.Match, Evaluate("value == null", null));
    }

    [Theory]
    [InlineData("key = 1", "character 5: write == to compare")]
    [InlineData("key == abc", "'abc' is unknown; quote a string")]
    [InlineData("key == 'abc", "expected '")]
    [InlineData("key == 1 and offset == 2", "expected &&, || or the end")]
    [InlineData("size(key)", "expected a comparison")]
    [InlineData("value.matches('(a)\\1')", "needs backtracking")]
    [InlineData("timestamp > timestamp('01.06.2020')", "expected a time")]
    [InlineData("(key in [1, 2]) in [true, false]", "must be a field")]
    public void Invalid_expression_is_explained(string filter, string message) =>
        Assert.Contains(message, Assert.Throws<ArgumentException>(() => RecordFilter.Parse(filter)).Message);

    [Fact]
    public void Size_and_depth_are_limited()
    {
        Assert.Contains("1 to 2000", Assert.Throws<ArgumentException>(() => RecordFilter.Parse(new string('a', 2001))).Message);
        foreach (
            var deep in new[]
            {
                new string('(', 900) + "key == 1",
                new string('!', 900) + "key == 1",
                "value" + string.Concat(Enumerable.Repeat(".a", 900)),
            }
        )
        {
            Assert.Contains("nested", Assert.Throws<ArgumentException>(() => RecordFilter.Parse(deep)).Message);
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Mutated_expressions_fail_only_with_an_explanation()
    {
        const string Seed = "!(value.items[1]['sku'].matches(\"b\\d\") || key in [1, 'x']) && has(headers.trace) && size(key) >= -1.5e3";
        var random = new Random(1);
        for (var i = 0; i < 2000; i++)
        {
            var text = Seed.Remove(random.Next(Seed.Length - 3), random.Next(3))
                .Insert(random.Next(Seed.Length - 3), $"{Seed[random.Next(Seed.Length)]}");
            var error = Record.Exception(() => Evaluate(text[..(text.Length - random.Next(3))], Order));
            Assert.True(error is null || error.Message.StartsWith("The filter is invalid"), $"{text}: {error}");
        }
    }

    private static FilterResult Evaluate(string filter, string? value) =>
        RecordFilter
            .Parse(filter)
            .Evaluate(
                new RecordView
                {
                    Partition = 3,
                    Offset = 7,
                    TimestampMs = 1_577_900_000_000,
                    Key = "42"u8,
                    Value = value is null ? null : Encoding.UTF8.GetBytes(value),
                    Headers = new ConsumeHeaders([
                        new("trace", "first"u8.ToArray()),
                        new("no-value", null),
                        new("trace", "second"u8.ToArray()),
                    ]).Read(),
                }
            );
}
