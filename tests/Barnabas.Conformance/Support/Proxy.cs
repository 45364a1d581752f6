using System.Buffers.Binary;
using System.Net.Sockets;
using System.Net;
using Barnabas.Shared;

namespace Barnabas.Conformance.Support;

/// <summary>What a <see cref="Proxy"/> does with a frame.</summary>
internal enum Passage
{
    /// <summary>Forwards the frame.</summary>
    Forward,

    /// <summary>Drops the frame, and keeps the connection open.</summary>
    Swallow,

    /// <summary>Drops the frame, and closes the connection.</summary>
    Cut,
}

/// <summary>
/// Forwards frames between clients and a broker. Each connection has one thread per direction, so both callbacks must be thread-safe.
/// </summary>
internal sealed class Proxy : IDisposable
{
    private readonly Socket listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly List<Socket> open = [];
    private volatile bool ended;

    /// <summary>Called with each request frame, without its length prefix.</summary>
    public Func<byte[], Passage> OnRequest { get; set; } = _ => Passage.Forward;

    /// <summary>Called with the API key and each response frame, without its length prefix.</summary>
    public Func<int, byte[], Passage> OnResponse { get; set; } = (_, _) => Passage.Forward;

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
            while (!ended)
            {
                Pass(listener.Accept(), brokerPort);
            }
        });
    }

    public void Dispose()
    {
        ended = true;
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
                // One side has closed its connection. The pump closes the other.
            }
        })
        { IsBackground = true };
        thread.Start();
    }

    private void Pass(Socket client, int brokerPort)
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
                Run(() => Pump(broker, client, frame => OnResponse(ApiOf(apis, frame), frame)));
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

    private static int ApiOf(Dictionary<int, int> apis, byte[] response)
    {
        lock (apis)
        {
            return apis.Remove(BinaryPrimitives.ReadInt32BigEndian(response), out var api) ? api : -1;
        }
    }

    private static void Pump(Socket from, Socket to, Func<byte[], Passage> judge)
    {
        try
        {
            var length = new byte[4];
            while (true)
            {
                Receive(from, length);
                var frame = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
                Receive(from, frame);
                var passage = judge(frame);
                if (passage == Passage.Cut)
                {
                    return;
                }

                if (passage == Passage.Forward)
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
        for (var at = 0; at < bytes.Length;)
        {
            var got = from.Receive(bytes.AsSpan(at));
            at += got > 0 ? got : throw new EndOfStreamException();
        }
    }
}
