using System.Text.Json;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Records.Compression;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Broker.Security.Authorization;
using Barnabas.Tests.Broker.Security.Sasl;

namespace Barnabas.Tests.Broker.Security;

/// <summary>
/// Checks that Barnabas does not have the published vulnerabilities of Apache Kafka and Redpanda. Other tests cover further ones; search
/// for CVE.
/// </summary>
public sealed class KnownFaultsTests
{
    private const string Jaas = "listener.name.sasl_plaintext.plain.sasl.jaas.config", Plain = "org.apache.kafka.common.security.plain.PlainLoginModule";

    private static readonly string[] WithLogin = ["listeners=SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms=PLAIN", $"{Jaas}={Plain} required user_alice=\"s3cret\";"];

    /// <summary>CVE-2018-17196, CVE-2023-50976: a client with write access to a topic could write in the transactions of others.</summary>
    [Fact]
    public async Task Transactional_produce_requires_permission_on_the_transactional_ID()
    {
        await using var broker = await NamedBroker.Start();
        using var admin = broker.Connect("admin");
        using var alice = broker.Connect("alice");
        admin.Ask("CreateTopics", 7, Json("""{"timeoutMs":30000,"topics":[{"name":"t","numPartitions":1,"replicationFactor":1}]}"""));
        Allow(admin, (2, "t", "alice", 4), (5, "hers", "alice", 4));
        var batch = Convert.ToBase64String(Batch(new BatchOptions { ProducerId = 7, ProducerEpoch = 0, BaseSequence = 0, IsTransactional = true }));
        Assert.Equal(ErrorCode.TransactionalIdAuthorizationFailed, Produce("\"his\""));
        Assert.Equal(ErrorCode.TransactionalIdAuthorizationFailed, Produce("null"));
        Assert.NotEqual(ErrorCode.TransactionalIdAuthorizationFailed, Produce("\"hers\""));
        Assert.Equal(0, admin.Ask("ListOffsets", 7, Json("""{"replicaId":-1,"topics":[{"name":"t","partitions":[{"partitionIndex":0,"currentLeaderEpoch":-1,"timestamp":-1}]}]}"""))
            .GetProperty("topics")[0].GetProperty("partitions")[0].GetProperty("offset").GetInt64());

        ErrorCode Produce(string id) => (ErrorCode)alice.Ask("Produce", 9, Json(
            $$"""{"acks":-1,"timeoutMs":10000,"transactionalId":{{id}},"topicData":[{"name":"t","partitionData":[{"records":"{{batch}}"}]}]}"""))
            .GetProperty("responses")[0].GetProperty("partitionResponses")[0].GetProperty("errorCode").GetInt16();
    }

    /// <summary>
    /// CVE-2018-1288: a client could fetch as a replica. It receives no records (see <see cref="Authorization.SessionRightsTests"/>), and
    /// quotas still apply to it.
    /// </summary>
    [Fact]
    public async Task Client_that_fetches_as_a_replica_is_still_throttled()
    {
        await using var broker = await NamedBroker.Start();
        using var admin = broker.Connect("admin");
        using var alice = broker.Connect("alice");
        admin.Ask("CreateTopics", 7, Json("""{"timeoutMs":30000,"topics":[{"name":"t","numPartitions":1,"replicationFactor":1}]}"""));
        admin.Ask("AlterClientQuotas", 1, Json("""
            {"entries":[{"entity":[{"entityType":"user","entityName":"alice"}],"ops":[{"key":"request_percentage","value":0.00001,"remove":false}]}],"validateOnly":false}
            """));
        Patiently.Until(() => alice.Ask("Fetch", 12, Json("""
            {"replicaId":5,"maxWaitMs":0,"minBytes":1,"maxBytes":1000,"sessionEpoch":-1,"topics":[{"topic":"t","partitions":[{"partitionMaxBytes":1000}]}]}
            """)).GetProperty("throttleTimeMs").GetInt32() > 0, "a throttled response");
    }

