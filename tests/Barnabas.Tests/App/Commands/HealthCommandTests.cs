using System.Net;
using System.Net.Sockets;
using Barnabas.Broker;

namespace Barnabas.Tests.App.Commands;

public sealed class HealthCommandTests
{
    [Theory]
    [InlineData("--brokers")]
    [InlineData("--bootstrap")]
    public async Task Broker_is_healthy_until_it_stops(string option)
    {
        var broker = await EmbeddedBroker.StartAsync();
        var address = $"localhost:{broker.Port}";
        Assert.Equal(0, InProcessCommands.Run("health", option, address).Code);
        Assert.Equal(0, InProcessCommands.Run("health", "--brokers", "invalid", option, address).Code);
        await broker.DisposeAsync();
        var result = InProcessCommands.Run("health", option, address);
        Assert.Equal(1, result.Code);
        Assert.Contains($"cannot connect to {address}", result.Errors);
    }

    [Theory]
    [InlineData("health --brokers localhost:1 -h", 1)]
    [InlineData("cluster can-stop 2 -h", 2)]
    [InlineData("cluster can-stop -h", 0)]
    public void Help_flag_among_other_arguments_is_not_a_positive_result(string line, int exitCode) =>
        Assert.Equal(exitCode, InProcessCommands.Run(line.Split(' ')).Code);

    [Fact]
    public void Help_shows_only_the_current_names()
    {
        var health = InProcessCommands.Run("health", "--help").Output;
        Assert.Contains("--brokers", health);
        Assert.DoesNotMatch("--bootstrap[ ,]", health);
        var cluster = InProcessCommands.Run("help", "cluster").Output;
        Assert.Contains("recover-quorum", cluster);
        Assert.DoesNotContain("rescue", cluster);
        Assert.Contains("--execute", InProcessCommands.Run("cluster", "rescue", "--help").Output);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Silent_or_non_Kafka_listener_is_unhealthy()
    {
        foreach (var response in new[] { null, "", "HTTP/1.1 400 Bad Request", "\0\0\0\u0008\0\0\0\u0001\u007f\u007f\u007f\u007f" })
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
            socket.Listen();
            var serving = response is null ? Task.CompletedTask : RespondAsync(socket, response);
            var problem = InProcessCommands.Run("health", "--brokers", $"{socket.LocalEndPoint}").Errors;
            Assert.Contains(response is null ? "within 3 s" : "is not a Kafka listener", problem);
            socket.Dispose();
            await serving;
        }
    }

    // Responds to every connection until the socket is closed.
    private static async Task RespondAsync(Socket socket, string response)
    {
        try
        {
            while (true)
            {
                using var accepted = await socket.AcceptAsync();
                await accepted.ReceiveAsync(new byte[1000]);
                await accepted.SendAsync(System.Text.Encoding.Latin1.GetBytes(response));
                accepted.Shutdown(SocketShutdown.Send);
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException) { }
    }

    [Theory]
    [InlineData("--bootstrap")]
    [InlineData("--bootstrap", "9092")]
    [InlineData("--bootstrap=host")]
    [InlineData("--port", "9092")]
    public void Invalid_arguments_give_exit_code_1(params string[] arguments) =>
        Assert.Equal(1, InProcessCommands.Run(["health", .. arguments]).Code);
}
