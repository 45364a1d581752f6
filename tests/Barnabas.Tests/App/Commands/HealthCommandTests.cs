using System.Net;
using System.Net.Sockets;
using Barnabas.App.Commands;
using Barnabas.Broker;
using Barnabas.Broker.Config;

namespace Barnabas.Tests.App.Commands;

public sealed class HealthCommandTests
{
    [Fact]
    public async Task A_broker_is_ready_while_it_answers()
    {
        var broker = await EmbeddedBroker.StartAsync();
        var at = new HostAndPort("localhost", broker.Port);
        Assert.Null(HealthCommand.ProblemOf(at));
        await broker.DisposeAsync();
        Assert.Contains($"nothing answers at {at}", HealthCommand.ProblemOf(at));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task What_is_silent_or_no_broker_is_not_ready()
    {
        foreach (var answer in new[] { null, "", "HTTP/1.1 400 Bad Request", "\0\0\0\u0008\0\0\0\u0001\u007f\u007f\u007f\u007f" })
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
            socket.Listen();
            var serving = answer is null ? Task.CompletedTask : AnswerAsync(socket, answer);
            var problem = HealthCommand.ProblemOf(new HostAndPort("127.0.0.1", ((IPEndPoint)socket.LocalEndPoint!).Port));
            Assert.Contains(answer is null ? "has not answered in 3 s" : "is no broker", problem);
            socket.Dispose();
            await serving;
        }
    }

    // Until the socket is closed.
    private static async Task AnswerAsync(Socket socket, string answer)
    {
        try
        {
            while (true)
            {
                using var accepted = await socket.AcceptAsync();
                await accepted.ReceiveAsync(new byte[1000]);
                await accepted.SendAsync(System.Text.Encoding.Latin1.GetBytes(answer));
                accepted.Shutdown(SocketShutdown.Send);
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
        }
    }

    [Theory]
    [InlineData("--bootstrap")]
    [InlineData("--bootstrap", "9092")]
    [InlineData("--bootstrap=host")]
    [InlineData("--port", "9092")]
    public void A_call_that_is_wrong_is_no_good_health(params string[] arguments) => Assert.Equal(1, HealthCommand.Run(arguments));
}
