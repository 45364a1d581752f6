using System.Net;
using System.Net.Sockets;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Platform.Sockets;

/// <summary>
/// One connection in an epoll loop. It is level-triggered. To save system calls, it unsubscribes from read events only when one arrives
/// while reading is off. Owned by its loop.
/// </summary>
internal sealed unsafe class EpollSocket(int descriptor, IPEndPoint remote, Loop loop, ITransportAcceptor? acceptor)
    : EpollItem,
        ITransportSocket
{
    private const int LevelSocket = 1;
    private const int OptionError = 4;
    private const int OptionKeepAlive = 9;
    private const int LevelTcp = 6;
    private const int OptionNoDelay = 1;
    private const int OptionCork = 3;
    private const int BothDirections = 2;
    private const int MaxCorkedBytes = 64 * 1024;

    private ITransportEvents? _events;
    private uint _armed;
    private bool _reading = true;
    private bool _writing;
    private bool _connecting;
    private bool _isCorked;

    public IPEndPoint RemoteEndPoint => remote;

    public bool WasRefused { get; private set; }

    public bool Reading
    {
        get => _reading;
        set
        {
            _reading = value;
            if (value)
            {
                // Reading is turned off lazily, at the next read event, so that a short pause costs no system call.
                Arm();
            }
        }
    }

    /// <summary>Starts connecting. Runs on the socket's loop.</summary>
    public static EpollSocket Connect(IPEndPoint endPoint, Loop loop, ITransportEvents events)
    {
        // The values of AddressFamily are those of Windows.
        var family = endPoint.AddressFamily == AddressFamily.InterNetworkV6 ? SystemCalls.FamilyIPv6 : SystemCalls.FamilyIPv4;
        var descriptor = SystemCalls.Socket(family, SystemCalls.Stream | SystemCalls.NonBlocking | SystemCalls.CloseOnExec, 0);
        var socket = new EpollSocket(descriptor, endPoint, loop, null)
        {
            _events = events,
            _connecting = true,
            _writing = true,
        };
        var error = descriptor < 0 ? SystemCalls.LastError : socket.Connect();
        if (error is not (0 or SystemCalls.ErrorInProgress))
        {
            socket.WasRefused = error == SystemCalls.ErrorRefused;
            loop.Post(new ActionTask(socket.NotifyBroken));
        }

        return socket;
    }

    /// <summary>Hands the connection to its loop. Runs on the loop that accepted it.</summary>
    public void Adopt()
    {
        if (loop.IsOwned)
        {
            Begin();
        }
        else
        {
            loop.Post(new ActionTask(Begin));
        }
    }

    public int Receive(Span<byte> buffer)
    {
        fixed (byte* bytes = buffer)
        {
            var count = SystemCalls.Receive(descriptor, bytes, (nuint)buffer.Length, 0);
            return count >= 0 ? (int)count
                : IsTemporary() ? TransportResult.WouldBlock
                : TransportResult.Broken;
        }
    }

    public int Send(ReadOnlySpan<byte> bytes, bool more)
    {
        fixed (byte* first = bytes)
        {
            var flags = SystemCalls.SendNoSignal | (more ? SystemCalls.SendMore : 0);
            return CompleteSend(SystemCalls.Send(descriptor, first, (nuint)bytes.Length, flags), bytes.Length, more);
        }
    }

    public int SendFile(IByteSource file, long position, int length, bool more)
    {
        if (file is IPinnableFile cached)
        {
            var open = cached.Pin();
            try
            {
                return SendFile(open, position, length, more);
            }
            finally
            {
                cached.Unpin();
            }
        }

        if (file is not IKernelFile kernelFile)
        {
            return FileSender.ReadAndSend(this, file, position, length, more);
        }

        // sendfile has no flag that holds back its last packet, so the peer would wake up for each part of a response.
        // A large part wakes the peer anyway, and costs more CPU time if the socket is corked.
        SetCorked(_isCorked || (more && length <= MaxCorkedBytes));
        var at = position;
        var count = SystemCalls.SendFile(descriptor, kernelFile.Descriptor, &at, (nuint)length);
        if (count < 0 && !IsTemporary())
        {
            // The peer disconnected, the disk failed, or the file system lacks sendfile. A normal read identifies the cause, and may
            // succeed.
            return FileSender.ReadAndSend(this, file, position, length, more);
        }

        return count == 0 ? TransportResult.FileEnded : CompleteSend(count, length, more);
    }

    public void Shutdown()
    {
        // The descriptor of a connection that has failed immediately is already closed.
        if (Handle != 0)
        {
            SystemCalls.Shutdown(descriptor, BothDirections);
        }
    }

    public void Close()
    {
        if (Handle != 0)
        {
            EpollTransport.GetThread(loop).Remove(this);
            SystemCalls.Close(descriptor);
        }

        _events = null;
    }

    public override void OnEvents(uint events)
    {
        if (_connecting && !EndConnecting())
        {
            _events!.OnBroken();
            return;
        }

        if ((events & SystemCalls.EpollOut) != 0)
        {
            _writing = false;
            Arm();
            _events!.OnWritable();
            if (Handle == 0)
            {
                return;
            }
        }

        if (_reading && (events & SystemCalls.EpollIn) != 0)
        {
            _events!.OnReadable();
        }
        else if ((events & (SystemCalls.EpollError | SystemCalls.EpollHangUp)) != 0)
        {
            _events!.OnBroken();
            return;
        }

        if (Handle != 0 && !_reading)
        {
            Arm();
        }
    }

    private void Begin()
    {
        Watch(SystemCalls.EpollIn);
        _events = acceptor!.OnAccepted(this, loop);
        if (_events is null)
        {
            Close();
        }
    }

    private void Watch(uint events)
    {
        var one = 1;
        SystemCalls.SetOption(descriptor, LevelTcp, OptionNoDelay, &one, sizeof(int));
        SystemCalls.SetOption(descriptor, LevelSocket, OptionKeepAlive, &one, sizeof(int));
        _armed = events;
        EpollTransport.GetThread(loop).Add(this, descriptor, _armed, loop);
    }

    /// <summary>
    /// Starts connecting, and returns the errno or 0. The socket is watched only afterwards, because epoll reports an unconnected socket as
    /// hung up.
    /// </summary>
    private int Connect()
    {
        var address = remote.Serialize();
        fixed (byte* bytes = address.Buffer.Span)
        {
            var error = SystemCalls.Connect(descriptor, bytes, address.Size) == 0 ? 0 : SystemCalls.LastError;
            if (error is 0 or SystemCalls.ErrorInProgress)
            {
                Watch(SystemCalls.EpollIn | SystemCalls.EpollOut);
            }
            else
            {
                SystemCalls.Close(descriptor);
            }

            return error;
        }
    }

    /// <summary>Returns whether the connection was established.</summary>
    private bool EndConnecting()
    {
        _connecting = false;
        int error;
        var length = sizeof(int);
        if (SystemCalls.GetOption(descriptor, LevelSocket, OptionError, &error, &length) < 0)
        {
            error = SystemCalls.LastError;
        }

        WasRefused = error == SystemCalls.ErrorRefused;
        return error == 0;
    }

    // The handler is null if the owner has closed the socket in the meantime.
    private void NotifyBroken() => _events?.OnBroken();

    private int CompleteSend(nint count, int wanted, bool more)
    {
        if (count < 0 && !IsTemporary())
        {
            return TransportResult.Broken;
        }

        var sent = (int)Math.Max(count, 0);
        if (sent < wanted)
        {
            _writing = true;
            Arm();
        }

        SetCorked(_isCorked && more && sent == wanted);
        return sent;
    }

    private void SetCorked(bool isCorked)
    {
        if (isCorked != _isCorked)
        {
            _isCorked = isCorked;
            var value = isCorked ? 1 : 0;
            SystemCalls.SetOption(descriptor, LevelTcp, OptionCork, &value, sizeof(int));
        }
    }

    private void Arm()
    {
        var wanted = (_reading ? SystemCalls.EpollIn : 0u) | (_writing ? SystemCalls.EpollOut : 0u);
        if (wanted != _armed)
        {
            _armed = wanted;
            EpollTransport.GetThread(loop).Modify(this, wanted);
        }
    }

    private static bool IsTemporary() => SystemCalls.LastError is SystemCalls.ErrorAgain or SystemCalls.ErrorInterrupted;
}
