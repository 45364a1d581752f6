using System.Text.Json;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Handlers.Admin;

/// <summary>
/// Replays quota requests that were recorded against Kafka 4.4.0 and compares the responses. Each line of the file is a request with its
/// response. Arrays are sorted first, because Kafka's order is unspecified.
/// </summary>
public sealed class AlterClientQuotasTests
{
    private const string RecordingPath = "tests/Barnabas.Tests/Broker/Handlers/Admin/kafka-4.4.0.quotas.jsonl";

    [Fact]
    public async Task Quota_responses_match_Kafka_4_4()
    {
        await using var node = await TestNode.Start();
        using var client = node.Connect();
        var differences = new List<string>();
        foreach (var text in File.ReadLines(Checkout.At(RecordingPath)))
        {
            var line = JsonDocument.Parse(text).RootElement;
            var (api, version) = (line.GetProperty("api").GetString()!, line.GetProperty("version").GetInt16());
            var response = RecordedResponsesTests.Send(client, api, version, line.GetProperty("request"));
            if (DescribeUsersTests.Sorted(line.GetProperty("response")) != DescribeUsersTests.Sorted(response))
            {
                differences.Add($"{text}\n    Barnabas {response.GetRawText()}");
            }
        }

        Assert.True(differences.Count == 0, string.Join('\n', differences));
    }
}
