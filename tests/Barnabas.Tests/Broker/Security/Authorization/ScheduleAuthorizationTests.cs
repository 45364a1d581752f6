using System.Text.Json;
using Barnabas.Base;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Protocol.Schedules;

namespace Barnabas.Tests.Broker.Security.Authorization;

/// <summary>Checks that a schedule topic gives a principal no access to other topics that the principal lacks directly.</summary>
public sealed class ScheduleAuthorizationTests : IAsyncLifetime
{
    private const ErrorCode Denied = ErrorCode.TopicAuthorizationFailed;
    private ClientIdPrincipalBroker _broker = null!;

    public async ValueTask InitializeAsync()
    {
        _broker = await ClientIdPrincipalBroker.Start();
        foreach (var topic in (string[])["orders", "checks", "existing"])
        {
            Assert.Equal(ErrorCode.None, Create("admin", topic, "retention.ms", "-1"));
        }
    }

    public ValueTask DisposeAsync() => _broker.DisposeAsync();

    [Theory]
    [InlineData(AclOperationCode.AlterConfigs, AclOperationCode.Write)]
    [InlineData(AclOperationCode.Write, AclOperationCode.AlterConfigs)]
    public void Creating_a_schedule_topic_needs_both_permissions_on_the_target(AclOperationCode first, AclOperationCode second)
    {
        Allow("later", AclOperationCode.Create);
        Allow("orders", first);
        Assert.Equal(Denied, Create("alice", "later", ScheduleSettings.TargetKey, "orders"));
        Allow("orders", second);
        Assert.Equal(ErrorCode.None, Create("alice", "later", ScheduleSettings.TargetKey, " orders "));
    }

    [Theory]
    [InlineData("AlterConfigs")]
    [InlineData("IncrementalAlterConfigs")]
    public void Redirecting_an_existing_topic_also_needs_permission_to_read_it(string api)
    {
        Allow("existing", AclOperationCode.AlterConfigs);
        Assert.Contains("AlterConfigs and Write permissions on the topic 'orders'", Alter(api, ScheduleSettings.TargetKey, "orders"));
        Allow("orders", AclOperationCode.AlterConfigs, AclOperationCode.Write);
        Assert.Contains("Read permission on the topic 'existing'", Alter(api, ScheduleSettings.TargetKey, "orders"));
        Assert.Null(Alter(api, ScheduleSettings.TargetKey, "orders", "admin"));

        // Repeating the current target redirects nothing.
        Assert.Null(Alter(api, ScheduleSettings.TargetKey, "orders"));
        Allow("checks", AclOperationCode.AlterConfigs, AclOperationCode.Write);
        Allow("existing", AclOperationCode.Read);
        Assert.Null(Alter(api, ScheduleSettings.TargetKey, "checks"));
    }

    [Fact]
    public void Check_topic_needs_the_same_permissions_as_a_target()
    {
        const string Api = "IncrementalAlterConfigs";
        Assert.Null(Alter(Api, ScheduleSettings.TargetKey, "orders", "admin"));
        Allow("existing", AclOperationCode.AlterConfigs, AclOperationCode.Read);
        Assert.Contains("permissions on the topic 'checks'", Alter(Api, ScheduleSettings.CheckTopicKey, "checks"));
        Allow("checks", AclOperationCode.AlterConfigs, AclOperationCode.Write);
        Assert.Null(Alter(Api, ScheduleSettings.CheckTopicKey, "checks"));
    }

    [Fact]
    public void Growing_the_target_through_a_schedule_topic_needs_permission_to_alter_the_target()
    {
        Assert.Equal(ErrorCode.None, Create("admin", "later", ScheduleSettings.TargetKey, "orders"));
        Allow("later", AclOperationCode.Alter);
        Assert.Equal(Denied, Grow());
        Allow("orders", AclOperationCode.Alter);
        Assert.Equal(ErrorCode.None, Grow());

        ErrorCode Grow() =>
            GetError(
                Send(
                        "alice",
                        "CreatePartitions",
                        3,
                        """
                        {"timeoutMs":30000,"topics":[{"name":"later","count":2,"assignments":null}]}
                        """
                    )
                    .GetProperty("results")[0]
            );
    }

    private static ErrorCode GetError(JsonElement result) => (ErrorCode)result.GetProperty("errorCode").GetInt32();

    private JsonElement Send(string user, string api, short version, string json)
    {
        using var connection = _broker.Connect(user);
        return connection.Send(api, version, JsonDocument.Parse(json).RootElement);
    }

    private void Allow(string topic, params AclOperationCode[] operations) => Assert.All(operations, operation => Assert.Equal(
                ErrorCode.None,
                GetError(
                    Send(
                            "admin",
                            "CreateAcls",
                            3,
                            $$"""
                            {"creations":[{"resourceType":2,"resourceName":"{{topic}}","principal":"User:alice","host":"*",
                            "operation":{{(int)operation}},"permissionType":3}]}
                            """
                        )
                        .GetProperty("results")[0]
                )
            ));

    private ErrorCode Create(string user, string topic, string key, string value) =>
        GetError(
            Send(
                    user,
                    "CreateTopics",
                    7,
                    $$"""
                    {"timeoutMs":30000,"topics":[{"name":"{{topic}}","numPartitions":1,"replicationFactor":1,
                    "configs":[{"name":"{{key}}","value":"{{value}}"}]}]}
                    """
                )
                .GetProperty("topics")[0]
        );

    // Returns the message of a denial, or null on success.
    private string? Alter(string api, string key, string value, string user = "alice")
    {
        var result = Send(
                user,
                api,
                1,
                $$"""
                {"resources":[{"resourceType":2,"resourceName":"existing","configs":[{"name":"{{key}}","value":"{{value}}"}]}]}
                """
            )
            .GetProperty("responses")[0];
        Assert.Contains(GetError(result), (ErrorCode[])[ErrorCode.None, Denied]);
        return GetError(result) == Denied ? result.GetProperty("errorMessage").GetString() : null;
    }
}
