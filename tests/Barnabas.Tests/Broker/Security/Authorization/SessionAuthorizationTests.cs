using System.Text.Json;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Security.Authorization;

/// <summary>Checks that ACL changes apply immediately, including to existing fetch sessions and to forwarded requests.</summary>
public sealed class SessionAuthorizationTests
{
    private const string ReadAcl =
        """{"creations":[{"resourceType":2,"resourceName":"t","principal":"User:alice","host":"*","operation":3,"permissionType":3}]}""";

    private const string Filter =
        """{"filters":[{"resourceTypeFilter":2,"resourceNameFilter":"t","patternTypeFilter":3,"principalFilter":null,"hostFilter":null,"operation":1,"permissionType":1}]}""";

    [Theory]
    [InlineData(true, "super.users=")]
    [InlineData(false, "super.users=", "allow.everyone.if.no.acl.found=true")]
    [InlineData(false, "super.users=", "barnabas.authorizer.shadow=true")]
    [InlineData(false)]
    public async Task Authorizer_that_would_deny_everything_is_reported_at_startup(bool isLogged, params string[] settings)
    {
        await using var broker = await ClientIdPrincipalBroker.Start(settings);
        Assert.Equal(isLogged, broker.Log.Contains("every operation would be denied", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Fetch_session_loses_access_when_its_ACL_is_deleted()
    {
        await using var broker = await ClientIdPrincipalBroker.Start();
        using var admin = broker.Connect("admin");
        using var alice = broker.Connect("alice");
        admin.Send("CreateTopics", 7, Json("""{"timeoutMs":30000,"topics":[{"name":"t","numPartitions":1,"replicationFactor":1}]}"""));
        admin.Send("CreateAcls", 3, Json(ReadAcl));
        var first = alice.Send(
            "Fetch",
            12,
            Json(
                """
                {"maxWaitMs":0,"minBytes":1,"maxBytes":1000,"sessionEpoch":0,"topics":[{"topic":"t","partitions":[{"partitionMaxBytes":1000}]}]}
                """
            )
        );
        Assert.Equal(0, GetPartitionError(first));
        var session = first.GetProperty("sessionId").GetInt32();
        Assert.NotEqual(0, session);

        // The partition is idle, so only the change of the ACLs causes another visit.
        Assert.Equal(0, ContinueSession(alice, session, 1).GetProperty("responses").GetArrayLength());
        Assert.Equal(
            1,
            admin.Send("DeleteAcls", 3, Json(Filter)).GetProperty("filterResults")[0].GetProperty("matchingAcls").GetArrayLength()
        );
        Assert.Equal(29, GetPartitionError(ContinueSession(alice, session, 2)));
        admin.Send("CreateAcls", 3, Json(ReadAcl));
        ContinueSession(alice, session, 3);

        // Another principal that continues the session is authorized with its own permissions.
        using var bob = broker.Connect("bob");
        Assert.Equal(29, GetPartitionError(ContinueSession(bob, session, 4)));
    }

    [Fact]
    public async Task Share_session_loses_access_to_an_idle_partition_when_its_ACL_is_deleted()
    {
        await using var broker = await ClientIdPrincipalBroker.Start();
        using var admin = broker.Connect("admin");
        using var alice = broker.Connect("alice");
        var id = admin
            .Send("CreateTopics", 7, Json("""{"timeoutMs":30000,"topics":[{"name":"t","numPartitions":1,"replicationFactor":1}]}"""))
            .GetProperty("topics")[0]
            .GetProperty("topicId")
            .GetString();
        admin.Send("CreateAcls", 3, Json(ReadAcl));
        admin.Send("CreateAcls", 3, Json(ReadAcl.Replace("\"resourceType\":2", "\"resourceType\":3", StringComparison.Ordinal)));
        var state = Json($$"""{"groupId":"t","topics":[{"topicId":"{{id}}","partitions":[{"stateEpoch":1,"startOffset":0}]}]}""");
        Polling.Until(
            () =>
            {
                admin.Send("FindCoordinator", 6, Json($$"""{"keyType":2,"coordinatorKeys":["t:{{id}}:0"]}"""));
                var topic = admin.Send("InitializeShareGroupState", 0, state).GetProperty("results")[0];
                return topic.GetProperty("partitions")[0].GetProperty("errorCode").GetInt32() == 0;
            },
            "the share coordinator"
        );
        Assert.Equal(0, GetPartitionError(Fetch(0, $$"""{"topicId":"{{id}}","partitions":[{"partitionIndex":0}]}""")));
        Assert.Equal(0, Fetch(1).GetProperty("responses").GetArrayLength());
        admin.Send("DeleteAcls", 3, Json(Filter));
        Assert.Equal(29, GetPartitionError(Fetch(2)));

        JsonElement Fetch(int epoch, string topic = "") =>
            alice.Send(
                "ShareFetch",
                1,
                Json(
                    $$"""
                    {"groupId":"t","memberId":"m","shareSessionEpoch":{{epoch}},"maxWaitMs":200,"maxRecords":1,"topics":[{{topic}}]}
                    """
                )
            );
    }

    /// <summary>Pooled fetch state is reused by the next fetch, which may come from another principal.</summary>
    [Theory]
    [InlineData(12), InlineData(13)]
    public async Task Authorized_fetch_does_not_grant_access_to_the_next_client(short version)
    {
        await using var broker = await ClientIdPrincipalBroker.Start("num.network.threads=1");
        using var admin = broker.Connect("admin");
        using var alice = broker.Connect("alice");
        using var bob = broker.Connect("bob");
        var id = admin
            .Send("CreateTopics", 7, Json("""{"timeoutMs":30000,"topics":[{"name":"t","numPartitions":1,"replicationFactor":1}]}"""))
            .GetProperty("topics")[0]
            .GetProperty("topicId")
            .GetString();
        admin.Send("CreateAcls", 3, Json(ReadAcl));
        foreach (var _ in Enumerable.Range(0, 5))
        {
            Assert.Equal((0, 29), (GetPartitionError(Read(alice)), GetPartitionError(Read(bob))));
        }

        JsonElement Read(JsonKafkaConnection connection) =>
            connection.Send(
                "Fetch",
                version,
                Json(
                    $$"""
                    {"maxWaitMs":0,"minBytes":1,"maxBytes":1000,"sessionEpoch":-1,"topics":[{"topic":"t","topicId":"{{id}}","partitions":[{"partitionMaxBytes":1000}]}]}
                    """
                )
            );
    }

    [Fact]
    public async Task Topic_creation_requires_Create_and_returns_configs_only_with_DescribeConfigs()
    {
        await using var broker = await ClientIdPrincipalBroker.Start("auto.create.topics.enable=true");
        using var admin = broker.Connect("admin");
        using var alice = broker.Connect("alice");
        using var bob = broker.Connect("bob");
        admin.Send(
            "CreateAcls",
            3,
            Json(
                """
                {"creations":[{"resourceType":2,"resourceName":"t","principal":"User:alice","host":"*","operation":8,"permissionType":3},
                {"resourceType":2,"resourceName":"t","principal":"User:bob","host":"*","operation":5,"permissionType":3}]}
                """
            )
        );
        var request = Json("""{"topics":[{"name":"t"}],"allowAutoTopicCreation":true}""");
        Assert.Equal(29, alice.Send("Metadata", 12, request).GetProperty("topics")[0].GetProperty("errorCode").GetInt32());
        Assert.Equal(0, admin.Send("Metadata", 12, Json("""{"topics":null}""")).GetProperty("topics").GetArrayLength());
        var created = bob.Send(
                "CreateTopics",
                7,
                Json("""{"timeoutMs":30000,"topics":[{"name":"t","numPartitions":1,"replicationFactor":1}]}""")
            )
            .GetProperty("topics")[0];
        Assert.Equal(
            (0, 29, 0),
            (
                created.GetProperty("errorCode").GetInt32(),
                created.GetProperty("topicConfigErrorCode").GetInt32(),
                created.GetProperty("configs").GetArrayLength()
            )
        );
    }

    /// <summary>CVE-2018-1288: a client could fetch as a replica.</summary>
    [Fact]
    public async Task Client_that_fetches_as_a_replica_is_denied()
    {
        await using var broker = await ClientIdPrincipalBroker.Start();
        using var admin = broker.Connect("admin");
        using var alice = broker.Connect("alice");
        admin.Send("CreateTopics", 7, Json("""{"timeoutMs":30000,"topics":[{"name":"t","numPartitions":1,"replicationFactor":1}]}"""));
        admin.Send("CreateAcls", 3, Json(ReadAcl));
        Assert.Equal(
            29,
            GetPartitionError(
                alice.Send(
                    "Fetch",
                    12,
                    Json(
                        """
                        {"replicaId":5,"maxWaitMs":0,"minBytes":1,"maxBytes":1000,"sessionEpoch":-1,"topics":[{"topic":"t","partitions":[{"partitionMaxBytes":1000}]}]}
                        """
                    )
                )
            )
        );
    }

    private static JsonElement ContinueSession(JsonKafkaConnection connection, int session, int epoch) =>
        connection.Send(
            "Fetch",
            12,
            Json(
                $$"""
                {"maxWaitMs":0,"minBytes":1,"maxBytes":1000,"sessionId":{{session}},"sessionEpoch":{{epoch}},"topics":[]}
                """
            )
        );

    private static int GetPartitionError(JsonElement fetched) =>
        fetched.GetProperty("responses")[0].GetProperty("partitions")[0].GetProperty("errorCode").GetInt32();

    private static JsonElement Json(string text) => JsonDocument.Parse(text).RootElement;
}
