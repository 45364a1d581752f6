using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Sockets;

namespace Barnabas.Broker.Security.Tls;

/// <summary>Who is told of a handshake. Called on the socket's loop.</summary>
internal interface ITlsGreeter
{
    /// <summary>The peer has sent its first message: <see cref="TlsSocket.GoOn"/> is to be called, now or later.</summary>
    void Heard(TlsSocket socket);

    /// <summary>The handshake is over. Who is returned owns the socket from now on; null closes it.</summary>
    IWireEvents? Greeted(TlsSocket socket);

    /// <summary>
    /// There will be no connection. Where the peer was told why, the socket stays open until he has gone, or is closed by who is told.
    /// </summary>
    /// <param name="socket">Where.</param>
    /// <param name="cause">What is wrong, as half a sentence about the peer; null where it has gone without a word.</param>
    void Failed(TlsSocket socket, string? cause);

    /// <summary>The peer of a failed handshake has gone, and the socket is closed.</summary>
    void Gone(TlsSocket socket);
}

/// <summary>
/// A connection that TLS protects, over a socket of any wire: after the handshake its owner sends and receives as over the other. Owned by its loop.
/// </summary>
/// <param name="loop">The socket's.</param>
/// <param name="greeter">Told of the handshake.</param>
/// <param name="context">What new connections go by; asked when the peer has spoken.</param>
/// <param name="host">Whom this side connects to; null for the side that was connected to.</param>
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
        /// <summary>Nobody has said anything, or not enough.</summary>
        New,
        Greeting,
        Open,

        /// <summary>The handshake failed. Closed at once, with bytes unread, the peer could lose the alert that tells it why.</summary>
        Refused,
        Closed,
    }

    /// <summary>The connection below; set before anything is told.</summary>
    public IWireSocket Below { get; set; } = null!;

    /// <summary>True once the peer has sent anything.</summary>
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

    /// <summary>The subject of the certificate that the peer has shown and that was found good; null for none.</summary>
    /// <exception cref="System.Formats.Asn1.AsnContentException">It is malformed.</exception>
    public string? PeerSubject() => _session!.PeerCertificate() is { } certificate ? SubjectName.Of(certificate) : null;

    /// <summary>Counts the peer among those with a certificate of its authority, for as long as the connection is open.</summary>
    /// <param name="uses">Where it is counted.</param>
    /// <param name="subject">Of its certificate; null where it has shown none.</param>
    public void CountPeer(AuthorityUses uses, string? subject) =>
        _use = subject is not null && _session!.PeerAuthority() is { } authority ? (uses, uses.Begin(authority, subject)) : null;

    /// <summary>Takes the next step of the handshake, with what has come.</summary>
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
                // The connection stands, and this side speaks first.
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
            // Who speaks without TLS is sent no alert, and would wait for an answer.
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

    /// <summary>What is received and not read would be told by nobody: the socket below has nothing more.</summary>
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
            // The rest of this turn belongs to other connections: their bytes are not waited for by this one.
            _session.ReadsSocket = false;
            _owner!.OnReadable();
            _session.ReadsSocket = true;
            TellAgain();
        }
    }
}
