using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Messages.Json;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Sasl;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Security.Authorization;

/// <summary>
/// Replays the requests of <c>answers.jsonl</c> as users with no, some and all permissions, and compares the responses with those of Apache
/// Kafka. Immutable.
/// </summary>
public static class AccessPlay
{
    /// <summary>The super user that sets up the cluster.</summary>
    public const string Admin = "admin";

    /// <summary>The users that send the requests.</summary>
    public static readonly string[] Users = ["none", "some", "all"];

    /// <summary>The password of all users, if the listener requires authentication.</summary>
    public const string Password = "secret";

    private const string Path = "tests/Barnabas.Tests/Broker/Security/Authorization/answers.jsonl";

    // The fields that authorization affects. Other tests cover offsets, epochs and addresses.
    private static readonly HashSet<string> Told =
    [
        "errorCode", "partitionErrorCode", "topicConfigErrorCode", "errorMessage", "name", "topic", "topicName", "groupId", "transactionalId", "key", "resourceName",
        "resourceType", "principal", "user", "partitionIndex", "partition", "index", "authorizedOperations", "topicAuthorizedOperations",
        "clusterAuthorizedOperations", "operation", "subscribedTopicNames",
    ];

    private static readonly HashSet<string> Left = ["configs", "replicaNodes", "isrNodes", "offlineReplicas", "replicas", "brokers"];

    /// <summary>Returns a user's SASL mechanism: SCRAM for the users that the setup creates, and PLAIN for the others.</summary>
    public static ISaslMechanism LoginOf(string user) => user is "none" or "some"
        ? new ScramMechanism(ScramOf(user), user, Password, () => Guid.NewGuid().ToString("N")) : new PlainMechanism(user, Password);

    /// <summary>
    /// Returns the lines of the file. Each has <c>api</c>, <c>version</c>, <c>request</c>, and the response for each user.
    /// </summary>
    public static IReadOnlyList<JsonObject> Lines() =>
        [.. File.ReadLines(Checkout.At(Path)).Where(line => line.StartsWith('{')).Select(line => JsonNode.Parse(line)!.AsObject())];

    /// <summary>Replays all requests against a new broker, and returns the file's lines with that broker's responses.</summary>
    /// <param name="connect">Opens a connection for a user.</param>
    public static IReadOnlyList<string> Play(Func<string, AccessConnection> connect)
    {
        using var admin = connect(Admin);
        var ids = SetUp(admin);
        var played = new List<string>();
        var connections = Users.ToDictionary(user => user, connect);
        var served = admin.Ask("ApiVersions", 0, Of("{}")).GetProperty("apiKeys").EnumerateArray().Select(api => (ApiKey)api.GetProperty("apiKey").GetInt16()).ToHashSet();
        foreach (var line in Lines())
        {
            var (api, version) = ((string)line["api"]!, (short)(int)line["version"]!);

            // Delegation tokens are described only to authenticated clients.
            var isServed = served.Contains(Enum.Parse<ApiKey>(api)) && (api != "DescribeDelegationToken" || served.Contains(ApiKey.SaslAuthenticate));
            foreach (var user in isServed ? Users : [])
            {
                var request = ids.Aggregate(line["request"]!.ToJsonString(), (text, id) => text.Replace(id.Key, id.Value, StringComparison.Ordinal))
                    .Replace("$user", user, StringComparison.Ordinal);
                var answer = connections[user].Ask(api, version, JsonDocument.Parse(request).RootElement);
                line[user] = Essence(JsonNode.Parse(answer.GetRawText()))?.DeepClone();
            }

            played.Add(line.ToJsonString(new JsonSerializerOptions { Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping }));
        }

        foreach (var connection in connections.Values)
        {
            connection.Dispose();
        }

        return played;
    }

    /// <summary>Compares the responses with the file. With BARNABAS_UPDATE=1, rewrites the file first if the caller allows it.</summary>
    public static void Judge(IReadOnlyList<string> played, bool mayWrite)
    {
        if (mayWrite && Environment.GetEnvironmentVariable("BARNABAS_UPDATE") == "1")
        {
            File.WriteAllLines(Checkout.At(Path), played);
        }

        var differences = File.ReadAllLines(Checkout.At(Path)).Zip(played).Where(pair => pair.First != pair.Second)
            .Select(pair => $"expected {pair.First}\nactual   {pair.Second}").ToList();
        Xunit.Assert.True(differences.Count == 0, $"{differences.Count} responses differ:\n{string.Join("\n\n", differences)}");
    }

