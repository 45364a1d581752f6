using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Sockets;

namespace Barnabas.Broker.Security.Tls;

/// <summary>Receives the events of a TLS handshake, on the socket's loop.</summary>
internal interface ITlsHandshakeEvents
{
    /// <summary>
    /// Called when the ClientHello has arrived. The implementation must call <see cref="TlsSocket.ContinueHandshake"/>, now or later.
    /// </summary>
    void OnClientHello(TlsSocket socket);

    /// <summary>Called when the handshake is complete. Returns the socket's new owner, or null to close the socket.</summary>
    ITransportEvents? OnCompleted(TlsSocket socket);

    /// <summary>
    /// Called when the handshake fails. If an alert was sent, the socket stays open until the peer disconnects or the implementation closes
    /// it.
    /// </summary>
    /// <param name="socket">The socket.</param>
    /// <param name="cause">The reason, or null if the peer just disconnected.</param>
    void OnFailed(TlsSocket socket, string? cause);

    /// <summary>Called when the socket of a failed handshake has been closed.</summary>
    void OnClosed(TlsSocket socket);
}

/// <summary>
/// A TLS connection over a socket of any transport. After the handshake, its owner uses it like a plain socket. Owned by its loop.
/// </summary>
/// <param name="loop">The socket's loop.</param>
/// <param name="handshakeEvents">Receives the handshake events.</param>
/// <param name="context">Returns the current TLS context; called when the handshake begins.</param>
/// <param name="host">The server's host name on the client side; null on the server side.</param>
internal sealed class TlsSocket(Loop loop, ITlsHandshakeEvents handshakeEvents, Func<TlsContext> context, string? host)
    : ITransportSocket,
        ITransportEvents
{
    private const int DrainBytes = 4096;

    private readonly ClientHelloBuffer? _first = host is null ? new ClientHelloBuffer() : null;

    private TlsSession? _session;
    private ITransportEvents? _owner;
    private ActionTask? _bufferedReadTask;
    private (CaUsageTracker Tracker, CaUsageTracker.Usage Usage)? _use;
    private Stage _stage;
    private bool _isReadScheduled;

    private enum Stage
    {
        /// <summary>The handshake has not begun, or the ClientHello is incomplete.</summary>
        New,
        Handshaking,
        Open,

        /// <summary>
        /// The handshake failed. The socket is drained, because closing it with unread bytes could discard the alert for the peer.
        /// </summary>
        Draining,
        Closed,
    }

    /// <summary>The underlying socket. It must be set before any event is delivered.</summary>
    public ITransportSocket Inner { get; set; } = null!;

    /// <summary>Whether the peer has sent any bytes.</summary>
    public bool HasReceived => _first is { HasBegun: true };

    /// <inheritdoc/>
    public IPEndPoint RemoteEndPoint => Inner.RemoteEndPoint;

    /// <inheritdoc/>
    public bool WasRefused => Inner.WasRefused;

    /// <inheritdoc/>
    public bool Reading
    {
        get => Inner.Reading;
        set
        {
            Inner.Reading = value;
            ScheduleBufferedRead();
        }
    }

    /// <summary>Returns the subject of the peer's verified certificate, or null.</summary>
    /// <exception cref="System.Formats.Asn1.AsnContentException">The subject is malformed.</exception>
    public string? PeerSubject() => _session!.PeerCertificate() is { } certificate ? SubjectName.FromCertificate(certificate) : null;

    /// <summary>Records the peer as a user of its CA while the connection is open.</summary>
    /// <param name="uses">The tracker.</param>
    /// <param name="subject">The subject of the peer's certificate, or null if it presented none.</param>
    public void TrackPeerCa(CaUsageTracker uses, string? subject) =>
        _use = subject is not null && _session!.PeerAuthority() is { } authority ? (uses, uses.Begin(authority, subject)) : null;

    /// <summary>Continues the handshake with the bytes that have arrived.</summary>
    public void ContinueHandshake()
    {
        if (_stage != Stage.Handshaking)
        {
            return;
        }

        if (_session is null)
        {
            _session = new TlsSession(context(), Inner, host, _first);
            Inner.Reading = true;
        }

        switch (_session.Handshake())
        {
            case TlsStep.Done:
                Open();
                break;
            case TlsStep.Failed:
                Fail(_session.FailureReason);
                break;
        }
    }

    /// <inheritdoc/>
    public int Receive(Span<byte> buffer) => _session!.Receive(buffer);

    /// <inheritdoc/>
    public int Send(ReadOnlySpan<byte> bytes, bool more) => _session!.Send(bytes, more);

    /// <inheritdoc/>
    public int SendFile(IByteSource file, long position, int length, bool more) =>
        FileSender.ReadAndSend(this, file, position, length, more);

    /// <inheritdoc/>
    public void Close()
    {
        if (_stage != Stage.Closed)
        {
            _session?.Close(sendCloseNotify: _stage == Stage.Open);
            _stage = Stage.Closed;
            Inner.Close();
            _use?.Tracker.End(_use.Value.Usage, loop.NowWallMs);
        }
    }

    void ITransportEvents.OnReadable()
    {
        switch (_stage)
        {
            case Stage.New when _first?.Receive(Inner) == false:
                Fail(null);
                break;
            case Stage.New when _first is { IsComplete: true }:
                _stage = Stage.Handshaking;
                Inner.Reading = false;
                handshakeEvents.OnClientHello(this);
                break;
            case Stage.Handshaking when _session is not null:
                ContinueHandshake();
                break;
            case Stage.Open:
                _owner!.OnReadable();
                ScheduleBufferedRead();
                break;
            case Stage.Draining:
                Drain();
                break;
        }
    }

    void ITransportEvents.OnWritable()
    {
        switch (_stage)
        {
            case Stage.New:
                // The outgoing connection is established, and the client sends the first message.
                _stage = Stage.Handshaking;
                ContinueHandshake();
                break;
            case Stage.Handshaking:
                _session?.ResumeWrite();
                ContinueHandshake();
                break;
            case Stage.Open when _session!.ResumeWrite():
                _owner!.OnWritable();
                ScheduleBufferedRead();
                break;
        }
    }

    void ITransportEvents.OnBroken()
    {
        switch (_stage)
        {
            case Stage.New or Stage.Handshaking:
                Fail(null);
                break;
            case Stage.Open:
                _owner!.OnBroken();
                break;
            case Stage.Draining:
                End();
                break;
        }
    }

    private void Open()
    {
        _stage = Stage.Open;
        _owner = handshakeEvents.OnCompleted(this);
        if (_owner is null)
        {
            Close();
            return;
        }

        if (host is not null)
        {
            _owner.OnWritable();
        }

        ScheduleBufferedRead();
    }

    private void Fail(string? cause)
    {
        _stage = Stage.Draining;
        handshakeEvents.OnFailed(this, cause);
        if (cause is not null && _session is { HasSent: false })
        {
            // A peer that does not use TLS receives no alert, and would wait for a response, so close the connection.
            Drain();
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
        handshakeEvents.OnClosed(this);
    }

    private void Drain()
    {
        Span<byte> buffer = stackalloc byte[DrainBytes];
        if (Inner.Receive(buffer) is TransportResult.Ended or TransportResult.Broken)
        {
            End();
        }
    }

    /// <summary>
    /// Schedules another read event for bytes that OpenSSL has buffered, because the underlying socket will not signal them.
    /// </summary>
    private void ScheduleBufferedRead()
    {
        if (_stage == Stage.Open && !_isReadScheduled && Inner.Reading && _session!.HasMore)
        {
            _isReadScheduled = true;
            loop.Post(_bufferedReadTask ??= new ActionTask(ReadBuffered));
        }
    }

    private void ReadBuffered()
    {
        _isReadScheduled = false;
        if (_stage == Stage.Open && Inner.Reading && _session!.HasMore)
        {
            // Only the buffered bytes are processed, so that this connection cannot starve the loop's other connections.
            _session.ReadsSocket = false;
            _owner!.OnReadable();
            _session.ReadsSocket = true;
            ScheduleBufferedRead();
        }
    }
}
