using System.Net;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Broker.Peers;

/// <summary>
/// A connection to one peer, which may run another version. It connects on demand, and reconnects after a failure. Owned by its loop.
/// Responses arrive in request order. A request that times out closes the connection, because a silent peer is indistinguishable from a
/// network failure.
/// </summary>
internal sealed class Link : IWireEvents
{
    private const short GreetingVersion = 3;

    /// <summary>
    /// The minimum delay before re-authenticating. A token that is about to expire, with no replacement yet, yields sessions of almost zero
    /// length.
    /// </summary>
    private const long RenewalMsMin = 100;

    private readonly LinkLoop _shared;
    private readonly LinkLogin? _login;
    private readonly ByteWriter _out = new();
    private readonly List<LinkCall> _waiting = [];
    private readonly Queue<LinkCall> _sent = new();
    private readonly Queue<IPAddress> _addresses = new();
    private readonly Dictionary<ApiKey, (short Lowest, short Highest)> _versions = [];
    private readonly LoopTimer _patience;
    private readonly LoopTimer _rest;
    private readonly LoopTimer _renewal;
    private FrameReader _frames = null!;
    private IWireSocket? _socket;
    private Step _step;
    private int _outStart;
    private int _attempt;
    private int _lastCorrelationId;
    private int _faults;
    private bool _blocked, _isRenewing;
    private string? _toldProblem;

    /// <summary>Creates an idle connection.</summary>
    /// <param name="shared">The state shared with the loop's other connections.</param>
    /// <param name="peer">The peer's address.</param>
    /// <param name="login">The SASL settings, or null if authentication is not required or this peer must not receive the
    /// credentials.</param>
    public Link(LinkLoop shared, HostAndPort peer, LinkLogin? login)
    {
        _shared = shared;
        _login = login;
        Peer = peer;
        _patience = new LoopTimer(shared.Loop, () => Break(LinkFault.Unreachable));
        _rest = new LoopTimer(shared.Loop, EndRest);
        _renewal = new LoopTimer(shared.Loop, Renew);
    }

    /// <summary>Creates an idle connection with the loop's default SASL settings.</summary>
    public Link(LinkLoop shared, HostAndPort peer)
        : this(shared, peer, shared.Login)
    {
    }

    private enum Step
    {
        /// <summary>Disconnected, with no pending calls.</summary>
        Idle,

        /// <summary>Backing off after a failure. Calls wait.</summary>
        Resting,

        /// <summary>Resolving the host name.</summary>
        Resolving,

        /// <summary>Connecting to one of the host's addresses.</summary>
        Connecting,

        /// <summary>Connected, and waiting for the ApiVersions response.</summary>
        Greeting,

        /// <summary>Authenticating or re-authenticating. Calls wait.</summary>
        LoggingIn,

        Open,

        Closed,
    }

    /// <summary>The peer's address.</summary>
    public HostAndPort Peer { get; }

    /// <summary>Whether the connection is ready for requests.</summary>
    public bool IsOpen => _step == Step.Open;

    /// <summary>The last failure, until the connection is open again.</summary>
    public LinkFault Fault { get; private set; }

    /// <summary>
    /// Sends a request. If the connection is not open, the call waits until connecting succeeds, fails or exceeds the call's timeout.
    /// </summary>
    public void Ask(LinkCall call, long timeoutMs)
    {
        _shared.Loop.CheckOwned();
        if (_step == Step.Closed)
        {
            FailSoon(call, LinkFault.Closed);
            return;
        }

        call.Timer = new LoopTimer(_shared.Loop, () => TimeOut(call));
        call.Timer.Set(timeoutMs);
        if (_step == Step.Open && !_isRenewing)
        {
            Send(call);
            Flush();
            return;
        }

        _waiting.Add(call);
        if (_step == Step.Idle)
        {
            BeginConnecting();
        }
    }

    /// <summary>Closes the connection and fails all calls.</summary>
    public void Close()
    {
        _shared.Loop.CheckOwned();
        if (_step != Step.Closed)
        {
            Disconnect();
            _step = Step.Closed;
            _rest.Cancel();
            FailAll(LinkFault.Closed);
            _out.Dispose();
        }
    }

