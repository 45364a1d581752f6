using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Security.Tls;

namespace Barnabas.Simulation.Seams;

/// <summary>
/// Both ends of one connection. The server uses it as an <see cref="ITransportSocket"/> on its loop, and the world drives the client end.
/// Owned by the transport.
/// </summary>
internal sealed class SimSocket : ITransportSocket
{
    private readonly SimTransport _wire;
    private readonly Loop _loop;
    private readonly ISimPeer _peer;
    private readonly ActionTask _readable;
    private readonly List<byte> _inbox = [];
    private ITransportEvents? _events;
    private bool _reading = true;
    private bool _readablePosted;
    private bool _clientHasEnded;
    private bool _closed;
    private bool _isReset;
    private long _toServerUs;
    private long _toClientUs;

    public SimSocket(SimTransport wire, IPEndPoint remote, Loop loop, ISimPeer peer)
    {
        _wire = wire;
        _loop = loop;
        _peer = peer;
        RemoteEndPoint = remote;
        _readable = new ActionTask(RaiseReadable);
    }

    /// <inheritdoc/>
    public IPEndPoint RemoteEndPoint { get; }

    /// <inheritdoc/>
    public bool WasRefused => false;

    /// <summary>The number of pending deliveries in both directions, including writability notifications.</summary>
    public int PendingDeliveries { get; private set; }

    /// <inheritdoc/>
    public bool Reading
    {
        get => _reading;
        set
        {
            _reading = value;
            Notify();
        }
    }

    /// <summary>Attaches the server's event handler, or closes the connection if the server rejected it with null.</summary>
    public void Begin(ITransportEvents? events)
    {
        _events = events;
        if (events is null)
        {
            Close();
        }

        Notify();
    }

    /// <summary>Sends bytes from the client. They arrive later, possibly in chunks.</summary>
    /// <param name="bytes">The bytes to send.</param>
    /// <param name="extraDelayUs">An extra delay for these and all later bytes.</param>
    public void SendToServer(ReadOnlySpan<byte> bytes, int extraDelayUs = 0)
    {
        _toServerUs = Math.Max(_toServerUs, _wire.Clock.MonotonicUs + extraDelayUs);
        while (!_closed && bytes.Length > 0)
        {
            var chunk = bytes[..PickChunkLength(bytes.Length)].ToArray();
            bytes = bytes[chunk.Length..];
            Deliver(ref _toServerUs, () =>
            {
                _inbox.AddRange(chunk);
                Notify();
            });
        }
    }

    /// <summary>Closes the client end. The server reads the remaining bytes and then the end of the stream.</summary>
    public void CloseByClient() => Deliver(ref _toServerUs, () =>
        {
            _clientHasEnded = true;
            Notify();
        });

    /// <summary>Breaks the connection at both ends and discards the data in flight.</summary>
    public void Break()
    {
        if (!_closed)
        {
            var events = _events;
            Reset();
            _loop.Post(new ActionTask(() => events?.OnBroken()));
        }
    }

    /// <summary>Resets the connection, as the client observes when the server crashes.</summary>
    public void Reset()
    {
        if (!_isReset)
        {
            _isReset = true;
            _closed = true;
            _wire.Forget(this);
            _peer.OnClosed();
        }
    }

    /// <summary>Like <see cref="Reset"/>, but also frees the OpenSSL state of the exited server process.</summary>
    public void Abort()
    {
        Reset();
        (_events as TlsSocket)?.Close();
    }

    /// <inheritdoc/>
    public int Receive(Span<byte> buffer)
    {
        if (_closed)
        {
            return TransportResult.Broken;
        }

        var count = Math.Min(buffer.Length, _inbox.Count);
        if (count == 0)
        {
            return _clientHasEnded ? TransportResult.Ended : TransportResult.WouldBlock;
        }

        System.Runtime.InteropServices.CollectionsMarshal.AsSpan(_inbox)[..count].CopyTo(buffer);
        _inbox.RemoveRange(0, count);
        return count;
    }

    /// <inheritdoc/>
    public int Send(ReadOnlySpan<byte> bytes, bool more)
    {
        if (_closed)
        {
            return TransportResult.Broken;
        }

        // A full send window accepts only a part, and signals when it has space again.
        var taken = _wire.PickAcceptedBytes(bytes.Length);
        if (taken < bytes.Length)
        {
            var writableUs = 0L;
            Deliver(ref writableUs, () => _loop.Post(new ActionTask(RaiseWritable)));
        }

        if (taken > 0)
        {
            var chunk = bytes[..taken].ToArray();
            Deliver(ref _toClientUs, () => _peer.OnBytes(chunk));
        }

        return taken;
    }

    /// <inheritdoc/>
    public int SendFile(IByteSource file, long position, int length, bool more)
    {
        var bytes = new byte[length];
        var read = file.Read(bytes, position);
        return read == 0 ? TransportResult.FileEnded : Send(bytes.AsSpan(0, read), more: false);
    }

    /// <inheritdoc/>
    public void Shutdown() => Break();

    /// <inheritdoc/>
    public void Close()
    {
        if (_closed)
        {
            return;
        }

        // Data that the server sent before closing still arrives.
        _closed = true;
        Deliver(ref _toClientUs, Reset);
    }

    private int PickChunkLength(int length) => _wire.Network.Chance(0.2) ? 1 + _wire.Network.Next(length) : length;

    private void Deliver(ref long lastUs, Action arrive)
    {
        lastUs = Math.Max(lastUs, _wire.Clock.MonotonicUs + _wire.Network.Next(_wire.MaxDelayUs));
        PendingDeliveries++;
        _wire.Events.At(lastUs, () =>
        {
            PendingDeliveries--;
            if (!_isReset)
            {
                arrive();
            }
        });
    }

    private void Notify()
    {
        if (_events is not null && !_closed && _reading && !_readablePosted && (_inbox.Count > 0 || _clientHasEnded))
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
            _events!.OnReadable();
            Notify();
        }
    }

    private void RaiseWritable()
    {
        if (!_closed)
        {
            _events!.OnWritable();
        }
    }
}
