using System.Net;
using System.Net.Sockets;
using Barnabas.App.Start;
using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Logging;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Platform;

namespace Barnabas.Tests.App;

/// <summary>Tests how the controller port is chosen, and how a port conflict is reported.</summary>
public sealed class ControllerPortTests : IDisposable
{
    private const string Servers = "controller.quorum.bootstrap.servers";
    private readonly TempFolder _folder = new();
    private StartedBroker? _broker;

    [Fact]
    public void Default_controller_port_changes_when_it_is_in_use()
    {
        using var occupied = new TcpListener(IPAddress.Loopback, 0);
        var port = OccupyNextPort(occupied);
        Start(new ConfigInputs { Listen = $"127.0.0.1:{port}", Data = _folder.Path });
        Assert.Equal(port, _broker!.Clients[0].Port);
        var shown = Describe();
        Assert.DoesNotContain($":{port + 1}", shown[Servers]);
        Assert.Equal($"PLAINTEXT://127.0.0.1:{port},CONTROLLER://{shown[Servers]}", shown["listeners"]);
        using var controller = new WireClient(int.Parse(shown[Servers]!.Split(':')[1]));
        var cluster = controller.Call<DescribeClusterResponse>(new DescribeClusterRequest { EndpointType = 2 }, 1);
        Assert.Equal(ErrorCode.None, cluster.ErrorCode);
    }

    [Fact]
    public void Configured_controller_port_in_use_is_reported()
    {
        using var occupied = new TcpListener(IPAddress.Loopback, 0);
        occupied.Start();
        var port = ((IPEndPoint)occupied.LocalEndpoint).Port;
        var listeners = $"PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{port}";
        var inputs = new ConfigInputs { Data = _folder.Path, Flags = [new("listeners", listeners)] };
        var exception = Assert.Throws<StartupException>(() => Start(inputs));
        Assert.StartsWith(
            $"the controller cannot listen on 127.0.0.1:{port}: the port is in use; stop the process that uses it, or give "
                + "CONTROLLER another port",
            exception.Message
        );
    }

    [PeerFact(Need.PrivateNetwork)]
    public void Wildcard_listener_accepts_IPv4_and_IPv6()
    {
        KeyValuePair<string, string> listeners = new("listeners", "PLAINTEXT://:0,CONTROLLER://127.0.0.1:0");
        Start(
            new ConfigInputs
            {
                Data = _folder.Path,
                AllowPublic = true,
                Flags = [listeners],
            }
        );
        foreach (var address in Socket.OSSupportsIPv6 ? [IPAddress.Loopback, IPAddress.IPv6Loopback] : new[] { IPAddress.Loopback })
        {
            using var client = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            client.Connect(address, _broker!.Clients[0].Port);
        }
    }

    public void Dispose()
    {
        _broker?.StopAsync().GetAwaiter().GetResult();
        _folder.Dispose();
    }

    /// <summary>Returns a free port, and binds the listener to the next port.</summary>
    private static int OccupyNextPort(TcpListener occupied)
    {
        for (var attempt = 0; attempt < 50; attempt++)
        {
            using var below = new TcpListener(IPAddress.Loopback, 0);
            below.Start();
            var port = ((IPEndPoint)below.LocalEndpoint).Port;
            try
            {
                occupied.Server.Bind(new IPEndPoint(IPAddress.Loopback, port + 1));
                occupied.Server.Listen();
                return port;
            }
            catch (SocketException)
            {
                // The next port is in use.
            }
        }

        throw new InvalidOperationException("cannot find two adjacent free ports");
    }

    private Dictionary<string, string?> Describe()
    {
        using var client = new WireClient(_broker!.Clients[0].Port);
        var request = new DescribeConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = 4,
                    ResourceName = "1",
                    ConfigurationKeys = [Servers, "listeners"],
                },
            ],
        };
        var configs = client.Call<DescribeConfigsResponse>(request, 4).Results[0].Configs;
        return configs.ToDictionary(config => config.Name, config => config.Value);
    }

    private void Start(ConfigInputs inputs) => _broker = BrokerStarter.Start(ConfigLoader.Load(inputs), OperatorLog.None);
}
