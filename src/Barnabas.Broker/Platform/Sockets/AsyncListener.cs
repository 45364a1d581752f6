using System.Net;
using System.Net.Sockets;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;

namespace Barnabas.Broker.Platform.Sockets;

/// <summary>
/// A listening .NET socket with one pending accept. Owned by the first of its loops; any thread may use <see cref="Paused"/> and
/// <see cref="Close"/>. It keeps a spare socket, so that it can still reject waiting peers when the process has run out of descriptors.
/// </summary>
internal sealed class AsyncListener : ITransportListener
{
    private const int RetryMs = 100;

    private readonly Socket _socket;
    private readonly IReadOnlyList<Loop> _loops;
    private readonly ITransportAcceptor _acceptor;
    private readonly SocketAsyncEventArgs _accept = new();
    private readonly ActionTask _accepted;
    private readonly ActionTimer _retry;
    private Socket? _spare;
    private int _next;
    private bool _accepting;
    private bool _paused;
    private bool _closed;

    public AsyncListener(Socket socket, IReadOnlyList<Loop> loops, ITransportAcceptor acceptor, bool paused)
    {
        _socket = socket;
        _loops = loops;
        _acceptor = acceptor;
        _paused = paused;
        _accepted = new ActionTask(OnAccepted);
        _retry = new ActionTimer(AcceptNext);
        _accept.Completed += (_, _) => _loops[0].Post(_accepted);
        EndPoint = (IPEndPoint)socket.LocalEndPoint!;
    }

    public IPEndPoint EndPoint { get; }

    public bool Paused
    {
        get => Volatile.Read(ref _paused);
        set
        {
            Volatile.Write(ref _paused, value);
            _loops[0].Post(new ActionTask(AcceptNext));
        }
    }

    /// <summary>Starts accepting. Runs on the first loop.</summary>
    public void Begin()
    {
        _spare = OpenSpare();
        AcceptNext();
    }

    public void Close()
    {
        if (_loops[0].IsOwned)
        {
            CloseOnLoop();
        }
        else
        {
            ListenSocket.TryShutDown(_socket);
            _loops[0].Post(new ActionTask(CloseOnLoop));
        }
    }

    private void AcceptNext()
    {
        if (_accepting || _closed || Paused)
        {
            return;
        }

        _accepting = true;
        _accept.AcceptSocket = null;
        if (!_socket.AcceptAsync(_accept))
        {
            // The result is posted instead of handled here, so that a connection storm cannot monopolize the loop.
            _loops[0].Post(_accepted);
        }
    }

    private void OnAccepted()
    {
        _accepting = false;
        var socket = _accept.AcceptSocket;
        if (_closed)
        {
            socket?.Dispose();
            return;
        }

        switch (_accept.SocketError)
        {
            case SocketError.Success:
                Admit(socket!);
                AcceptNext();
                break;
            case SocketError.TooManyOpenSockets when !_socket.Poll(0, SelectMode.SelectRead):
                // The system reports this error even if no peer is waiting. A synchronous accept would then block.
                BackOff();
                break;
            case SocketError.TooManyOpenSockets when OpenSpare() is { } probe:
                // The result was posted, so the shortage may have ended before this peer connected.
                probe.Dispose();
                BackOff();
                break;
            case SocketError.TooManyOpenSockets:
                _acceptor.OnAcceptFailed($"out of file descriptors; {DescriptorReserve.Advice}");
                RejectOneConnection();
                break;
            case SocketError.NoBufferSpaceAvailable:
                _acceptor.OnAcceptFailed("the system is out of memory for sockets");
                BackOff();
                break;
            default:
                socket?.Dispose();
                AcceptNext();
                break;
        }
    }

    private void Admit(Socket socket)
    {
        if (!DescriptorReserve.CanKeepConnection((int)socket.Handle))
        {
            socket.Dispose();
            _acceptor.OnAcceptFailed($"out of file descriptors; {DescriptorReserve.Advice}");
            return;
        }

        if (socket.RemoteEndPoint is not IPEndPoint remote)
        {
            socket.Dispose();
            return;
        }

        if (remote.Address.IsIPv4MappedToIPv6)
        {
            remote = new IPEndPoint(remote.Address.MapToIPv4(), remote.Port);
        }

        if (!_acceptor.Admit(remote))
        {
            socket.Dispose();
            return;
        }

        var owner = _loops[_next];
        _next = (_next + 1) % _loops.Count;
        var connection = new AsyncSocket(socket, remote, owner);
        owner.Post(new ActionTask(() => connection.Begin(_acceptor)));
    }

    /// <summary>Uses the spare descriptor to accept and close one connection, so that the peer fails immediately.</summary>
    private void RejectOneConnection()
    {
        try
        {
            _spare?.Dispose();
            _socket.Accept().Dispose();
            _spare = OpenSpare();
            AcceptNext();
        }
        catch (SocketException)
        {
            // The peer gave up first, or another thread took the descriptor.
            _spare = OpenSpare();
            BackOff();
        }
    }

    private void BackOff()
    {
        if (!_closed)
        {
            _loops[0].Timers.Set(_retry, _loops[0].NowUs + (RetryMs * 1000L));
        }
    }

    private void CloseOnLoop()
    {
        if (!_closed)
        {
            _closed = true;
            _loops[0].Timers.Cancel(_retry);
            ListenSocket.Close(_socket);
            _spare?.Dispose();
            _accept.Dispose();
        }
    }

    private static Socket? OpenSpare()
    {
        try
        {
            return new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        }
        catch (SocketException)
        {
            return null;
        }
    }
}
