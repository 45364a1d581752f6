using Barnabas.Base;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Conformance.Security;

/// <summary>ACLs that Apache Kafka wrote apply in Barnabas, and vice versa.</summary>
[Trait("Category", "Slow")]
public sealed class AclDirectoryTests
{
    private const string Authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

    [PeerFact(Need.Kafka)]
    public void Acls_move_between_Kafka_and_Barnabas()
    {
        using var folder = new TempFolder();
        var port = Ports.Take();
        BrokerProcess Start(BrokerKind kind, string superUser) =>
            BrokerProcess.Start(
                kind,
                new Dictionary<string, string> { ["authorizer.class.name"] = Authorizer, ["super.users"] = superUser },
                folder.At("data"),
                port
            );

        using (var kafka = Start(BrokerKind.Kafka, "User:ANONYMOUS"))
        {
            using var connection = new WireClient(kafka.Port);
            Create(connection, "seen", "hidden");
            Allow(connection, "seen");
            kafka.Terminate();
        }

        // The client is not a super user here, so only the ACL applies.
        using (var barnabas = Start(BrokerKind.Barnabas, "User:nobody"))
        {
            using var connection = new WireClient(barnabas.Port);
            Assert.Equal([ErrorCode.None, ErrorCode.TopicAuthorizationFailed], Describe(connection, "seen", "hidden"));
            barnabas.Terminate();
            Assert.DoesNotContain("allows every operation", barnabas.Process.Output);
        }

        using (var barnabas = Start(BrokerKind.Barnabas, "User:ANONYMOUS"))
        {
            using var connection = new WireClient(barnabas.Port);
            Allow(connection, "hidden");
            barnabas.Terminate();
        }

        using (var kafka = Start(BrokerKind.Kafka, "User:ANONYMOUS"))
        {
            using var connection = new WireClient(kafka.Port);

            // Kafka accepts clients before it has loaded its ACLs.
            Polling.Until(
                () =>
                    connection
                        .Call<DescribeAclsResponse>(
                            new DescribeAclsRequest
                            {
                                ResourceTypeFilter = 1,
                                ResourceNameFilter = null,
                                PatternTypeFilter = 1,
                                PrincipalFilter = null,
                                HostFilter = null,
                                Operation = 1,
                                PermissionType = 1,
                            },
                            3
                        )
                        .Resources.Select(resource => resource.ResourceName)
                        .Order()
                        .SequenceEqual(["hidden", "seen"]),
                "the ACLs of both brokers"
            );
        }
    }

    private static void Create(WireClient connection, params string[] topics) =>
        Assert.All(
            connection
                .Call<CreateTopicsResponse>(
                    new CreateTopicsRequest
                    {
                        Topics =
                        [
                            .. topics.Select(topic => new CreateTopicsRequest.CreatableTopic
                            {
                                Name = topic,
                                NumPartitions = 1,
                                ReplicationFactor = 1,
                            }),
                        ],
                    },
                    7
                )
                .Topics,
            topic => Assert.Equal(ErrorCode.None, topic.ErrorCode)
        );

    private static void Allow(WireClient connection, string topic) =>
        Assert.Equal(
            ErrorCode.None,
            connection
                .Call<CreateAclsResponse>(
                    new CreateAclsRequest
                    {
                        Creations =
                        [
                            new()
                            {
                                ResourceType = 2,
                                ResourceName = topic,
                                Principal = "User:ANONYMOUS",
                                Host = "*",
                                Operation = 3,
                                PermissionType = 3,
                            },
                        ],
                    },
                    3
                )
                .Results[0]
                .ErrorCode
        );

    private static IEnumerable<ErrorCode> Describe(WireClient connection, params string[] topics) =>
        connection
            .Call<MetadataResponse>(
                new MetadataRequest
                {
                    Topics = [.. topics.Select(topic => new MetadataRequest.MetadataRequestTopic { Name = topic })],
                    AllowAutoTopicCreation = false,
                },
                12
            )
            .Topics.Select(topic => topic.ErrorCode);
}
