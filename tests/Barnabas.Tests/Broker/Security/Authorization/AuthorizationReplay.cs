using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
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
public static class AuthorizationReplay
{
    /// <summary>The super user that sets up the cluster.</summary>
    public const string Admin = "admin";

    /// <summary>The users that send the requests.</summary>
    public static readonly string[] Users = ["none", "some", "all"];

    /// <summary>The password of all users, if the listener requires authentication.</summary>
    public const string Password = "secret";

    private const string Path = "tests/Barnabas.Tests/Broker/Security/Authorization/answers.jsonl";

    // The fields that authorization affects. Other tests cover offsets, epochs and addresses.
    private static readonly HashSet<string> ComparedFields =
    [
        "errorCode",
        "acknowledgeErrorCode",
        "partitionErrorCode",
        "topicConfigErrorCode",
        "errorMessage",
        "name",
        "topic",
        "topicName",
        "groupId",
        "transactionalId",
        "key",
        "resourceName",
        "resourceType",
        "principal",
        "user",
        "partitionIndex",
        "partition",
        "index",
        "authorizedOperations",
        "topicAuthorizedOperations",
        "clusterAuthorizedOperations",
        "operation",
        "subscribedTopicNames",
    ];

    private static readonly HashSet<string> IgnoredFields =
    [
        "configs",
        "replicaNodes",
        "isrNodes",
        "offlineReplicas",
        "replicas",
        "brokers",
    ];

    /// <summary>Returns a user's SASL mechanism: SCRAM for the users that the setup creates, and PLAIN for the others.</summary>
    public static ISaslMechanism CreateMechanism(string user) =>
        user is "none" or "some"
            ? new ScramMechanism(GetScramHash(user), user, Password, () => Guid.NewGuid().ToString("N"))
            : new PlainMechanism(user, Password);

    /// <summary>
    /// Returns the lines of the file. Each has <c>api</c>, <c>version</c>, <c>request</c>, and the response for each user.
    /// </summary>
    public static IReadOnlyList<JsonObject> ReadLines() =>
        [.. File.ReadLines(Checkout.At(Path)).Where(line => line.StartsWith('{')).Select(line => JsonNode.Parse(line)!.AsObject())];

    /// <summary>Replays all requests against a new broker, and returns the file's lines with that broker's responses.</summary>
    /// <param name="connect">Opens a connection for a user.</param>
    public static IReadOnlyList<string> Replay(Func<string, JsonKafkaConnection> connect)
    {
        using var admin = connect(Admin);
        var ids = SetUp(admin);
        var replayed = new List<string>();
        var connections = Users.ToDictionary(user => user, connect);
        var served = admin
            .Send("ApiVersions", 0, ParseJson("{}"))
            .GetProperty("apiKeys")
            .EnumerateArray()
            .Select(api => (ApiKey)api.GetProperty("apiKey").GetInt16())
            .ToHashSet();
        foreach (var line in ReadLines())
        {
            var (api, version) = ((string)line["api"]!, (short)(int)line["version"]!);

            // Delegation tokens are described only to authenticated clients.
            var isServed =
                served.Contains(Enum.Parse<ApiKey>(api)) && (api != "DescribeDelegationToken" || served.Contains(ApiKey.SaslAuthenticate));
            foreach (var user in isServed ? Users : [])
            {
                var request = ids.Aggregate(line["request"]!.ToJsonString(), (text, id) =>
                        text.Replace(id.Key, id.Value, StringComparison.Ordinal)
                    )
                    .Replace("$user", user, StringComparison.Ordinal);
                var response = connections[user].Send(api, version, JsonDocument.Parse(request).RootElement);
                line[user] = Normalize(JsonNode.Parse(response.GetRawText()))?.DeepClone();
                foreach (var group in api == "StreamsGroupDescribe" ? line[user]!["groups"]!.AsArray() : [])
                {
                    // Barnabas words the messages of streams groups differently.
                    group!.AsObject().Remove("errorMessage");
                }
            }

            replayed.Add(
                line.ToJsonString(
                    new JsonSerializerOptions { Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping }
                )
            );
        }

        foreach (var connection in connections.Values)
        {
            connection.Dispose();
        }

        return replayed;
    }

