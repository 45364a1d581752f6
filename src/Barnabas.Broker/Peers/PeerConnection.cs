using System.Net;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Framing;
using Barnabas.Messages;

namespace Barnabas.Broker.Peers;

/// <summary>
/// A connection to one peer, which may run another version. It connects on demand, and reconnects after a failure. Owned by its loop.
/// Responses arrive in request order. A request that times out closes the connection, because a silent peer is indistinguishable from a
/// network failure.
/// </summary>
internal sealed class PeerConnection : ITransportEvents
{
    private const short ApiVersionsVersion = 3;

    /// <summary>
    /// The minimum delay before re-authenticating. A token that is about to expire, with no replacement yet, yields sessions of almost zero
    /// length.
    /// </summary>
    private const long MinRenewalMs = 100;

    private readonly PeerConnectionPool _shared;
    private readonly PeerAuthentication? _authentication;
    private readonly ByteWriter _out = new();
    private readonly List<PeerCall> _waiting = [];
    private readonly Queue<PeerCall> _sent = new();
    private readonly Queue<IPAddress> _addresses = new();
    private readonly Dictionary<ApiKey, (short Lowest, short Highest)> _versions = [];
    private readonly LoopTimer _setupTimer;
    private readonly LoopTimer _backoffTimer;
    private readonly LoopTimer _renewalTimer;
    private FrameReader _frames = null!;
    private ITransportSocket? _socket;
    private ConnectionState _state;
    private int _outStart;
    private int _attempt;
    private int _lastCorrelationId;
    private int _consecutiveFailures;
    private bool _blocked,
        _isRenewing;
    private string? _reportedError;

    /// <summary>Creates an idle connection.</summary>
    /// <param name="shared">The state shared with the loop's other connections.</param>
    /// <param name="peer">The peer's address.</param>
    /// <param name="authentication">The SASL settings, or null if authentication is not required or this peer must not receive the
    /// credentials.</param>
    public PeerConnection(PeerConnectionPool shared, HostAndPort peer, PeerAuthentication? authentication)
    {
        _shared = shared;
        _authentication = authentication;
        Peer = peer;
        _setupTimer = new LoopTimer(shared.Loop, () => OnFailure(PeerFailure.Unreachable));
        _backoffTimer = new LoopTimer(shared.Loop, EndBackoff);
        _renewalTimer = new LoopTimer(shared.Loop, Renew);
    }

    /// <summary>Creates an idle connection with the loop's default SASL settings.</summary>
    public PeerConnection(PeerConnectionPool shared, HostAndPort peer)
        : this(shared, peer, shared.Authentication) { }

    private enum ConnectionState
    {
        /// <summary>Disconnected, with no pending calls.</summary>
        Idle,

        /// <summary>Backing off after a failure. Calls wait.</summary>
        BackingOff,

        /// <summary>Resolving the host name.</summary>
        Resolving,

        /// <summary>Connecting to one of the host's addresses.</summary>
        Connecting,

        /// <summary>Connected, and waiting for the ApiVersions response.</summary>
        Handshaking,

        /// <summary>Authenticating or re-authenticating. Calls wait.</summary>
        Authenticating,

        Open,

        Closed,
    }

    /// <summary>The peer's address.</summary>
    public HostAndPort Peer { get; }

    /// <summary>Whether the connection is ready for requests.</summary>
    public bool IsOpen => _state == ConnectionState.Open;

    /// <summary>The last failure, until the connection is open again.</summary>
    public PeerFailure LastFailure { get; private set; }

    /// <summary>Why the peer rejected the last authentication, or null. Empty if the token's owner has reported the reason.</summary>
    public string? AuthenticationError => _reportedError;

    /// <summary>
    /// Sends a request. If the connection is not open, the call waits until connecting succeeds, fails or exceeds the call's timeout.
    /// </summary>
    public void Send(PeerCall call, long timeoutMs)
    {
        _shared.Loop.CheckOwned();
        if (_state == ConnectionState.Closed)
        {
            FailSoon(call, PeerFailure.Closed);
            return;
        }

        call.Timer ??= CreateTimer(call);
        call.Timer.Set(timeoutMs);
        if (_state == ConnectionState.Open && !_isRenewing)
        {
            NegotiateAndWrite(call);
            Flush();
            return;
        }

        _waiting.Add(call);
        if (_state == ConnectionState.Idle)
        {
            BeginConnecting();
        }
    }

    /// <summary>Sends ApiVersions after the pending calls, and ignores the result.</summary>
    public void Ping(long timeoutMs) =>
        Send(new PeerCall<ApiVersionsResponse>(CreateApiVersionsRequest(), (_, _) => { }) { MaxVersion = ApiVersionsVersion }, timeoutMs);

    /// <summary>Closes the connection and fails all calls.</summary>
    public void Close()
    {
        _shared.Loop.CheckOwned();
        if (_state != ConnectionState.Closed)
        {
            Disconnect();
            _state = ConnectionState.Closed;
            _backoffTimer.Cancel();
            FailAll(PeerFailure.Closed);
            _out.Dispose();
        }
    }