    private static Dictionary<string, string> SetUp(AccessConnection admin)
    {
        admin.Ask("AlterUserScramCredentials", 0, Of($$"""{"deletions":[],"upsertions":[{{string.Join(',', Users[..2].Select(ScramUser))}}]}"""));
        string[] topics = ["seen", "hidden", "old", "extended", "made-all", "new-all"];
        admin.Ask("CreateTopics", 7, Of($$"""{"timeoutMs":30000,"topics":[{{string.Join(',', topics.Select(topic =>
            $$"""{"name":"{{topic}}","numPartitions":1,"replicationFactor":1}"""))}}]}"""));
        admin.Ask("FindCoordinator", 4, Of("""{"keyType":0,"coordinatorKeys":["seen"]}"""));
        admin.Ask("FindCoordinator", 4, Of("""{"keyType":1,"coordinatorKeys":["seen"]}"""));

        // The resource type, pattern type, resource name, user and operation, as Kafka's numeric codes.
        (int, int, string, string, int)[] rules =
        [
            (2, 3, "seen", "some", 3), (2, 3, "seen", "some", 4), (2, 3, "old", "some", 6), (2, 3, "extended", "some", 7), (2, 3, "extended", "some", 11),
            (2, 4, "new-", "some", 5), (2, 4, "new-", "some", 10), (3, 3, "seen", "some", 3), (3, 3, "old", "some", 6), (5, 3, "seen", "some", 4),
            (2, 3, "*", "all", 2), (3, 3, "*", "all", 2), (4, 3, "kafka-cluster", "all", 2), (5, 3, "*", "all", 2),
        ];
        admin.Ask("CreateAcls", 3, Of($$"""{"creations":[{{string.Join(',', rules.Select(rule =>
            $$"""{"resourceType":{{rule.Item1}},"resourcePatternType":{{rule.Item2}},"resourceName":"{{rule.Item3}}","principal":"User:{{rule.Item4}}","host":"*","operation":{{rule.Item5}},"permissionType":3}"""))}}]}"""));
        foreach (var group in (string[])["seen", "hidden"])
        {
            Patiently.Until(() => admin.Ask("OffsetCommit", 9, Of($$"""
                {"groupId":"{{group}}","generationIdOrMemberEpoch":-1,"memberId":"","topics":[
                {"name":"seen","partitions":[{"partitionIndex":0,"committedOffset":0,"committedMetadata":""}]},
                {"name":"hidden","partitions":[{"partitionIndex":0,"committedOffset":0,"committedMetadata":""}]}]}
                """)).GetProperty("topics")[0].GetProperty("partitions")[0].GetProperty("errorCode").GetInt32() == 0, $"offsets of {group}");
        }

        Patiently.Until(() => admin.Ask("InitProducerId", 4, Of("""{"transactionalId":null,"transactionTimeoutMs":1000}""")).GetProperty("errorCode").GetInt32() == 0, "producer ids");
        foreach (var id in (string[])["seen", "hidden"])
        {
            // Both transactions stay open during the replay.
            Patiently.Until(() => BeginTransaction(admin, id), $"a transaction of {id}");
        }

        var described = admin.Ask("Metadata", 12, Of($$"""{"topics":[{{string.Join(',', topics.Select(topic => $$"""{"name":"{{topic}}"}"""))}}]}"""));
        var ids = described.GetProperty("topics").EnumerateArray().ToDictionary(
            topic => $"${topic.GetProperty("name").GetString()}Id", topic => topic.GetProperty("topicId").GetString()!);
        ids.Add("$batch", Convert.ToBase64String(Batch()));
        return ids;
    }

    private static bool BeginTransaction(AccessConnection admin, string id)
    {
        var producer = admin.Ask("InitProducerId", 4, Of($$"""{"transactionalId":"{{id}}","transactionTimeoutMs":600000,"producerId":-1,"producerEpoch":-1}"""));
        return producer.GetProperty("errorCode").GetInt32() == 0 && admin.Ask("AddPartitionsToTxn", 3, Of($$"""
            {"v3AndBelowTransactionalId":"{{id}}","v3AndBelowProducerId":{{producer.GetProperty("producerId")}},"v3AndBelowProducerEpoch":{{producer.GetProperty("producerEpoch")}},
            "v3AndBelowTopics":[{"name":"seen","partitions":[0]},{"name":"hidden","partitions":[0]}]}
            """)).GetProperty("resultsByTopicV3AndBelow").EnumerateArray().All(topic =>
                topic.GetProperty("resultsByPartition")[0].GetProperty("partitionErrorCode").GetInt32() == 0);
    }

    private static ScramHash ScramOf(string user) => user == "none" ? ScramHash.Sha256 : ScramHash.Sha512;

    private static string ScramUser(string user)
    {
        var (hash, salt) = (ScramOf(user), "a salt of some length"u8.ToArray());
        var salted = Convert.ToBase64String(hash.Salted(Password, salt, ScramHash.IterationsMin));
        return $$"""{"name":"{{user}}","mechanism":{{hash.Type}},"iterations":{{ScramHash.IterationsMin}},"salt":"{{Convert.ToBase64String(salt)}}","saltedPassword":"{{salted}}"}""";
    }

