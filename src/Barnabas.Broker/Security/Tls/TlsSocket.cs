using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Sockets;

namespace Barnabas.Broker.Security.Tls;

/// <summary>Receives the events of a TLS handshake, on the socket's loop.</summary>
internal interface ITlsGreeter
{
    /// <summary>Called when the ClientHello has arrived. The implementation must call <see cref="TlsSocket.GoOn"/>, now or later.</summary>
    void Heard(TlsSocket socket);

    /// <summary>Called when the handshake is complete. Returns the socket's new owner, or null to close the socket.</summary>
    IWireEvents? Greeted(TlsSocket socket);

    /// <summary>
    /// Called when the handshake fails. If an alert was sent, the socket stays open until the peer disconnects or the implementation closes
    /// it.
    /// </summary>
    /// <param name="socket">The socket.</param>
    /// <param name="cause">The reason, or null if the peer just disconnected.</param>
    void Failed(TlsSocket socket, string? cause);

    /// <summary>Called when the socket of a failed handshake has been closed.</summary>
    void Gone(TlsSocket socket);
}

/// <summary>
/// A TLS connection over a socket of any transport. After the handshake, its owner uses it like a plain socket. Owned by its loop.
/// </summary>
/// <param name="loop">The socket's loop.</param>
/// <param name="greeter">Receives the handshake events.</param>
/// <param name="context">Returns the current TLS context; called when the handshake begins.</param>
/// <param name="host">The server's host name on the client side; null on the server side.</param>
internal sealed class TlsSocket(Loop loop, ITlsGreeter greeter, Func<TlsContext> context, string? host) : IWireSocket, IWireEvents
{
    private const int WasteBytes = 4096;

    private readonly FirstMessage? _first = host is null ? new FirstMessage() : null;

    private TlsSession? _session;
    private IWireEvents? _owner;
    private ActionTask? _again;
    private (AuthorityUses All, AuthorityUses.Use Own)? _use;
    private Stage _stage;
    private bool _isToldAgain;

    private enum Stage
    {
        /// <summary>The handshake has not begun, or the ClientHello is incomplete.</summary>
        New,
        Greeting,
        Open,

        /// <summary>
        /// The handshake failed. The socket is drained, because closing it with unread bytes could discard the alert for the peer.
        /// </summary>
        Refused,
        Closed,
    }

    /// <summary>The underlying socket. It must be set before any event is delivered.</summary>
    public IWireSocket Below { get; set; } = null!;

    /// <summary>Whether the peer has sent any bytes.</summary>
    public bool HasHeard => _first is { HasBegun: true };

    /// <inheritdoc/>
    public IPEndPoint RemoteEndPoint => Below.RemoteEndPoint;

    /// <inheritdoc/>
    public bool WasRefused => Below.WasRefused;

    /// <inheritdoc/>
    public bool Reading
    {
        get => Below.Reading;
        set
        {
            Below.Reading = value;
            TellAgain();
        }
    }

    /// <summary>Returns the subject of the peer's verified certificate, or null.</summary>
    /// <exception cref="System.Formats.Asn1.AsnContentException">The subject is malformed.</exception>
    public string? PeerSubject() => _session!.PeerCertificate() is { } certificate ? SubjectName.Of(certificate) : null;

    /// <summary>Records the peer as a user of its CA while the connection is open.</summary>
    /// <param name="uses">The tracker.</param>
    /// <param name="subject">The subject of the peer's certificate, or null if it presented none.</param>
    public void CountPeer(AuthorityUses uses, string? subject) =>
        _use = subject is not null && _session!.PeerAuthority() is { } authority ? (uses, uses.Begin(authority, subject)) : null;

    /// <summary>Continues the handshake with the bytes that have arrived.</summary>
    public void GoOn()
    {
        if (_stage != Stage.Greeting)
        {
            return;
        }

        if (_session is null)
        {
            _session = new TlsSession(context(), Below, host, _first);
            Below.Reading = true;
        }

        switch (_session.Handshake())
        {
            case TlsStep.Done:
                Open();
                break;
            case TlsStep.Failed:
                Fail(_session.Fault);
                break;
        }
    }

