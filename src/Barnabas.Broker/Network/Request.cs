using System.Buffers.Binary;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Failures;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Framing;
using Barnabas.Broker.Quotas;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Cluster.Budgets;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Network;

/// <summary>
/// A request and its response, pooled by the connection's loop. Owned by the component that must complete it, on any thread, from
/// <see cref="IRequestHandler.Handle"/> until <see cref="Complete()"/> returns it to the loop; it must not be used after that. Every
/// request is completed exactly once, even if it is canceled.
/// </summary>
public sealed class Request : LoopTask
{
    private static readonly object CancelledMark = new();

    private readonly AppliedTask _applied;
    private readonly Reply _reply = new();
    private RequestHeaderView _header;
    private Connection _connection = null!;
    private BufferLease? _lease;
    private int _frameOffset;
    private int _frameLength;
    private object? _cancelListener;
    private bool _hasReply;
    private bool _replyBegun;
    private bool _bodyReleased;
    private bool _leaseRetained;
    private bool _appliedCalled;
    private bool _completed;

    internal Request() => _applied = new AppliedTask(this);

    public Connection Connection => _connection;

    /// <summary>
    /// The connection's loop. A task that is posted here to end a wait runs at the end of a turn, after the produce responses.
    /// </summary>
    public Loop Loop => _connection.Loop;

    public ApiKey ApiKey => (ApiKey)_header.Key;

    /// <summary>The API version of both the request and the response.</summary>
    public short ApiVersion => _header.Version;

    /// <summary>Whether the request is a raw SASL token without a header. The response then has no header either.</summary>
    internal bool HasNoHeader => _header.IsMissing;

    public int CorrelationId => _header.CorrelationId;

    /// <summary>False only for an ApiVersions request with an unsupported version, which still gets a response.</summary>
    public bool IsVersionServed { get; private set; }

    /// <summary>The client ID in UTF-8; empty if there is none. Valid as long as <see cref="Body"/>.</summary>
    public ReadOnlySpan<byte> ClientId => Lease.Span.Slice(_frameOffset + _header.ClientIdOffset, Math.Max(0, _header.ClientIdLength));

    /// <summary>
    /// The buffer that holds the body, at a fixed address. Valid until <see cref="MarkApplied"/> or completion; retain it to use the bytes
    /// for longer.
    /// </summary>
    public BufferLease Lease
    {
        get
        {
            Check.That(_lease is not null);
            return _lease;
        }
    }

    /// <summary>The offset of the body within <see cref="Lease"/>.</summary>
    public int BodyOffset => _frameOffset + _header.BodyOffset;

    public int BodyLength => _frameLength - _header.BodyOffset;

    /// <summary>The request body. Valid until <see cref="MarkApplied"/> or completion.</summary>
    public ReadOnlySpan<byte> Body => Lease.Span.Slice(BodyOffset, BodyLength);

    /// <summary>The size of the frame without its length prefix.</summary>
    public int FrameBytes => _frameLength;

    /// <summary>The monotonic time, in microseconds, at which the task that read the request started.</summary>
    public long ReceivedUs { get; private set; }

    /// <summary>The monotonic time at which a fetch stopped waiting for records; otherwise <see cref="ReceivedUs"/>.</summary>
    internal long ResumedUs { get; set; }

    /// <summary>Whether the connection has closed. Any thread may read it.</summary>
    public bool IsCancelled => ReferenceEquals(Volatile.Read(ref _cancelListener), CancelledMark);

    /// <summary>The writer for the response body. It already contains the length prefix and the header.</summary>
    public ByteWriter Reply
    {
        get
        {
            if (!_replyBegun)
            {
                BeginReply();
            }

            return _reply.Bytes;
        }
    }

    /// <summary>The sender's permissions; null if authorization is disabled. Set before the handler runs.</summary>
    internal Permissions? Permissions { get; set; }

    /// <summary>The quotas that the request is charged to; null if none apply.</summary>
    internal ClientQuotaAccounts? Allowance { get; private set; }

    /// <summary>The microseconds that the connection's loop spent in the handler.</summary>
    internal long HandledUs { get; set; }

    /// <summary>The throttle time for the request's size, which is charged when it begins. Valid only with an allowance.</summary>
    internal long ProduceThrottleUs { get; set; }

    /// <summary>The offset of the throttle time in the response if the handler knows it; otherwise 0.</summary>
    internal int ThrottleTimeOffset { get; set; }

