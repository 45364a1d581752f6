using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Barnabas.Shared;

namespace Barnabas.Conformance.Support;

/// <summary>What a <see cref="Proxy"/> does with a frame.</summary>
internal enum ProxyAction
{
    /// <summary>Forwards the frame.</summary>
    Forward,

    /// <summary>Drops the frame, and keeps the connection open.</summary>
    Drop,

    /// <summary>Drops the frame, and closes the connection.</summary>
    Disconnect,
}

/// <summary>
/// Forwards frames between clients and a broker. Each connection has one thread per direction, so both callbacks must be thread-safe.
/// </summary>
internal sealed class Proxy : IDisposable
{
    private readonly Socket listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly List<Socket> open = [];
    private volatile bool _isDisposed;

    /// <summary>Called with each request frame, without its length prefix.</summary>
    public Func<byte[], ProxyAction> OnRequest { get; set; } = _ => ProxyAction.Forward;

    /// <summary>Called with the API key and each response frame, without its length prefix.</summary>
    public Func<int, byte[], ProxyAction> OnResponse { get; set; } = (_, _) => ProxyAction.Forward;

    /// <summary>The port that clients connect to.</summary>
    public int Port { get; } = Ports.Take();

    /// <summary>Starts listening, and forwards to the broker on <paramref name="brokerPort"/>.</summary>
    public void Start(int brokerPort)
    {
        listener.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, Port));
        listener.Listen();
        Run(() =>
        {
            while (!_isDisposed)
            {
                ProxyConnection(listener.Accept(), brokerPort);
            }
        });
    }

    public void Dispose()
    {
        _isDisposed = true;
        listener.Dispose();
        lock (open)
        {
            open.ForEach(socket => socket.Dispose());
        }
    }

    private static void Run(Action pump)
    {
        var thread = new Thread(() =>
        {
            try
            {
                pump();
            }
            catch (Exception error) when (error is SocketException or ObjectDisposedException or EndOfStreamException)
            {
                // The client or the broker has closed its connection. Pump closes the other socket.
            }
        })
        {
            IsBackground = true,
        };
        thread.Start();
    }

    private void ProxyConnection(Socket client, int brokerPort)
    {
        var broker = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        client.NoDelay = true;
        lock (open)
        {
            open.AddRange([client, broker]);
        }

        var apis = new Dictionary<int, int>(); // Maps the correlation IDs of pending requests to their API keys.
        Run(() =>
        {
            using (client)
            using (broker)
            {
                broker.Connect(IPAddress.Loopback, brokerPort);
                Run(() => Pump(broker, client, frame => OnResponse(TakeApiKey(apis, frame), frame)));
                Pump(client, broker, frame =>
                {
                    lock (apis)
                    {
                        apis[BinaryPrimitives.ReadInt32BigEndian(frame.AsSpan(4))] = BinaryPrimitives.ReadInt16BigEndian(frame);
                    }

                    return OnRequest(frame);
                });
            }
        });
    }

    private static int TakeApiKey(Dictionary<int, int> apis, byte[] response)
    {
        lock (apis)
        {
            return apis.Remove(BinaryPrimitives.ReadInt32BigEndian(response), out var api) ? api : -1;
        }
    }

    private static void Pump(Socket from, Socket to, Func<byte[], ProxyAction> decide)
    {
        try
        {
            var length = new byte[4];
            while (true)
            {
                Receive(from, length);
                var frame = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
                Receive(from, frame);
                var action = decide(frame);
                if (action == ProxyAction.Disconnect)
                {
                    return;
                }

                if (action == ProxyAction.Forward)
                {
                    to.Send([length, frame]);
                }
            }
        }
        finally
        {
            from.Dispose();
            to.Dispose();
        }
    }

    private static void Receive(Socket from, byte[] bytes)
    {
        for (var at = 0; at < bytes.Length; )
        {
            var received = from.Receive(bytes.AsSpan(at));
            at += received > 0 ? received : throw new EndOfStreamException();
        }
    }
}