    void ITransportEvents.OnReadable()
    {
        switch (_frames.Receive(_socket!))
        {
            case ReceiveOutcome.Ended:
                OnFailure(PeerFailure.Disconnected);
                break;
            case ReceiveOutcome.Received:
                Read(_frames);
                break;
        }

        _shared.Block.Release();
    }

    void ITransportEvents.OnWritable()
    {
        if (_state == ConnectionState.Connecting)
        {
            SendApiVersions();
            return;
        }

        _blocked = false;
        Flush();
    }

    void ITransportEvents.OnBroken() =>
        OnFailure(
            _state != ConnectionState.Connecting ? PeerFailure.Disconnected
            : _socket!.WasRefused ? PeerFailure.Refused
            : PeerFailure.Unreachable
        );

    private static ApiVersionsRequest CreateApiVersionsRequest() =>
        PrivateApis.Request(new ApiVersionsRequest { ClientSoftwareName = "barnabas", ClientSoftwareVersion = "1" });

    private void BeginConnecting()
    {
        _state = ConnectionState.Resolving;
        _setupTimer.Set(_shared.Timeouts.SetupTimeoutMs);
        var attempt = ++_attempt;
        _shared.Transport.Resolve(Peer.Host, _shared.Loop, addresses =>
        {
            if (_state == ConnectionState.Resolving && attempt == _attempt)
            {
                foreach (var address in addresses)
                {
                    _addresses.Enqueue(address);
                }

                ConnectToNext(PeerFailure.Unreachable);
            }
        });
    }

    /// <summary>Tries the next address. If none remains, fails with the error of the last attempt.</summary>
    private void ConnectToNext(PeerFailure failure)
    {
        if (!_addresses.TryDequeue(out var address))
        {
            BeginBackoff(failure);
            return;
        }

        _state = ConnectionState.Connecting;
        _setupTimer.Set(_shared.Timeouts.SetupTimeoutMs);
        _socket = _shared.Transport.Connect(Peer.Host, new IPEndPoint(address, Peer.Port), _shared.Loop, this);
    }

    private void SendApiVersions()
    {
        _state = ConnectionState.Handshaking;
        _frames = new FrameReader(_shared.Block, _shared.Admission, _shared.MaxResponseBytes);
        Write(new PeerCall<ApiVersionsResponse>(CreateApiVersionsRequest(), OnApiVersionsResponse) { Version = ApiVersionsVersion });
        Flush();
    }

    private void OnApiVersionsResponse(ApiVersionsResponse? response, PeerFailure failure)
    {
        if (response is null)
        {
            return; // The connection failed, and that is already handled.
        }

        _addresses.Clear();
        _versions.Clear();
        foreach (var api in response.ApiKeys)
        {
            _versions[(ApiKey)api.ApiKey] = (api.MinVersion, api.MaxVersion);
        }

        if (_authentication is null)
        {
            Open();
        }
        else
        {
            Authenticate(_authentication);
        }
    }

    private void Authenticate(PeerAuthentication authentication)
    {
        _state = ConnectionState.Authenticating;
        var socket = _socket;
        new PeerSaslExchange(
            authentication,
            _shared.Loop,
            call =>
            {
                if (_socket == socket)
                {
                    NegotiateAndWrite(call);
                    Flush();
                }
            },
            (sessionMs, error) =>
            {
                if (_socket == socket)
                {
                    OnAuthenticated(authentication, sessionMs, error);
                }
            }
        ).Begin();
    }

    private void OnAuthenticated(PeerAuthentication authentication, long sessionMs, string? error)
    {
        // The same error is reported only once across retries.
        if (error is { Length: > 0 } && error != _reportedError)
        {
            authentication.Report($"this node cannot authenticate to {Peer} with {authentication.Mechanism.Name}: {error}");
        }

        _reportedError = error;
        if (error is not null)
        {
            OnFailure(PeerFailure.NotLoggedIn);
            return;
        }

        if (sessionMs > 0)
        {
            _renewalTimer.Set(Math.Max(sessionMs * 8 / 10, MinRenewalMs));
        }

        Open();
    }

    /// <summary>Re-authenticates before the session expires, as soon as no request is in flight.</summary>
    private void Renew()
    {
        _isRenewing = true;
        if (_sent.Count == 0)
        {
            BeginRenewal();
        }
    }

    private void BeginRenewal()
    {
        _isRenewing = false;
        _setupTimer.Set(_shared.Timeouts.SetupTimeoutMs);
        Authenticate(_authentication!);
    }

    private void Open()
    {
        _setupTimer.Cancel();
        _state = ConnectionState.Open;
        _consecutiveFailures = 0;
        LastFailure = PeerFailure.None;
        foreach (var call in _waiting)
        {
            NegotiateAndWrite(call);
        }

        _waiting.Clear();
        Flush();
    }