    /// <summary>Whether this is a fetch that got an empty response because its client is throttled.</summary>
    internal bool IsThrottledFetch { get; set; }

    /// <summary>Whether this is a fetch with a replica ID.</summary>
    internal bool IsFollowerFetch { get; set; }

    internal Request? NextInConnection { get; set; }

    internal bool IsDone { get; private set; }

    internal bool IsApplied { get; private set; }

    /// <summary>Whether the request's tasks are queued in order on their loops, although they may not have run yet.</summary>
    internal bool IsQueued { get; set; }

    internal bool HasReply => _hasReply;

    internal Reply ReplyParts => _reply;

    /// <summary>Appends a file slice to the response. Takes over the lease and releases it once the slice is sent.</summary>
    public void AddSlice(IByteSource file, long position, int length, IFileLease? lease) =>
        AddSlice(_reply.Bytes.Length, file, position, length, lease);

    /// <summary>
    /// Inserts a file slice at the offset <paramref name="offset"/> of <see cref="Reply"/>. <paramref name="readFailed"/> is called on the
    /// connection's loop if reading the slice fails while it is sent.
    /// </summary>
    public void AddSlice(int offset, IByteSource file, long position, int length, IFileLease? lease, Action<IOException>? readFailed = null)
    {
        Check.That(_replyBegun);
        _reply.AddSlice(offset, file, position, length, lease, readFailed);
    }

    /// <summary>
    /// For injected faults: the bytes of the response, including the length prefix, to send before closing the connection; -1 to send all.
    /// </summary>
    internal int TruncateReplyAfterBytes { get; set; } = -1;

    /// <summary>Discards the response written so far.</summary>
    public void RestartReply()
    {
        _reply.Clear();
        _replyBegun = false;
    }

    /// <summary>
    /// Like <see cref="Loop.PostOrRun"/>, for a request whose only effects are the tasks that the handler passes here before it returns.
    /// The next request of the same API may start before these tasks have run, because its tasks are queued after them. Call it on the
    /// connection's loop.
    /// </summary>
    public void Queue(Loop owner, LoopTask task) => _connection.Queue(this, owner, task);

    /// <summary>
    /// Declares that the request has taken effect: the connection's next request may start, and the body is released. Call it at most once,
    /// from any thread, and not after completion, which implies it.
    /// </summary>
    public void MarkApplied()
    {
        Check.That(!_completed && !_appliedCalled);
        _appliedCalled = true;
        if (Loop.IsOwned)
        {
            OnApplied();
        }
        else
        {
            _applied.IsPosted = true;
            Loop.Post(_applied);
        }
    }

    /// <summary>Releases the body before the request is applied. Call it only within <see cref="IRequestHandler.Handle"/>.</summary>
    public void ReleaseBody() => _bodyReleased = true;

    /// <summary>Sends the written response after the responses to earlier requests. Any thread may call it.</summary>
    public void Complete()
    {
        if (!_replyBegun)
        {
            BeginReply();
        }

        _reply.Finish();
        if (TruncateReplyAfterBytes >= 0)
        {
            _reply.Truncate(TruncateReplyAfterBytes);
        }

        _hasReply = true;
        End();
    }

    /// <summary>
    /// Writes the message as the response body and completes the request. Closes the connection if the version cannot represent the
    /// message, for example because a string is too long. Any thread may call it.
    /// </summary>
    public void Complete(IMessage message)
    {
        try
        {
            Permissions?.Amend?.Invoke(message);
            message.Write(Reply, ApiVersion);
        }
        catch (UnsupportedVersionException exception)
        {
            RestartReply();
            CompleteAndReject($"version {ApiVersion} of {ApiKey} cannot represent the response: {exception.Message}");
            return;
        }
        catch (Exception exception) when (ContainedFailures.CanContain(exception))
        {
            Fail(exception);
            return;
        }

        Complete();
    }

    /// <summary>Creates the response on another loop, and completes the request with it. If that throws, the request fails.</summary>
    public void CompleteOn(Loop loop, Func<IMessage> createResponse) =>
        loop.Post(
            new ActionTask(() =>
            {
                IMessage response;
                try
                {
                    response = createResponse();
                }
                catch (Exception exception) when (ContainedFailures.CanContain(exception))
                {
                    Fail(exception);
                    return;
                }

                Complete(response);
            })
        );

