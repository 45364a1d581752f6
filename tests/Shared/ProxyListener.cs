using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Barnabas.Shared;

/// <summary>
/// The connections of a proxy: it listens on a loopback port, connects each client to a broker, and gives both streams to a callback on
/// a new thread. Both connections close when the callback ends. Thread-safe.
/// </summary>
internal sealed class ProxyListener : IDisposable
{
    private const int StackBytes = 512 * 1024;

    private readonly Socket _listener = CreateSocket();
    private readonly HashSet<Socket> _sockets = [];
    private readonly ConcurrentQueue<string> _failures = new();
    private int _connections;
    private bool _isDisposed;

    public ProxyListener()
    {
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        Port = ((IPEndPoint)_listener.LocalEndPoint!).Port;
    }

    /// <summary>The port that clients connect to.</summary>
    public int Port { get; }

    /// <summary>The number of connections accepted so far.</summary>
    public int Connections => Volatile.Read(ref _connections);

    /// <summary>Returns the next frame without its length prefix.</summary>
    public static byte[] ReadFrame(Stream stream)
    {
        Span<byte> length = stackalloc byte[sizeof(int)];
        stream.ReadExactly(length);
        var frame = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
        stream.ReadExactly(frame);
        return frame;
    }

    public static void WriteFrame(Stream stream, ReadOnlySpan<byte> frame)
    {
        var bytes = new byte[sizeof(int) + frame.Length];
        BinaryPrimitives.WriteInt32BigEndian(bytes, frame.Length);
        frame.CopyTo(bytes.AsSpan(sizeof(int)));
        stream.Write(bytes);
    }

    /// <summary>Starts listening. <paramref name="serve"/> receives the client's stream, then the broker's.</summary>
    public void Start(int brokerPort, Action<Stream, Stream> serve)
    {
        _listener.Listen();
        Run(() =>
        {
            while (true)
            {
                var client = _listener.Accept();
                Interlocked.Increment(ref _connections);
                Run(() => Connect(client, brokerPort, serve));
            }
        });
    }

    /// <summary>Runs an action on a new thread, until it returns or one of its connections closes.</summary>
    public void Run(Action action)
    {
        new Thread(RunUntilClosed, StackBytes) { IsBackground = true }.Start();

        void RunUntilClosed()
        {
            try
            {
                action();
            }
            catch (Exception error)
            {
                if (error is not (SocketException or IOException or ObjectDisposedException))
                {
                    _failures.Enqueue(error.ToString());
                }
            }
        }
    }

    /// <summary>Closes all connections. Fails the test if a callback threw.</summary>
    public void Dispose()
    {
        lock (_sockets)
        {
            _isDisposed = true;
            foreach (var socket in _sockets.Append(_listener))
            {
                socket.Dispose();
            }
        }

        Assert.True(_failures.IsEmpty, string.Join('\n', _failures.Distinct()));
    }

    private static Socket CreateSocket() => new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };

    private void Connect(Socket accepted, int brokerPort, Action<Stream, Stream> serve)
    {
        using Socket client = accepted,
            broker = CreateSocket();
        try
        {
            lock (_sockets)
            {
                ObjectDisposedException.ThrowIf(_isDisposed, this);
                _sockets.UnionWith([client, broker]);
            }

            client.NoDelay = true;
            broker.Connect(IPAddress.Loopback, brokerPort);
            using NetworkStream downstream = new(client, ownsSocket: true),
                upstream = new(broker, ownsSocket: true);
            serve(downstream, upstream);
        }
        finally
        {
            lock (_sockets)
            {
                _sockets.ExceptWith([client, broker]);
            }
        }
    }
}
