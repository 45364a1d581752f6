using System.Net;
using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Security.Sasl;
using Barnabas.Cluster.Security;
using Barnabas.Messages;

namespace Barnabas.Broker.Network;

/// <summary>
/// A client connection. It starts requests in the order of their frames and sends the responses in the same order. A request starts once
/// the earlier ones are applied, or are queued ahead of its own tasks. Until then, and while a limit is reached, the socket is not read,
/// which applies backpressure. Owned by its loop, except for members that allow any thread.
/// </summary>
public sealed class Connection : IWireEvents
{
    private readonly NetworkLoop _network;
    private readonly IWireSocket _socket;
    private readonly FrameReader _frames;
    private readonly ReplyQueue _replies;
    private int _unapplied;
    private int? _keptBytes; // Bytes of unapplied requests that count against the shared limits.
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

    /// <summary>The connection's ID, unique within its network. Any thread may read it.</summary>
    public long Id { get; }

    /// <summary>The listener that accepted the connection. Any thread may read it.</summary>
    public Listener Listener { get; }

    /// <summary>The client's address. Any thread may read it.</summary>
    public IPEndPoint RemoteEndPoint => _socket.RemoteEndPoint;

    /// <summary>The loop that owns the connection. Any thread may read it.</summary>
    public Loop Loop => _network.Loop;

    public bool IsClosed { get; private set; }

    /// <summary>Per-connection state of a handler, such as the client's software name.</summary>
    public object? State { get; set; }

    /// <summary>
    /// Called when the connection closes for any reason other than a broker shutdown, whether or not a request is in flight.
    /// </summary>
    public Action? WhenLost { get; set; }

    /// <summary>The authenticated principal; anonymous until authentication succeeds.</summary>
    public Principal Principal { get; set; } = Principal.Anonymous;

    /// <summary>The principal and address that the connection's requests are authorized with.</summary>
    internal Caller Caller =>
        _caller is { } known && ReferenceEquals(known.Principal, Principal) ? known : _caller = new Caller(Principal, RemoteEndPoint.Address);

    /// <summary>The SASL authentication state; null if the listener does not use SASL.</summary>
    internal Login? Login { get; }

    // Links in the loop's list of connections, which is ordered from least to most recently used.
    internal Connection? Older { get; set; }

    internal Connection? Newer { get; set; }

    internal long LastUsedUs { get; set; }

    internal bool IsDirty { get; set; }

    internal bool IsStalled { get; set; }

    /// <summary>Whether the broker is shutting down: the connection starts no more requests and closes after its last response.</summary>
    internal bool IsDraining { get; private set; }

    /// <summary>Whether the client is waiting for the broker, in which case the connection does not count as idle.</summary>
    internal bool IsWaitedFor => _replies.First is { IsDone: false } || _throttle.IsMuted;

    private bool CanStart => _unapplied == 0 && HasRoom;

    private bool HasRoom =>
        !_throttle.IsMuted && !IsClosed && !IsDraining && _lastWord is null
        && _replies.Count < _network.Limits.RequestsPerConnectionMax
        && _replies.HeldBytes < _network.Limits.ReplyBytesPerConnectionMax;

    /// <summary>
    /// Declares that a group member sends its heartbeats over this connection, which is then never muted for more than half of the session
    /// timeout.
    /// </summary>
    public void KeepsSession(int sessionMs) => _throttle.LimitToSession(sessionMs);

    /// <summary>Closes the connection from any thread.</summary>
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

    /// <summary>Starts no more requests, and closes the connection once the requests in flight have their responses.</summary>
    internal void CloseWhenAnswered(string reason)
    {
        _lastWord ??= reason;
        CloseIfDrained();
    }

    /// <summary>Lifts the smaller frame size limit that applies before authentication.</summary>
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

        // A partial frame reads only the bytes that it lacks, so more may be waiting in the socket.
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

    /// <summary>Continues after a request was applied or completed, or after capacity was released.</summary>
    internal void Advance()
    {
        if (!IsClosed)
        {
            BeginTurn();
            Work();
        }
    }

    /// <summary>Starts no more requests, tells parked requests to respond now, and closes after the last response.</summary>
    internal void Drain()
    {
        IsDraining = true;
        for (var request = _replies.First; request is not null;)
        {
            // The listener may complete the request immediately. The request stays in the queue until the end of the turn.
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
        // A connection that closed during its own work still holds its requests, and returns each of them once when that work ends.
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

    /// <summary>Stops reading from the client for this many microseconds.</summary>
    internal void Mute(long forUs) => _throttle.Mute(forUs);

    /// <summary>Closes the connection. Parked requests are canceled, and release their resources when they complete.</summary>
    /// <param name="reason">The reason to log, or null for an ordinary close.</param>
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
    /// Starts and sends as much as possible. This is never reentered: the loop below picks up requests that complete during the call.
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
                _network.ReportMisfit(this, "the client uses TLS");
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
    /// Starts a request, and then the following requests of the same API from the same read as long as each only queues tasks. The tasks
    /// then run together, so a partition appends all their batches in one write.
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

    /// <summary>Starts one request. Returns null if the authentication state does not allow it.</summary>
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
            // Requests under a quota are not batched, because the cost of this request may delay the next.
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
    /// Retains the bodies of the requests from this one on, which outlive the turn, and counts them against the shared limits. They count
    /// as one request; otherwise a few connections that wait for a slow disk would block all others.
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

    /// <summary>Returns whether all completed responses have been sent.</summary>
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
                Close("an injected fault truncated the response");
                return false;
            case SendOutcome.FileFailed:
                Close("cannot read the records of the response from the log segment");
                return false;
            default:
                Close(null);
                return false;
        }
    }

    /// <summary>Sends, and charges the time to the client's request quota. Any throttling applies to its next request.</summary>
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

    /// <summary>Releases everything after the close. Incomplete requests stay with their owners, which are notified.</summary>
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
