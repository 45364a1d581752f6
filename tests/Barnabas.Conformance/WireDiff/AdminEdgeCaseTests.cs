using Barnabas.Base;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Conformance.WireDiff;

/// <summary>Tests unusual admin requests that some clients send. The same assertions run against Barnabas and Kafka.</summary>
public sealed class AdminEdgeCaseTests
{
    private const int LongTimeoutMs = 120_000;

    [BrokerTheory, InlineData(nameof(BrokerKind.Barnabas)), InlineData(nameof(BrokerKind.Kafka))]
    [Trait("Category", "Slow")]
    public void Zero_timeouts_and_deleted_topics_get_the_same_responses_as_from_Kafka(string kind)
    {
        using var broker = BrokerProcess.Start(Enum.Parse<BrokerKind>(kind));
        using var client = new WireClient(broker.Port);
        Create(client, "kept");
        foreach (var timeoutMs in (int[])[0, -1])
        {
            Assert.Equal(
                "CreateTopics=RequestTimedOut CreatePartitions=RequestTimedOut DeleteTopics=RequestTimedOut ElectLeaders=RequestTimedOut "
                    + "AlterPartitionReassignments=RequestTimedOut ListPartitionReassignments=None UpdateFeatures=None DeleteRecords=None "
                    + "ListOffsets=None",
                string.Join(' ', SendAll(client, timeoutMs).Select(result => $"{result.Api}={result.Error}"))
            );
        }

        foreach (var version in (short[])[1, 9])
        {
            var name = $"deleted-{version}";
            Create(client, name);
            client.Call<DeleteTopicsResponse>(new DeleteTopicsRequest { TopicNames = [name], TimeoutMs = LongTimeoutMs }, 4);
            Polling.Until(() =>
                !client.Call<MetadataResponse>(new MetadataRequest { Topics = null }, 9).Topics.Exists(t => t.Name == name)
            );
            var request = new MetadataRequest { Topics = [new() { Name = name }] };
            var topic = client.Call<MetadataResponse>(request, version).Topics[0];
            Assert.Equal((ErrorCode.UnknownTopicOrPartition, 0), (topic.ErrorCode, topic.Partitions.Count));

            // The Metadata request above allowed automatic creation, so the topic is created again.
            Polling.Until(() => client.Call<MetadataResponse>(new MetadataRequest { Topics = null }, 9).Topics.Exists(t => t.Name == name));
        }
    }

    [ProgramFact]
    [Trait("Category", "Slow")]
    public void Feature_at_level_zero_is_not_listed_as_finalized()
    {
        var nodes = BrokerProcess.StartQuorum(3);
        try
        {
            using var client = new WireClient(nodes[0].Port);
            var features = client.Call<ApiVersionsResponse>(
                new ApiVersionsRequest { ClientSoftwareName = "t", ClientSoftwareVersion = "1" },
                4
            );
            Assert.Contains(features.FinalizedFeatures, feature => feature.Name == "metadata.version");
            Assert.DoesNotContain(features.FinalizedFeatures, feature => feature.MaxVersionLevel == 0);
        }
        finally
        {
            Array.ForEach(nodes, node => node.Dispose());
        }
    }

    private static void Create(WireClient client, string name)
    {
        client.Call<CreateTopicsResponse>(CreateRequest(name, LongTimeoutMs), 7);
        Polling.Until(() => ListOffsets(client, name, LongTimeoutMs) == ErrorCode.None);
    }

    private static CreateTopicsRequest CreateRequest(string name, int timeoutMs) =>
        new()
        {
            TimeoutMs = timeoutMs,
            Topics =
            [
                new()
                {
                    Name = name,
                    NumPartitions = 1,
                    ReplicationFactor = 1,
                },
            ],
        };

    private static ErrorCode ListOffsets(WireClient client, string name, int timeoutMs) =>
        client
            .Call<ListOffsetsResponse>(
                new ListOffsetsRequest
                {
                    ReplicaId = -1,
                    TimeoutMs = timeoutMs,
                    Topics = [new() { Name = name, Partitions = [new() { Timestamp = -1 }] }],
                },
                10
            )
            .Topics[0]
            .Partitions[0]
            .ErrorCode;

    private static (ApiKey Api, ErrorCode Error)[] SendAll(WireClient client, int timeoutMs) =>
        [
            (ApiKey.CreateTopics, client.Call<CreateTopicsResponse>(CreateRequest("new", timeoutMs), 7).Topics[0].ErrorCode),
            (
                ApiKey.CreatePartitions,
                client
                    .Call<CreatePartitionsResponse>(
                        new CreatePartitionsRequest
                        {
                            TimeoutMs = timeoutMs,
                            Topics =
                            [
                                new()
                                {
                                    Name = "kept",
                                    Count = 2,
                                    Assignments = null,
                                },
                            ],
                        },
                        3
                    )
                    .Results[0]
                    .ErrorCode
            ),
            (
                ApiKey.DeleteTopics,
                client
                    .Call<DeleteTopicsResponse>(new DeleteTopicsRequest { TimeoutMs = timeoutMs, TopicNames = ["absent"] }, 4)
                    .Responses[0]
                    .ErrorCode
            ),
            (
                ApiKey.ElectLeaders,
                client.Call<ElectLeadersResponse>(new ElectLeadersRequest { TimeoutMs = timeoutMs, TopicPartitions = null }, 2).ErrorCode
            ),
            (
                ApiKey.AlterPartitionReassignments,
                client
                    .Call<AlterPartitionReassignmentsResponse>(
                        new AlterPartitionReassignmentsRequest
                        {
                            TimeoutMs = timeoutMs,
                            Topics = [new() { Name = "kept", Partitions = [new() { Replicas = [1] }] }],
                        },
                        0
                    )
                    .ErrorCode
            ),
            (
                ApiKey.ListPartitionReassignments,
                client
                    .Call<ListPartitionReassignmentsResponse>(
                        new ListPartitionReassignmentsRequest { TimeoutMs = timeoutMs, Topics = null },
                        0
                    )
                    .ErrorCode
            ),
            (
                ApiKey.UpdateFeatures,
                client
                    .Call<UpdateFeaturesResponse>(
                        new UpdateFeaturesRequest
                        {
                            TimeoutMs = timeoutMs,
                            FeatureUpdates = [new() { Feature = "group.version", MaxVersionLevel = 1 }],
                        },
                        2
                    )
                    .ErrorCode
            ),
            (
                ApiKey.DeleteRecords,
                client
                    .Call<DeleteRecordsResponse>(
                        new DeleteRecordsRequest
                        {
                            TimeoutMs = timeoutMs,
                            Topics = [new() { Name = "kept", Partitions = [new() { Offset = 0 }] }],
                        },
                        2
                    )
                    .Topics[0]
                    .Partitions[0]
                    .ErrorCode
            ),
            (ApiKey.ListOffsets, ListOffsets(client, "kept", timeoutMs)),
        ];
}
