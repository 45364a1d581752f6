using System.Net;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Barnabas.Base;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Security.Tls;

/// <summary>What a step of a handshake came to.</summary>
internal enum TlsStep
{
    /// <summary>Both sides know each other.</summary>
    Done,

    /// <summary>It goes on when something happens at the socket.</summary>
    Waits,

    /// <summary>It is over; <see cref="TlsSession.Fault"/> says why.</summary>
    Failed,
}

/// <summary>
/// One TLS connection in OpenSSL, which reads and writes the socket itself: records are decrypted and encrypted in its own buffers, and copied once.
/// Owned by the socket's loop.
/// </summary>
internal sealed unsafe class TlsSession
{
    private const int RecordBytesMax = 16 * 1024;

    private static readonly nint SocketKind = NewSocketKind();

    [ThreadStatic]
    private static TlsSession? _current;

    private readonly TlsContext _context;
    private readonly IWireSocket _socket;
    private readonly FirstMessage? _first;
    private nint _session;
    private int _waitingBytes, _sentAhead;
    private bool _hasMore, _isFull, _isFaulty, _hasEnded, _readNeedsRoom;

    /// <param name="context">Key, authorities and versions.</param>
    /// <param name="socket">Connected.</param>
    /// <param name="host">Whom this side has connected to; null for the side that was connected to.</param>
    /// <param name="first">What the peer has sent already; null for nothing.</param>
    public TlsSession(TlsContext context, IWireSocket socket, string? host, FirstMessage? first = null)
    {
        (_context, _socket, _first) = (context, socket, first);
        _session = OpenSsl.NewSession(context.DangerousGetHandle());
        Check.That(_session != 0);
        var bio = OpenSsl.NewSocket(SocketKind);
        OpenSsl.SetSocketReady(bio, 1);
        OpenSsl.SetSocket(_session, bio, bio);
        if (host is null)
        {
            OpenSsl.BeServer(_session);
        }
        else
        {
            OpenSsl.BeClient(_session);
            Expect(host, context.ChecksHost);
        }
    }

    /// <summary>Why the handshake failed, as half a sentence about the peer; null where the peer has just gone.</summary>
    public string? Fault { get; private set; }

    /// <summary>True once this side has sent anything.</summary>
    public bool HasSpoken { get; private set; }

    /// <summary>False to go by what was received before, and leave the socket alone.</summary>
    public bool ReadsSocket { get; set; } = true;

    /// <summary>True when <see cref="Receive"/> stopped for want of room, and not of bytes.</summary>
    public bool HasMore { get; private set; }

    /// <summary>Goes on with the handshake.</summary>
    public TlsStep Handshake()
    {
        Begin();
        var result = OpenSsl.Handshake(_session);
        if (result == 1)
        {
            HasMore = OpenSsl.HasPending(_session) == 1;
            return TlsStep.Done;
        }

        var error = OpenSsl.ErrorOf(_session, result);
        if (error is OpenSsl.ErrorWantRead or OpenSsl.ErrorWantWrite)
        {
            return TlsStep.Waits;
        }

        _isFaulty = true;
        Fault = error == OpenSsl.ErrorSsl ? ReasonOf(OpenSsl.TakeError()) : null;
        return TlsStep.Failed;
    }

    /// <summary>As <see cref="IWireSocket.Receive"/>.</summary>
    public int Receive(Span<byte> buffer)
    {
        HasMore = false;
        var total = 0;
        do
        {
            Begin();
            int count;
            fixed (byte* first = buffer[total..])
            {
                count = OpenSsl.Read(_session, first, buffer.Length - total);
            }

            if (count <= 0)
            {
                // An end or a fault behind these bytes is told at the next look.
                var result = ResultOf(count, isRead: true);
                HasMore = total > 0 && result != WireResult.WouldBlock;
                return total > 0 ? total : result;
            }

            total += count;
            HasMore = OpenSsl.HasPending(_session) == 1;
        }
        while (HasMore && total < buffer.Length);
        return total;
    }

