using System.Net;
using Barnabas.Base;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Framing;
using Barnabas.Broker.Security.Sasl;
using Barnabas.Cluster.Security;
using Barnabas.Messages;

namespace Barnabas.Broker.Network;

/// <summary>
/// A client connection. It starts requests in the order of their frames and sends the responses in the same order. A request starts once
/// the earlier requests have taken effect (are applied), or their tasks are queued ahead of its own. Until then, and while a limit is
/// reached, the socket is not read, which applies backpressure. Owned by its loop, except for members that allow any thread.
/// </summary>
public sealed class Connection : ITransportEvents
{
    private readonly NetworkLoop _network;
    private readonly ITransportSocket _socket;
    private readonly FrameReader _frames;
    private readonly ReplyQueue _replies;
    private int _unapplied;
    private int? _retainedBytes; // Bytes of unapplied requests that count against the shared limits.
    private Request? _batchable;
    private Caller? _caller;
    private bool _working;
    private bool _blocked;
    private string? _closeReason;
    private long _turn = -1;
    private int _framesLeft;
    private int _sendBudget;
    private ConnectionThrottle _throttle;

    internal Connection(NetworkLoop network, ITransportSocket socket, Listener listener, long id)
    {
        _network = network;
        _socket = socket;
        Listener = listener;
        Id = id;
        Activity = new ConnectionActivity(network.Loop.NowWallMs, network.Loop.NowUs);
        _frames = new FrameReader(network.Block, network.Admission, network.Limits.MaxRequestBytes);
        _replies = new ReplyQueue(network);
        _throttle = new ConnectionThrottle(network, this);
        if (listener.Sasl is { } rules)
        {
            _frames.SetMaxFrameBytes(Math.Min(rules.MaxFrameBytes, network.Limits.MaxRequestBytes));
            Authenticator = new SaslAuthenticator(this, rules);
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
    public Action? OnDisconnected { get; set; }

    /// <summary>The authenticated principal; anonymous until authentication succeeds.</summary>
    public Principal Principal { get; set; } = Principal.Anonymous;

    /// <summary>The principal and address that the connection's requests are authorized with.</summary>
    internal Caller Caller =>
        _caller is { } cached && ReferenceEquals(cached.Principal, Principal)
            ? cached
            : _caller = new Caller(Principal, RemoteEndPoint.Address);

    /// <summary>The SASL authentication state; null if the listener does not use SASL.</summary>
    internal SaslAuthenticator? Authenticator { get; }

    /// <summary>The client's identity and recent traffic, for statistics.</summary>
    internal ConnectionActivity Activity { get; }

    // Links in the loop's list of connections, which is ordered from least to most recently used.
    internal Connection? Older { get; set; }

    internal Connection? Newer { get; set; }

    internal long LastUsedUs { get; set; }

    internal bool IsDirty { get; set; }

    internal bool IsStalled { get; set; }

    /// <summary>Whether a request has arrived in part, and the broker is ready for the rest.</summary>
    internal bool IsAwaitingRestOfFrame => !IsClosed && _frames.IsIncomplete && _socket.Reading;

    /// <summary>Whether other connections may need the memory of the incomplete request.</summary>
    internal bool MayStallOthers => _network.Admission.MayStallOthers(_frames);

    /// <summary>Since when the broker has waited for more of an incomplete request.</summary>
    internal long LastPartialUs { get; private set; }

    /// <summary>Whether the broker is shutting down: the connection starts no more requests and closes after its last response.</summary>
    internal bool IsDraining { get; private set; }

    /// <summary>Whether the client is waiting for the broker, in which case the connection does not count as idle.</summary>
    internal bool IsClientWaiting => _replies.First is { IsDone: false } || _throttle.IsMuted;

    private bool CanStart => _unapplied == 0 && HasCapacity;

    private bool HasCapacity =>
        !_throttle.IsMuted
        && !IsClosed
        && !IsDraining
        && _closeReason is null
        && _replies.Count < _network.Limits.MaxRequestsPerConnection
        && _replies.HeldBytes < _network.Limits.MaxReplyBytesPerConnection;

    /// <summary>
    /// Declares that a group member sends its heartbeats over this connection, which is then never muted for more than half of the session
    /// timeout.
    /// </summary>
    public void LimitThrottleToSession(int sessionTimeoutMs) => _throttle.LimitToSession(sessionTimeoutMs);

    /// <summary>Logs and counts the exception of a request. Any thread may call it.</summary>
    internal void ReportFailure(Request request, Exception exception) =>
        _network.ReportError($"{request.ApiKey} version {request.ApiVersion}", exception);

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

    /// <summary>
    /// Closes the connection because of what its client sent, with a warning, since the client receives no error. Any thread may call it.
    /// </summary>
    internal void Reject(string reason)
    {
        if (!Loop.IsOwned)
        {
            Loop.Post(new ActionTask(() => Reject(reason)));
        }
        else if (!IsClosed)
        {
            _network.ReportRejection(this, reason);
            Close(reason);
        }
    }

    /// <summary>Like <see cref="CloseAfterResponses"/>, with the warning of <see cref="Reject"/>.</summary>
    internal void RejectAfterResponses(string reason)
    {
        _network.ReportRejection(this, reason);
        CloseAfterResponses(reason);
    }

    /// <summary>Starts no more requests, and closes the connection once the responses to the requests in flight have been sent.</summary>
    internal void CloseAfterResponses(string reason)
    {
        _closeReason ??= reason;
        CloseIfDrained();
    }

    /// <summary>Lifts the smaller frame size limit that applies before authentication.</summary>
    internal void OnAuthenticated() => _frames.SetMaxFrameBytes(_network.Limits.MaxRequestBytes);

    void ITransportEvents.OnReadable()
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
        if (_frames.HasCompletedPartial && !IsClosed && CanStart && !_frames.HasInput && _socket.Reading)
        {
            Receive();
        }
    }

    void ITransportEvents.OnWritable()
    {
        _blocked = false;
        if (!IsClosed)
        {
            BeginTurn();
            _network.Touch(this);
            ProcessFrames();
        }
    }

    void ITransportEvents.OnBroken() => Close(null);

    /// <summary>Continues after a request was applied or completed, or after capacity was released.</summary>
    internal void Advance()
    {
        if (!IsClosed)
        {
            BeginTurn();
            ProcessFrames();
        }
    }

    /// <summary>Starts no more requests, completes the parked requests early, and closes after the last response.</summary>
    internal void Drain()
    {
        IsDraining = true;
        for (var request = _replies.First; request is not null; )
        {
            // A parked request may complete immediately when it is notified. It stays in the queue until the end of the turn.
            var next = request.NextInConnection;
            request.Interrupt();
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

        if (_retainedBytes is { } bytes)
        {
            _retainedBytes = null;
            _network.Admission.ReleaseRequest();
            _network.Admission.ReleaseBytes(bytes, null);
        }

        MarkDirty();
    }

    /// <inheritdoc cref="Request.Queue"/>
    internal void Queue(Request request, Loop owner, LoopTask task)
    {
        if (request != _batchable)
        {
            owner.PostOrRun(task);
            return;
        }

        request.IsQueued = true;
        _network.Batch.Add(owner, task);
    }

    internal void OnCompleted(Request request)
    {
        // A connection that closed during ProcessFrames still holds its requests, and returns each to the pool once when that call ends.
        if (IsClosed && !_working)
        {
            _network.Return(request);
            return;
        }

        if (request.Allowance is { } allowance)
        {
            _throttle.OnCompleted(request, allowance);
        }

        _replies.OnCompleted(request);
        MarkDirty();
    }

    /// <summary>Stops reading from the client for this many microseconds.</summary>
    internal void Mute(long durationUs) => _throttle.Mute(durationUs);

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
        Authenticator?.OnClosed();
        _network.Remove(this, reason);
        if (!IsDraining)
        {
            OnDisconnected?.Invoke();
        }

        if (!_working)
        {
            ReleaseRequests();
        }
    }

    private void Receive()
    {
        switch (_frames.Receive(_socket))
        {
            case ReceiveOutcome.Received:
                ProcessFrames();
                WatchIncompleteFrame();
                break;
            case ReceiveOutcome.Stalled:
                _socket.Reading = false;
                _network.Stall(this, growsFrame: _frames.IsIncomplete);
                break;
            case ReceiveOutcome.Ended:
                Close(null);
                break;
        }
    }

    private void WatchIncompleteFrame()
    {
        if (IsAwaitingRestOfFrame)
        {
            LastPartialUs = _network.Loop.NowUs;
            _network.WatchIncompleteFrames();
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
            _framesLeft = NetworkLimits.MaxFramesPerTurn;
            _sendBudget = NetworkLimits.MaxSentBytesPerTurn;
        }
    }

    /// <summary>
    /// Starts as many requests and sends as many responses as possible. This is never reentered: requests that complete during the call are
    /// picked up by the same call.
    /// </summary>
    private void ProcessFrames()
    {
        Check.That(!_working);
        _working = true;
        try
        {
            StartAndSend();
        }
        catch (MalformedException malformed) when (_frames.LooksLikeTls)
        {
            _network.ReportProtocolMismatch(this, "the client uses TLS");
            Close(malformed.Message);
        }
        catch (MalformedException malformed)
        {
            Reject(malformed.Message);
        }
        finally
        {
            _working = false;
        }

        if (IsClosed)
        {
            ReleaseRequests();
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
            while (CanStart && _framesLeft > 0 && IsAdmitted() && _frames.TryNext(out var frame))
            {
                StartBatch(frame);
            }
        } while (!IsClosed && Send() && CanStart && _framesLeft > 0 && !IsStalled && _frames.HasInput);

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
            _network.DeferToNextTurn(this);
        }
        else if (!_socket.Reading)
        {
            _socket.Reading = true;
            WatchIncompleteFrame();
        }
    }

