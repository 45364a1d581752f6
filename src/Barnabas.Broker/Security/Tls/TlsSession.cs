using System.Net;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Barnabas.Base;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Security.Tls;

/// <summary>The result of a handshake step.</summary>
internal enum TlsStep
{
    /// <summary>The handshake is complete.</summary>
    Done,

    /// <summary>The handshake continues when the socket becomes readable or writable.</summary>
    Pending,

    /// <summary>The handshake failed; see <see cref="TlsSession.FailureReason"/>.</summary>
    Failed,
}

/// <summary>
/// An OpenSSL session that reads and writes the socket directly, so that records are encrypted and decrypted in OpenSSL's buffers and
/// copied only once. Owned by the socket's loop.
/// </summary>
internal sealed unsafe class TlsSession
{
    private const int MaxRecordBytes = 16 * 1024;

    private static readonly nint BioMethod = CreateBioMethod();

    [ThreadStatic]
    private static TlsSession? _current;

    private readonly TlsContext _context;
    private readonly ITransportSocket _socket;
    private readonly ClientHelloBuffer? _first;
    private nint _session;
    private int _waitingBytes,
        _sentAhead;
    private bool _hasMore,
        _isFull,
        _hasFailed,
        _hasEnded,
        _readNeedsWrite;

    /// <summary>Creates a session.</summary>
    /// <param name="context">The key, trusted CAs and TLS versions.</param>
    /// <param name="socket">The connected socket.</param>
    /// <param name="host">The server's host name on the client side; null on the server side.</param>
    /// <param name="first">The bytes that were already received from the peer, or null.</param>
    public TlsSession(TlsContext context, ITransportSocket socket, string? host, ClientHelloBuffer? first = null)
    {
        _context = context;
        _socket = socket;
        _first = first;
        _session = OpenSsl.NewSession(context.DangerousGetHandle());
        Check.That(_session != 0);
        var bio = OpenSsl.NewBio(BioMethod);
        OpenSsl.SetBioInitialized(bio, 1);
        OpenSsl.SetBio(_session, bio, bio);
        if (host is null)
        {
            OpenSsl.SetAcceptState(_session);
        }
        else
        {
            OpenSsl.SetConnectState(_session);
            SetServerName(host, context.VerifiesHostName);
        }
    }

    /// <summary>The reason why the handshake failed; null if the peer just disconnected.</summary>
    public string? FailureReason { get; private set; }

    /// <summary>Whether this side has sent any bytes.</summary>
    public bool HasSent { get; private set; }

    /// <summary>Whether reads may use the socket. If false, only buffered bytes are processed.</summary>
    public bool ReadsSocket { get; set; } = true;

    /// <summary>Whether another <see cref="Receive"/> call would return data or an error without reading the socket.</summary>
    public bool HasMore { get; private set; }

    /// <summary>Continues the handshake.</summary>
    public TlsStep Handshake()
    {
        Begin();
        var result = OpenSsl.Handshake(_session);
        if (result == 1)
        {
            HasMore = OpenSsl.HasPending(_session) == 1;
            return TlsStep.Done;
        }

        var error = OpenSsl.GetSessionError(_session, result);
        if (error is OpenSsl.ErrorWantRead or OpenSsl.ErrorWantWrite)
        {
            return TlsStep.Pending;
        }

        _hasFailed = true;
        FailureReason = error == OpenSsl.ErrorSsl ? DescribeError(OpenSsl.TakeError()) : null;
        return TlsStep.Failed;
    }

