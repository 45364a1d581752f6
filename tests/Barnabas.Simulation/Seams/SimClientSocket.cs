using System.Net;
using System.Runtime.InteropServices;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Security.Tls;

namespace Barnabas.Simulation.Seams;

/// <summary>
/// The client end of a connection between two simulated nodes. The server end is a <see cref="SimSocket"/>. Owned by the loop that
/// connects.
/// </summary>
internal sealed class SimClientSocket : ITransportSocket, ISimPeer
{
    private readonly SimNetwork _network;
    private readonly Loop _loop;
    private readonly ITransportEvents _events;
    private readonly ActionTask _readable;
    private readonly Queue<Action> _outbound = new();
    private readonly Queue<Action> _inbound = new();
    private readonly List<byte> _inbox = [];
    private SimSocket? _socket;
    private bool _reading = true;
    private bool _readablePosted;
    private bool _ended;
    private bool _closed;

    public SimClientSocket(SimNetwork network, SimTransport from, IPEndPoint remote, Loop loop, ITransportEvents events)
    {
        _network = network;
        _loop = loop;
        _events = events;
        _readable = new ActionTask(RaiseReadable);
        From = from;
        RemoteEndPoint = remote;
        network.Add(this);
        from.Events.After(from.DelayUs(), () => EnqueueOutbound(Connect));
    }

    /// <summary>The connecting host.</summary>
    public SimTransport From { get; }

    public IPEndPoint RemoteEndPoint { get; }

    public bool WasRefused { get; private set; }

    public bool Reading
    {
        get => _reading;
        set
        {
            _reading = value;
            Notify();
        }
    }

    public int Receive(Span<byte> buffer)
    {
        var count = Math.Min(buffer.Length, _inbox.Count);
        if (count == 0)
        {
            return _ended ? TransportResult.Ended : TransportResult.WouldBlock;
        }

        CollectionsMarshal.AsSpan(_inbox)[..count].CopyTo(buffer);
        _inbox.RemoveRange(0, count);
        return count;
    }

    public int Send(ReadOnlySpan<byte> bytes, bool more)
    {
        if (_ended || _closed)
        {
            return TransportResult.Broken;
        }

        var taken = From.PickAcceptedBytes(bytes.Length);
        if (taken < bytes.Length)
        {
            // The socket becomes writable when the peer has received data, which cannot happen while that direction is blocked.
            EnqueueOutbound(() => From.Events.After(From.DelayUs(), () => PostEvent(_events.OnWritable)));
        }

        var chunk = bytes[..taken].ToArray();
        EnqueueOutbound(() => _socket!.SendToServer(chunk));
        return taken;
    }

    public int SendFile(IByteSource file, long position, int length, bool more) =>
        throw new NotSupportedException("outbound connections never send files");

    public void Shutdown()
    {
        EnqueueOutbound(() => _socket?.CloseByClient());
        PostEvent(_events.OnBroken);
    }

    public void Close()
    {
        if (!_closed)
        {
            _closed = true;
            EnqueueOutbound(() =>
            {
                _socket?.CloseByClient();
                _network.Remove(this);
            });
        }
    }

    /// <summary>Closes the connection and frees its OpenSSL state after the process has exited.</summary>
    public void Abort()
    {
        Close();
        (_events as TlsSocket)?.Close();
    }

    /// <summary>Delivers the data that a network partition delayed.</summary>
    public void Resume()
    {
        Drain(_outbound, From.Address, RemoteEndPoint.Address);
        Drain(_inbound, RemoteEndPoint.Address, From.Address);
    }

    void ISimPeer.OnBytes(ReadOnlySpan<byte> bytes)
    {
        var chunk = bytes.ToArray();
        EnqueueInbound(() =>
        {
            _inbox.AddRange(chunk);
            Notify();
        });
    }

    void ISimPeer.OnClosed() =>
        EnqueueInbound(() =>
        {
            _ended = true;
            Notify();
        });

    private void Connect()
    {
        if (_closed || _network.FindHost(RemoteEndPoint.Address) is not { } server)
        {
            return; // The connection attempt gets no response.
        }

        _socket = _network.IsRejected(From.Address, RemoteEndPoint) ? null : server.Connect(this, RemoteEndPoint.Port);
        EnqueueInbound(() =>
        {
            WasRefused = _socket is null;
            PostEvent(_socket is null ? _events.OnBroken : _events.OnWritable);
        });
    }

    private void EnqueueOutbound(Action action)
    {
        _outbound.Enqueue(action);
        Drain(_outbound, From.Address, RemoteEndPoint.Address);
    }

    private void EnqueueInbound(Action action)
    {
        _inbound.Enqueue(action);
        Drain(_inbound, RemoteEndPoint.Address, From.Address);
    }

    private void Drain(Queue<Action> queue, IPAddress from, IPAddress to)
    {
        while (
            !_network.IsBlocked(from, to)
            && !_network.AreCallsBlocked(From.Address, RemoteEndPoint.Address)
            && queue.TryDequeue(out var action)
        )
        {
            action();
        }
    }

    private void Notify()
    {
        if (!_closed && _reading && !_readablePosted && (_inbox.Count > 0 || _ended))
        {
            _readablePosted = true;
            _loop.Post(_readable);
        }
    }

    private void RaiseReadable()
    {
        _readablePosted = false;
        if (!_closed)
        {
            _events.OnReadable();
            Notify();
        }
    }

    // A closed socket receives no events.
    private void PostEvent(Action callback)
    {
        if (!_closed)
        {
            _loop.Post(
                new ActionTask(() =>
                {
                    if (!_closed)
                    {
                        callback();
                    }
                })
            );
        }
    }
}
