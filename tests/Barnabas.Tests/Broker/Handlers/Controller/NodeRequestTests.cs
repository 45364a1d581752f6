using System.Net;
using Barnabas.Base;
using Barnabas.Cluster.Controller;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Broker.Handlers.Controller;

/// <summary>Tests the APIs that other nodes call, which only the controller listener serves.</summary>
public sealed class NodeRequestTests
{
    private static readonly ApiKey[] Apis =
    [
        ApiKey.AlterPartition,
        ApiKey.BrokerRegistration,
        ApiKey.BrokerHeartbeat,
        ApiKey.AllocateProducerIds,
        ApiKey.ControllerRegistration,
        ApiKey.AssignReplicasToDirs,
    ];

    [Fact]
    public async Task Controller_listener_serves_another_brokers_requests()
    {
        var port = Ports.Take();
        await using var node = TestNode.With(["data"], $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{port}");
        node.OpensController = true;
        await node.Start();
        using var controller = new TestClient(new IPEndPoint(IPAddress.Loopback, port));
        using var client = node.Connect();
        Assert.Equal(Apis, GetSupportedApis(controller).Intersect(Apis).Order());
        Assert.Empty(GetSupportedApis(client).Intersect(Apis));

        var directory = new Uuid(7, 7);
        var registration = new BrokerRegistrationRequest
        {
            BrokerId = 2,
            ClusterId = client.Call<DescribeClusterResponse>(new DescribeClusterRequest(), 0).ClusterId,
            IncarnationId = new Uuid(2, 2),
            Listeners =
            [
                new()
                {
                    Name = "PLAINTEXT",
                    Host = "127.0.0.1",
                    Port = 9,
                },
            ],
            LogDirs = [directory, new Uuid(7, 8)],
            Features =
            [
                .. SupportedFeatures.All.Select(f => new BrokerRegistrationRequest.Feature
                {
                    Name = f.Name,
                    MinSupportedVersion = f.Lowest,
                    MaxSupportedVersion = f.Highest,
                }),
            ],
        };
        var epoch = controller.Call<BrokerRegistrationResponse>(registration, 4).BrokerEpoch;
        var heartbeat = new BrokerHeartbeatRequest
        {
            BrokerId = 2,
            BrokerEpoch = epoch,
            CurrentMetadataOffset = epoch,
        };
        Assert.False(controller.Call<BrokerHeartbeatResponse>(heartbeat, 2).IsFenced);

        var topic = client
            .Call<CreateTopicsResponse>(
                new CreateTopicsRequest
                {
                    TimeoutMs = 30_000,
                    Topics =
                    [
                        new()
                        {
                            Name = "t",
                            NumPartitions = -1,
                            ReplicationFactor = -1,
                            Assignments = [new() { BrokerIds = [2, 1] }],
                        },
                    ],
                },
                7
            )
            .Topics[0]
            .TopicId;
        var assignment = controller.Call<AssignReplicasToDirsResponse>(
            new AssignReplicasToDirsRequest
            {
                BrokerId = 2,
                BrokerEpoch = epoch,
                Directories = [new() { Id = directory, Topics = [new() { TopicId = topic, Partitions = [new()] }] }],
            },
            0
        );
        Assert.Equal(ErrorCode.None, assignment.Directories[0].Topics[0].Partitions[0].ErrorCode);
        var altered = controller
            .Call<AlterPartitionResponse>(
                new AlterPartitionRequest
                {
                    BrokerId = 2,
                    BrokerEpoch = epoch,
                    Topics = [new() { TopicId = topic, Partitions = [new() { NewIsr = [2], PartitionEpoch = 1 }] }],
                },
                2
            )
            .Topics[0]
            .Partitions[0];
        Assert.Equal((ErrorCode.None, 2, 2), (altered.ErrorCode, altered.Isr.Single(), altered.PartitionEpoch));

        var ids = controller.Call<AllocateProducerIdsResponse>(new AllocateProducerIdsRequest { BrokerId = 2, BrokerEpoch = epoch }, 0);
        Assert.Equal((ErrorCode.None, ProducerIdBlocks.BlockLength), (ids.ErrorCode, ids.ProducerIdLen));
        var self = new ControllerRegistrationRequest { ControllerId = 3, IncarnationId = new Uuid(3, 3) };
        Assert.Equal(ErrorCode.None, controller.Call<ControllerRegistrationResponse>(self, 0).ErrorCode);
    }

    private static IEnumerable<ApiKey> GetSupportedApis(TestClient client) =>
        client
            .Call<ApiVersionsResponse>(new ApiVersionsRequest { ClientSoftwareName = "a", ClientSoftwareVersion = "1" }, 4)
            .ApiKeys.Select(api => (ApiKey)api.ApiKey);
}
