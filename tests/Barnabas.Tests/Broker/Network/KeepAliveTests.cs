using System.Net;
using Barnabas.Broker.Platform;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Network;

/// <summary>The system asks after peers that say nothing, so that those that vanished without a word do not hold their connection.</summary>
public sealed class KeepAliveTests
{
    private const string KeepAliveTimer = "02";

    [PeerTheory(Need.Linux), InlineData(WireKind.Epoll), InlineData(WireKind.Sockets)]
    public async Task Connections_are_kept_alive(WireKind kind)
    {
        await using var server = new TestServer(kind, TestServer.Table(new EchoHandler(ApiKey.Heartbeat)));
        using var client = server.Connect();
        client.Send(TestClient.Frame(ApiKey.Heartbeat, 0, 1, []));
        client.Receive();
        var (ours, theirs) = (server.Listener.EndPoint.Port, ((IPEndPoint)client.Socket.LocalEndPoint!).Port);

        // The timer of an answer that is not yet confirmed comes first.
        await TestServer.Until(() => TimerOf(ours, theirs) == KeepAliveTimer);
    }

    /// <summary>Which timer runs for a connection, as the kernel tells it.</summary>
    private static string? TimerOf(int localPort, int remotePort) => File.ReadLines("/proc/net/tcp")
        .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        .FirstOrDefault(f => f[1].EndsWith($":{localPort:X4}", StringComparison.Ordinal) && f[2].EndsWith($":{remotePort:X4}", StringComparison.Ordinal))
        ?[5].Split(':')[0];
}