    /// <summary>Receives plaintext, with the contract of <see cref="ITransportSocket.Receive"/>.</summary>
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
                // A close or an error that follows these bytes is reported by the next call.
                var result = ToSocketResult(count, isRead: true);
                HasMore = total > 0 && result != TransportResult.WouldBlock;
                return total > 0 ? total : result;
            }

            total += count;
            HasMore = OpenSsl.HasPending(_session) == 1;
        } while (HasMore && total < buffer.Length);
        return total;
    }

    /// <summary>Sends plaintext, with the contract of <see cref="ITransportSocket.Send"/>.</summary>
    public int Send(ReadOnlySpan<byte> bytes, bool more)
    {
        if (_waitingBytes > 0)
        {
            return 0;
        }

        // A record that was encrypted while the socket was full has since been sent by ResumeWrite. The caller passes its plaintext again,
        // so those bytes are skipped.
        var taken = Math.Min(_sentAhead, bytes.Length);
        _sentAhead -= taken;
        while (taken < bytes.Length)
        {
            var piece = bytes.Slice(taken, Math.Min(bytes.Length - taken, MaxRecordBytes));
            _hasMore = more || taken + piece.Length < bytes.Length;
            var count = Write(piece);
            if (count == TransportResult.WouldBlock)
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

    /// <summary>Resumes writing when the socket becomes writable. Returns true if no record is pending anymore.</summary>
    public bool ResumeWrite()
    {
        _isFull = false;
        HasMore |= _readNeedsWrite;
        _readNeedsWrite = false;
        if (_waitingBytes == 0)
        {
            return true;
        }

        // The record is already encrypted. OpenSSL only requires the write to be repeated with the same length.
        Span<byte> placeholder = stackalloc byte[MaxRecordBytes];
        Begin();
        int count;
        fixed (byte* first = placeholder)
        {
            count = OpenSsl.Write(_session, first, _waitingBytes);
        }

        if (count <= 0 && ToSocketResult(count) == TransportResult.WouldBlock)
        {
            return false;
        }

        // If the write failed, the owner's next call reports the error.
        _sentAhead = Math.Max(count, 0);
        _waitingBytes = 0;
        return true;
    }

    /// <summary>Returns the peer's verified certificate, or null.</summary>
    public byte[]? PeerCertificate()
    {
        var certificate = OpenSsl.PeerCertificate(_session);
        if (certificate == 0)
        {
            return null;
        }

        var bytes = EncodeCertificate(certificate);
        OpenSsl.FreeCertificate(certificate);
        return bytes;
    }

    /// <summary>Returns the truststore CA that verified the peer's certificate, or null if it was a system CA.</summary>
    public TrustedAuthority? PeerAuthority()
    {
        var chain = OpenSsl.VerifiedChain(_session);
        return chain == 0 ? null : _context.FindAuthority(EncodeCertificate(OpenSsl.GetStackItem(chain, OpenSsl.GetStackCount(chain) - 1)));
    }

    /// <summary>Frees the session, after sending close_notify if that is requested and possible.</summary>
    public void Close(bool sendCloseNotify)
    {
        if (_session != 0)
        {
            if (sendCloseNotify && !_hasFailed && !_hasEnded && _waitingBytes == 0)
            {
                Begin();
                OpenSsl.Shutdown(_session);
            }

            OpenSsl.FreeSession(_session);
            _session = 0;
            _current = null;
        }
    }

    private static byte[] EncodeCertificate(nint certificate)
    {
        var bytes = new byte[OpenSsl.WriteCertificate(certificate, null)];
        fixed (byte* first = bytes)
        {
            var at = first;
            OpenSsl.WriteCertificate(certificate, &at);
        }

        return bytes;
    }

    private static nint CreateBioMethod()
    {
        // This is a custom source/sink BIO type without a file descriptor.
        const int Type = 0x400 | 200;
        var kind = OpenSsl.NewBioMethod(Type, "barnabas");
        OpenSsl.SetBioRead(kind, &ReadSocket);
        OpenSsl.SetBioWrite(kind, &WriteSocket);
        OpenSsl.SetBioControl(kind, &ControlSocket);
        return kind;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int ReadSocket(nint bio, byte* into, int bytes)
    {
        OpenSsl.ClearBioFlags(bio, OpenSsl.RetryFlags);
        var session = _current!;
        var buffer = new Span<byte>(into, bytes);
        var count =
            session._first?.Take(buffer) is > 0 and var first ? first
            : session.ReadsSocket ? session._socket.Receive(buffer)
            : TransportResult.WouldBlock;
        if (count == TransportResult.WouldBlock)
        {
            OpenSsl.SetBioFlags(bio, OpenSsl.RetryRead);
            return -1;
        }

        session._hasEnded = count <= 0;
        return Math.Max(count, -1);
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int WriteSocket(nint bio, byte* from, int bytes)
    {
        OpenSsl.ClearBioFlags(bio, OpenSsl.RetryFlags);
        var session = _current!;
        var count = session._isFull ? 0 : session._socket.Send(new ReadOnlySpan<byte>(from, bytes), session._hasMore);
        session._isFull |= count >= 0 && count < bytes;
        session.HasSent |= count > 0;
        if (count == 0)
        {
            OpenSsl.SetBioFlags(bio, OpenSsl.RetryWrite);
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
            return count > 0 ? count : ToSocketResult(count);
        }
    }

    /// <summary>Converts a non-positive OpenSSL result to a socket result.</summary>
    private int ToSocketResult(int count, bool isRead = false)
    {
        switch (OpenSsl.GetSessionError(_session, count))
        {
            case OpenSsl.ErrorWantRead:
                return TransportResult.WouldBlock;
            case OpenSsl.ErrorWantWrite:
                // A read may have to write: after the peer's key update, this node must first send its own key update.
                _readNeedsWrite |= isRead;
                return TransportResult.WouldBlock;
            case OpenSsl.ErrorZeroReturn when isRead:
                return TransportResult.Ended;
            default:
                _hasFailed = true;
                return TransportResult.Broken;
        }
    }

    private void SetServerName(string host, bool isChecked)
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
            Check.That(
                (
                    isAddress
                        ? OpenSsl.ExpectAddress(OpenSsl.GetVerifyParameters(_session), address!.ToString())
                        : OpenSsl.ExpectHost(_session, host)
                ) == 1
            );
        }
    }

    /// <summary>Translates common OpenSSL errors into messages that an operator can act on.</summary>
    private string DescribeError(string error) =>
        error switch
        {
            // The verification result is checked first, because a failed verification may queue unrelated errors, for example for an
            // invalid signature.
            _ when OpenSsl.GetVerifyResult(_session) is not 0 and var verifyResult =>
                $"the peer's certificate was rejected: {Marshal.PtrToStringUTF8(OpenSsl.GetVerifyErrorString(verifyResult))}",
            "peer did not return a certificate" => "the peer sent no certificate, but one is required",
            "wrong version number"
            or "http request"
            or "https proxy request"
            or "packet length too long"
            or "record layer failure"
            or "bad record type"
            or "unknown protocol" => "the peer is not using TLS",
            "unsupported protocol" or "no protocols available" or "no shared cipher" or "no suitable key share" or "unknown ssl version" =>
                $"the peer has no TLS version or cipher suite in common with this node ({error})",
            _ when error.Contains("alert", StringComparison.Ordinal) => error.Contains("certificate", StringComparison.Ordinal)
            || error.Contains("unknown ca", StringComparison.Ordinal)
                ? $"the peer rejected this node's certificate ({error}); check the peer's truststore and the certificate's host names"
                : $"the peer aborted the handshake ({error})",
            _ => error,
        };
}
