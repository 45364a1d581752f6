using System.Text.Json;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Messages.Json;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Broker.Handlers.Admin;

/// <summary>
/// Replays admin requests that were recorded against Kafka 4.4.0 and compares the responses. Kafka ran as a single node without an
/// authorizer, with one topic, metadata.version 30 and the other features at their highest levels. Each line of the file is a request with
/// its response.
/// </summary>
public sealed class RecordedResponsesTests
{
    private const string RecordedClusterId = "CAAAAAAAAAAAAAAAAAAAAA";
    private static readonly (string Name, short Level)[] Levels =
    [
        ("eligible.leader.replicas.version", 1),
        ("share.version", 1),
        ("streams.version", 1),
    ];

    private static string File => Checkout.At("tests/Barnabas.Tests/Broker/Handlers/Admin/kafka-4.4.0.answers.jsonl");

    [Fact]
    public async Task Single_node_admin_responses_match_Kafka_4_4()
    {
        await using var node = await TestNode.Start();
        using var client = node.Connect();
        var raised = client.Call<UpdateFeaturesResponse>(
            new UpdateFeaturesRequest
            {
                FeatureUpdates =
                [
                    .. Levels.Select(f => new UpdateFeaturesRequest.FeatureUpdateKey
                    {
                        Feature = f.Name,
                        MaxVersionLevel = f.Level,
                        UpgradeType = 1,
                    }),
                ],
            },
            2
        );
        Assert.Equal((ErrorCode.None, null), (raised.ErrorCode, raised.ErrorMessage));
        node.CreateTopic("elected", partitions: 2);
        var cluster = client.Call<DescribeClusterResponse>(new DescribeClusterRequest(), 1).ClusterId;

        var differences = new List<string>();
        foreach (var text in System.IO.File.ReadLines(File))
        {
            var line = JsonDocument.Parse(text.Replace(RecordedClusterId, cluster, StringComparison.Ordinal)).RootElement;
            var (api, version) = (line.GetProperty("api").GetString()!, line.GetProperty("version").GetInt16());
            var response = Send(client, api, version, line.GetProperty("request"));
            if (!JsonElement.DeepEquals(Mask(line.GetProperty("response")), Mask(response)))
            {
                differences.Add($"{text}\n    Barnabas {response.GetRawText()}");
            }
        }

        Assert.True(differences.Count == 0, string.Join('\n', differences));
    }

    private static JsonElement Mask(JsonElement json) => JsonDocument.Parse(ErrorMessages.MaskJson(json.GetRawText())).RootElement;

    internal static JsonElement Send(TestClient client, string api, short version, JsonElement request)
    {
        var key = Enum.Parse<ApiKey>(api);
        using var body = new ByteWriter();
        MessageJson.Encode(body, MessageTable.Find($"{api}Request")!, request, version);
        client.Send(TestClient.Frame(key, version, 1, body.Written));
        var reader = new ByteReader(client.Receive());
        reader.ReadInt32();
        if (ApiTable.Get(key).ResponseHeaderVersion(version) > 0)
        {
            reader.ReadUInt8();
        }

        using var stream = new MemoryStream();
        using (var json = new Utf8JsonWriter(stream))
        {
            MessageJson.Write(json, MessageTable.Find($"{api}Response")!, ref reader, version);
        }

        return JsonDocument.Parse(stream.ToArray()).RootElement;
    }
}
