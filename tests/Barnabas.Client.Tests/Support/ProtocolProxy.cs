using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Barnabas.Messages;

namespace Barnabas.Client.Tests.Support;

/// <summary>
/// A Kafka-protocol proxy on loopback for plaintext brokers. It can pose as an older release, and lets a test inspect and change each
/// exchange. Responses advertise the proxy's ports, so a client never bypasses it. Like Kafka, it handles one request per connection at a
/// time. Owned by its test; each connection has a thread.
/// </summary>
internal sealed class ProtocolProxy : IDisposable
{
    private const int StackBytes = 512 * 1024;

    private readonly Dictionary<int, Socket> _listeners = [];
    private readonly Dictionary<int, int> _ports = [];
    private readonly HashSet<Socket> _sockets = [];
    private readonly ConcurrentQueue<string> _violations = new();
    private int _connections;
    private bool _isDisposed;

    /// <summary>Listens on one free port for each broker.</summary>
    public ProtocolProxy(params int[] brokerPorts)
    {
        foreach (var brokerPort in brokerPorts)
        {
            var listener = _listeners[brokerPort] = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
            listener.Listen();
            _ports[brokerPort] = ((IPEndPoint)listener.LocalEndPoint!).Port;
        }

        foreach (var (brokerPort, listener) in _listeners)
        {
            new Thread(() => Accept(listener, brokerPort), StackBytes) { IsBackground = true }.Start();
        }
    }

    /// <summary>The release whose API versions are advertised and enforced; null to use the broker's.</summary>
    public KafkaRelease? Release { get; init; }

    /// <summary>Called for each request, and may block. The request is forwarded unless the callback responds to it or drops it.</summary>
    public Action<ProxyExchange>? Intercept { get; set; }

    /// <summary>The proxy's port for the first broker.</summary>
    public int Port => _ports.Values.First();

    public string BootstrapServers => string.Join(',', _ports.Values.Select(port => $"127.0.0.1:{port}"));

    /// <summary>The number of connections accepted so far.</summary>
    public int Connections => Volatile.Read(ref _connections);

    /// <summary>Returns the proxy's port for a broker.</summary>
    public int GetPort(int brokerPort) => _ports[brokerPort];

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
    public void Dispose()
    {
        lock (_sockets)
        {
            _isDisposed = true;
            foreach (var socket in _sockets.Concat(_listeners.Values))
            {
                socket.Dispose();
            }
        }

        Assert.True(_violations.IsEmpty, string.Join('\n', _violations.Distinct()));
    }

    private static byte[] ReadFrame(NetworkStream stream)
    {
        Span<byte> length = stackalloc byte[sizeof(int)];
        stream.ReadExactly(length);
        var frame = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
        stream.ReadExactly(frame);
        return frame;
    }

    private static void WriteFrame(NetworkStream stream, ReadOnlySpan<byte> frame)
    {
        var bytes = new byte[sizeof(int) + frame.Length];
        BinaryPrimitives.WriteInt32BigEndian(bytes, frame.Length);
        frame.CopyTo(bytes.AsSpan(sizeof(int)));
        stream.Write(bytes);
    }

    private static bool IsConnectionEnd(Exception error) => error is SocketException or IOException or ObjectDisposedException;

    private void Accept(Socket listener, int brokerPort)
    {
        try
        {
            while (true)
            {
                var client = listener.Accept();
                Interlocked.Increment(ref _connections);
                new Thread(() => Serve(client, brokerPort), StackBytes) { IsBackground = true }.Start();
            }
        }
        catch (Exception error) when (IsConnectionEnd(error))
        {
            // The proxy was disposed.
        }
    }

    private void Serve(Socket client, int brokerPort)
    {
        using var broker = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            lock (_sockets)
            {
                ObjectDisposedException.ThrowIf(_isDisposed, this);
                _sockets.UnionWith([client, broker]);
            }

            client.NoDelay = true;
            broker.Connect(IPAddress.Loopback, brokerPort);
            using NetworkStream downstream = new(client),
                upstream = new(broker);
            while (Handle(new ProxyExchange(ReadFrame(downstream), brokerPort, exchange => Forward(exchange, upstream)), downstream))
            {
                // Continue with the next request.
            }
        }
        catch (Exception error)
        {
            if (!IsConnectionEnd(error))
            {
                _violations.Enqueue(error.ToString());
            }
        }

        lock (_sockets)
        {
            _sockets.ExceptWith([client, broker]);
            client.Dispose();
        }
    }

    private static byte[]? Forward(ProxyExchange exchange, NetworkStream upstream)
    {
        WriteFrame(upstream, exchange.RequestFrame);
        return exchange.Api == ApiKey.Produce && exchange.GetRequest<ProduceRequest>().Acks == 0 ? null : ReadFrame(upstream);
    }

    /// <summary>Handles one exchange. Returns false if the connection must be closed.</summary>
    private bool Handle(ProxyExchange exchange, NetworkStream downstream)
    {
        if (Release is not null && exchange.Version > Release.GetHighestVersion(exchange.Api))
        {
            _violations.Enqueue($"Kafka {Release.Name} does not support {exchange.Api} version {exchange.Version}");
            return false;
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
            WriteFrame(downstream, exchange.ResponseFrame);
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

        int Map(int port) => _ports.GetValueOrDefault(port, port);
    }
}
