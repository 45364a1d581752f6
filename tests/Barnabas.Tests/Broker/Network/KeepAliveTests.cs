using System.Net;
using Barnabas.Broker.Platform;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Network;

/// <summary>Checks that TCP keep-alive is enabled, so that vanished peers do not hold connections forever.</summary>
public sealed class KeepAliveTests
{
    private const string KeepAliveTimer = "02";

    [PeerTheory(Need.Linux), InlineData(TransportKind.Epoll), InlineData(TransportKind.Sockets)]
    public async Task Connections_use_TCP_keep_alive(TransportKind kind)
    {
        await using var server = new TestServer(kind, TestServer.Table(new EchoHandler(ApiKey.Heartbeat)));
        using var client = server.Connect();
        client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 1, []));
        client.Receive();
        var (serverPort, clientPort) = (server.Listener.EndPoint.Port, ((IPEndPoint)client.Socket.LocalEndPoint!).Port);

        // The retransmission timer is shown until the response is acknowledged.
        await TestServer.Until(() => GetKernelTimer(serverPort, clientPort) == KeepAliveTimer);
    }

    /// <summary>Returns the kernel's active timer type for a connection.</summary>
    private static string? GetKernelTimer(int localPort, int remotePort) =>
        File.ReadLines("/proc/net/tcp")
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .FirstOrDefault(f =>
                f[1].EndsWith($":{localPort:X4}", StringComparison.Ordinal) && f[2].EndsWith($":{remotePort:X4}", StringComparison.Ordinal)
            )
            ?[5].Split(':')[0];
}
