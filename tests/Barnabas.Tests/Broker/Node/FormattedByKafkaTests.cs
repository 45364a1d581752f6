using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Node;

/// <summary>Tests nodes on directories that <c>kafka-storage.sh</c> has formatted.</summary>
[Trait("Category", "Slow")]
public sealed class FormattedByKafkaTests : IAsyncLifetime
{
    private readonly int[] _ports = [Ports.Take(), Ports.Take(), Ports.Take()];
    private readonly List<TestNode> _nodes = [];

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync() => await Task.WhenAll(_nodes.Select(node => node.DisposeAsync().AsTask()));

    [PeerFact(Need.Kafka)]
    public async Task Initial_controllers_start_from_the_formatted_voter_set_and_a_third_joins()
    {
        var voters = $"1@127.0.0.1:{_ports[0]}:CTbQxffvTIC4GmjmVeBCgg,2@127.0.0.1:{_ports[1]}:DTbQxffvTIC4GmjmVeBCgg";
        Add(1, _ports[0], "--initial-controllers", voters);
        Add(2, _ports[1], "--initial-controllers", voters);
        Add(3, _ports[0], "--no-initial-controllers");
        await Task.WhenAll(_nodes.Select(node => node.Start()));
        Polling.Until(() => _nodes.Voters().Select(voter => voter.ReplicaId).Order().SequenceEqual([1, 2, 3]));
        Assert.All(_nodes, node => node.CreateTopic($"t{node.Port}"));
    }

    /// <summary>
    /// Older guides and images use a static quorum, whose voter is in the configuration but not in the log or the bootstrap snapshot.
    /// </summary>
    [PeerFact(Need.Kafka)]
    public async Task Single_node_with_a_static_quorum_starts_on_Kafkas_data()
    {
        var (port, votersSetting) = (Ports.Take(), $"controller.quorum.voters=1@127.0.0.1:{_ports[0]}");
        var node = CreateNode(1);
        var properties = node.At("kafka.properties");
        File.WriteAllLines(
            properties,
            node.Settings.Select(setting => setting.Replace("127.0.0.1:0", $"127.0.0.1:{port}")).Append(votersSetting)
        );
        KafkaServerProcess.Run("storage", "format", "--cluster-id", "1P25tydhShOuY3Xde4NhoQ", "--config", properties);
        using (var kafka = KafkaServerProcess.Start(properties, port))
        {
            KafkaServerProcess.Run("topics", "--bootstrap-server", kafka.Address, "--create", "--topic", "kept");
            kafka.Stop();
        }

        node.Settings.Add($"{votersSetting},2@127.0.0.1:2");
        Assert.Contains("consists of the nodes 1, and cannot change until kraft.version is 1", await node.AssertStartupFails());
        foreach (var setting in (string[])[votersSetting, "num.partitions=1"])
        {
            node.Settings[^1] = setting;
            await node.Start();
            using (var client = node.Connect())
            {
                Assert.Contains(client.Call<MetadataResponse>(new MetadataRequest { Topics = null }, 12).Topics, topic =>
                    topic.Name == "kept"
                );
            }

            node.CreateTopic(setting.Split('=')[0]);
            await node.Stop();
        }
    }

    // The node's bootstrap servers list only one controller, which may be itself.
    private void Add(int id, int server, params string[] format)
    {
        var node = CreateNode(id, $"controller.quorum.bootstrap.servers=127.0.0.1:{server}", "controller.quorum.auto.join.enable=true");
        var properties = node.At("server.properties");
        File.WriteAllLines(properties, node.Settings);
        KafkaServerProcess.Run(["storage", "format", "--cluster-id", "1P25tydhShOuY3Xde4NhoQ", "--config", properties, .. format]);
    }

    private TestNode CreateNode(int id, params string[] settings)
    {
        var node = TestNode.With(
            ["data"],
            [
                $"node.id={id}",
                $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{_ports[id - 1]}",
                "process.roles=broker,controller",
                "controller.listener.names=CONTROLLER",
                "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
                .. settings,
            ]
        );
        node.OpensController = true;
        _nodes.Add(node);
        return node;
    }
}