    /// <inheritdoc/>
    public int Receive(Span<byte> buffer) => _session!.Receive(buffer);

    /// <inheritdoc/>
    public int Send(ReadOnlySpan<byte> bytes, bool more) => _session!.Send(bytes, more);

    /// <inheritdoc/>
    public int SendFile(IByteSource file, long position, int length) => FileSender.ReadAndSend(this, file, position, length);

    /// <inheritdoc/>
    public void Close()
    {
        if (_stage != Stage.Closed)
        {
            _session?.Close(saysGoodbye: _stage == Stage.Open);
            _stage = Stage.Closed;
            Below.Close();
            _use?.All.End(_use.Value.Own, loop.NowWallMs);
        }
    }

    void IWireEvents.OnReadable()
    {
        switch (_stage)
        {
            case Stage.New when _first?.Receive(Below) == false:
                Fail(null);
                break;
            case Stage.New when _first is { IsWhole: true }:
                _stage = Stage.Greeting;
                Below.Reading = false;
                greeter.Heard(this);
                break;
            case Stage.Greeting when _session is not null:
                GoOn();
                break;
            case Stage.Open:
                _owner!.OnReadable();
                TellAgain();
                break;
            case Stage.Refused:
                Waste();
                break;
        }
    }

    void IWireEvents.OnWritable()
    {
        switch (_stage)
        {
            case Stage.New:
                // The outgoing connection is established, and the client sends the first message.
                _stage = Stage.Greeting;
                GoOn();
                break;
            case Stage.Greeting:
                _session?.GoOn();
                GoOn();
                break;
            case Stage.Open when _session!.GoOn():
                _owner!.OnWritable();
                TellAgain();
                break;
        }
    }

    void IWireEvents.OnBroken()
    {
        switch (_stage)
        {
            case Stage.New or Stage.Greeting:
                Fail(null);
                break;
            case Stage.Open:
                _owner!.OnBroken();
                break;
            case Stage.Refused:
                End();
                break;
        }
    }

    private void Open()
    {
        _stage = Stage.Open;
        _owner = greeter.Greeted(this);
        if (_owner is null)
        {
            Close();
            return;
        }

        if (host is not null)
        {
            _owner.OnWritable();
        }

        TellAgain();
    }

    private void Fail(string? cause)
    {
        _stage = Stage.Refused;
        greeter.Failed(this, cause);
        if (cause is not null && _session is { HasSpoken: false })
        {
            // A peer that does not use TLS receives no alert, and would wait for a response, so close the connection.
            Waste();
            cause = null;
        }

        if (cause is null && _stage != Stage.Closed)
        {
            End();
        }
    }

    private void End()
    {
        Close();
        greeter.Gone(this);
    }

    private void Waste()
    {
        Span<byte> waste = stackalloc byte[WasteBytes];
        if (Below.Receive(waste) is WireResult.Ended or WireResult.Broken)
        {
            End();
        }
    }

    /// <summary>
    /// Schedules another read event for bytes that OpenSSL has buffered, because the underlying socket will not signal them.
    /// </summary>
    private void TellAgain()
    {
        if (_stage == Stage.Open && !_isToldAgain && Below.Reading && _session!.HasMore)
        {
            _isToldAgain = true;
            loop.Post(_again ??= new ActionTask(TellRest));
        }
    }

    private void TellRest()
    {
        _isToldAgain = false;
        if (_stage == Stage.Open && Below.Reading && _session!.HasMore)
        {
            // Process only the buffered bytes, so that this connection does not take the rest of the turn from others.
            _session.ReadsSocket = false;
            _owner!.OnReadable();
            _session.ReadsSocket = true;
            TellAgain();
        }
    }
}