    /// <summary>Logs and counts an exception, closes the connection, and completes the request. Any thread may call it.</summary>
    public void Fail(Exception exception)
    {
        _connection.ReportFailure(this, exception);
        RestartReply();
        CompleteAndClose(exception.Message);
    }

    /// <summary>Completes a request that has no response, such as a produce with acks=0. Any thread may call it.</summary>
    public void CompleteWithoutReply()
    {
        _hasReply = false;
        End();
    }

    /// <summary>
    /// Closes the connection, as Kafka does when no error response exists, and completes the request. Any thread may call it.
    /// </summary>
    public void CompleteAndClose(string reason)
    {
        _connection.CloseSoon(reason);
        CompleteWithoutReply();
    }

    /// <summary>Like <see cref="CompleteAndClose"/>, with the warning of <see cref="Connection.Reject"/>.</summary>
    internal void CompleteAndReject(string reason)
    {
        _connection.Reject(reason);
        CompleteWithoutReply();
    }

    /// <summary>
    /// Whether the request must not park: the broker is shutting down, or a follower has sent ApiVersions after its fetch because it has
    /// more partitions to request. Read it on the connection's loop.
    /// </summary>
    public bool IsInterrupted => _connection.IsDraining || (IsFollowerFetch && NextInConnection?.ApiKey == ApiKey.ApiVersions);

    /// <summary>
    /// Registers the listener to notify if the connection closes while the request is parked. Returns false if it has already closed; the
    /// caller must then stop waiting and complete the request. Any thread may call it.
    /// </summary>
    public bool TryPark(ICancelListener listener) => Interlocked.CompareExchange(ref _cancelListener, listener, null) is null;

    /// <summary>
    /// Unregisters the cancel listener. Returns false if the connection has closed, so that the listener has been or is being notified. Any
    /// thread may call it before completion.
    /// </summary>
    public bool Unpark()
    {
        var previous = Interlocked.Exchange(ref _cancelListener, null);
        if (!ReferenceEquals(previous, CancelledMark))
        {
            return true;
        }

        Volatile.Write(ref _cancelListener, CancelledMark);
        return false;
    }

    /// <summary>Sets the quotas to charge. Called on the connection's loop before the handler runs.</summary>
    internal void SetQuotas(ClientQuotaAccounts? allowance) => Allowance = allowance;

    /// <summary>Exempts an inter-broker request from client quotas. Call it only within <see cref="IRequestHandler.Handle"/>.</summary>
    internal void ExemptFromQuotas() => Allowance = null;

    /// <summary>
    /// Like <see cref="ExemptFromQuotas"/>, for a request that any client could send with a broker's replica ID. The request is exempt only
    /// if the sender has the ClusterAction permission.
    /// </summary>
    internal void ExemptIfBroker()
    {
        if (
            Allowance is not null
            && Connection.Listener.Handlers.Authorizer?.GetPermissions(this).IsAllowed(AclOperationCode.ClusterAction) != false
        )
        {
            ExemptFromQuotas();
        }
    }

    /// <summary>
    /// Writes the throttle time into the completed response, if the version has that field. If the controller has already set a longer
    /// time, that time is kept. Returns the time that the response reports. Called on the connection's loop.
    /// </summary>
    internal int WriteThrottleTime(int throttleMs)
    {
        if (!_hasReply)
        {
            return throttleMs;
        }

        var bytes = _reply.Bytes;
        var offset =
            ThrottleTimeOffset > 0 ? ThrottleTimeOffset : ThrottleField.Find(_header.Api!, _header.Version, bytes.Written, ReplyBodyOffset);
        if (offset < 0 || offset + sizeof(int) > bytes.Length)
        {
            return throttleMs;
        }

        var field = bytes.At(offset, sizeof(int));
        throttleMs = Math.Max(throttleMs, BinaryPrimitives.ReadInt32BigEndian(field));
        BinaryPrimitives.WriteInt32BigEndian(field, throttleMs);
        return throttleMs;
    }

    /// <summary>Processes a completion from another thread on the connection's loop.</summary>
    public override void Run() => OnEnded();