    private void NegotiateAndWrite(PeerCall call)
    {
        if (_shared.Loop.NowUs >= call.SendByUs)
        {
            FailSoon(call, PeerFailure.TimedOut);
            return;
        }

        var api = ApiTable.Get(call.Key);
        var (lowest, highest) = _versions.GetValueOrDefault(call.Key, (short.MaxValue, (short)-1));
        call.Version = Math.Min(Math.Min(api.LatestStable, highest), call.MaxVersion);
        if (call.Version < Math.Max(Math.Max(api.Lowest, lowest), call.MinVersion))
        {
            FailSoon(call, PeerFailure.Unsupported);
            return;
        }

        Write(call);
    }

    private void Write(PeerCall call)
    {
        call.CorrelationId = ++_lastCorrelationId;
        _sent.Enqueue(call);
        var start = _out.Length;
        _out.WriteInt32(0);
        FrameCodec.WriteRequestHeader(_out, call.Key, call.Version, call.CorrelationId, _shared.ClientId);
        call.WriteBody(_out);
        _shared.Traffic?.OnRequest(_out.Length - start);
        System.Buffers.Binary.BinaryPrimitives.WriteInt32BigEndian(_out.At(start, sizeof(int)), _out.Length - start - sizeof(int));
    }

    private void Flush()
    {
        while (!_blocked && _outStart < _out.Length)
        {
            var remaining = _out.Length - _outStart;
            var sent = _socket!.Send(_out.Written[_outStart..], more: false);
            if (sent < 0)
            {
                // The failure is handled in a separate task, so that the caller's callback is not invoked reentrantly.
                var socket = _socket;
                _blocked = true;
                _shared.Loop.Post(
                    new ActionTask(() =>
                    {
                        if (_socket == socket)
                        {
                            OnFailure(PeerFailure.Disconnected);
                        }
                    })
                );
                return;
            }

            _outStart += sent;
            _blocked = sent < remaining;
        }

        if (_outStart == _out.Length)
        {
            _out.Reset();
            _outStart = 0;
        }
    }

    private void Read(FrameReader frames)
    {
        try
        {
            // A response callback may close the connection.
            while (_socket is not null && frames.TryNext(out var frame))
            {
                OnResponse(frame);
            }
        }
        catch (MalformedException)
        {
            OnFailure(PeerFailure.Malformed);
        }

        if (_socket is not null)
        {
            frames.EndTurn();
        }
    }

    private void OnResponse(in Frame frame)
    {
        var correlationId = new ByteReader(frame.Lease.Span.Slice(frame.Offset, frame.Length)).ReadInt32();
        if (!_sent.TryPeek(out var call) || call.CorrelationId != correlationId)
        {
            throw new MalformedException($"{Peer.Host}:{Peer.Port} sent a response with an unexpected correlation ID");
        }

        _sent.Dequeue();
        _shared.Traffic?.OnResponse(sizeof(int) + frame.Length);
        call.Timer?.Cancel();
        try
        {
            call.OnResponse(frame);
        }
        catch (MalformedException)
        {
            call.Fail(PeerFailure.Malformed);
            throw;
        }

        if (_isRenewing && _state == ConnectionState.Open && _sent.Count == 0)
        {
            BeginRenewal();
        }
    }

    private LoopTimer CreateTimer(PeerCall call) => new(_shared.Loop, () => TimeOut(call));

    private void TimeOut(PeerCall call)
    {
        if (_waiting.Remove(call))
        {
            call.Fail(PeerFailure.TimedOut);
        }
        else
        {
            OnFailure(PeerFailure.TimedOut);
        }
    }

    private void OnFailure(PeerFailure failure)
    {
        if (_state == ConnectionState.Closed)
        {
            return; // A callback that handled the same failure has already closed the connection.
        }

        var wasConnecting = _state == ConnectionState.Connecting;
        Disconnect();
        if (wasConnecting)
        {
            ConnectToNext(failure);
        }
        else
        {
            BeginBackoff(failure);
        }
    }

    private void BeginBackoff(PeerFailure failure)
    {
        _addresses.Clear();
        _state = ConnectionState.BackingOff;
        LastFailure = failure;
        _setupTimer.Cancel();
        _backoffTimer.Set(_shared.GetBackoffMs(_consecutiveFailures++));
        FailAll(failure);
    }

    private void EndBackoff()
    {
        _state = ConnectionState.Idle;
        if (_waiting.Count > 0)
        {
            BeginConnecting();
        }
    }

    private void Disconnect()
    {
        _socket?.Close();
        if (_state is ConnectionState.Handshaking or ConnectionState.Authenticating or ConnectionState.Open)
        {
            _frames.Release();
        }

        _socket = null;
        _blocked = _isRenewing = false;
        _renewalTimer.Cancel();
        _out.Reset();
        _outStart = 0;
        _setupTimer.Cancel();
    }

    private void FailAll(PeerFailure failure)
    {
        // The calls are copied, because a callback may immediately send a new call that must not fail with them.
        PeerCall[] calls = [.. _sent, .. _waiting];
        _sent.Clear();
        _waiting.Clear();
        foreach (var call in calls)
        {
            call.Timer?.Cancel();
            call.Fail(failure);
        }
    }

    private void FailSoon(PeerCall call, PeerFailure failure)
    {
        call.Timer?.Cancel();
        _shared.Loop.Post(new ActionTask(() => call.Fail(failure)));
    }
}
