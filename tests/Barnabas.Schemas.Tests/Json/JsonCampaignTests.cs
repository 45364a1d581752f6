using System.Text.Json;
using System.Text.RegularExpressions;
using Barnabas.Schemas.Json;
using Oracle = Json.Schema;

namespace Barnabas.Schemas.Tests.Json;

public sealed class JsonCampaignTests
{
    private const int Rounds = 1500;

    [Fact]
    [Trait("Category", "Slow")]
    public void A_compatible_reader_accepts_the_data_of_the_writer() =>
        Run(random =>
        {
            var (seed, isModern) = (random.Next(), random.Next(2) == 0);
            var writer = new JsonGenerator(seed).CreateDocument(isModern);
            var reader = new JsonGenerator(seed, random).CreateDocument(isModern);
            var (read, written) = (JsonSchema.Parse(reader, []), JsonSchema.Parse(writer, []));
            if (read.FindIncompatibilities(written, SchemaLimits.MaxComparisonSteps, toleratesOverlap: false).Count > 0)
            {
                Assert.True((reader + writer).Contains("oneOf") || read.FindIncompatibilities(written).Count > 0, $"{writer}\n{reader}");
                return false;
            }

            var (writes, reads, values) = (CreateValidator(writer), CreateValidator(reader), new JsonGenerator(random.Next()));
            for (var i = 0; i < 40 && reader != writer; i++)
            {
                var value = JsonElement.Parse(JsonNotation.Expand(values.CreateValue(1 + (i % 2))));
                Assert.True(reads(value) || !writes(value), $"writer {writer}\nreader {reader}\nvalue {value}");
            }

            return reader == writer ? null : true;
        });

    [Fact]
    public void A_mutated_schema_is_rejected_or_has_stable_texts() =>
        Run(random =>
        {
            var original = new JsonGenerator(random.Next()).CreateDocument(random.Next(2) == 0);
            var tokens = original.Split('"');
            string[] choices = [.. tokens, "$id", "$ref", "$anchor", "$dynamicRef", "#/allOf/0", "//[", "%", "\\ud800", "é", ":-1e400,"];
            tokens[random.Next(tokens.Length)] = choices[random.Next(choices.Length)];
            JsonSchema schema;
            try
            {
                schema = JsonSchema.Parse(string.Join('"', tokens), []);
            }
            catch (InvalidSchemaException e)
            {
                Assert.StartsWith("line ", e.Message);
                return false;
            }

            var normalized = JsonSchema.Parse(schema.NormalizedText, []);
            Assert.Equal(schema.Text, JsonSchema.Parse(schema.Text, []).Text);
            Assert.Equal(schema.NormalizedText, normalized.NormalizedText);
            Assert.True(schema.FindIncompatibilities(normalized).Count == 0, schema.Text);
            _ = schema.FindIncompatibilities(JsonSchema.Parse(original, []));
            return true;
        });

    [Fact]
    public void Patterns_match_like_Regex() =>
        Run(random =>
        {
            var tokens = @"a b . ^ $ | * + ? {2} {1,2} {0,} ( ) (a|b) (?:ab) [a-c] [^a] [\d-] \w \D \. [ \".Split(' ');
            var pattern = string.Concat(random.GetItems(tokens, random.Next(1, 6)));
            var text = random.GetString("aab1.-", random.Next(5));
            var result = new PatternMatcher(new()).Match(pattern, text);
            Assert.True(result is null || result == Regex.IsMatch(text, pattern), $"{pattern} on {text}");
            return result;
        });

    private static Func<JsonElement, bool> CreateValidator(string text)
    {
        var registry = new Oracle.SchemaRegistry { Fetch = (_, _) => null };
        var schema = Oracle.JsonSchema.FromText(text, new() { SchemaRegistry = registry }, new("schema://test/root"));
        return value => schema.Evaluate(value).IsValid;
    }

    private static void Run(Func<Random, bool?> round)
    {
        var seed = int.TryParse(Environment.GetEnvironmentVariable("BARNABAS_SEED"), out var given) ? given : Random.Shared.Next();
        var random = new Random(seed);
        var failure = Record.Exception(() =>
        {
            var results = Enumerable.Range(0, Rounds).Select(_ => round(random)).ToList();
            Assert.All([true, false], expected => Assert.InRange(results.Count(result => result == expected), Rounds / 12, Rounds));
        });
        Assert.True(failure is null, $"BARNABAS_SEED={seed}\n{failure}");
    }
}
