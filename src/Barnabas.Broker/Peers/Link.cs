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
/// The way to one peer, which may be of another version: one connection, made when there is something to ask, and made anew after a fault.
/// Owned by its loop. Calls are answered in their order; one that gets no answer in time ends the connection, because a peer that is silent
/// looks like one whose network is gone.
/// </summary>
internal sealed class Link : IWireEvents
{
    private const short GreetingVersion = 3;

    /// <summary>A token that has nearly ended, with no new one there, makes sessions of no length.</summary>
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

    /// <summary>A link that does nothing yet.</summary>
    /// <param name="shared">What it has in common with others.</param>
    /// <param name="peer">Whom it leads to.</param>
    /// <param name="login">How this node logs in there; null where it need not, or must not say its name and password.</param>
    public Link(LinkLoop shared, HostAndPort peer, LinkLogin? login)
    {
        _shared = shared;
        _login = login;
        Peer = peer;
        _patience = new LoopTimer(shared.Loop, () => Break(LinkFault.Unreachable));
        _rest = new LoopTimer(shared.Loop, EndRest);
        _renewal = new LoopTimer(shared.Loop, Renew);
    }

    /// <summary>A link that logs in as those of its loop do.</summary>
    public Link(LinkLoop shared, HostAndPort peer)
        : this(shared, peer, shared.Login)
    {
    }

    private enum Step
    {
        /// <summary>No connection, and nothing to ask.</summary>
        Idle,

        /// <summary>After a fault, for a while: calls wait.</summary>
        Resting,

        /// <summary>Asks for the host's addresses.</summary>
        Resolving,

        /// <summary>Waits for one of them to answer.</summary>
        Connecting,

        /// <summary>Connected; the peer is asked which versions it speaks.</summary>
        Greeting,

        /// <summary>This node shows who it is, for the first time or again: calls wait.</summary>
        LoggingIn,

        Open,

        Closed,
    }

    /// <summary>Whom this link leads to.</summary>
    public HostAndPort Peer { get; }

    /// <summary>True while the peer answers.</summary>
    public bool IsOpen => _step == Step.Open;

    /// <summary>The last fault, until the peer answers again.</summary>
    public LinkFault Fault { get; private set; }

    /// <summary>Asks the peer. Without a connection the call waits for one to be made or to fail, as long as its time lasts.</summary>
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

    /// <summary>Ends the connection and every call.</summary>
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

    /// <summary>Tries the next address; when there is none left, the fault of the last one holds for all.</summary>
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
            return; // The connection has broken, which is seen to already.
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
        // Once, however often it is tried.
        if (problem is { Length: > 0 } && problem != _toldProblem)
        {
            login.Report($"this node cannot log in at {Peer} by {login.Mechanism.Name}: {problem}");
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

    /// <summary>The peer will want to know again who this is: told when all that was asked is answered.</summary>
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
                // Seen to in a task of its own: who asks is not called back from inside.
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
            // What is done with an answer may close the link.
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
            throw new MalformedException($"{Peer.Host}:{Peer.Port} answers what it was not asked");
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
            return; // By who was told of the same fault.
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
        // Who is told may ask again at once: that call is not one of these.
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
