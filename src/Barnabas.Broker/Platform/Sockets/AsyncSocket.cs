using System.Buffers;
using System.Net;
using System.Net.Sockets;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Platform.Sockets;

/// <summary>
/// One connection on asynchronous .NET sockets. Owned by its loop; completions arrive on the thread pool and are posted to that loop. It
/// waits for data with a zero-byte receive. It waits for send buffer space by sending a copy of the first unsent bytes asynchronously; when
/// the caller sends those bytes again, they are skipped and reported as accepted.
/// </summary>
internal sealed class AsyncSocket : ITransportSocket
{
    private const int MaxChunkBytes = 64 * 1024;

    private readonly Socket _socket;
    private readonly Loop _loop;
    private readonly SocketAsyncEventArgs _receive = new();
    private readonly ActionTask _readable;
    private SocketAsyncEventArgs? _send;
    private ActionTask? _writable;
    private ITransportEvents? _events;
    private byte[]? _chunk;
    private int _chunkBytes;
    private int _sentAhead;
    private bool _reading = true;
    private bool _waiting;
    private bool _sending;
    private bool _closed;

    public AsyncSocket(Socket socket, IPEndPoint remote, Loop loop)
    {
        _socket = socket;
        _loop = loop;
        RemoteEndPoint = remote;
        _readable = new ActionTask(OnReadable);
        _receive.SetBuffer(Array.Empty<byte>(), 0, 0);
        _receive.Completed += (_, _) => _loop.Post(_readable);
    }

    public IPEndPoint RemoteEndPoint { get; }

    public bool WasRefused { get; private set; }

    public bool Reading
    {
        get => _reading;
        set
        {
            _reading = value;
            WaitForBytes();
        }
    }

    /// <summary>Passes the connection to the acceptor. Runs on the connection's loop.</summary>
    public void Begin(ITransportAcceptor acceptor)
    {
        Prepare();
        _events = acceptor.OnAccepted(this, _loop);
        if (_events is null)
        {
            Close();
            return;
        }

        WaitForBytes();
    }

    /// <summary>Starts connecting, and reports the result to <paramref name="events"/>. Runs on the connection's loop.</summary>
    public void Connect(ITransportEvents events)
    {
        var connecting = new SocketAsyncEventArgs { RemoteEndPoint = RemoteEndPoint };
        connecting.Completed += (_, _) => _loop.Post(new ActionTask(() => OnConnected(connecting, events)));
        if (!_socket.ConnectAsync(connecting))
        {
            _loop.Post(new ActionTask(() => OnConnected(connecting, events)));
        }
    }

    public int Receive(Span<byte> buffer)
    {
        var count = _socket.Receive(buffer, SocketFlags.None, out var error);
        return error switch
        {
            SocketError.Success => count,
            SocketError.WouldBlock => TransportResult.WouldBlock,
            _ => TransportResult.Broken,
        };
    }

    public int Send(ReadOnlySpan<byte> bytes, bool more)
    {
        if (_sending)
        {
            return 0;
        }

        var accepted = Math.Min(_sentAhead, bytes.Length);
        _sentAhead -= accepted;
        if (accepted == bytes.Length)
        {
            return accepted;
        }

        var count = _socket.Send(bytes[accepted..], SocketFlags.None, out var error);
        if (error is not (SocketError.Success or SocketError.WouldBlock))
        {
            return TransportResult.Broken;
        }

        accepted += Math.Max(count, 0);
        if (accepted < bytes.Length)
        {
            SendChunk(bytes[accepted..]);
        }

        return accepted;
    }

    public int SendFile(IByteSource file, long position, int length, bool more) =>
        FileSender.ReadAndSend(this, file, position, length, more);

    public void Shutdown() => ListenSocket.TryShutDown(_socket);

    public void Close()
    {
        if (_closed)
        {
            return;
        }

        _closed = true;
        _socket.Dispose();
        _receive.Dispose();
        _send?.Dispose();
    }

    private void OnConnected(SocketAsyncEventArgs connecting, ITransportEvents events)
    {
        var error = connecting.SocketError;
        connecting.Dispose();
        if (_closed)
        {
            return;
        }

        WasRefused = error == SocketError.ConnectionRefused;
        if (error != SocketError.Success)
        {
            events.OnBroken();
            return;
        }

        Prepare();
        _events = events;
        events.OnWritable();
        WaitForBytes();
    }

    private void Prepare()
    {
        try
        {
            _socket.Blocking = false;
            _socket.NoDelay = true;
            _socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        }
        catch (SocketException)
        {
            // The peer has already disconnected. The first receive reports that to the owner.
        }
    }

    private void WaitForBytes()
    {
        if (_reading && !_waiting && !_closed && _events is not null)
        {
            _waiting = true;
            if (!_socket.ReceiveAsync(_receive))
            {
                _loop.Post(_readable);
            }
        }
    }

    private void OnReadable()
    {
        _waiting = false;
        if (_closed || !_reading)
        {
            return;
        }

        _events!.OnReadable();
        WaitForBytes();
    }

    /// <summary>
    /// Sends a copy of the leading bytes asynchronously. They count as unsent until that completes, so that closing cannot lose them
    /// unnoticed.
    /// </summary>
    private void SendChunk(ReadOnlySpan<byte> bytes)
    {
        _chunkBytes = Math.Min(bytes.Length, MaxChunkBytes);
        _chunk = ArrayPool<byte>.Shared.Rent(_chunkBytes);
        bytes[.._chunkBytes].CopyTo(_chunk);
        if (_send is null)
        {
            _writable = new ActionTask(OnWritable);
            _send = new SocketAsyncEventArgs();
            _send.Completed += (_, _) => _loop.Post(_writable);
        }

        _sending = true;
        _send.SetBuffer(_chunk, 0, _chunkBytes);
        if (!_socket.SendAsync(_send))
        {
            _loop.Post(_writable!);
        }
    }

    private void OnWritable()
    {
        _sending = false;
        ArrayPool<byte>.Shared.Return(_chunk!);
        _chunk = null;
        if (_closed)
        {
            return;
        }

        if (_send!.SocketError != SocketError.Success)
        {
            _events!.OnBroken();
            return;
        }

        _sentAhead = _send.BytesTransferred;
        _events!.OnWritable();
    }
}
