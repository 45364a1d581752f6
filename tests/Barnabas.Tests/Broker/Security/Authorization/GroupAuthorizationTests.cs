using System.Text.Json;
using Barnabas.Base;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Security.Authorization;

/// <summary>Checks that consumer groups do not reveal topics that a principal may not describe.</summary>
public sealed class GroupAuthorizationTests
{
    [Fact]
    public async Task Regex_subscription_matches_only_authorized_topics()
    {
        await using var broker = await Start();
        using var admin = broker.Connect("admin");
        using var alice = broker.Connect("alice");
        var (member, epoch, topics) = (Guid.NewGuid().ToString(), 0, Array.Empty<string>());
        Polling.Until(
            () =>
            {
                var response = alice.Send(
                    "ConsumerGroupHeartbeat",
                    1,
                    Json(
                        $$"""
                        {"groupId":"g","memberId":"{{member}}","memberEpoch":{{epoch}},"rebalanceTimeoutMs":10000,"subscribedTopicRegex":"data-.*","topicPartitions":[]}
                        """
                    )
                );
                Assert.Equal(0, response.GetProperty("errorCode").GetInt32());
                epoch = response.GetProperty("memberEpoch").GetInt32();
                topics = response.GetProperty("assignment") is { ValueKind: JsonValueKind.Object } assignment
                    ?
                    [
                        .. assignment
                            .GetProperty("topicPartitions")
                            .EnumerateArray()
                            .Select(topic => topic.GetProperty("topicId").GetString()!),
                    ]
                    : topics;
                return topics.Length > 0;
            },
            "an assignment"
        );
        Assert.Equal([GetTopicId(admin, "data-seen")], topics);
    }

    [Fact]
    public async Task Describing_a_group_with_an_unauthorized_topic_is_denied()
    {
        await using var broker = await Start();
        using var admin = broker.Connect("admin");
        using var alice = broker.Connect("alice");
        var member = Guid.NewGuid().ToString();
        Assert.Equal(
            0,
            admin
                .Send(
                    "ConsumerGroupHeartbeat",
                    1,
                    Json(
                        $$"""
                        {"groupId":"g","memberId":"{{member}}","memberEpoch":0,"rebalanceTimeoutMs":10000,"subscribedTopicNames":["data-hidden"],"topicPartitions":[]}
                        """
                    )
                )
                .GetProperty("errorCode")
                .GetInt32()
        );
        var group = alice.Send("ConsumerGroupDescribe", 1, Json("""{"groupIds":["g"]}""")).GetProperty("groups")[0];
        Assert.Equal((int)ErrorCode.TopicAuthorizationFailed, group.GetProperty("errorCode").GetInt32());
        Assert.DoesNotContain("data-hidden", group.GetRawText());
        Assert.Contains("data-hidden", admin.Send("ConsumerGroupDescribe", 1, Json("""{"groupIds":["g"]}""")).GetRawText());
    }

    private static async Task<ClientIdPrincipalBroker> Start()
    {
        var broker = await ClientIdPrincipalBroker.Start();
        using var admin = broker.Connect("admin");
        admin.Send(
            "CreateTopics",
            7,
            Json(
                """
                {"timeoutMs":30000,"topics":[{"name":"data-seen","numPartitions":1,"replicationFactor":1},{"name":"data-hidden","numPartitions":1,"replicationFactor":1}]}
                """
            )
        );
        admin.Send(
            "CreateAcls",
            3,
            Json(
                """
                {"creations":[{"resourceType":2,"resourceName":"data-seen","principal":"User:alice","host":"*","operation":3,"permissionType":3},
                {"resourceType":3,"resourceName":"g","principal":"User:alice","host":"*","operation":3,"permissionType":3}]}
                """
            )
        );
        Polling.Until(
            () =>
                admin
                    .Send("FindCoordinator", 4, Json("""{"keyType":0,"coordinatorKeys":["g"]}"""))
                    .GetProperty("coordinators")[0]
                    .GetProperty("errorCode")
                    .GetInt32() == 0,
            "the coordinator"
        );
        return broker;
    }

    private static string GetTopicId(JsonKafkaConnection connection, string topic) =>
        connection
            .Send("Metadata", 12, Json($$"""{"topics":[{"name":"{{topic}}"}]}"""))
            .GetProperty("topics")[0]
            .GetProperty("topicId")
            .GetString()!;

    private static JsonElement Json(string text) => JsonDocument.Parse(text).RootElement;
}