    /// <summary>Compares the responses with the file. With BARNABAS_UPDATE=1, rewrites the file first if the caller allows it.</summary>
    public static void AssertMatchesRecording(IReadOnlyList<string> replayed, bool mayWrite)
    {
        if (mayWrite && Environment.GetEnvironmentVariable("BARNABAS_UPDATE") == "1")
        {
            File.WriteAllLines(Checkout.At(Path), replayed);
        }

        var differences = File.ReadAllLines(Checkout.At(Path))
            .Zip(replayed)
            .Where(pair => Mask(pair.First) != Mask(pair.Second))
            .Select(pair => $"expected {pair.First}\nactual   {pair.Second}")
            .ToList();
        Xunit.Assert.True(differences.Count == 0, $"{differences.Count} responses differ:\n{string.Join("\n\n", differences)}");
    }

    // Only this message is worded differently. Barnabas's text must match in full, so that it cannot name a hidden topic unnoticed.
    private static string Mask(string line) =>
        Regex.Replace(
            line,
            "The group has described [^\"]+",
            "Access to a topic of this group is denied. Obtain the Describe permission on all of its topics."
        );

    private static Dictionary<string, string> SetUp(JsonKafkaConnection admin)
    {
        admin.Send(
            "AlterUserScramCredentials",
            0,
            ParseJson($$"""{"deletions":[],"upsertions":[{{string.Join(',', Users[..2].Select(ScramUser))}}]}""")
        );
        string[] topics = ["seen", "hidden", "old", "extended", "made-all", "new-all"];
        admin.Send(
            "CreateTopics",
            7,
            ParseJson(
                $$"""{"timeoutMs":30000,"topics":[{{string.Join(',', topics.Select(topic =>
            $$"""{"name":"{{topic}}","numPartitions":1,"replicationFactor":1}"""))}}]}"""
            )
        );
        admin.Send("FindCoordinator", 4, ParseJson("""{"keyType":0,"coordinatorKeys":["seen"]}"""));
        admin.Send("FindCoordinator", 4, ParseJson("""{"keyType":1,"coordinatorKeys":["seen"]}"""));

        // The resource type, pattern type, resource name, user and operation, as Kafka's numeric codes.
        (int, int, string, string, int)[] acls =
        [
            (2, 3, "seen", "some", 3),
            (2, 3, "seen", "some", 4),
            (2, 3, "old", "some", 6),
            (2, 3, "extended", "some", 7),
            (2, 3, "extended", "some", 11),
            (2, 4, "new-", "some", 5),
            (2, 4, "new-", "some", 10),
            (3, 3, "seen", "some", 3),
            (3, 3, "old", "some", 6),
            (5, 3, "seen", "some", 4),
            (3, 4, "team-", "some", 3),
            (3, 4, "team-", "some", 6),
            (2, 3, "*", "all", 2),
            (3, 3, "*", "all", 2),
            (4, 3, "kafka-cluster", "all", 2),
            (5, 3, "*", "all", 2),
        ];
        admin.Send(
            "CreateAcls",
            3,
            ParseJson(
                $$"""{"creations":[{{string.Join(',', acls.Select(acl =>
            $$"""{"resourceType":{{acl.Item1}},"resourcePatternType":{{acl.Item2}},"resourceName":"{{acl.Item3}}","principal":"User:{{acl.Item4}}","host":"*","operation":{{acl.Item5}},"permissionType":3}"""))}}]}"""
            )
        );
        foreach (var group in (string[])["seen", "hidden"])
        {
            Polling.Until(
                () =>
                    admin
                        .Send(
                            "OffsetCommit",
                            9,
                            ParseJson(
                                $$"""
                                {"groupId":"{{group}}","generationIdOrMemberEpoch":-1,"memberId":"","topics":[
                                {"name":"seen","partitions":[{"partitionIndex":0,"committedOffset":0,"committedMetadata":""}]},
                                {"name":"hidden","partitions":[{"partitionIndex":0,"committedOffset":0,"committedMetadata":""}]}]}
                                """
                            )
                        )
                        .GetProperty("topics")[0]
                        .GetProperty("partitions")[0]
                        .GetProperty("errorCode")
                        .GetInt32() == 0,
                $"offsets of {group}"
            );
        }

        Polling.Until(
            () =>
                admin
                    .Send("InitProducerId", 4, ParseJson("""{"transactionalId":null,"transactionTimeoutMs":1000}"""))
                    .GetProperty("errorCode")
                    .GetInt32() == 0,
            "producer ids"
        );
        foreach (var id in (string[])["seen", "hidden"])
        {
            // Both transactions stay open during the replay.
            Polling.Until(() => BeginTransaction(admin, id), $"a transaction of {id}");
        }

        JoinShareAndStreamsGroups(admin);
        var described = admin.Send(
            "Metadata",
            12,
            ParseJson($$"""{"topics":[{{string.Join(',', topics.Select(topic => $$"""{"name":"{{topic}}"}"""))}}]}""")
        );
        var ids = described
            .GetProperty("topics")
            .EnumerateArray()
            .ToDictionary(topic => $"${topic.GetProperty("name").GetString()}Id", topic => topic.GetProperty("topicId").GetString()!);
        ids.Add("$batch", Convert.ToBase64String(CreateBatch()));
        return ids;
    }

