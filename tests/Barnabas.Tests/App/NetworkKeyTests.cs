using System.Net;
using Barnabas.App.Start;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Logging;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.App;

/// <summary>Tests the effect of network configuration keys on clients.</summary>
public sealed class NetworkKeyTests : IAsyncLifetime
{
    private readonly TempFolder _folder = new();
    private StartedBroker? _broker;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        if (_broker is not null)
        {
            await _broker.StopAsync();
        }

        _folder.Dispose();
    }

    [Fact]
    [ConfigKey("listeners")]
    [ConfigKey("listener.security.protocol.map")]
    public void Every_client_listener_responds()
    {
        var broker = Start("listeners=A://127.0.0.1:0,B://127.0.0.1:0", "listener.security.protocol.map=A:PLAINTEXT,B:PLAINTEXT");
        Assert.Equal(2, broker.Clients.Count);
        foreach (var address in broker.Clients)
        {
            using var client = Connect(address);
            Assert.True(Responds(client));
        }
    }

    [Fact]
    [ConfigKey("controller.listener.names")]
    public void Controller_listener_is_not_a_client_listener()
    {
        var broker = Start(
            "listeners=A://127.0.0.1:0,B://127.0.0.1:0",
            "listener.security.protocol.map=A:PLAINTEXT,B:PLAINTEXT",
            "controller.listener.names=B"
        );
        Assert.Single(broker.Clients);
    }

    [Fact]
    [ConfigKey("socket.request.max.bytes")]
    public void Oversized_request_closes_the_connection()
    {
        var broker = Start("socket.request.max.bytes=200");
        using var client = Connect(broker.Clients[0]);
        Assert.True(Responds(client));
        client.Send(TestClient.Frame(ApiKey.ApiVersions, 0, 2, new byte[300]));
        Assert.Null(client.Receive());
    }

    [Theory]
    [InlineData("max.connections.per.ip=1")]
    [InlineData("max.connections.per.ip.overrides=127.0.0.1:1")]
    [ConfigKey("max.connections.per.ip")]
    [ConfigKey("max.connections.per.ip.overrides")]
    public void Connection_over_the_per_ip_limit_is_closed(string setting)
    {
        var broker = Start(setting);
        using var first = Connect(broker.Clients[0]);
        Assert.True(Responds(first));
        using var second = Connect(broker.Clients[0]);
        Assert.False(Responds(second));
        Assert.True(Responds(first));
    }

    [Fact]
    [ConfigKey("connections.max.idle.ms")]
    public void Idle_connection_is_closed()
    {
        var broker = Start("connections.max.idle.ms=50", "connection.failed.authentication.delay.ms=0");
        using var client = Connect(broker.Clients[0]);
        Assert.Null(client.Receive());
    }

    private static TestClient Connect(HostAndPort address) => new(new IPEndPoint(IPAddress.Loopback, address.Port));

    private static bool Responds(TestClient client)
    {
        try
        {
            client.Send(TestClient.Frame(ApiKey.ApiVersions, 0, 1, []));
            return client.Receive() is not null;
        }
        catch (System.Net.Sockets.SocketException)
        {
            return false;
        }
    }

    private StartedBroker Start(params string[] settings)
    {
        var config = ConfigLoader.Load(
            new ConfigInputs
            {
                Listen = settings.Any(setting => setting.StartsWith("listeners=", StringComparison.Ordinal)) ? null : "127.0.0.1:0",
                Data = _folder.Path,
                Flags = settings.Select(setting => setting.Split('=', 2)).Select(parts => KeyValuePair.Create(parts[0], parts[1])),
            }
        );
        return _broker = BrokerStarter.Start(config, OperatorLog.None);
    }
}
