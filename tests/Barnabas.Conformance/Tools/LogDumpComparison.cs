using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Tools;

/// <summary>Compares the output of <c>barnabas log dump</c> with that of Kafka's tool for the same files. Stateless.</summary>
internal static partial class LogDumpComparison
{
    /// <summary>Asserts that the offsets, timestamps and decoded fields match. Returns the number of decoded records.</summary>
    public static int AssertSame(IEnumerable<string> files, string kafka)
    {
        var actual = Command
            .Run(Checkout.Program, ["log", "dump", .. files, "-o", "jsonl"])
            .Succeeded()
            .Text.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonNode.Parse(line)!)
            .ToList();
        var expected = RecordLine().Matches(kafka);
        Assert.Equal(expected.Count, actual.Count);
        var decoded = 0;
        foreach (var (line, record) in expected.Zip(actual))
        {
            Assert.Equal(long.Parse(line.Groups["offset"].Value), (long)record["offset"]!);
            var time = DateTimeOffset.Parse((string)record["time"]!, CultureInfo.InvariantCulture);
            Assert.Equal(long.Parse(line.Groups["time"].Value), time.ToUnixTimeMilliseconds());
            if (record["type"] is not { } type)
            {
                continue;
            }

            decoded++;
            var text = line.Groups["rest"].Value;
            if (Payload().Match(text) is not { Success: true } parts)
            {
                Assert.Contains($"{type}", text, StringComparison.OrdinalIgnoreCase); // A control record.
                continue;
            }

            AssertSame(parts.Groups["key"].Value, record["key"]);
            AssertSame(parts.Groups["value"].Value, record["value"]);
        }

        return decoded;
    }

    private static void AssertSame(string kafka, JsonNode? actual)
    {
        if (kafka.Length == 0 || !kafka.StartsWith('{'))
        {
            Assert.Null(actual);
            return;
        }

        // Only Kafka's tool decodes the members' subscription and assignment bytes.
        var expected = JsonNode.Parse(kafka)!["data"]!.AsObject();
        expected.Remove("members");
        actual!.AsObject().Remove("members");
        Assert.True(JsonNode.DeepEquals(expected, actual), $"{expected.ToJsonString()}\n{actual.ToJsonString()}");
    }

    [GeneratedRegex(@"^\| offset: (?<offset>\d+) \w+: (?<time>-?\d+) (?<rest>.*)$", RegexOptions.Multiline)]
    private static partial Regex RecordLine();

    [GeneratedRegex(@"headerKeys: \[.*?\] (key: (?<key>.*?) )?payload: (?<value>.*)$")]
    private static partial Regex Payload();
}
