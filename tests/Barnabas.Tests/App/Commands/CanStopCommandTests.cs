using System.Net;
using System.Net.Sockets;
using Barnabas.App.Commands.Cluster;
using Barnabas.Broker;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Embedded;

namespace Barnabas.Tests.App.Commands;

public sealed class CanStopCommandTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Can_stop_lists_partitions_and_voters_that_would_be_unavailable()
    {
        await using var cluster = await EmbeddedCluster.StartAsync();
        string[] Check(params string[] nodes)
        {
            var result = CanStop([.. nodes, "--brokers", cluster.BootstrapServers]);
            return [$"{result.Code}", .. result.Output.TrimEnd('\n').Split('\n')];
        }

        using var client = new TestClient(new IPEndPoint(IPAddress.Loopback, cluster.GetPort(1)));
        EmbeddedBrokerTests.CreateTopic(client, "kept", partitions: 2, replicas: 3);
        Assert.Equal(["0", "yes"], Check("1"));
        Assert.Equal(["0", "yes"], Check("2"));
        string[] twoStopped =
        [
            "1",
            "no",
            "  kept-0 would have 1 of the 2 in-sync replicas that it needs",
            "  kept-1 would have 1 of the 2 in-sync replicas that it needs",
            "  the controller quorum would lose its majority: of the voters 1, 2, 3, these would be down: 1, 2",
        ];
        Assert.Equal(twoStopped, Check("1", "2"));

        EmbeddedBrokerTests.CreateTopic(client, "alone", partitions: 1);
        using var metadataClient = new WireClient(cluster.GetPort(1));
        var leaderId = metadataClient
            .Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = "alone" }] }, 12)
            .Topics[0]
            .Partitions[0]
            .LeaderId;
        Assert.Equal(["1", "no", "  alone-0 would lose its last in-sync replica"], Check($"{leaderId}"));

        // No wait can help a single replica.
        Assert.Equal(Check($"{leaderId}"), Check($"{leaderId}", "--wait", "86400"));

        // A node that is already down can be stopped, but then no second node can.
        var (down, next) = (1 + (leaderId % 3), 1 + ((leaderId + 1) % 3));
        await cluster.KillAsync(down);
        Assert.Equal(["0", "yes"], Polling.Retry(() => Check($"{down}"), result => result[0] != "0"));
        string[] afterFailure =
        [
            "1",
            "no",
            twoStopped[2],
            twoStopped[3],
            $"  the controller quorum would lose its majority: of the voters 1, 2, 3, these would be down: {Math.Min(down, next)}, "
                + $"{Math.Max(down, next)}",
        ];
        Assert.Equal(afterFailure, Polling.Retry(() => Check($"{next}"), result => result.Length < afterFailure.Length));

        var waiting = Task.Run(() => Check($"{next}", "--wait", "86400"));
        Assert.Equal(afterFailure, Check($"{next}", "--wait", "1"));
        await cluster.RestartAsync(down);
        Assert.Equal(["0", "yes"], await waiting);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Outdated_ISR_of_an_isolated_bootstrap_server_is_not_trusted()
    {
        await using var cluster = await EmbeddedCluster.StartAsync();
        using var client = new TestClient(new IPEndPoint(IPAddress.Loopback, cluster.GetPort(3)));
        EmbeddedBrokerTests.CreateTopic(client, "kept", partitions: 1, replicas: 3);
        cluster.Isolate(3);
        Polling.Until(() => CanStop("1", "--brokers", $"127.0.0.1:{cluster.GetPort(3)}").Output.Contains("kept-0 would have 1 of the 2"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Result_is_unknown_without_a_response()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        Assert.Equal(CanStopCommand.Unknown, CanStop("7", "--brokers", broker.BootstrapServers).Code);
        Assert.Equal(CanStopCommand.No, CanStop("1", $"--brokers={broker.BootstrapServers}").Code);

        using var silent = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        silent.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        Assert.Equal(CanStopCommand.Unknown, CanStop("1", "--brokers", $"{silent.LocalEndPoint}").Code);
        Assert.Equal(CanStopCommand.Unknown, CanStop("1", "--wait", "10", "--brokers", $"{silent.LocalEndPoint}").Code);
        silent.Listen();
        Assert.Equal(CanStopCommand.Unknown, CanStop("1", "--brokers", $"{silent.LocalEndPoint}").Code);

        // One responsive address is sufficient.
        Assert.Equal(CanStopCommand.No, CanStop("1", "--brokers", $"{silent.LocalEndPoint},{broker.BootstrapServers}").Code);
    }

    [Theory]
    [InlineData]
    [InlineData("x")]
    [InlineData("-1")]
    [InlineData("1", "--wait", "-1")]
    [InlineData("1", "--bogus")]
    [InlineData("1", "--brokers")]
    [InlineData("1", "--brokers", "9092")]
    public void Invalid_arguments_give_the_unknown_exit_code(params string[] arguments) =>
        Assert.Equal(CanStopCommand.Unknown, CanStop(arguments).Code);

    private static ShellResult CanStop(params string[] arguments) => InProcessCommands.Run(["cluster", "can-stop", .. arguments]);
}