    private static JsonElement Of(string json) => JsonDocument.Parse(json).RootElement;

    private static byte[] Batch()
    {
        using var writer = new ByteWriter();
        using var builder = new RecordBatchBuilder(writer);
        builder.Begin(new BatchOptions());
        builder.Append(1_700_000_000_000, default, "v"u8);
        builder.End();
        return writer.Written.ToArray();
    }

    // Lists are sorted, because Kafka returns them in hash order.
    private static JsonNode? Essence(JsonNode? node)
    {
        switch (node)
        {
            case JsonArray array:
                var items = array.Select(Essence).OfType<JsonNode>().OrderBy(item => item.ToJsonString(), StringComparer.Ordinal).Select(item => item.DeepClone());
                return items.ToArray() is { Length: > 0 } told ? new JsonArray(told) : null;
            case JsonObject fields:
                var kept = new JsonObject();
                foreach (var (name, value) in fields)
                {
                    if ((value is JsonValue ? Told.Contains(name) ? value : null : Left.Contains(name) ? null : Essence(value)) is { } essence
                        && !IsNothing(name, essence, fields))
                    {
                        kept[name] = essence.DeepClone();
                    }
                }

                return kept.Count > 0 ? kept : null;
            default:
                return node;
        }
    }

    // Only authorization error messages are compared. Messages for cluster authorization are not, because they include Kafka's internal
    // representation of the request.
    private static bool IsNothing(string name, JsonNode value, JsonObject around) => name.EndsWith("rrorCode", StringComparison.Ordinal)
        ? value.ToJsonString() == "0" : name == "errorMessage" && ((int?)around["errorCode"] is not (29 or 30 or 53) || value.GetValue<string>().Length == 0);
}

/// <summary>One user's connection, which takes requests and returns responses as JSON. Not thread-safe.</summary>
public sealed class AccessConnection : IDisposable
{
    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true, ReceiveTimeout = 30_000 };
    private readonly string _clientId;
    private int _correlationId;

    /// <summary>Connects to a broker.</summary>
    /// <param name="port">The broker's loopback port.</param>
    /// <param name="clientId">The client ID.</param>
    public AccessConnection(int port, string clientId)
    {
        _clientId = clientId;
        _socket.Connect(IPAddress.Loopback, port);
    }

    /// <summary>Authenticates with SASL.</summary>
    public AccessConnection LogIn(ISaslMechanism mechanism)
    {
        Ask("SaslHandshake", 1, JsonDocument.Parse($$"""{"mechanism":"{{mechanism.Name}}"}""").RootElement);
        var (conversation, challenge) = (mechanism.Begin(), Array.Empty<byte>());
        while (conversation.Next(challenge) is { } words)
        {
            var answer = Ask("SaslAuthenticate", 2, JsonDocument.Parse($$"""{"authBytes":"{{Convert.ToBase64String(words)}}"}""").RootElement);
            Xunit.Assert.True(answer.GetProperty("errorCode").GetInt32() == 0, $"{_clientId}: {answer}");
            challenge = answer.GetProperty("authBytes").GetBytesFromBase64();
        }

        return this;
    }

    /// <summary>Sends a request and waits for its response.</summary>
    public JsonElement Ask(string api, short version, JsonElement request)
    {
        var info = ApiTable.Get(Enum.Parse<ApiKey>(api));
        using var frame = new ByteWriter();
        frame.WriteInt32(0);
        frame.WriteInt16((short)info.Key);
        frame.WriteInt16(version);
        frame.WriteInt32(++_correlationId);
        frame.WriteInt16((short)_clientId.Length);
        frame.WriteSpan(Encoding.UTF8.GetBytes(_clientId));
        if (info.RequestHeaderVersion(version) >= 2)
        {
            frame.WriteUInt8(0);
        }

        MessageJson.Encode(frame, MessageTable.Find($"{api}Request")!, request, version);
        BinaryPrimitives.WriteInt32BigEndian(frame.At(0, 4), frame.Length - 4);
        for (var left = frame.Written; !left.IsEmpty;)
        {
            left = left[_socket.Send(left)..];
        }

        var reader = new ByteReader(Receive(BinaryPrimitives.ReadInt32BigEndian(Receive(4, api))!, api));
        reader.ReadInt32();
        if (info.ResponseHeaderVersion(version) > 0)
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

    /// <inheritdoc/>
    public void Dispose() => _socket.Dispose();

    private byte[] Receive(int count, string api)
    {
        var bytes = new byte[count];
        for (var at = 0; at < count;)
        {
            try
            {
                var got = _socket.Receive(bytes.AsSpan(at));
                at += got > 0 ? got : throw new EndOfStreamException($"the broker closed the connection during {api}");
            }
            catch (SocketException fault)
            {
                throw new EndOfStreamException($"no response to {api} from client {_clientId}", fault);
            }
        }

        return bytes;
    }
}
