using System.Text;
using System.Text.Json.Nodes;
using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Messages.Json;
using Barnabas.Protocol.Records;

namespace Barnabas.Conformance.Shares;

/// <summary>
/// The responses of one program to a script, without what may differ between programs: topic IDs, the wording of messages, and the order of
/// lists that Kafka keeps in hash tables. Owned by its test.
/// </summary>
internal sealed class Transcript
{
    /// <summary>The IDs of the topics that the scripts have created.</summary>
    public Dictionary<string, Uuid> Topics { get; } = [];

    /// <summary>The name of each step and its response.</summary>
    public List<(string Step, string Response)> Steps { get; } = [];

    public T Record<T>(string step, T response, short version)
        where T : IMessage
    {
        var json = Topics.Aggregate(MessageJson.ToJson(response, version), (text, topic) =>
            text.Replace($"{topic.Value}", topic.Key, StringComparison.Ordinal)
        );
        Steps.Add((step, Normalize(JsonNode.Parse(json), "")!.ToJsonString()));
        return response;
    }

    private static JsonNode? Normalize(JsonNode? node, string name) =>
        node switch
        {
            JsonObject fields => new JsonObject(
                fields
                    .Where(field => !field.Key.EndsWith("rrorMessage") && field.Key != "statusDetail")
                    .Select(field => KeyValuePair.Create(field.Key, Normalize(field.Value, field.Key)))
            ),
            JsonArray items => new JsonArray([
                .. items
                    .Select(item => Normalize(item, name))
                    .OrderBy(item => name == "acquiredRecords" ? "" : item?.ToJsonString(), StringComparer.Ordinal),
            ]),
            JsonValue when name == "records" => ListBatches(Convert.FromBase64String((string)node!)),
            _ => node?.DeepClone(),
        };

    private static string ListBatches(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder();
        while (RecordBatchHeader.TryRead(bytes, out var header) && header.SizeBytes <= bytes.Length)
        {
            Assert.Equal(header.Crc, BatchStamp.ComputeCrc(bytes[..(int)header.SizeBytes]));
            text.Append($"[{header.BaseOffset}-{header.LastOffset}]");
            bytes = bytes[(int)header.SizeBytes..];
        }

        return text.ToString();
    }
}
