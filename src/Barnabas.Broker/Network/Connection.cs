using System.Net;
using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Security.Sasl;
using Barnabas.Cluster.Security;
using Barnabas.Messages;

namespace Barnabas.Broker.Network;

/// <summary>
/// One client's connection: frames in, requests in order, replies out in the same order. Owned by its loop; only what says so may be used
/// by other threads. A request is started when the effects of those before it are applied, or are queued where its own will follow; while
/// that waits, or while a bound is reached, the socket is not read, so that the client feels it.
/// </summary>
public sealed class Connection : IWireEvents
{
    private readonly NetworkLoop _network;
    private readonly IWireSocket _socket;
    private readonly FrameReader _frames;
    private readonly ReplyQueue _replies;
    private int _unapplied;
    private int? _keptBytes; // of the requests that are not applied, once they count against the bounds of all
    private Request? _mayQueue;
    private Caller? _caller;
    private bool _working;
    private bool _blocked;
    private string? _lastWord;
    private long _turn = -1;
    private int _framesLeft;
    private int _sendBudget;
    private ConnectionThrottle _throttle;

    internal Connection(NetworkLoop network, IWireSocket socket, Listener listener, long id)
    {
        _network = network;
        _socket = socket;
        Listener = listener;
        Id = id;
        _frames = new FrameReader(network.Block, network.Admission, network.Limits.RequestBytesMax);
        _replies = new ReplyQueue(network);
        _throttle = new ConnectionThrottle(network, this);
        if (listener.Login is { } rules)
        {
            _frames.Allow(Math.Min(rules.FrameBytesMax, network.Limits.RequestBytesMax));
            Login = new Login(this, rules);
        }
    }

    /// <summary>Number of the connection, unique in its broker. Any thread.</summary>
    public long Id { get; }

    /// <summary>The listener that it came to. Any thread.</summary>
    public Listener Listener { get; }

    /// <summary>The peer. Any thread.</summary>
    public IPEndPoint RemoteEndPoint => _socket.RemoteEndPoint;

    /// <summary>The loop that owns it. Any thread.</summary>
    public Loop Loop => _network.Loop;

    /// <summary>True when it has gone.</summary>
    public bool IsClosed { get; private set; }

    /// <summary>For what a handler remembers about its connection, such as the client's software. Only on the loop.</summary>
    public object? State { get; set; }

    /// <summary>Called when it ends, with a request under way or without, unless the broker stops. Only on the loop.</summary>
    public Action? WhenLost { get; set; }

    /// <summary>Who is at the other end; nobody in particular until he has proved it. Set on the loop.</summary>
    public Principal Principal { get; set; } = Principal.Anonymous;

    /// <summary>As whom, and from where, its requests are judged. On the loop.</summary>
    internal Caller Caller =>
        _caller is { } known && ReferenceEquals(known.Principal, Principal) ? known : _caller = new Caller(Principal, RemoteEndPoint.Address);

    /// <summary>How the client has to show who it is; null where it need not, or does so by its certificate.</summary>
    internal Login? Login { get; }

    // Neighbours in the loop's list, least recently used first.
    internal Connection? Older { get; set; }

    internal Connection? Newer { get; set; }

    internal long LastUsedUs { get; set; }

    internal bool IsDirty { get; set; }

    internal bool IsStalled { get; set; }

    /// <summary>True when it takes no further request and closes behind its last reply: the broker stops.</summary>
    internal bool IsDraining { get; private set; }

    /// <summary>True when the client waits for something of ours, so that it is not idle.</summary>
    internal bool IsWaitedFor => _replies.First is { IsDone: false } || _throttle.IsMuted;

    private bool CanStart => _unapplied == 0 && HasRoom;

    private bool HasRoom =>
        !_throttle.IsMuted && !IsClosed && !IsDraining && _lastWord is null
        && _replies.Count < _network.Limits.RequestsPerConnectionMax
        && _replies.HeldBytes < _network.Limits.ReplyBytesPerConnectionMax;

    /// <summary>
    /// A member of a group has so many milliseconds to say through this connection that it lives: it is never muted for more than half of them.
    /// On the loop.
    /// </summary>
    public void KeepsSession(int sessionMs) => _throttle.LimitToSession(sessionMs);

    /// <summary>Closes it from any thread, soon.</summary>
    public void CloseSoon(string reason)
    {
        if (Loop.IsOwned)
        {
            Close(reason);
        }
        else
        {
            Loop.Post(new ActionTask(() => Close(reason)));
        }
    }

    /// <summary>Takes no further request, and closes when all that is on its way is answered. On the loop.</summary>
    internal void CloseWhenAnswered(string reason)
    {
        _lastWord ??= reason;
        CloseIfDrained();
    }

    /// <summary>The client has shown who it is: from now on it may send as much as any.</summary>
    internal void LoggedIn() => _frames.Allow(_network.Limits.RequestBytesMax);