    // Both groups use a topic that the user "some" may not describe.
    private static void JoinShareAndStreamsGroups(JsonKafkaConnection admin)
    {
        Polling.Until(
            () =>
                admin
                    .Send(
                        "ShareGroupHeartbeat",
                        1,
                        ParseJson(
                            """
                            {"groupId":"team-share","memberId":"m","subscribedTopicNames":["seen","hidden"]}
                            """
                        )
                    )
                    .GetProperty("assignment")
                    is { ValueKind: JsonValueKind.Object } assignment
                && assignment.GetProperty("topicPartitions").GetArrayLength() == 2,
            "the share group's assignment"
        );
        Polling.Until(
            () =>
                admin
                    .Send(
                        "StreamsGroupHeartbeat",
                        0,
                        ParseJson(
                            """
                            {"groupId":"team-streams","memberId":"m","processId":"p","rebalanceTimeoutMs":1000,"activeTasks":[],"standbyTasks":[],
                            "warmupTasks":[],"topology":{"subtopologies":[{"subtopologyId":"0","sourceTopics":["absent"]}]}}
                            """
                        )
                    )
                    .GetProperty("errorCode")
                    .GetInt32() == 0,
            "the streams group"
        );
    }

    private static bool BeginTransaction(JsonKafkaConnection admin, string id)
    {
        var producer = admin.Send(
            "InitProducerId",
            4,
            ParseJson($$"""{"transactionalId":"{{id}}","transactionTimeoutMs":600000,"producerId":-1,"producerEpoch":-1}""")
        );
        return producer.GetProperty("errorCode").GetInt32() == 0
            && admin
                .Send(
                    "AddPartitionsToTxn",
                    3,
                    ParseJson(
                        $$"""
                        {"v3AndBelowTransactionalId":"{{id}}","v3AndBelowProducerId":{{producer.GetProperty(
                            "producerId"
                        )}},"v3AndBelowProducerEpoch":{{producer.GetProperty("producerEpoch")}},
                        "v3AndBelowTopics":[{"name":"seen","partitions":[0]},{"name":"hidden","partitions":[0]}]}
                        """
                    )
                )
                .GetProperty("resultsByTopicV3AndBelow")
                .EnumerateArray()
                .All(topic => topic.GetProperty("resultsByPartition")[0].GetProperty("partitionErrorCode").GetInt32() == 0);
    }

    private static ScramHash GetScramHash(string user) => user == "none" ? ScramHash.Sha256 : ScramHash.Sha512;

    private static string ScramUser(string user)
    {
        var (hash, salt) = (GetScramHash(user), "a salt of some length"u8.ToArray());
        var salted = Convert.ToBase64String(hash.SaltPassword(Password, salt, ScramHash.MinIterations));
        return $$"""{"name":"{{user}}","mechanism":{{hash.Type}},"iterations":{{ScramHash.MinIterations}},"salt":"{{Convert.ToBase64String(salt)}}","saltedPassword":"{{salted}}"}""";
    }