    internal void Begin(Connection connection, in RequestHeaderView header, in Frame frame, long nowUs)
    {
        _connection = connection;
        _header = header;
        _lease = frame.Lease;
        _frameOffset = frame.Offset;
        _frameLength = frame.Length;
        ReceivedUs = ResumedUs = nowUs;
        IsVersionServed = true;
        IsDone = false;
        IsApplied = false;
        IsQueued = false;
        _cancelListener = null;
        Permissions = null;
        TruncateReplyAfterBytes = -1;
        _hasReply = false;
        _replyBegun = false;
        _bodyReleased = false;
        _leaseRetained = false;
        _appliedCalled = false;
        _completed = false;
        Allowance = null;
        HandledUs = 0;
        ThrottleTimeOffset = 0;
        IsThrottledFetch = false;
        IsFollowerFetch = false;
    }

    /// <summary>
    /// Switches to version 0, because the response to an ApiVersions request with an unsupported version uses that version.
    /// </summary>
    internal void FallBackToVersion0()
    {
        IsVersionServed = false;
        _header = _header with { Version = 0 };
    }

    /// <summary>Returns the client that has sent the request. Call it only while <see cref="ClientId"/> is valid.</summary>
    internal ClientIdentity IdentifyClient() =>
        new(_connection.Principal, System.Text.Encoding.UTF8.GetString(ClientId), _connection.RemoteEndPoint.Address.ToString());

    /// <summary>
    /// Retains the body beyond the turn, and returns whether that was necessary. Called on the loop after the handler returns.
    /// </summary>
    internal bool RetainBody()
    {
        if (_bodyReleased)
        {
            // A later read of the body must fail instead of returning another request's bytes.
            _lease = null;
            return false;
        }

        _lease!.Retain();
        _leaseRetained = true;
        return true;
    }

    /// <summary>
    /// Completes a request whose handler threw before passing it on. Called on the loop while the connection is processing.
    /// </summary>
    internal void Discard()
    {
        if (!_completed)
        {
            CompleteWithoutReply();
        }
    }

    /// <summary>Notifies the cancel listener of a parked request that <see cref="IsInterrupted"/> is true. Called on the loop.</summary>
    internal void Interrupt()
    {
        if (Volatile.Read(ref _cancelListener) is ICancelListener listener)
        {
            listener.OnInterrupted(this);
        }
    }

    /// <summary>Notifies the cancel listener of a parked request that the connection has closed. Called on the loop.</summary>
    internal void Cancel()
    {
        if (Interlocked.Exchange(ref _cancelListener, CancelledMark) is ICancelListener listener)
        {
            listener.OnCanceled(this);
        }
    }

    /// <summary>Whether the completed request has no pending task and can be pooled. Read it on the loop.</summary>
    internal bool IsReusable => !_applied.IsPosted;

    /// <summary>Releases the body and the response. Called on the loop once the response is sent or discarded.</summary>
    internal void Clear()
    {
        _reply.Clear();
        _lease = null;
        NextInConnection = null;
    }

    private bool HasReplyTags => _header.Api!.ResponseHeaderVersion(_header.Version) >= 1;

    // The body follows the length prefix, the correlation ID and the optional tagged fields.
    private int ReplyBodyOffset => (2 * sizeof(int)) + (HasReplyTags ? 1 : 0);

    private void BeginReply()
    {
        _replyBegun = true;
        var bytes = _reply.Bytes;
        bytes.Reset();
        bytes.WriteInt32(0);
        if (_header.IsMissing)
        {
            return;
        }

        bytes.WriteInt32(_header.CorrelationId);
        if (HasReplyTags)
        {
            bytes.WriteUInt8(0);
        }
    }

    private void End()
    {
        Check.That(!_completed);
        _completed = true;
        if (Loop.IsOwned)
        {
            OnEnded();
        }
        else
        {
            Loop.Post(this);
        }
    }

    private void OnEnded()
    {
        OnApplied();
        IsDone = true;
        _connection.OnCompleted(this);
    }

    private void OnApplied()
    {
        if (IsApplied)
        {
            return;
        }

        IsApplied = true;
        if (_leaseRetained)
        {
            _leaseRetained = false;
            _lease!.Release();
            _lease = null;
        }

        _connection.OnApplied(this);
    }

    /// <summary>Carries a <see cref="MarkApplied"/> call from another thread to the loop. Owned by the request.</summary>
    private sealed class AppliedTask(Request request) : LoopTask
    {
        public bool IsPosted { get; set; }

        public override void Run()
        {
            IsPosted = false;
            request.OnApplied();
        }
    }
}