    void IWireEvents.OnReadable()
    {
        if (IsClosed)
        {
            return;
        }

        if (!CanStart || _frames.HasInput)
        {
            _socket.Reading = false;
            return;
        }

        BeginTurn();
        _network.Touch(this);
        Receive();

        // A frame that was under way was filled with just what it lacked: more may have come behind it.
        if (_frames.HasEndedPartial && !IsClosed && CanStart && !_frames.HasInput && _socket.Reading)
        {
            Receive();
        }
    }

    void IWireEvents.OnWritable()
    {
        _blocked = false;
        if (!IsClosed)
        {
            BeginTurn();
            _network.Touch(this);
            Work();
        }
    }

    void IWireEvents.OnBroken() => Close(null);

    /// <summary>Goes on after something has changed: a reply is complete, a request applied, room has come.</summary>
    internal void Advance()
    {
        if (!IsClosed)
        {
            BeginTurn();
            Work();
        }
    }

    /// <summary>Takes no further request, has those that wait for something answered now, and closes when all replies have left.</summary>
    internal void Drain()
    {
        IsDraining = true;
        for (var request = _replies.First; request is not null;)
        {
            // Who is told may complete the request at once. It leaves the queue at the end of the turn.
            var next = request.NextInConnection;
            request.Hurry();
            request = next;
        }

        CloseIfDrained();
    }

    internal void OnApplied(Request request)
    {
        if (--_unapplied > 0)
        {
            return;
        }

        if (_keptBytes is { } bytes)
        {
            _keptBytes = null;
            _network.Admission.GiveRequest();
            _network.Admission.GiveBytes(bytes, null);
        }

        MarkDirty();
    }

    /// <inheritdoc cref="Request.Queue"/>
    internal void Queue(Request request, Loop owner, LoopTask task)
    {
        if (request != _mayQueue)
        {
            owner.PostOrRun(task);
            return;
        }

        request.IsQueued = true;
        _network.Queue(owner, task);
    }

    internal void OnDone(Request request)
    {
        // Closed inside of its own work, the connection still has its requests: the end of the work gives each back, once.
        if (IsClosed && !_working)
        {
            _network.Return(request);
            return;
        }

        if (request.Allowance is { } allowance)
        {
            _throttle.OnCompleted(request, allowance);
        }

        _replies.OnDone(request);
        MarkDirty();
    }

    /// <summary>Reads nothing of the client for so long, microseconds.</summary>
    internal void Mute(long forUs) => _throttle.Mute(forUs);

    /// <summary>Ends the connection; parked requests are told, and give back what they hold when they complete.</summary>
    /// <param name="reason">Reported unless it is null, the ordinary end.</param>
    internal void Close(string? reason)
    {
        if (IsClosed)
        {
            return;
        }

        IsClosed = true;
        _socket.Close();
        _throttle.Close();
        Login?.End();
        _network.Forget(this, reason);
        if (!IsDraining)
        {
            WhenLost?.Invoke();
        }

        if (!_working)
        {
            Abandon();
        }
    }

    private void Receive()
    {
        switch (_frames.Receive(_socket))
        {
            case ReceiveOutcome.Received:
                Work();
                break;
            case ReceiveOutcome.Stalled:
                _socket.Reading = false;
                _network.Stall(this);
                break;
            case ReceiveOutcome.Ended:
                Close(null);
                break;
        }
    }

    private void MarkDirty()
    {
        if (!_working)
        {
            _network.MarkDirty(this);
        }
    }

    private void BeginTurn()
    {
        if (_turn != _network.TurnNumber)
        {
            _turn = _network.TurnNumber;
            _framesLeft = NetworkLimits.FramesPerTurnMax;
            _sendBudget = NetworkLimits.SentBytesPerTurnMax;
        }
    }

    /// <summary>
    /// Starts what can be started and sends what can be sent. Never re-entered: what completes inside is seen by the loop below.
    /// </summary>
    private void Work()
    {
        Check.That(!_working);
        _working = true;
        try
        {
            StartAndSend();
        }
        catch (MalformedException malformed)
        {
            if (_frames.HasMetTls)
            {
                _network.ReportMisfit(this, "it speaks TLS");
            }

            Close(malformed.Message);
        }
        finally
        {
            _working = false;
        }

        if (IsClosed)
        {
            Abandon();
        }
        else
        {
            CloseIfDrained();
        }
    }

    private void StartAndSend()
    {
        do
        {
            while (CanStart && _framesLeft > 0 && MayStartInAll() && _frames.TryNext(out var frame))
            {
                StartWithItsKind(frame);
            }
        }
        while (!IsClosed && Send() && CanStart && _framesLeft > 0 && !IsStalled && _frames.HasInput);

        if (IsClosed)
        {
            return;
        }

        _frames.EndTurn();
        if (!CanStart || IsStalled)
        {
            return;
        }

        if (_frames.HasInput)
        {
            _network.Again(this);
        }
        else if (!_socket.Reading)
        {
            _socket.Reading = true;
        }
    }