    /// <summary>CVE-2024-27309: removing one of several ACLs of a topic dropped a DENY ACL.</summary>
    [Fact]
    public async Task Deny_ACL_survives_other_deletions_a_snapshot_and_a_restart()
    {
        using var folder = new TempFolder();
        string[] settings = [$"log.dirs={folder.At("data")}", "metadata.log.max.record.bytes.between.snapshots=1"];
        await using (var broker = await NamedBroker.Start(settings))
        {
            using var admin = broker.Connect("admin");
            admin.Ask("CreateTopics", 7, Json("""{"timeoutMs":30000,"topics":[{"name":"t","numPartitions":1,"replicationFactor":1}]}"""));
            Allow(admin, (2, "t", "*", 2), (2, "t", "bob", 3), (2, "t", "carol", 3));
            admin.Ask("CreateAcls", 3, Json(
                """{"creations":[{"resourceType":2,"resourceName":"t","principal":"User:alice","host":"*","operation":3,"permissionType":2}]}"""));
            Check(broker);
            foreach (var user in (string[])["bob", "carol"])
            {
                Assert.Equal(1, admin.Ask("DeleteAcls", 3, Json($$"""
                    {"filters":[{"resourceTypeFilter":2,"resourceNameFilter":"t","patternTypeFilter":3,"principalFilter":"User:{{user}}","hostFilter":null,"operation":1,"permissionType":1}]}
                    """)).GetProperty("filterResults")[0].GetProperty("matchingAcls").GetArrayLength());
                Check(broker);
            }

            Patiently.Until(() => Directory.GetFiles(Path.Join(folder.At("data"), "__cluster_metadata-0"), "*.checkpoint").Length > 1, "a snapshot");
        }

        await using var again = await NamedBroker.Start(settings);
        Check(again);

        static void Check(NamedBroker broker)
        {
            foreach (var (user, error) in new[] { ("alice", ErrorCode.TopicAuthorizationFailed), ("dave", ErrorCode.None) })
            {
                using var connection = broker.Connect(user);
                Assert.Equal(error, (ErrorCode)connection.Ask("Fetch", 12, Json("""
                    {"replicaId":-1,"maxWaitMs":0,"minBytes":1,"maxBytes":1000,"sessionEpoch":-1,"topics":[{"topic":"t","partitions":[{"partitionMaxBytes":1000}]}]}
                    """)).GetProperty("responses")[0].GetProperty("partitions")[0].GetProperty("errorCode").GetInt16());
            }
        }
    }

    /// <summary>
    /// CVE-2023-25194, CVE-2025-27818, CVE-2025-27819: a dynamically configured login module could run an attacker's code.
    /// </summary>
    [Theory]
    [InlineData("com.sun.security.auth.module.JndiLoginModule required user.provider.url=\"ldap://127.0.0.1:1/x\";")]
    [InlineData("com.sun.security.auth.module.LdapLoginModule required userProvider=\"ldap://127.0.0.1:1/x\";")]
    [InlineData(Plain + " required user_alice=\"new\"; com.sun.security.auth.module.JndiLoginModule required a=b;")]
    public async Task Foreign_JAAS_login_module_is_rejected(string entry)
    {
        await using var node = await TestNode.Start(WithLogin);
        using var alice = node.Connect();
        alice.LogIn(SaslClient.Plain("alice", "s3cret"));
        Assert.Equal(ErrorCode.InvalidRequest, Set(alice, Jaas, entry));
        using var again = node.Connect();
        Assert.Equal(ErrorCode.None, again.LogIn(SaslClient.Plain("alice", "s3cret")).ErrorCode);
    }

    /// <summary>
    /// CVE-2025-27817, CVE-2024-31141: a client that could alter configuration could make the server read files and request URLs.
    /// </summary>
    [Fact]
    public async Task Dynamic_configuration_cannot_make_the_broker_read_files_or_URLs()
    {
        using var folder = new TempFolder();
        File.WriteAllText(folder.At("secrets.properties"), "word=f1le\n");
        await using var node = await TestNode.Start([
            .. WithLogin, "config.providers=file", "config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider",
        ]);
        using var alice = node.Connect();
        alice.LogIn(SaslClient.Plain("alice", "s3cret"));
        const string At = "sasl.oauthbearer.jwks.endpoint.url", Handler = "sasl.server.callback.handler.class";
        foreach (var key in (string[])[At, Handler, $"listener.name.sasl_plaintext.{At}", $"listener.name.sasl_plaintext.oauthbearer.{At}", $"listener.name.sasl_plaintext.plain.{Handler}"])
        {
            Assert.Equal(ErrorCode.InvalidRequest, Set(alice, key, $"file://{folder.At("secrets.properties")}"));
        }

        // A placeholder from a client is not resolved.
        var placeholder = $"${{file:{folder.At("secrets.properties")}:word}}";
        Set(alice, Jaas, $"{Plain} required user_alice=\"s3cret\" user_bob=\"{placeholder}\";");
        using var bob = node.Connect();
        Assert.Equal(ErrorCode.SaslAuthenticationFailed, bob.LogIn(SaslClient.Plain("bob", "f1le")).ErrorCode);
    }