    private bool IsAdmitted()
    {
        if (!_network.Admission.IsAtRequestLimit)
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
    private void StartBatch(Frame frame)
    {
        var first = Start(frame);
        try
        {
            var last = first;
            while (
                last is { IsQueued: true }
                && HasCapacity
                && _framesLeft > 0
                && _frames.IsNextFrameFor(last.ApiKey)
                && _frames.TryNext(out frame)
            )
            {
                last = Start(frame);
            }
        }
        finally
        {
            _network.Batch.Run();
            if (_unapplied > 0)
            {
                RetainRequests(first!);
            }
        }
    }

    /// <summary>Starts one request. Returns null if the authentication state does not allow it.</summary>
    private Request? Start(in Frame frame)
    {
        _framesLeft--;
        var header = Authenticator is { UsesRawMessages: true }
            ? RequestHeaderView.RawSaslToken
            : RequestDecoder.ReadHeader(frame.Lease.Span.Slice(frame.Offset, frame.Length));
        if (Activity.ClientId is null && header.Api is not null)
        {
            Activity.SetClientId(header.GetClientId(frame.Lease.Span.Slice(frame.Offset, frame.Length)));
        }

        if (Authenticator?.CheckApiAllowed((ApiKey)header.Key) is { } problem)
        {
            if (Authenticator.IsNotStarted)
            {
                _network.ReportProtocolMismatch(this, problem);
                CloseAfterResponses(problem);
            }
            else
            {
                RejectAfterResponses(problem);
            }

            return null;
        }

        var handler = Listener.Handlers.Find(header, out var isVersionServed);
        var request = _network.Rent();
        request.Begin(this, header, frame, Loop.NowUs);
        if (!isVersionServed)
        {
            request.FallBackToVersion0();
        }

        var previous = _replies.Last;
        _replies.Add(request);
        _unapplied++;
        if (previous is { IsDone: false, IsInterrupted: true })
        {
            previous.Interrupt();
        }

        if (_network.Quotas is { HasClientQuotas: true } quotas)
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
            // Only requests without a quota are batched, because the cost of a request under a quota may delay the next.
            _batchable = request;
            Run(handler, request);
            _batchable = null;
        }

        return request;
    }

