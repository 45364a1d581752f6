using System.Text.Json;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.WireDiff;

/// <summary>Checks the error codes of the requests in wire/.</summary>
public sealed class ErrorCodeTests
{
    private static readonly string[] Files =
    [
        "log.jsonl",
        "groups.jsonl",
        "consumer.jsonl",
        "admin.jsonl",
        "transactions.jsonl",
        "hostile.jsonl",
    ];

    [BrokerFact(Need.Kafka, Need.ConfluentPython)]
    public void Each_request_returns_its_expected_error_code()
    {
        using var wire = new WireBroker(Target.Kind);
        var mismatches =
            from file in Files
            from response in wire.SendRequests(file)
            let expected = response.GetProperty("expect")
            where
                expected.ValueKind == JsonValueKind.Number
                && !response.GetProperty("codes").EnumerateArray().Any(code => code.GetInt32() == expected.GetInt32())
            select $"{file}:{response.GetProperty("line")} {response.GetProperty("api")} v{response.GetProperty("version")}: "
                + $"expected {expected}, got {Truncate(response.GetProperty("answer").GetRawText())}";
        var list = mismatches.ToList();
        Assert.True(list.Count == 0, string.Join('\n', list));
    }

    [Fact]
    public void Every_error_code_in_the_table_has_a_request_or_a_reason()
    {
        var table = File.ReadLines(WireBroker.WireFile("errors.txt")).Where(line => line.Length > 0 && line[0] != '#').ToList();
        var requested = Files
            .SelectMany(file => File.ReadLines(WireBroker.WireFile(file)))
            .Where(line => line.Length > 0 && line[0] != '#')
            .Select(line => JsonDocument.Parse(line).RootElement)
            .Where(line => line.TryGetProperty("expect", out _))
            .Select(line => $"{line.GetProperty("api").GetString()} {line.GetProperty("expect")}")
            .ToHashSet();
        var known = table.Select(Cell).ToHashSet();

        Assert.Equal(table.Count, known.Count);
        Assert.Equal([], table.Where(line => requested.Contains(Cell(line)) == line.Contains(" - ")).ToList());
        Assert.Equal([], requested.Except(known).ToList());
    }

    private static string Cell(string line) => string.Join(' ', line.Split(' ').Take(2));

    private static string Truncate(string text) => text.Length <= 300 ? text : text[..300];
}
