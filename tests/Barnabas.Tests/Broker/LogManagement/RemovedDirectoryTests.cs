using Barnabas.Base;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;

namespace Barnabas.Tests.Broker.LogManagement;

public sealed class RemovedDirectoryTests
{
    [Theory, InlineData(false), InlineData(true)]
    public async Task Broker_stays_an_eligible_leader_only_with_all_its_directories(bool removesDirectory)
    {
        var port = Ports.Take();
        await using var controller = TestNode.With(["data"], $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{port}");
        controller.OpensController = true;
        await controller.Start();
        await using var follower = await JoinAsync(2, port);
        await using var leader = await JoinAsync(3, port);
        using var client = controller.Connect();
        var creation = new CreateTopicsRequest
        {
            Topics =
            [
                new()
                {
                    Name = "t",
                    NumPartitions = -1,
                    ReplicationFactor = -1,
                },
            ],
        };
        creation.Topics[0].Assignments = [new() { BrokerIds = [3, 2] }, new() { PartitionIndex = 1, BrokerIds = [3, 2] }];
        creation.Topics[0].Configs = [new() { Name = "min.insync.replicas", Value = "2" }];
        Assert.Equal(ErrorCode.None, client.Call<CreateTopicsResponse>(creation, 7).Topics[0].ErrorCode);
        Polling.Until(() =>
            follower
                .Running.Core.Metadata.Driver.Publisher.Image.Topics.Find("t")
                ?.Partitions.All(partition => partition.GetDirectory(2) != DirectoryIds.Unassigned) == true
        );
        await follower.Stop();
        await leader.Stop();
        AwaitPartitions("leader -1, ELR 2,3");

        follower.SetDirectories(removesDirectory ? ["data"] : ["data", "second"]);
        await follower.Start();
        AwaitPartitions(removesDirectory ? "leader -1, ELR 3" : "leader 2, ELR 3");

        void AwaitPartitions(string expected) =>
            Polling.Until(() =>
                client
                    .Call<DescribeTopicPartitionsResponse>(new DescribeTopicPartitionsRequest { Topics = [new() { Name = "t" }] }, 0)
                    .Topics[0]
                    .Partitions.Select(state => $"leader {state.LeaderId}, ELR {string.Join(',', state.EligibleLeaderReplicas!.Order())}")
                    .SequenceEqual([expected, expected])
            );
    }

    private static async Task<TestNode> JoinAsync(int id, int controllerPort)
    {
        var node = TestNode.With(
            ["data", "second"],
            "process.roles=broker",
            $"node.id={id}",
            $"listeners=PLAINTEXT://127.0.0.1:{Ports.Take()}",
            $"controller.quorum.bootstrap.servers=127.0.0.1:{controllerPort}",
            "broker.heartbeat.interval.ms=100"
        );
        await node.Start();
        return node;
    }
}
