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
internal sealed class SimCaller : IWireSocket, ISimPeer
{
    private readonly SimNetwork _network;
    private readonly Loop _loop;
    private readonly IWireEvents _events;
    private readonly ActionTask _readable;
    private readonly Queue<Action> _outbound = new();
    private readonly Queue<Action> _inbound = new();
    private readonly List<byte> _inbox = [];
    private SimSocket? _socket;
    private bool _reading = true;
    private bool _readablePosted;
    private bool _ended;
    private bool _closed;

    public SimCaller(SimNetwork network, SimWire from, IPEndPoint remote, Loop loop, IWireEvents events)
    {
        _network = network;
        _loop = loop;
        _events = events;
        _readable = new ActionTask(TellReadable);
        From = from;
        RemoteEndPoint = remote;
        network.Add(this);
        from.Events.After(from.DelayUs(), () => Go(Connect));
    }

    /// <summary>The connecting host.</summary>
    public SimWire From { get; }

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
            return _ended ? WireResult.Ended : WireResult.WouldBlock;
        }

        CollectionsMarshal.AsSpan(_inbox)[..count].CopyTo(buffer);
        _inbox.RemoveRange(0, count);
        return count;
    }

    public int Send(ReadOnlySpan<byte> bytes, bool more)
    {
        if (_ended || _closed)
        {
            return WireResult.Broken;
        }

        var taken = From.TakenOf(bytes.Length);
        if (taken < bytes.Length)
        {
            // The socket becomes writable when the peer has received data, which cannot happen while that direction is blocked.
            Go(() => From.Events.After(From.DelayUs(), () => Tell(_events.OnWritable)));
        }

        var piece = bytes[..taken].ToArray();
        Go(() => _socket!.SendToServer(piece));
        return taken;
    }

    public int SendFile(IByteSource file, long position, int length) => throw new NotSupportedException("outbound connections never send files");

    public void Close()
    {
        if (!_closed)
        {
            _closed = true;
            Go(() =>
            {
                _socket?.CloseByClient();
                _network.Remove(this);
            });
        }
    }

    /// <summary>Closes the connection and frees its OpenSSL state after the process has exited.</summary>
    public void Die()
    {
        Close();
        (_events as TlsSocket)?.Close();
    }

    /// <summary>Delivers the data that a network partition delayed.</summary>
    public void Resume()
    {
        Pass(_outbound, From.Address, RemoteEndPoint.Address);
        Pass(_inbound, RemoteEndPoint.Address, From.Address);
    }

    void ISimPeer.OnBytes(ReadOnlySpan<byte> bytes)
    {
        var piece = bytes.ToArray();
        Come(() =>
        {
            _inbox.AddRange(piece);
            Notify();
        });
    }

    void ISimPeer.OnClosed() => Come(() =>
    {
        _ended = true;
        Notify();
    });

    private void Connect()
    {
        if (_closed || _network.At(RemoteEndPoint.Address) is not { } there)
        {
            return; // The connection attempt gets no response.
        }

        _socket = _network.IsRejected(From.Address, RemoteEndPoint) ? null : there.Connect(this, RemoteEndPoint.Port);
        Come(() =>
        {
            WasRefused = _socket is null;
            Tell(_socket is null ? _events.OnBroken : _events.OnWritable);
        });
    }

    private void Go(Action action)
    {
        _outbound.Enqueue(action);
        Pass(_outbound, From.Address, RemoteEndPoint.Address);
    }

    private void Come(Action action)
    {
        _inbound.Enqueue(action);
        Pass(_inbound, RemoteEndPoint.Address, From.Address);
    }

    private void Pass(Queue<Action> queue, IPAddress from, IPAddress to)
    {
        while (!_network.IsCut(from, to) && queue.TryDequeue(out var action))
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

    private void TellReadable()
    {
        _readablePosted = false;
        if (!_closed)
        {
            _events.OnReadable();
            Notify();
        }
    }

    // A closed socket receives no events.
    private void Tell(Action what)
    {
        if (!_closed)
        {
            _loop.Post(new ActionTask(() =>
            {
                if (!_closed)
                {
                    what();
                }
            }));
        }
    }
}