    /// <summary>As <see cref="IWireSocket.Send"/>.</summary>
    public int Send(ReadOnlySpan<byte> bytes, bool more)
    {
        if (_waitingBytes > 0)
        {
            return 0;
        }

        // Of what was encrypted when the socket was full, the owner still has the text: it is what he sends first.
        var taken = Math.Min(_sentAhead, bytes.Length);
        _sentAhead -= taken;
        while (taken < bytes.Length)
        {
            var piece = bytes.Slice(taken, Math.Min(bytes.Length - taken, RecordBytesMax));
            _hasMore = more || taken + piece.Length < bytes.Length;
            var count = Write(piece);
            if (count == WireResult.WouldBlock)
            {
                _waitingBytes = piece.Length;
                break;
            }

            if (count < 0)
            {
                return count;
            }

            taken += count;
        }

        return taken;
    }

    /// <summary>There is room in the socket again: true when what waited has left.</summary>
    public bool GoOn()
    {
        _isFull = false;
        HasMore |= _readNeedsRoom;
        _readNeedsRoom = false;
        if (_waitingBytes == 0)
        {
            return true;
        }

        // It is encrypted already: OpenSSL only wants to be asked for as many bytes again.
        Span<byte> asked = stackalloc byte[RecordBytesMax];
        Begin();
        int count;
        fixed (byte* first = asked)
        {
            count = OpenSsl.Write(_session, first, _waitingBytes);
        }

        if (count <= 0 && ResultOf(count) == WireResult.WouldBlock)
        {
            return false;
        }

        // A fault is told to the owner at his next look.
        _sentAhead = Math.Max(count, 0);
        _waitingBytes = 0;
        return true;
    }

    /// <summary>The certificate that the peer has shown and that was found good; null for none.</summary>
    public byte[]? PeerCertificate()
    {
        var certificate = OpenSsl.PeerCertificate(_session);
        if (certificate == 0)
        {
            return null;
        }

        var bytes = BytesOf(certificate);
        OpenSsl.FreeCertificate(certificate);
        return bytes;
    }

    /// <summary>The authority of the trust store by which that certificate was found good; null where it is one of the machine's.</summary>
    public TrustedAuthority? PeerAuthority()
    {
        var chain = OpenSsl.VerifiedChain(_session);
        return chain == 0 ? null : _context.AuthorityOf(BytesOf(OpenSsl.ItemOf(chain, OpenSsl.CountOf(chain) - 1)));
    }

    /// <summary>Says goodbye where that is possible, and lets go.</summary>
    public void Close(bool saysGoodbye)
    {
        if (_session != 0)
        {
            if (saysGoodbye && !_isFaulty && !_hasEnded && _waitingBytes == 0)
            {
                Begin();
                OpenSsl.Shutdown(_session);
            }

            OpenSsl.FreeSession(_session);
            _session = 0;
            _current = null;
        }
    }

    private static byte[] BytesOf(nint certificate)
    {
        var bytes = new byte[OpenSsl.WriteCertificate(certificate, null)];
        fixed (byte* first = bytes)
        {
            var at = first;
            OpenSsl.WriteCertificate(certificate, &at);
        }

        return bytes;
    }

