using System.Net;
using System.Net.Sockets;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.LocalCluster;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.Broker.LocalCluster;

public sealed class LocalClusterPlanTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Each_node_gets_separate_ports_and_directories_with_replication_factor_three()
    {
        var plan = CreatePlan(3);
        var first = plan.Nodes[0].Client.Port;
        Assert.Equal([first, first + 1, first + 2], plan.Nodes.Select(node => node.Client.Port));
        Assert.Equal([first + 3, first + 4, first + 5], plan.Nodes.Select(node => node.ControllerPort));
        foreach (var node in plan.Nodes)
        {
            var config = BrokerConfig.FromSettings(node.Settings);
            Assert.Equal(node.Id, config.NodeId);
            Assert.Equal([_folder.At($"data/node-{node.Id}")], config.LogDirs);
            Assert.Equal(
                [.. plan.Nodes.Where(other => other != node).Select(other => other.ControllerPort)],
                config.Controllers.Select(c => c.Port)
            );
            Assert.Equal(
                (3, 2, 3, 3, 2),
                (
                    config.Int("default.replication.factor"),
                    config.Int("min.insync.replicas"),
                    config.Int("offsets.topic.replication.factor"),
                    config.Int("transaction.state.log.replication.factor"),
                    config.Int("transaction.state.log.min.isr")
                )
            );
        }
    }

    [Fact]
    public void User_settings_override_the_defaults()
    {
        var plan = CreatePlan(3, "min.insync.replicas=1", "offsets.topic.replication.factor=1");
        Assert.All(plan.Nodes, node =>
            Assert.False(node.Settings.ContainsKey("min.insync.replicas") || node.Settings.ContainsKey("offsets.topic.replication.factor"))
        );
        Assert.All(plan.Nodes, node => Assert.Equal("3", node.Settings["default.replication.factor"]));
    }

    [Fact]
    public void Cluster_id_is_kept_across_restarts()
    {
        var id = CreatePlan(3).ClusterId;
        File.WriteAllText(_folder.At("data/node-2/meta.properties"), $"version=1\nnode.id=2\ncluster.id={id}\n");
        Assert.Equal(id, CreatePlan(3).ClusterId);
    }

    [Theory]
    [InlineData(
        "cannot be set for 3 nodes, because each node needs a different value",
        "node.id=1",
        "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0"
    )]
    [InlineData("log.dirs names 2 directories, but a cluster of 3 nodes needs exactly one", "log.dirs=a,b")]
    public void Per_node_settings_are_rejected(string message, params string[] settings) => AssertRejected(message, 3, settings);

    [Fact]
    public void Data_directory_with_a_different_node_count_is_rejected()
    {
        CreatePlan(5);
        var single = ConfigLoader.Load(new ConfigInputs { Data = _folder.At("data") });
        Assert.Contains(
            "holds the data of 5 nodes: start it with --nodes 5",
            Assert.Throws<StartupException>(() => LocalClusterPlan.ValidateSingleNode(single)).Message
        );
        AssertRejected("holds the data of 5 nodes, not of 3: start it with --nodes 5", 3);
        Directory.Delete(_folder.At("data/node-4"));
        AssertRejected("node-4 is missing", 5);
        Directory.Delete(_folder.At("data/node-5"));
        AssertRejected("holds the data of 3 nodes, not of 5: start it with --nodes 3", 5);
        File.WriteAllText(_folder.At("data/meta.properties"), "");
        AssertRejected("holds the data of a single node: start it without --nodes", 3);
        LocalClusterPlan.ValidateSingleNode(single);
    }

    [Fact]
    public void Port_in_use_is_reported_before_anything_is_created()
    {
        using var taken = new TcpListener(IPAddress.Loopback, FreePorts.Find(IPAddress.Loopback, 6) + 4);
        taken.Start();
        var port = ((IPEndPoint)taken.LocalEndpoint).Port;
        var config = ConfigLoader.Load(new ConfigInputs { Data = _folder.At("data"), Listen = $"{port - 4}" });
        var exception = Assert.Throws<StartupException>(() => LocalClusterPlan.Create(config, 3));
        Assert.Contains($"port {port} is in use, and 3 nodes need the ports {port - 4} to {port + 1}", exception.Message);
        Assert.False(Directory.Exists(_folder.At("data")));
    }

    private void AssertRejected(string message, int count, params string[] settings) =>
        Assert.Contains(message, Assert.Throws<StartupException>(() => CreatePlan(count, settings)).Message);

    private LocalClusterPlan CreatePlan(int count, params string[] settings) =>
        LocalClusterPlan.Create(
            ConfigLoader.Load(
                new ConfigInputs
                {
                    Data = settings.Any(setting => setting.StartsWith("log.dirs", StringComparison.Ordinal)) ? null : _folder.At("data"),
                    Listen = settings.Any(setting => setting.StartsWith("listeners", StringComparison.Ordinal)) ? null : "0",
                    Flags = settings.Select(setting => KeyValuePair.Create(setting.Split('=')[0], setting.Split('=', 2)[1])),
                }
            ),
            count
        );
}
