using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Node;

/// <summary>Tests controllers that add themselves to a dynamic quorum.</summary>
[Trait("Category", "Slow")]
public sealed class JoiningControllersTests : IAsyncLifetime
{
    private const string Cluster = "1P25tydhShOuY3Xde4NhoQ";
    private readonly List<TestNode> _nodes = [];
    private readonly int[] _ports = [Ports.Take(), Ports.Take(), Ports.Take()];

    public ValueTask InitializeAsync()
    {
        for (var id = 1; id <= _ports.Length; id++)
        {
            var node = TestNode.With(
                ["data"],
                $"node.id={id}",
                "broker.session.timeout.ms=2000",
                "broker.heartbeat.interval.ms=200",
                "controller.quorum.auto.join.enable=true",
                "",
                ""
            );
            node.OpensController = true;
            node.ClusterId = Cluster;
            _nodes.Add(node);
            SetAddresses(id, _ports);
        }

        return ValueTask.CompletedTask;
    }

    public async ValueTask DisposeAsync() => await Task.WhenAll(_nodes.Select(node => node.DisposeAsync().AsTask()));

    [Fact]
    [ConfigKey("controller.quorum.auto.join.enable")]
    public async Task Controllers_join_change_address_and_rejoin_after_losing_their_disk()
    {
        SetAddresses(1, _ports[0]);
        await _nodes[0].Start();
        Create("alone", 1);
        await Task.WhenAll(_nodes[1].Start(), _nodes[2].Start());
        Polling.Until(() => Voters().Count == 3);
        var lost = Voters()[3];

        // Node 2 restarts on another port.
        await _nodes[1].Stop();
        _ports[1] = Ports.Take();
        SetAddresses(2, _ports);
        await _nodes[1].Start();
        Polling.Until(() => Voters().GetValueOrDefault(2).Port == _ports[1]);

        // Node 3 restarts with the same ID and an empty directory.
        await _nodes[2].Stop();
        Directory.Delete(_nodes[2].At("data"), recursive: true);
        await _nodes[2].Start();
        Polling.Until(() => Voters() is { Count: 3 } voters && voters[3].Directory != lost.Directory);

        // The quorum works without the first node, which later finds the others although its configuration does not list them.
        await _nodes[0].Stop();
        (_nodes[0], _nodes[1]) = (_nodes[1], _nodes[0]);
        Create("two", 2);
        await _nodes[1].Start();
        Create("three", 3);
    }

    [Fact]
    public async Task Controllers_that_list_each_other_bootstrap_a_cluster_together()
    {
        foreach (var (node, id) in _nodes.Select((node, index) => (node, index + 1)))
        {
            node.Settings[node.Settings.IndexOf("controller.quorum.auto.join.enable=true")] = "controller.quorum.auto.join.enable=false";
            SetAddresses(id, _ports);
        }

        Task[] early = [_nodes[0].Start(), _nodes[2].Start()];
        Polling.Until(() =>
            _nodes[0]
                .Log.Contains("a new cluster is bootstrapped once all controllers confirm that they are empty", StringComparison.Ordinal)
        );
        Assert.All(early, start => Assert.False(start.IsCompleted));
        await _nodes[1].Start();
        await Task.WhenAll(early);
        Polling.Until(() => Voters().Count == 3);
        Assert.All(_nodes, node =>
            Assert.Contains(Cluster, File.ReadAllText(Path.Join(node.At("data"), "meta.properties")), StringComparison.Ordinal)
        );
        Create("together", 3);

        // All addresses change, so the log lists only addresses at which nothing listens.
        await Task.WhenAll(_nodes.Select(node => node.Stop()));
        for (var i = 0; i < _ports.Length; i++)
        {
            _ports[i] = Ports.Take();
        }

        Enumerable.Range(1, _ports.Length).ToList().ForEach(id => SetAddresses(id, _ports));
        await Task.WhenAll(_nodes.Select(node => node.Start()));
        Polling.Until(() => Voters().Values.Select(voter => voter.Port).Order().SequenceEqual(_ports.Order()));
        Create("elsewhere", 3);
    }

    private void SetAddresses(int id, params int[] ports)
    {
        var settings = _nodes[id - 1].Settings;
        settings.RemoveAll(setting =>
            setting.Length == 0 || setting.StartsWith("listeners=") || setting.StartsWith("controller.quorum.bootstrap.servers=")
        );
        settings.Add($"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{_ports[id - 1]}");
        settings.Add($"controller.quorum.bootstrap.servers={string.Join(',', ports.Select(port => $"127.0.0.1:{port}"))}");
    }

    // Returns the leader's voters by node ID.
    private Dictionary<int, (Uuid Directory, int Port)> Voters()
    {
        foreach (var node in _nodes.Where(node => node.IsUp))
        {
            using var client = node.Connect();
            var request = new DescribeQuorumRequest { Topics = [new() { TopicName = "__cluster_metadata", Partitions = [new()] }] };
            var response = client.Call<DescribeQuorumResponse>(request, 2);
            if (response.Topics[0].Partitions[0] is { ErrorCode: ErrorCode.None } partition)
            {
                return partition.CurrentVoters.ToDictionary(
                    voter => voter.ReplicaId,
                    voter =>
                        (voter.ReplicaDirectoryId, (int)response.Nodes.Single(entry => entry.NodeId == voter.ReplicaId).Listeners[0].Port)
                );
            }
        }

        return [];
    }

    private void Create(string topic, short replicas)
    {
        using var client = _nodes[0].Connect();
        var request = new CreateTopicsRequest
        {
            TimeoutMs = 30_000,
            Topics =
            [
                new()
                {
                    Name = topic,
                    NumPartitions = 1,
                    ReplicationFactor = replicas,
                },
            ],
        };
        Assert.Equal(ErrorCode.None, client.Call<CreateTopicsResponse>(request, 7).Topics[0].ErrorCode);
    }
}