    private void Run(IRequestHandler handler, Request request)
    {
        try
        {
            handler.Handle(request);
        }
        catch (Exception exception) when (ContainedFailures.CanContain(exception))
        {
            if (exception is MalformedException)
            {
                Reject($"a request with version {request.ApiVersion} of {request.ApiKey} is malformed: {exception.Message}");
            }
            else
            {
                ReportFailure(request, exception);
                Close(exception.Message);
            }

            request.Discard();
        }
    }

    /// <summary>
    /// Retains the bodies of <paramref name="first"/> and the later requests that outlive the turn, and counts them against the shared
    /// limits. Together they count as one request; otherwise a few connections that wait for a slow disk would block all others.
    /// </summary>
    private void RetainRequests(Request first)
    {
        var bytes = 0;
        for (var request = first; request is not null; request = request.NextInConnection)
        {
            bytes += !request.IsApplied && request.RetainBody() ? request.FrameBytes : 0;
        }

        _retainedBytes = bytes;
        _network.Admission.AddRequest();
        _network.Admission.AddBytes(bytes);
    }

    /// <summary>Sends completed responses, and returns whether all of them have been sent.</summary>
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
            case SendOutcome.BudgetExhausted:
                // The next turn would otherwise follow before any new request is noticed.
                Loop.Host.PollSoon();
                _network.DeferToNextTurn(this);
                return false;
            case SendOutcome.Truncated:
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

        var startUs = Loop.MeasureUs();
        var outcome = _replies.Send(_socket, ref _sendBudget);
        time.Charge(Loop.MeasureUs() - startUs, Loop.NowUs);
        return outcome;
    }

    private void CloseIfDrained()
    {
        if ((IsDraining || _closeReason is not null) && !IsClosed && !_working && _replies.Count == 0)
        {
            Close(_closeReason);
        }
    }

    /// <summary>
    /// Releases the buffers and requests of a closed connection. Incomplete requests are canceled, and stay with their owners until
    /// completed.
    /// </summary>
    private void ReleaseRequests()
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