    /// <summary>CVE-2023-34455: memory was allocated for the size that a snappy block declared.</summary>
    [Theory]
    [InlineData("82534E415050590000000001000000017FFFFFFF0000")] // A 2 GiB chunk in snappy-java framing.
    [InlineData("82534E41505059000000000100000001000000068080808004 48")] // A chunk that declares 1 GiB of decompressed data.
    [InlineData("808080800448")] // The same block without framing.
    public void Snappy_does_not_allocate_the_declared_size(string body)
    {
        var bytes = Convert.FromHexString(body.Replace(" ", "", StringComparison.Ordinal));
        using var output = new ByteWriter();
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.ThrowsAny<MalformedException>(() => RecordCompression.Decompress(CompressionType.Snappy, bytes, output, int.MaxValue));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 20);
        Assert.InRange(output.Length, 0, 1 << 16);
    }

    /// <summary>CVE-2022-34917: unauthenticated clients could exhaust memory by declaring large lengths.</summary>
    [Fact]
    public async Task Declared_lengths_of_unauthenticated_requests_are_not_allocated()
    {
        await using var node = await TestNode.Start(WithLogin);
        foreach (var api in (ApiKey[])[ApiKey.ApiVersions, ApiKey.SaslHandshake, ApiKey.SaslAuthenticate])
        {
            for (var version = ApiTable.Get(api).Lowest; version <= ApiTable.Get(api).Highest; version++)
            {
                // The maximum length in each encoding, with no data after it.
                foreach (var length in (byte[][])[[0x7F, 0xFF, 0xFF, 0xFF], [0xFF, 0xFF, 0xFF, 0xFF, 0x07], [0x7F, 0xFF]])
                {
                    using var stranger = node.Connect();
                    if (api == ApiKey.SaslAuthenticate)
                    {
                        stranger.Call<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = "PLAIN" }, 1);
                    }

                    stranger.Send(Network.TestClient.Frame(api, version, 1, length));
                    Assert.True(stranger.Receive() is null || api == ApiKey.ApiVersions, $"{api} {version}");
                }
            }
        }

        using var alice = node.Connect();
        Assert.Equal(ErrorCode.None, alice.LogIn(SaslClient.Plain("alice", "s3cret")).ErrorCode);
    }

    private static ErrorCode Set(Network.TestClient client, string key, string value) => client.Call<IncrementalAlterConfigsResponse>(
        new IncrementalAlterConfigsRequest { Resources = [new() { ResourceType = 4, ResourceName = "1", Configs = [new() { Name = key, Value = value }] }] }, 1).Responses[0].ErrorCode;

    private static void Allow(AccessConnection admin, params (int Kind, string Name, string User, int Operation)[] rules) => admin.Ask("CreateAcls", 3, Json(
        $$"""{"creations":[{{string.Join(',', rules.Select(rule =>
            $$"""{"resourceType":{{rule.Kind}},"resourceName":"{{rule.Name}}","principal":"User:{{rule.User}}","host":"*","operation":{{rule.Operation}},"permissionType":3}"""))}}]}"""));

    private static byte[] Batch(BatchOptions options)
    {
        using var writer = new ByteWriter();
        using var builder = new RecordBatchBuilder(writer);
        builder.Begin(options);
        builder.Append(1_700_000_000_000, default, "v"u8);
        builder.End();
        return writer.Written.ToArray();
    }

    private static JsonElement Json(string text) => JsonDocument.Parse(text).RootElement;
}
