using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Framing;
using Barnabas.Broker.Network;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Broker.Security.Tls;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Network;

/// <summary>A network server on real sockets, with handlers that the test supplies. Owned by its test.</summary>
internal sealed class TestServer : IAsyncDisposable
{
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(20);
    private readonly ConcurrentQueue<string> _faults = [],
        _notices = [],
        _warnings = [];
    private readonly IoLoopGroup _group;
    private readonly SystemClock _clock;

    public TestServer(
        TransportKind kind,
        HandlerTable handlers,
        NetworkLimits? limits = null,
        TimeProvider? time = null,
        IPEndPoint? at = null,
        ListenerTls? tls = null
    )
    {
        _clock = time is null ? SystemClock.Instance : new SystemClock(time);
        _group = IoLoopGroup.Acquire(kind, _clock, ioThreads: 2);
        Background = _group.Background;
        Loops = _group.Io.Select((host, index) => new Loop($"net-{index}", host, _clock)).ToArray();
        ITransport transport = kind == TransportKind.Epoll ? new EpollTransport() : new SocketTransport();
        Server = new NetworkServer(
            transport,
            Loops,
            limits ?? new NetworkLimits(),
            new NetworkLog(
                (what, fault) => _faults.Enqueue($"{what}: {fault.Message}"),
                warn => _notices.Enqueue(warn),
                warning => _warnings.Enqueue(warning)
            )
        );
        Listener = Server.Listen("PLAINTEXT", at ?? new IPEndPoint(IPAddress.Loopback, 0), handlers, paused: false, tls);
    }

    public NetworkServer Server { get; }

    public Listener Listener { get; }

    public IoLoopGroup Group => _group;

    public Loop[] Loops { get; }

    public BackgroundPool Background { get; }

    /// <summary>The number of turns and tasks that the I/O threads have run.</summary>
    public long Turns => _group.Io.Sum(host => host.Thread.Turns);

    public List<string> Faults => [.. _faults.ToArray()];

    public List<string> Notices => [.. _notices.ToArray()];

    public List<string> Warnings => [.. _warnings.ToArray()];

    /// <summary>Creates a handler table for a broker listener.</summary>
    public static HandlerTable Table(params IRequestHandler[] handlers)
    {
        var table = new HandlerTable(ApiListeners.Broker);
        foreach (var handler in handlers)
        {
            table.Add(handler);
        }

        return table;
    }

    public TestClient Connect(int receiveBufferBytes = 0) => new(Listener.EndPoint, receiveBufferBytes);

    /// <summary>Waits until another thread makes the condition true.</summary>
    public static Task Until(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string what = "") =>
        Polling.Until(condition, () => { }, what);

    /// <summary>
    /// Waits until every loop has read the current time. Until then, a loop may still do work with the time from before an advance.
    /// </summary>
    public async Task WaitForLoopClocks()
    {
        var nowUs = _clock.MonotonicUs;
        foreach (var loop in Loops)
        {
            bool isNow;
            do
            {
                var ran = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
                loop.Post(new ActionTask(() => ran.SetResult(loop.NowUs >= nowUs)));
                isNow = await ran.Task.WaitAsync(DrainTimeout);
            } while (!isNow);
        }
    }

    public Task Stop() => Stop(DrainTimeout);

    /// <summary>Stops the server, and closes the remaining connections after the timeout.</summary>
    public async Task Stop(TimeSpan drainTimeout)
    {
        var stopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Server.Stop(stopped.SetResult);
        await using var cut = new Timer(_ => Server.AbortConnections(), null, drainTimeout, Timeout.InfiniteTimeSpan);
        await stopped.Task;
    }

    public async ValueTask DisposeAsync()
    {
        await Stop();
        _group.Dispose();
    }
}

/// <summary>A blocking socket that sends and receives frames. Owned by its test.</summary>
internal sealed class TestClient : IDisposable
{
    public TestClient(IPEndPoint endPoint, int receiveBufferBytes = 0)
    {
        Socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        if (receiveBufferBytes > 0)
        {
            Socket.ReceiveBufferSize = receiveBufferBytes;
        }

        Socket.ReceiveTimeout = 30_000;
        Socket.Connect(endPoint);
    }

    public Socket Socket { get; }

    /// <summary>Builds a complete request frame: size prefix, header and body.</summary>
    public static byte[] Frame(ApiKey key, short version, int correlationId, ReadOnlySpan<byte> body, string clientId = "test")
    {
        using var writer = new Barnabas.Base.Bytes.ByteWriter();
        writer.WriteInt32(0);
        writer.WriteInt16((short)key);
        writer.WriteInt16(version);
        writer.WriteInt32(correlationId);
        writer.WriteInt16((short)clientId.Length);
        writer.WriteUtf8(clientId);
        if (ApiTable.Get(key).RequestHeaderVersion(version) >= 2)
        {
            writer.WriteUInt8(0);
        }

        writer.WriteSpan(body);
        System.Buffers.Binary.BinaryPrimitives.WriteInt32BigEndian(writer.At(0, 4), writer.Length - 4);
        return writer.Written.ToArray();
    }

    public void Send(ReadOnlySpan<byte> bytes)
    {
        while (bytes.Length > 0)
        {
            bytes = bytes[Socket.Send(bytes)..];
        }
    }

    /// <summary>Returns the next response without its size prefix, or null if the server closed the connection.</summary>
    public byte[]? Receive()
    {
        var length = new byte[4];
        return Fill(length) ? FillNew(System.Buffers.Binary.BinaryPrimitives.ReadInt32BigEndian(length)) : null;
    }

    public static int GetCorrelationId(byte[]? reply) => System.Buffers.Binary.BinaryPrimitives.ReadInt32BigEndian(reply!);

    public void Dispose() => Socket.Dispose();

    private byte[]? FillNew(int length)
    {
        var bytes = new byte[length];
        return Fill(bytes) ? bytes : null;
    }

    private bool Fill(Span<byte> bytes)
    {
        while (bytes.Length > 0)
        {
            int count;
            try
            {
                count = Socket.Receive(bytes);
            }
            catch (SocketException reset) when (reset.SocketErrorCode is SocketError.ConnectionReset or SocketError.ConnectionAborted)
            {
                return false;
            }

            if (count == 0)
            {
                return false;
            }

            bytes = bytes[count..];
        }

        return true;
    }
}
