using System.Net;
using Barnabas.Broker.Config;
using Barnabas.Broker.Embedding;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Node;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Client.Options;
using Barnabas.Registry;
using Barnabas.Registry.Validation;
using Barnabas.WebHosting;

namespace Barnabas.Embedded.Registry;

/// <summary>The schema registry of one embedded node, which keeps its port across restarts. Owned by the node's owner.</summary>
internal sealed class NodeRegistry : INodeService
{
    private const int Backlog = 128;

    private readonly OperatorLog _log;
    private LazyWebServer? _server;
    private int _port;

    /// <summary>Starts the registry of a running node.</summary>
    public NodeRegistry(BrokerNode node, OperatorLog log, int port)
    {
        _log = log;
        _port = port;
        Start(node);
    }

    public string Url { get; private set; } = "";

    /// <summary>The only place that attaches the registry to an embedded node.</summary>
    public void Start(BrokerNode node)
    {
        var settings = WebServiceConfig.Read(WebService.Registry, node.Core.Metadata.Config, $"{IPAddress.Loopback}:{_port}")!;
        var getCertificate = settings.UsesTls ? TlsSettings.Follow(() => node.FindTls(settings.Listener)!.Stores.Keystore!) : null;
        var socket = ListenSocket.Open(settings.EndPoint, Backlog);
        _port = ((IPEndPoint)socket.LocalEndPoint!).Port;
        PayloadValidator.Attach(node.Core);
        _server = RegistryServer.Start(socket, node.Core, settings.Listener, getCertificate, _log);
        Url = _server.Address;
    }

    public ValueTask StopAsync() => Interlocked.Exchange(ref _server, null)?.DisposeAsync() ?? default;
}
