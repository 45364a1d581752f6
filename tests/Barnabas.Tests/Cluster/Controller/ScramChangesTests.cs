using System.Text.Json;
using Barnabas.Messages;
using Barnabas.Messages.Json;
using Barnabas.Shared;

namespace Barnabas.Tests.Cluster.Controller;

/// <summary>
/// Replays SCRAM credential changes against one cluster. Each line of the file has a request and the response of Kafka 4.3.1.
/// </summary>
public sealed class ScramChangesTests
{
    [Fact]
    public void Credential_changes_match_Kafka()
    {
        using var fixture = new QuorumFixture().Format().Start();
        var differences = new List<string>();
        foreach (var text in File.ReadLines(Checkout.At("tests/Barnabas.Tests/Cluster/Controller/kafka-4.3.1.scram.jsonl")))
        {
            var line = JsonDocument.Parse(text).RootElement;
            var response = fixture.Send<AlterUserScramCredentialsResponse>(
                MessageJson.Decode<AlterUserScramCredentialsRequest>(line.GetProperty("request"), 0)
            );
            response.Results.Sort((a, b) => string.CompareOrdinal(a.User, b.User));
            var expected = MessageJson.Decode<AlterUserScramCredentialsResponse>(line.GetProperty("response"), 0);
            expected.Results.Sort((a, b) => string.CompareOrdinal(a.User, b.User));
            if (ErrorMessages.MaskJson(MessageJson.ToJson(response, 0)) != ErrorMessages.MaskJson(MessageJson.ToJson(expected, 0)))
            {
                differences.Add($"{text}\n    Barnabas {MessageJson.ToJson(response, 0)}");
            }
        }

        Assert.True(differences.Count == 0, string.Join('\n', differences));
        Assert.Equal(["a", "b"], fixture.Image.Security.ScramCredentials.Select(credential => credential.Name).Distinct());
    }
}