    void IWireEvents.OnReadable()
    {
        switch (_frames.Receive(_socket!))
        {
            case ReceiveOutcome.Ended:
                Break(LinkFault.Disconnected);
                break;
            case ReceiveOutcome.Received:
                Read(_frames);
                break;
        }

        _shared.Block.Release();
    }

    void IWireEvents.OnWritable()
    {
        if (_step == Step.Connecting)
        {
            Greet();
            return;
        }

        _blocked = false;
        Flush();
    }

    void IWireEvents.OnBroken() => Break(
        _step != Step.Connecting ? LinkFault.Disconnected : _socket!.WasRefused ? LinkFault.Refused : LinkFault.Unreachable);

    private void BeginConnecting()
    {
        _step = Step.Resolving;
        _patience.Set(_shared.Times.ConnectMsMax);
        var attempt = ++_attempt;
        _shared.Wire.Resolve(Peer.Host, _shared.Loop, addresses =>
        {
            if (_step == Step.Resolving && attempt == _attempt)
            {
                foreach (var address in addresses)
                {
                    _addresses.Enqueue(address);
                }

                ConnectToNext(LinkFault.Unreachable);
            }
        });
    }

    /// <summary>Tries the next address. If none remains, fails with the error of the last attempt.</summary>
    private void ConnectToNext(LinkFault fault)
    {
        if (!_addresses.TryDequeue(out var address))
        {
            Rest(fault);
            return;
        }

        _step = Step.Connecting;
        _patience.Set(_shared.Times.ConnectMsMax);
        _socket = _shared.Wire.Connect(Peer.Host, new IPEndPoint(address, Peer.Port), _shared.Loop, this);
    }

    private void Greet()
    {
        _step = Step.Greeting;
        _frames = new FrameReader(_shared.Block, _shared.Admission, _shared.AnswerBytesMax);
        var request = new ApiVersionsRequest { ClientSoftwareName = "barnabas", ClientSoftwareVersion = "1" };
        Write(new LinkCall<ApiVersionsResponse>(request, Greeted) { Version = GreetingVersion });
        Flush();
    }

    private void Greeted(ApiVersionsResponse? response, LinkFault fault)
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