    private bool MayStartInAll()
    {
        if (!_network.Admission.IsFullOfRequests)
        {
            return true;
        }

        _network.Stall(this);
        return false;
    }

    /// <summary>
    /// Starts a request, and those of its API that have come with it as long as each only queues its tasks; then those run. So a partition writes the batches
    /// of them all at once.
    /// </summary>
    private void StartWithItsKind(Frame frame)
    {
        var first = Start(frame);
        try
        {
            var last = first;
            while (last is { IsQueued: true } && HasRoom && _framesLeft > 0 && _frames.IsNextOf(last.ApiKey) && _frames.TryNext(out frame))
            {
                last = Start(frame);
            }
        }
        finally
        {
            _network.RunQueued();
            if (_unapplied > 0)
            {
                Keep(first!);
            }
        }
    }

    /// <summary>Null where the client may not ask this.</summary>
    private Request? Start(in Frame frame)
    {
        _framesLeft--;
        var header = Login is { TakesBareWords: true } ? RequestHeaderView.RawSaslToken
            : RequestDecoder.ReadHeader(frame.Lease.Span.Slice(frame.Offset, frame.Length));
        if (Login?.ProblemOf((ApiKey)header.Key) is { } problem)
        {
            if (Login.IsAhead)
            {
                _network.ReportMisfit(this, problem);
            }

            CloseWhenAnswered(problem);
            return null;
        }

        var handler = Listener.Handlers.Find(header, out var isVersionServed);
        var request = _network.Rent();
        request.Begin(this, header, frame, Loop.NowUs);
        if (!isVersionServed)
        {
            request.FallBackToVersion0();
        }

        _replies.Add(request);
        _unapplied++;
        if (_network.Quotas is { HoldClients: true } quotas)
        {
            _throttle.Attach(request, quotas);
        }

        if (request.Allowance is { } allowance)
        {
            var startUs = _throttle.BeginHandling(request, allowance);
            Run(handler, request);
            _throttle.EndHandling(request, allowance, startUs);
        }
        else
        {
            // Not with a quota, which may hold the next request back for what this one has cost.
            _mayQueue = request;
            Run(handler, request);
            _mayQueue = null;
        }

        return request;
    }

    private void Run(IRequestHandler handler, Request request)
    {
        try
        {
            handler.Handle(request);
        }
        catch (Exception fault) when (fault is not CheckFailedException)
        {
            if (fault is not MalformedException)
            {
                _network.Report($"{handler.Key} version {request.ApiVersion} failed", fault);
            }

            Close(fault.Message);
            request.Discard();
        }
    }

    /// <summary>
    /// Requests from this one on outlive the turn: so do their bodies, and they count against the bounds of all. As one request, or a few connections that wait
    /// for a slow disk would keep all others out.
    /// </summary>
    private void Keep(Request first)
    {
        var bytes = 0;
        for (var request = first; request is not null; request = request.NextInConnection)
        {
            bytes += !request.IsApplied && request.KeepBody() ? request.FrameBytes : 0;
        }

        _keptBytes = bytes;
        _network.Admission.AddRequest();
        _network.Admission.AddBytes(bytes);
    }

    /// <summary>True when all that was complete has left.</summary>
    private bool Send()
    {
        if (_blocked)
        {
            return false;
        }

        switch (SendAndCharge())
        {
            case SendOutcome.Sent:
                return true;
            case SendOutcome.Blocked:
                _blocked = true;
                return false;
            case SendOutcome.Enough:
                _network.Again(this);
                return false;
            case SendOutcome.Cut:
                Close("a scripted fault cut a reply");
                return false;
            case SendOutcome.FileFailed:
                Close("a log file does not give what the reply promised");
                return false;
            default:
                Close(null);
                return false;
        }
    }

    /// <summary>Sending takes time of the thread too: the client waits for it with its next request.</summary>
    private SendOutcome SendAndCharge()
    {
        if (_replies.First?.Allowance?.RequestTime is not { } time)
        {
            return _replies.Send(_socket, ref _sendBudget);
        }

        var fromUs = Loop.MeasureUs();
        var outcome = _replies.Send(_socket, ref _sendBudget);
        time.Take(Loop.MeasureUs() - fromUs, Loop.NowUs);
        return outcome;
    }

    private void CloseIfDrained()
    {
        if ((IsDraining || _lastWord is not null) && !IsClosed && !_working && _replies.Count == 0)
        {
            Close(_lastWord);
        }
    }

    /// <summary>Lets go of everything at the end. Requests that are not complete stay with their owners, who are told.</summary>
    private void Abandon()
    {
        _frames.Release();
        while (_replies.First is not null)
        {
            var request = _replies.RemoveFirst();
            if (request.IsDone)
            {
                _network.Return(request);
            }
            else
            {
                request.Cancel();
            }
        }
    }
}