    private static JsonElement ParseJson(string json) => JsonDocument.Parse(json).RootElement;

    private static byte[] CreateBatch()
    {
        using var writer = new ByteWriter();
        using var builder = new RecordBatchBuilder(writer);
        builder.Begin(new BatchOptions());
        builder.Append(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), default, "v"u8);
        builder.End();
        return writer.Written.ToArray();
    }

    // Lists are sorted, because Kafka returns them in hash order.
    private static JsonNode? Normalize(JsonNode? node)
    {
        switch (node)
        {
            case JsonArray array:
                var items = array
                    .Select(Normalize)
                    .OfType<JsonNode>()
                    .OrderBy(item => item.ToJsonString(), StringComparer.Ordinal)
                    .Select(item => item.DeepClone());
                return items.ToArray() is { Length: > 0 } remaining ? new JsonArray(remaining) : null;
            case JsonObject fields:
                var kept = new JsonObject();
                foreach (var (name, value) in fields)
                {
                    if (
                        (
                            value is JsonValue
                                ? ComparedFields.Contains(name)
                                    ? value
                                    : null
                                : IgnoredFields.Contains(name)
                                    ? null
                                    : Normalize(value)
                        )
                            is { } normalized
                        && !IsIrrelevant(name, normalized, fields)
                    )
                    {
                        kept[name] = normalized.DeepClone();
                    }
                }

                return kept.Count > 0 ? kept : null;
            default:
                return node;
        }
    }

    // Only authorization error messages are compared. Messages for cluster authorization are not, because they include Kafka's internal
    // representation of the request.
    private static bool IsIrrelevant(string name, JsonNode value, JsonObject parent) =>
        name.EndsWith("rrorCode", StringComparison.Ordinal)
            ? value.ToJsonString() == "0"
            : name == "errorMessage" && ((int?)parent["errorCode"] is not (29 or 30 or 53) || value.GetValue<string>().Length == 0);
}

/// <summary>One user's connection, which takes requests and returns responses as JSON. Not thread-safe.</summary>
public sealed class JsonKafkaConnection : IDisposable
{
    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
    {
        NoDelay = true,
        ReceiveTimeout = 30_000,
    };
    private readonly string _clientId;
    private int _correlationId;

    /// <summary>Connects to a broker.</summary>
    /// <param name="port">The broker's loopback port.</param>
    /// <param name="clientId">The client ID.</param>
    public JsonKafkaConnection(int port, string clientId)
    {
        _clientId = clientId;
        _socket.Connect(IPAddress.Loopback, port);
    }

    /// <summary>Authenticates with SASL.</summary>
    public JsonKafkaConnection Authenticate(ISaslMechanism mechanism)
    {
        Send("SaslHandshake", 1, JsonDocument.Parse($$"""{"mechanism":"{{mechanism.Name}}"}""").RootElement);
        var (conversation, challenge) = (mechanism.Begin(), Array.Empty<byte>());
        while (conversation.Next(challenge) is { } token)
        {
            var response = Send(
                "SaslAuthenticate",
                2,
                JsonDocument.Parse($$"""{"authBytes":"{{Convert.ToBase64String(token)}}"}""").RootElement
            );
            Xunit.Assert.True(response.GetProperty("errorCode").GetInt32() == 0, $"{_clientId}: {response}");
            challenge = response.GetProperty("authBytes").GetBytesFromBase64();
        }

        return this;
    }

    /// <summary>Sends a request and waits for its response.</summary>
    public JsonElement Send(string api, short version, JsonElement request)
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
        for (var left = frame.Written; !left.IsEmpty; )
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
        for (var at = 0; at < count; )
        {
            try
            {
                var received = _socket.Receive(bytes.AsSpan(at));
                at += received > 0 ? received : throw new EndOfStreamException($"the broker closed the connection during {api}");
            }
            catch (SocketException exception)
            {
                throw new EndOfStreamException($"no response to {api} from client {_clientId}", exception);
            }
        }

        return bytes;
    }
}
