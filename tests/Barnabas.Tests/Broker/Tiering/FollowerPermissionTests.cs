using Barnabas.Base;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Cluster.Reading;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Cluster.Tiering.Segments;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Broker.Tiering;

/// <summary>Tests what only brokers may do with tiered topics, and what other principals may see.</summary>
public sealed class FollowerPermissionTests : TieredNodes
{
    [Fact]
    public async Task ClusterAction_permits_only_the_lookups_of_a_follower()
    {
        await StartAsync(
            broker: "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer allow.everyone.if.no.acl.found=true"
        );

        // Any ACL on a resource ends the default access of other principals.
        AllowOtherUser(ResourceKind.Topic, "t");
        Polling.Until(() => List(replicaId: -1, SpecialOffsets.Earliest) == ErrorCode.TopicAuthorizationFailed);
        Assert.Equal(ErrorCode.None, List(replicaId: 2, SpecialOffsets.Earliest));
        Assert.Equal(ErrorCode.None, List(replicaId: 2, SpecialOffsets.EarliestLocal));
        Assert.Equal(ErrorCode.None, List(replicaId: 2, long.MaxValue));
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, List(replicaId: 2, timestamp: 0));

        AllowOtherUser(ResourceKind.Cluster, ResourceKinds.ClusterName);
        Polling.Until(() => List(replicaId: 2, SpecialOffsets.Earliest) == ErrorCode.TopicAuthorizationFailed);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Empty_broker_joins_with_only_ClusterAction()
    {
        await StartAsync(
            broker: "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer allow.everyone.if.no.acl.found=true"
        );
        Allow("User:ANONYMOUS", AclOperationCode.ClusterAction, ResourceKind.Cluster, ResourceKinds.ClusterName);
        Polling.Until(() =>
            Partition.Call<DescribeAclsResponse>(new DescribeAclsRequest(), 3).ErrorCode == ErrorCode.ClusterAuthorizationFailed
        );

        await JoinAsync().WaitAsync(TimeSpan.FromMinutes(1));

        Polling.Until(() => Partition.Call<MetadataResponse>(new MetadataRequest { Topics = [] }, 12).Brokers.Count == 2);
    }

    [Fact]
    public async Task Status_shows_only_what_the_principal_may_describe()
    {
        await StartWithHistoryAsync(
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer allow.everyone.if.no.acl.found=true"
        );
        Node.CreateTopic("hidden", 1, "remote.storage.enable=true");
        Store.Fail();
        Partition.Write("hi");
        Polling.Until(() => Describe() is [_, { Partitions: [{ Error: "injected failure" }] }]);

        AllowOtherUser(ResourceKind.Topic, "hidden");
        AllowOtherUser(ResourceKind.Cluster, ResourceKinds.ClusterName);
        Polling.Until(() => Describe() is [{ Name: "t" } topic] && topic.Partitions[0].Error.Contains("needs Describe"));

        List<DescribeStatisticsResponse.TieredTopic> Describe() =>
            Partition
                .Call<DescribeStatisticsResponse>(new DescribeStatisticsRequest { Kind = (sbyte)StatisticsKind.Tiers }, 0)
                .TieredTopics;
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Only_brokers_write_remote_metadata_into_the_disk_reserve()
    {
        var disk = new FaultyDisk(new FileDisk());
        Node.Disk = disk;
        await StartWithHistoryAsync(
            $"{OneMetadataReplica} barnabas.disk.reserve.bytes=1000000000 "
                + "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer allow.everyone.if.no.acl.found=true"
        );
        Node.CreateTopic("plain");
        var second = await JoinAsync();
        await ReassignAsync(2);
        var copy = new RemoteSegment(new("other", new(1, 1), 0), new(1, 1), 0, 2, [new(0, 0)]) { SizeBytes = 1, MaxTimestampMs = 0 };
        disk.Free = _ => 900_000_000;
        Polling.Until(() => Produce("plain", "broker-2-tiering") == ErrorCode.KafkaStorageError);

        var moved = new TieredPartition(() => second.Port);
        moved.Write("hi");
        Polling.Until(() => moved.UploadedEnd == 8);
        Assert.Equal(ErrorCode.KafkaStorageError, Produce(MetadataTopic, "billing"));
        await second.Stop();
        AllowOtherUser(ResourceKind.Cluster, ResourceKinds.ClusterName);
        Polling.Until(() => Produce(MetadataTopic, "broker-2-tiering") == ErrorCode.KafkaStorageError);

        ErrorCode Produce(string topic, string clientId)
        {
            using var client = Node.Connect();
            var batch = RemoteSegmentCodec.CreateBatch([copy], 1, TieredPartition.NowMs);
            var request = new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = 30_000,
                TopicData = [new() { Name = topic, PartitionData = [new() { Records = batch }] }],
            };
            client.Send(TestClient.Frame(ApiKey.Produce, 9, 1, MessageCodec.Encode(request, 9), clientId));
            return client.ReceiveMessage<ProduceResponse>(9).Responses[0].PartitionResponses[0].ErrorCode;
        }
    }

    private void AllowOtherUser(ResourceKind kind, string name) => Allow("User:other", AclOperationCode.Describe, kind, name);

    private void Allow(string principal, AclOperationCode operation, ResourceKind kind, string name)
    {
        const sbyte AllowType = 3;
        var request = new CreateAclsRequest
        {
            Creations =
            [
                new()
                {
                    ResourceType = (sbyte)kind,
                    ResourceName = name,
                    Principal = principal,
                    Host = "*",
                    Operation = (sbyte)operation,
                    PermissionType = AllowType,
                },
            ],
        };
        Assert.Equal(ErrorCode.None, Partition.Call<CreateAclsResponse>(request, 3).Results[0].ErrorCode);
    }

    private ErrorCode List(int replicaId, long timestamp)
    {
        var request = new ListOffsetsRequest
        {
            ReplicaId = replicaId,
            Topics = [new() { Name = "t", Partitions = [new() { Timestamp = timestamp }] }],
        };
        return Partition.Call<ListOffsetsResponse>(request, 11).Topics[0].Partitions[0].ErrorCode;
    }
}
