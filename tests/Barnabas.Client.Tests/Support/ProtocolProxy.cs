using System.Net;
using System.Net.Sockets;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Support;

/// <summary>
/// A Kafka-protocol proxy on loopback for plaintext brokers. It can pose as an older release, and lets a test inspect and change each
/// exchange. Responses advertise the proxy's ports, so a client never bypasses it. Like Kafka, it handles one request per connection at a
/// time. Owned by its test; each connection has a thread.
/// </summary>
internal sealed class ProtocolProxy : IDisposable
{
    private readonly Dictionary<int, ProxyListener> _listeners;

    /// <summary>Listens on one free port for each broker.</summary>
    public ProtocolProxy(params int[] brokerPorts)
    {
        _listeners = brokerPorts.ToDictionary(port => port, _ => new ProxyListener());
        foreach (var (brokerPort, listener) in _listeners)
        {
            listener.Start(brokerPort, (client, broker) => Serve(client, broker, brokerPort));
        }
    }

    /// <summary>The release whose API versions are advertised and enforced; null to use the broker's.</summary>
    public KafkaRelease? Release { get; init; }

    /// <summary>Called for each request, and may block. The request is forwarded unless the callback responds to it or drops it.</summary>
    public Action<ProxyExchange>? Intercept { get; set; }

    /// <summary>The proxy's port for the first broker.</summary>
    public int Port => _listeners.Values.First().Port;

    public string BootstrapServers => string.Join(',', _listeners.Values.Select(listener => $"127.0.0.1:{listener.Port}"));

    /// <summary>The number of connections accepted so far.</summary>
    public int Connections => _listeners.Values.Sum(listener => listener.Connections);

    /// <summary>Returns the proxy's port for a broker.</summary>
    public int GetPort(int brokerPort) => _listeners[brokerPort].Port;

    /// <summary>Delivers a request over a new connection, as if the network had delayed it until after its own connection closed.</summary>
    public static void Deliver(ProxyExchange exchange)
    {
        using var broker = new TcpClient(AddressFamily.InterNetwork);
        broker.Connect(IPAddress.Loopback, exchange.BrokerPort);
        Forward(exchange, broker.GetStream());
    }

    /// <summary>
    /// Closes all connections. Fails the test if a request exceeded <see cref="Release"/>, or <see cref="Intercept"/> threw.
    /// </summary>
    public void Dispose() => Assert.All(_listeners.Values, listener => listener.Dispose());

    private void Serve(Stream client, Stream broker, int brokerPort)
    {
        while (Handle(new ProxyExchange(ProxyListener.ReadFrame(client), brokerPort, exchange => Forward(exchange, broker)), client))
        {
            // Continue with the next request.
        }
    }

    private static byte[]? Forward(ProxyExchange exchange, Stream upstream)
    {
        ProxyListener.WriteFrame(upstream, exchange.RequestFrame);
        return exchange.Api == ApiKey.Produce && exchange.GetRequest<ProduceRequest>().Acks == 0 ? null : ProxyListener.ReadFrame(upstream);
    }

    /// <summary>Handles one exchange. Returns false if the connection must be closed.</summary>
    private bool Handle(ProxyExchange exchange, Stream downstream)
    {
        if (Release is not null && exchange.Version > Release.GetHighestVersion(exchange.Api))
        {
            Assert.Fail($"Kafka {Release.Name} does not support {exchange.Api} version {exchange.Version}");
        }

        Intercept?.Invoke(exchange);
        if (exchange.ClosesConnection)
        {
            return false;
        }

        if (exchange.ResponseFrame is null)
        {
            exchange.Forward();
        }

        if (exchange.ResponseFrame is not null)
        {
            Rewrite(exchange);
            ProxyListener.WriteFrame(downstream, exchange.ResponseFrame);
        }

        return true;
    }

    private void Rewrite(ProxyExchange exchange)
    {
        switch (exchange.Api)
        {
            case ApiKey.ApiVersions when Release is not null:
                exchange.EditResponse<ApiVersionsResponse>(Release.Cap);
                break;
            case ApiKey.Metadata:
                exchange.EditResponse<MetadataResponse>(response => response.Brokers.ForEach(broker => broker.Port = Map(broker.Port)));
                break;
            case ApiKey.DescribeCluster:
                exchange.EditResponse<DescribeClusterResponse>(response =>
                    response.Brokers.ForEach(broker => broker.Port = Map(broker.Port))
                );
                break;
            case ApiKey.FindCoordinator:
                exchange.EditResponse<FindCoordinatorResponse>(response =>
                {
                    response.Port = Map(response.Port);
                    response.Coordinators.ForEach(coordinator => coordinator.Port = Map(coordinator.Port));
                });
                break;
        }

        int Map(int port) => _listeners.GetValueOrDefault(port)?.Port ?? port;
    }
}
