using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Broker.Node;

/// <summary>
/// Tests the replication of <c>__consumer_offsets</c> and <c>__transaction_state</c> when the configuration does not specify it.
/// </summary>
public sealed class InternalTopicTests : IAsyncLifetime
{
    private const string Offsets = "__consumer_offsets",
        Transactions = "__transaction_state";
    private const sbyte TopicResource = 2,
        BrokerResource = 4;

    private static readonly string[] Small = ["offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2"];

    private readonly List<TestNode> _nodes = [];

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync() => await Task.WhenAll(_nodes.Select(node => node.DisposeAsync().AsTask()));

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Three_nodes_use_and_report_the_defaults_of_Kafka()
    {
        int[] ports = [Ports.Take(), Ports.Take(), Ports.Take()];
        var voters = string.Join(',', ports.Select((port, index) => $"{index + 1}@127.0.0.1:{port}"));
        await Task.WhenAll(
            ports.Select((port, index) => AddCombined(index + 1, port, $"controller.quorum.voters={voters}").Start()).ToList()
        );
        using var client = _nodes[0].Connect();
        CreateInternalTopics(client);

        Assert.Equal([3, 3, 3, 3], Partitions(client).Select(partition => partition.ReplicaNodes.Count));
        Assert.Equal("2", Describe(client, TopicResource, Transactions, "min.insync.replicas").Value);
        Assert.Equal(("3", ConfigSource.Default), Describe(client, BrokerResource, "1", "offsets.topic.replication.factor"));
        Assert.Equal(("2", ConfigSource.Default), Describe(client, BrokerResource, "1", "transaction.state.log.min.isr"));
    }

    [Fact]
    public async Task Single_node_reports_values_that_the_operator_did_not_set_as_defaults()
    {
        await using var node = await TestNode.Start("num.partitions=4");
        using var client = node.Connect();
        Assert.Equal(("1", ConfigSource.Default), Describe(client, BrokerResource, "1", "offsets.topic.replication.factor"));
        Assert.Equal(("1", ConfigSource.Default), Describe(client, BrokerResource, "1", "broker.id"));
        Assert.Equal(("4", ConfigSource.StaticBroker), Describe(client, BrokerResource, "1", "num.partitions"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Topics_created_on_one_broker_get_a_replica_on_each_broker_that_joins()
    {
        var port = Ports.Take();
        await AddCombined(1, port).Start();
        using var client = _nodes[0].Connect();
        CreateInternalTopics(client);
        for (var count = 2; count <= 3; count++)
        {
            Assert.Equal("1", Describe(client, TopicResource, Transactions, "min.insync.replicas").Value);
            _nodes.Add(
                TestNode.With(
                    ["data"],
                    [
                        .. Small,
                        "process.roles=broker",
                        $"node.id={count}",
                        "listeners=PLAINTEXT://127.0.0.1:0",
                        $"controller.quorum.bootstrap.servers=127.0.0.1:{port}",
                    ]
                )
            );
            await _nodes[^1].Start();
            Polling.Until(() => Partitions(client).TrueForAll(partition => partition.IsrNodes.Count == count));
        }

        Assert.Equal("2", Describe(client, TopicResource, Transactions, "min.insync.replicas").Value);
    }

    private TestNode AddCombined(int id, int controllerPort, params string[] settings)
    {
        var node = TestNode.With(
            ["data"],
            [.. Small, .. settings, $"node.id={id}", $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{controllerPort}"]
        );
        node.OpensController = true;
        _nodes.Add(node);
        return node;
    }

    private static void CreateInternalTopics(TestClient client)
    {
        foreach (var keyType in (sbyte[])[0, 1])
        {
            var request = new FindCoordinatorRequest { KeyType = keyType, CoordinatorKeys = ["id"] };
            Polling.Until(() => client.Call<FindCoordinatorResponse>(request, 6).Coordinators[0].ErrorCode == ErrorCode.None);
        }
    }

    private static List<MetadataResponse.MetadataResponsePartition> Partitions(TestClient client)
    {
        var request = new MetadataRequest
        {
            Topics = [new() { Name = Offsets }, new() { Name = Transactions }],
            AllowAutoTopicCreation = false,
        };
        return [.. client.Call<MetadataResponse>(request, 9).Topics.SelectMany(topic => topic.Partitions)];
    }

    private static (string? Value, ConfigSource Source) Describe(TestClient client, sbyte type, string name, string key)
    {
        var request = new DescribeConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = type,
                    ResourceName = name,
                    ConfigurationKeys = [key],
                },
            ],
        };
        var config = client.Call<DescribeConfigsResponse>(request, 4).Results[0].Configs.Single();
        return (config.Value, (ConfigSource)config.ConfigSource);
    }
}
