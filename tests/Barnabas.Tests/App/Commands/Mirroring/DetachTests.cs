using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;

namespace Barnabas.Tests.App.Commands.Mirroring;

/// <summary>Detaches a topic whose mirrored batch has the producer ID of a producer that the target had before the mirror.</summary>
[Trait("Category", "Slow")]
public sealed class DetachTests
{
    private static readonly TopicPartition Orders = new("orders", 0);

    [Theory]
    [InlineData("recovery", null), InlineData("move", null), InlineData("new replica", null), InlineData("new replica", "till")]
    public async Task Older_producer_is_not_mistaken_for_that_of_the_source(string rebuild, string? transactionalId)
    {
        var port = Ports.Take();
        await using var east = await Site.StartAsync();
        await using var west = TestNode.With(
            ["data", "second"],
            $"listeners=PLAINTEXT://127.0.0.1:{Ports.Take()},CONTROLLER://127.0.0.1:{port}",
            "transaction.state.log.num.partitions=1"
        );
        await using var added = TestNode.With(
            ["data"],
            "process.roles=broker",
            "node.id=2",
            $"listeners=PLAINTEXT://127.0.0.1:{Ports.Take()}",
            $"controller.quorum.bootstrap.servers=127.0.0.1:{port}"
        );
        west.OpensController = true;
        await west.Start();
        var address = $"127.0.0.1:{west.Port}";
        await using var admin = new Admin(new AdminOptions { BootstrapServers = address });
        await using var older = new Producer<string?, string>(
            new ProducerOptions { BootstrapServers = address, TransactionalId = transactionalId }
        );
        await using var foreign = east.CreateProducer(transactionalId);
        west.CreateTopic("own");
        await east.AssertAsync("topic create orders -p 1");
        await WriteAsync(older, "own");
        for (var i = 0; i < 3; i++)
        {
            await WriteAsync(foreign, "orders");
        }

        var end = transactionalId is null ? 3 : 6;
        await RunAsync($"mirror create dr --from {east.Address} --topics orders");
        Polling.Until(() => west.Replicas.Find("orders", 0)?.View.HighWatermark == end);
        Assert.Equal(await GetProducerIdAsync(new("own", 0)), await GetProducerIdAsync(Orders));
        await RunAsync("mirror promote dr --force --execute");
        await RunAsync("mirror delete dr --detach --execute");
        ReplaceClusterSettings(west);
        if (rebuild == "recovery")
        {
            await west.Stop();
            Array.ForEach(Directory.GetFiles(west.At(""), "*.snapshot", SearchOption.AllDirectories), File.Delete);
            await west.Start();
        }
        else if (rebuild == "move")
        {
            Move(west);
        }
        else
        {
            await added.Start();
            await admin.Replicas.ReassignAsync(new Dictionary<TopicPartition, IReadOnlyList<int>?> { [Orders] = [2] });
            Polling.Until(() => west.Replicas.Find("orders", 0) is null);
        }

        Assert.Equal(end, await WriteAsync(older, "orders"));

        Assert.True(HasKey());
        await admin.Topics.DeleteAsync("orders");
        Polling.Until(() => !HasKey());

        bool HasKey() =>
            west
                .Running.Core.Metadata.Driver.Publisher.Image.Configs.All.SelectMany(config => config.Values.Entries)
                .Any(entry => entry.Key.StartsWith("barnabas.detached.", StringComparison.Ordinal));

        async Task<long> GetProducerIdAsync(TopicPartition partition) =>
            Assert.Single(await admin.Transactions.DescribeProducersAsync(partition)).ProducerId;

        async Task RunAsync(string line)
        {
            var result = await InProcessCommands.RunAsync([.. line.Split(' '), "--brokers", address]);
            Assert.True(result.Code == 0, result.Errors);
        }

        async Task<long> WriteAsync(Producer<string?, string> producer, string topic)
        {
            var transaction = transactionalId is null ? null : await producer.BeginTransactionAsync();
            var written = await producer.SendAsync(new ProduceRecord<string?, string>(topic, null, "v"));
            if (transaction is not null)
            {
                await transaction.CommitAsync();
            }

            return written.Offset;
        }
    }

    private static void ReplaceClusterSettings(TestNode node)
    {
        using var client = node.Connect();
        var request = new AlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = 4,
                    ResourceName = "",
                    Configs = [new() { Name = "min.insync.replicas", Value = "1" }],
                },
            ],
        };
        Assert.Equal(ErrorCode.None, client.Call<AlterConfigsResponse>(request, 2).Responses[0].ErrorCode);
    }

    private static void Move(TestNode node)
    {
        var before = node.Replicas.Find("orders", 0);
        var path = node.At(Directory.Exists(node.At("data/orders-0")) ? "second" : "data");
        using var client = node.Connect();
        var request = new AlterReplicaLogDirsRequest
        {
            Dirs = [new() { Path = path, Topics = [new() { Name = "orders", Partitions = [0] }] }],
        };
        client.Call<AlterReplicaLogDirsResponse>(request, 2);
        Polling.Until(() => node.Replicas.Find("orders", 0) != before);
    }
}
