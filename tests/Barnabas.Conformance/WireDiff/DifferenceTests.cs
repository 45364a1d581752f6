using System.Text.Json;
using System.Text.RegularExpressions;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.WireDiff;

/// <summary>
/// Sends the same requests to Barnabas and Apache Kafka 4.4, and compares the responses field by field. Only the differences in
/// docs/reference/differences.md are allowed; wire/differences.jsonl has their machine-readable form.
/// </summary>
public sealed class DifferenceTests
{
    private const int MaxDocumentedDifferences = 15;
    private const int HarmlessRequests = 209;

    [BrokerFact(Need.Kafka, Need.ConfluentPython)]
    public void Responses_differ_from_Kafka_only_as_documented()
    {
        using var folder = new TempFolder();
        using var kafka = new WireBroker(BrokerKind.Kafka44);
        using var other = new WireBroker(Target.Kind);
        var harmless = WireLab.At("harmless.jsonl");
        var causes = ReadCauses();
        var unlisted = new Dictionary<string, List<int>>(); // Maps each difference to the versions in which it occurs.
        string[] names = ["log.jsonl", "groups.jsonl", "consumer.jsonl", "admin.jsonl", "transactions.jsonl", "hostile.jsonl"];
        string[] files = [harmless, .. names.Select(name => WireBroker.WireFile(name, folder))];
        foreach (var file in files)
        {
            var result = WireBroker.Python(
                WireLab.At("wire-diff"),
                "--json",
                "--timeout",
                "15",
                "--a",
                kafka.Broker.Bootstrap,
                "--b",
                other.Broker.Bootstrap,
                file
            );
            Assert.True(result.ExitCode is 0 or 1, result.Errors);
            Assert.True(file != harmless || result.Errors.StartsWith($"{HarmlessRequests} requests"), result.Errors);
            foreach (var line in Lines(result.Text).Where(line => !IsTimeOrIdentity(line) && !causes.Any(cause => cause.Covers(line))))
            {
                var where = $"{Path.GetFileName(file)}:{line.GetProperty("line")} {line.GetProperty("api")} {line.GetProperty("path")}";
                var key = $"{where}\n    Kafka    {Truncate(line, "a")}\n    Barnabas {Truncate(line, "b")}";
                unlisted[key] = [.. unlisted.GetValueOrDefault(key, []), line.GetProperty("version").GetInt32()];
            }
        }

        Assert.True(
            unlisted.Count == 0,
            $"{unlisted.Count} differences:\n" + string.Join('\n', unlisted.Select(each => $"v{string.Join(',', each.Value)} {each.Key}"))
        );
    }

    [Fact]
    public void Every_allowed_difference_is_documented_and_their_number_is_limited()
    {
        var rows = File.ReadLines(Checkout.At("docs/reference/differences.md"))
            .Where(line => line.StartsWith("| "))
            .Skip(1)
            .Select(line => line.Split('|')[1].Trim())
            .ToList();
        Assert.InRange(rows.Count, 0, MaxDocumentedDifferences);
        Assert.All(ReadCauses(), cause => Assert.Contains(cause.Row, rows));
    }

    /// <summary>
    /// Whether a difference is only in values that vary between runs, but that wire-diff does not ignore: directory IDs, assignments keyed
    /// by topic ID (which unit tests cover), and the current time in messages.
    /// </summary>
    private static bool IsTimeOrIdentity(JsonElement line)
    {
        static string WithoutTimes(JsonElement value) => Regex.Replace(value.GetRawText(), @"\d{13,}", "T");
        var path = line.GetProperty("path").GetString()!;
        return path.EndsWith("replicaDirectoryId")
            || (path.Contains("topicPartitions[topicId=") && path.EndsWith(']'))
            || WithoutTimes(line.GetProperty("a")) == WithoutTimes(line.GetProperty("b"));
    }

    private static List<Cause> ReadCauses() =>
        [
            .. Lines(File.ReadAllText(WireBroker.WireFile("differences.jsonl")))
                .Select(line => new Cause(
                    line.GetProperty("row").GetString()!,
                    GetPattern(line, "api"),
                    GetPattern(line, "path"),
                    GetPattern(line, "a"),
                    GetPattern(line, "b")
                )),
        ];

    /// <summary>Returns the named pattern, anchored at both ends. A missing pattern matches anything.</summary>
    private static Regex GetPattern(JsonElement line, string name) =>
        new(line.TryGetProperty(name, out var pattern) ? $"^({pattern.GetString()})$" : "", RegexOptions.Singleline);

    private static string Truncate(JsonElement line, string side)
    {
        var text = line.GetProperty(side).GetRawText();
        return text.Length <= 200 ? text : text[..200];
    }

    private static IEnumerable<JsonElement> Lines(string text) =>
        text.Split('\n').Where(line => line.StartsWith('{')).Select(line => JsonDocument.Parse(line).RootElement);

    /// <summary>A documented difference, and the APIs, paths and values that it covers.</summary>
    private sealed record Cause(string Row, Regex Api, Regex Path, Regex A, Regex B)
    {
        public bool Covers(JsonElement difference) =>
            Api.IsMatch(difference.GetProperty("api").GetString()!)
            && Path.IsMatch(difference.GetProperty("path").GetString()!)
            && A.IsMatch(difference.GetProperty("a").GetRawText())
            && B.IsMatch(difference.GetProperty("b").GetRawText());
    }
}