        if (_login is null)
        {
            Open();
        }
        else
        {
            LogIn(_login);
        }
    }

    private void LogIn(LinkLogin login)
    {
        _step = Step.LoggingIn;
        var socket = _socket;
        new LoginTalk(
            login,
            _shared.Loop,
            call =>
            {
                if (_socket == socket)
                {
                    Send(call);
                    Flush();
                }
            },
            (sessionMs, problem) =>
            {
                if (_socket == socket)
                {
                    EndLogin(login, sessionMs, problem);
                }
            }).Begin();
    }

    private void EndLogin(LinkLogin login, long sessionMs, string? problem)
    {
        // The same error is reported only once across retries.
        if (problem is { Length: > 0 } && problem != _toldProblem)
        {
            login.Report($"this node cannot authenticate to {Peer} with {login.Mechanism.Name}: {problem}");
        }

        _toldProblem = problem;
        if (problem is not null)
        {
            Break(LinkFault.NotLoggedIn);
            return;
        }

        if (sessionMs > 0)
        {
            _renewal.Set(Math.Max(sessionMs * 8 / 10, RenewalMsMin));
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
        _patience.Set(_shared.Times.ConnectMsMax);
        LogIn(_login!);
    }

    private void Open()
    {
        _patience.Cancel();
        (_step, _faults, Fault) = (Step.Open, 0, LinkFault.None);
        foreach (var call in _waiting)
        {
            Send(call);
        }

        _waiting.Clear();
        Flush();
    }

    private void Send(LinkCall call)
    {
        var api = ApiTable.Get(call.Key);
        var (lowest, highest) = _versions.GetValueOrDefault(call.Key, (short.MaxValue, (short)-1));
        call.Version = Math.Min(Math.Min(api.LatestStable, highest), call.VersionMax);
        if (call.Version < Math.Max(Math.Max(api.Lowest, lowest), call.VersionMin))
        {
            FailSoon(call, LinkFault.Unsupported);
            return;
        }

        Write(call);
    }

    private void Write(LinkCall call)
    {
        call.CorrelationId = ++_lastCorrelationId;
        _sent.Enqueue(call);
        var start = _out.Length;
        _out.WriteInt32(0);
        call.Write(_out, _shared.ClientId);
        System.Buffers.Binary.BinaryPrimitives.WriteInt32BigEndian(_out.At(start, sizeof(int)), _out.Length - start - sizeof(int));
    }

    private void Flush()
    {
        while (!_blocked && _outStart < _out.Length)
        {
            var left = _out.Length - _outStart;
            var taken = _socket!.Send(_out.Written[_outStart..], more: false);
            if (taken < 0)
            {
                // The failure is handled in a separate task, so that the caller's callback is not invoked reentrantly.
                var socket = _socket;
                _blocked = true;
                _shared.Loop.Post(new ActionTask(() =>
                {
                    if (_socket == socket)
                    {
                        Break(LinkFault.Disconnected);
                    }
                }));
                return;
            }

            _outStart += taken;
            _blocked = taken < left;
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
                Take(frame);
            }
        }
        catch (MalformedException)
        {
            Break(LinkFault.Malformed);
        }

        if (_socket is not null)
        {
            frames.EndTurn();
        }
    }

    private void Take(in Frame frame)
    {
        var correlationId = new ByteReader(frame.Lease.Span.Slice(frame.Offset, frame.Length)).ReadInt32();
        if (!_sent.TryPeek(out var call) || call.CorrelationId != correlationId)
        {
            throw new MalformedException($"{Peer.Host}:{Peer.Port} sent a response with an unexpected correlation ID");
        }

        _sent.Dequeue();
        call.Timer?.Cancel();
        try
        {
            call.Answer(frame);
        }
        catch (MalformedException)
        {
            call.Fail(LinkFault.Malformed);
            throw;
        }

        if (_isRenewing && _step == Step.Open && _sent.Count == 0)
        {
            BeginRenewal();
        }
    }

    private void TimeOut(LinkCall call)
    {
        if (_waiting.Remove(call))
        {
            call.Fail(LinkFault.TimedOut);
        }
        else
        {
            Break(LinkFault.TimedOut);
        }
    }

    private void Break(LinkFault fault)
    {
        if (_step == Step.Closed)
        {
            return; // A callback for the same failure closed it.
        }

        var wasConnecting = _step == Step.Connecting;
        Disconnect();
        if (wasConnecting)
        {
            ConnectToNext(fault);
        }
        else
        {
            Rest(fault);
        }
    }

    private void Rest(LinkFault fault)
    {
        _addresses.Clear();
        (_step, Fault) = (Step.Resting, fault);
        _patience.Cancel();
        _rest.Set(_shared.RestMs(_faults++));
        FailAll(fault);
    }

    private void EndRest()
    {
        _step = Step.Idle;
        if (_waiting.Count > 0)
        {
            BeginConnecting();
        }
    }

    private void Disconnect()
    {
        _socket?.Close();
        if (_step is Step.Greeting or Step.LoggingIn or Step.Open)
        {
            _frames.Release();
        }

        _socket = null;
        _blocked = _isRenewing = false;
        _renewal.Cancel();
        _out.Reset();
        _outStart = 0;
        _patience.Cancel();
    }

    private void FailAll(LinkFault fault)
    {
        // The calls are copied, because a callback may immediately send a new call that must not fail with them.
        LinkCall[] calls = [.. _sent, .. _waiting];
        _sent.Clear();
        _waiting.Clear();
        foreach (var call in calls)
        {
            call.Timer?.Cancel();
            call.Fail(fault);
        }
    }

    private void FailSoon(LinkCall call, LinkFault fault)
    {
        call.Timer?.Cancel();
        _shared.Loop.Post(new ActionTask(() => call.Fail(fault)));
    }
}