    private static nint NewSocketKind()
    {
        // The type of an object without a descriptor that nobody else has.
        const int Type = 0x400 | 200;
        var kind = OpenSsl.NewSocketKind(Type, "barnabas");
        OpenSsl.SetSocketRead(kind, &ReadSocket);
        OpenSsl.SetSocketWrite(kind, &WriteSocket);
        OpenSsl.SetSocketControl(kind, &ControlSocket);
        return kind;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int ReadSocket(nint bio, byte* into, int bytes)
    {
        OpenSsl.ClearSocketFlags(bio, OpenSsl.RetryFlags);
        var session = _current!;
        var buffer = new Span<byte>(into, bytes);
        var count = session._first?.Take(buffer) is > 0 and var first ? first
            : session.ReadsSocket ? session._socket.Receive(buffer) : WireResult.WouldBlock;
        if (count == WireResult.WouldBlock)
        {
            OpenSsl.SetSocketFlags(bio, OpenSsl.RetryRead);
            return -1;
        }

        session._hasEnded = count <= 0;
        return Math.Max(count, -1);
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int WriteSocket(nint bio, byte* from, int bytes)
    {
        OpenSsl.ClearSocketFlags(bio, OpenSsl.RetryFlags);
        var session = _current!;
        var count = session._isFull ? 0 : session._socket.Send(new ReadOnlySpan<byte>(from, bytes), session._hasMore);
        session._isFull |= count >= 0 && count < bytes;
        session.HasSpoken |= count > 0;
        if (count == 0)
        {
            OpenSsl.SetSocketFlags(bio, OpenSsl.RetryWrite);
            return -1;
        }

        return Math.Max(count, -1);
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static nint ControlSocket(nint bio, int command, nint number, nint pointer) => command == OpenSsl.ControlFlush ? 1 : 0;

    private void Begin()
    {
        _current = this;
        OpenSsl.ClearErrors();
    }

    private int Write(ReadOnlySpan<byte> piece)
    {
        Begin();
        fixed (byte* first = piece)
        {
            var count = OpenSsl.Write(_session, first, piece.Length);
            return count > 0 ? count : ResultOf(count);
        }
    }

    /// <summary>What a count of 0 or less stands for.</summary>
    private int ResultOf(int count, bool isRead = false)
    {
        switch (OpenSsl.ErrorOf(_session, count))
        {
            case OpenSsl.ErrorWantRead:
                return WireResult.WouldBlock;
            case OpenSsl.ErrorWantWrite:
                // Of a read: the peer has changed its keys, and has to be told of ours first.
                _readNeedsRoom |= isRead;
                return WireResult.WouldBlock;
            case OpenSsl.ErrorEnded when isRead:
                return WireResult.Ended;
            default:
                _isFaulty = true;
                return WireResult.Broken;
        }
    }

    private void Expect(string host, bool isChecked)
    {
        var isAddress = IPAddress.TryParse(host, out var address);
        if (!isAddress)
        {
            var name = Encoding.UTF8.GetBytes(host + "\0");
            fixed (byte* first = name)
            {
                OpenSsl.ControlSession(_session, OpenSsl.ControlHostName, 0, first);
            }
        }

        if (isChecked)
        {
            Check.That((isAddress ? OpenSsl.ExpectAddress(OpenSsl.ParametersOf(_session), address!.ToString()) : OpenSsl.ExpectHost(_session, host)) == 1);
        }
    }

    /// <summary>What people can do something about, in their words; else in OpenSSL's.</summary>
    private string ReasonOf(string error) => error switch
    {
        // A certificate that is refused may have left other errors first, as a wrong signature does.
        _ when OpenSsl.VerdictOf(_session) is not 0 and var verdict => $"its certificate is refused: {Marshal.PtrToStringUTF8(OpenSsl.TextOfVerdict(verdict))}",
        "peer did not return a certificate" => "it shows no certificate, and has to",
        "wrong version number" or "http request" or "https proxy request" or "packet length too long" or "record layer failure"
            or "bad record type" or "unknown protocol" => "it speaks without TLS",
        "unsupported protocol" or "no protocols available" or "no shared cipher" or "no suitable key share" or "unknown ssl version" =>
            $"it has no version of TLS or cipher in common with this side ({error})",
        _ when error.Contains("alert", StringComparison.Ordinal) => error.Contains("certificate", StringComparison.Ordinal)
            || error.Contains("unknown ca", StringComparison.Ordinal) ? $"it refuses the certificate of this side ({error})" : $"it gives up ({error})",
        _ => error,
    };
}
