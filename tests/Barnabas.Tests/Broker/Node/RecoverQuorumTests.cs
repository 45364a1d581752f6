using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.App.Commands;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Cluster.Controller;
using Barnabas.Tests.Protocol.Records;

namespace Barnabas.Tests.Broker.Node;

/// <summary>Tests recovering a cluster of three combined nodes after two are permanently lost.</summary>
[Trait("Category", "Slow")]
public sealed class RecoverQuorumTests : IAsyncLifetime
{
    private readonly List<TestNode> _nodes = [];
    private readonly int[] _ports = [Ports.Take(), Ports.Take(), Ports.Take()];

    public ValueTask InitializeAsync()
    {
        var voters = string.Join(',', _ports.Select((port, index) => $"{index + 1}@127.0.0.1:{port}"));
        for (var id = 1; id <= _ports.Length; id++)
        {
            var node = TestNode.With(
                ["data"],
                $"node.id={id}",
                $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{_ports[id - 1]}",
                $"controller.quorum.voters={voters}",
                "broker.session.timeout.ms=2000",
                "broker.heartbeat.interval.ms=200",
                "controller.quorum.auto.join.enable=true"
            );
            node.OpensController = true;
            _nodes.Add(node);
        }

        return ValueTask.CompletedTask;
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(_nodes.Select(node => node.DisposeAsync().AsTask()));

    [Fact]
    public async Task Survivor_becomes_the_only_voter_and_new_nodes_join_it()
    {
        await Task.WhenAll(_nodes.Select(node => node.Start()));
        var survivor = _nodes[0];
        using (var client = survivor.Connect())
        {
            var request = new CreateTopicsRequest
            {
                TimeoutMs = 30_000,
                Topics =
                [
                    new()
                    {
                        Name = "kept",
                        NumPartitions = 3,
                        ReplicationFactor = 3,
                    },
                ],
            };
            Assert.Equal(ErrorCode.None, client.Call<CreateTopicsResponse>(request, 7).Topics[0].ErrorCode);
        }

        Assert.Equal(1, Recover(survivor, "recover-quorum").Code);

        // The survivor stops last, so that it remains in the ISR.
        foreach (var node in _nodes.AsEnumerable().Reverse())
        {
            await node.Stop();
        }

        foreach (var lost in _nodes.Skip(1))
        {
            Directory.Delete(lost.At("data"), recursive: true);
        }

        var before = FolderFingerprint.Compute(survivor.At("data"));
        var (code, text) = Recover(survivor, "recover-quorum");
        Assert.Equal(before, FolderFingerprint.Compute(survivor.At("data")));
        Assert.Equal(0, code);
        Assert.Matches(@"(?s)voters +1, 2, 3\n.*topics +1 with 3 partitions\n.*Nothing was changed\..* --execute\n", text);
        Assert.Equal((code, text), Recover(survivor, "rescue"));
        Assert.Equal(1, Recover(survivor, "recover-quorum", "--execute=false").Code);

        // A node that has not finished the repair of its metadata may lack topics.
        var catchingUp = survivor.At("data/__cluster_metadata-0/catching-up");
        await File.WriteAllTextAsync(catchingUp, "", TestContext.Current.CancellationToken);
        Assert.Equal(1, Recover(survivor, "recover-quorum", "--execute").Code);
        File.Delete(catchingUp);

        Assert.Contains("Node 1 is now the only voter.", Recover(survivor, "recover-quorum", "--execute").Text);
        Assert.Contains("Node 1 is already the only voter.", Recover(survivor, "rescue", "--execute").Text);

        await survivor.Start();
        using (var client = survivor.Connect())
        {
            var partition = Polling.Retry(() => DescribePartition(client), partition => partition.LeaderId != 1);
            Assert.True(partition.LeaderEpoch > 10_000);
            Assert.Equal(ErrorCode.None, client.Produce("kept", 0, new RawBatch { Records = [new()] }.ToArray()).ErrorCode);
        }

        await Task.WhenAll(_nodes[1].Start(), _nodes[2].Start());
        using var survivorClient = survivor.Connect();
        Polling.Until(() => DescribePartition(survivorClient).IsrNodes.Count == 3);
        await survivor.Stop();
        using var other = _nodes[1].Connect();
        Polling.Until(() => DescribePartition(other).LeaderId is 2 or 3);
    }

    private static (int Code, string Text) Recover(TestNode node, string command, params string[] more)
    {
        var result = InProcessCommands.Run([
            "cluster",
            command,
            .. node.Settings.SelectMany(setting => (string[])["--config", setting]),
            .. more,
        ]);
        return (result.Code, result.Output);
    }

    private static MetadataResponse.MetadataResponsePartition DescribePartition(TestClient client) =>
        client
            .Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = "kept" }] }, 12)
            .Topics[0]
            .Partitions.Single(p => p.PartitionIndex == 0);
}
