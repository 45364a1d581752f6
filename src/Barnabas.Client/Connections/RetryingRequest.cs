using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Messages;

namespace Barnabas.Client.Connections;

/// <summary>A request that has not completed. Owned by the client's loop.</summary>
internal interface IPendingRequest
{
    /// <summary>Fails the request without waiting for a response.</summary>
    void Abort(CallFailure failure);
}

/// <summary>
/// Sends a request, and retries it with exponential backoff, possibly on other brokers, until its deadline. Network failures and retriable
/// errors are retried; other errors reach the caller. Owned by the client's loop.
/// </summary>
/// <typeparam name="TResponse">The response type, which also determines the API.</typeparam>
internal sealed class RetryingRequest<TResponse> : IPendingRequest
    where TResponse : class, IMessage<TResponse>
{
    /// <summary>Enough to get past a busy connection and two hung brokers, each of which also has a bootstrap address.</summary>
    private const int MaxConcurrentAttempts = 6;

    private readonly List<Endpoint> _triedEndpoints = [],
        _outstanding = [];
    private ClientCore _core = null!;
    private LoopTimer _retryTimer = null!,
        _deadline = null!;
    private int _attempts;
    private Connection? _lastConnection;
    private bool _isCompleted,
        _needsController;

    /// <summary>The broker that should receive the request.</summary>
    public required RequestTarget Target { get; init; }

    /// <summary>
    /// Creates the request for the negotiated version. It runs on a connection's thread, so it must not read mutable state.
    /// </summary>
    public required Func<short, IMessage> CreateRequest { get; init; }

    /// <summary>
    /// Called once, on the loop, with a successful response or a failure. If a response contained the error, both are passed.
    /// </summary>
    public required Action<TResponse?, CallFailure?> OnCompleted { get; init; }

    /// <summary>Extracts the top-level error of a response.</summary>
    public Func<TResponse, ErrorCode> GetError { get; init; } = _ => ErrorCode.None;

    /// <summary>The lowest version that the caller supports, within the schema's range.</summary>
    public short MinVersion { get; init; }

    /// <summary>The highest version that the caller supports, within the schema's range.</summary>
    public short MaxVersion { get; init; } = short.MaxValue;

    public ConnectionUse Use { get; init; }

    /// <summary>The timeout of one attempt, after which its connection is closed. 0 selects the client's request timeout.</summary>
    public int AttemptTimeoutMs { get; init; }

    /// <summary>
    /// Called on the loop with the error code of each attempt that may have reached a broker, before the request is retried or completed.
    /// </summary>
    public Action<ErrorCode>? OnAttempt { get; init; }

    public ApiInfo Api { get; } = ApiTable.Get((ApiKey)TResponse.Schema.Key);

    /// <summary>The failure that caused the last retry, or null.</summary>
    public CallFailure? LastFailure { get; private set; }

    /// <summary>Sends the first attempt, and starts the deadline. Call it once, on the loop.</summary>
    public void Start(ClientCore core, long timeoutMs)
    {
        core.Loop.CheckOwned();
        _core = core;
        core.PendingRequests.Add(this);
        _retryTimer = new LoopTimer(core.Loop, TrySend);
        _deadline = new LoopTimer(core.Loop, () =>
            Complete(
                null,
                LastFailure is { } last
                    ? last with
                    {
                        Message = $"{last.Message}; {_attempts} attempts in {timeoutMs} ms",
                    }
                    : new CallFailure(ErrorCode.RequestTimedOut, DescribeTimeout(timeoutMs))
            )
        );
        _deadline.Set(timeoutMs);
        if (core.DisposedFailure is { } end)
        {
            Complete(null, end);
        }

        TrySend();
    }

    /// <summary>Abandons the request. An attempt in flight is not recalled. Call it on the loop.</summary>
    public void Abort(CallFailure failure) => Complete(null, failure);

    /// <summary>Returns why the request is still waiting for its target or for a connection, or null. Call it on the loop.</summary>
    public CallFailure? FindUnreachable() =>
        _isCompleted || (_outstanding.Count > 0 && _lastConnection?.ApiVersions is not null) ? null : FindLookupFailure() ?? LastFailure;

    /// <summary>Resumes after the lookup of the target has succeeded or failed. Call it on the loop.</summary>
    internal void Resume(CallFailure? failure)
    {
        if (failure is { Error: var error } && !error.IsRetriable())
        {
            Complete(null, failure);
        }
        else if (failure is not null)
        {
            ScheduleRetry(failure);
        }
        else if (!_isCompleted)
        {
            TrySend();
        }
    }

    private string DescribeTimeout(long timeoutMs) =>
        _lastConnection switch
        {
            { ApiVersions: null } connection => $"{Api.Name} to {connection.Broker}: {connection.DescribeSetup(timeoutMs)}",
            { } connection when connection.ThrottledUntilUs > _core.Loop.NowUs =>
                $"no response to {Api.Name} in {timeoutMs} ms: {connection.Broker} throttles this client, which exceeds a quota",
            null when FindLookupFailure() is { } lookup => $"no broker was found for {Api.Name} in {timeoutMs} ms: {lookup.Message}",
            _ => $"no response to {Api.Name} in {timeoutMs} ms",
        };

    // A lookup has its own deadline, which can be later than this request's.
    private CallFailure? FindLookupFailure() =>
        Target is RequestTarget.Coordinator coordinator
            ? _core.Coordinators.FindPendingFailure(coordinator)
            : _core.Metadata.PendingFailure;

    private void TrySend()
    {
        if (_isCompleted || FindEndpoint() is not { } endpoint)
        {
            return;
        }

        if (endpoint.IsBackingOff)
        {
            _retryTimer.Set(((endpoint.BackoffUntilUs - _core.Loop.NowUs) / 1000) + 1);
            return;
        }

        if (Target is RequestTarget.AnyBroker any)
        {
            _retryTimer.Set(any.HedgeDelayMs ?? _core.Settings.HedgeDelayMs);
        }

        if (_outstanding.Contains(endpoint) || _outstanding.Count == MaxConcurrentAttempts)
        {
            return; // No further hedged attempt is possible until one of these ends.
        }

        _attempts++;
        _outstanding.Add(endpoint);
        _triedEndpoints.Add(endpoint);
        _lastConnection = endpoint.Open();
        _lastConnection.Send(new Attempt(this, endpoint), AttemptTimeoutMs > 0 ? AttemptTimeoutMs : _core.Settings.RequestTimeoutMs);
    }

    /// <summary>
    /// Returns the target's endpoint. If it is unknown, starts a lookup that calls <see cref="Resume"/>, and returns null.
    /// </summary>
    private Endpoint? FindEndpoint()
    {
        switch (Target)
        {
            case RequestTarget.Node(var id):
                if (_core.Metadata.View.Brokers.TryGetValue(id, out var broker))
                {
                    return _core.Endpoints.GetOrAdd(broker, Use);
                }

                _core.Metadata.Refresh();
                _core.Metadata.OnNextRefresh(Resume);
                return null;
            case RequestTarget.Leader(var topic, var partition):
                if (_core.Metadata.FindLeader(topic, partition) is { } leader)
                {
                    return _core.Endpoints.GetOrAdd(leader, Use);
                }

                _core.Metadata.AddTopic(topic);
                _core.Metadata.Refresh();
                _core.Metadata.OnNextRefresh(Resume);
                return null;
            case RequestTarget.Coordinator coordinator:
                return _core.Coordinators.Find(coordinator, Resume) is { } address ? _core.Endpoints.GetOrAdd(address, Use) : null;
            case var _
                when _needsController && _core.Metadata.View is var view && view.Brokers.TryGetValue(view.ControllerId, out var controller):
                return _core.Endpoints.GetOrAdd(controller, Use);
            default:
                var use = Target is RequestTarget.AnyBroker any && _outstanding.Count > 0 ? any.HedgeUse : ConnectionUse.Shared;
                return _core.Endpoints.ChooseAny(_core.Metadata.View, _triedEndpoints, use);
        }
    }

    private void OnAttemptCompleted(Attempt attempt)
    {
        _outstanding.Remove(attempt.Endpoint);
        if (_isCompleted)
        {
            return;
        }

        var error = attempt.Failure?.Error ?? GetError(attempt.Response!);
        if (attempt.WasSent)
        {
            OnAttempt?.Invoke(error);
        }

        if (error == ErrorCode.None)
        {
            Complete(attempt.Response, null);
            return;
        }

        var context = $"{Api.Name} to {attempt.Connection.Broker}";
        var failure = attempt.Failure is { } found
            ? found with
            {
                Message = $"{context}: {found.Message}",
            }
            : new CallFailure(error, $"{context}: {error.ProtocolName()}");
        InvalidateTarget(attempt, error);
        if (!error.IsRetriable() && error != ErrorCode.RebootstrapRequired)
        {
            Complete(attempt.Response, failure);
        }
        else if (failure.IsExpected)
        {
            TrySend();
        }
        else if (_outstanding.Count == 0)
        {
            ScheduleRetry(error.IsRetriable() ? failure : failure with { Error = ErrorCode.NetworkException });
        }
    }

    /// <summary>Invalidates the cached location of the target after an error.</summary>
    private void InvalidateTarget(Attempt attempt, ErrorCode error)
    {
        if (
            Target is RequestTarget.Coordinator coordinator
            && (attempt.Failure is not null || error is ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable)
        )
        {
            _core.Coordinators.Invalidate(coordinator, attempt.Connection.Broker);
        }
        else if (error == ErrorCode.RebootstrapRequired && _core.Settings.AllowsRebootstrap)
        {
            _core.Endpoints.Rebootstrap();
            _core.Coordinators.Clear();
            _core.Metadata.Refresh();
        }
        else if (Target is RequestTarget.Leader or RequestTarget.Node || error == ErrorCode.NotController || _needsController)
        {
            // Brokers of a ZooKeeper cluster do not forward requests, so the client must send them to the controller.
            _needsController |= error == ErrorCode.NotController;
            _core.Metadata.Refresh();
        }
    }

    private void ScheduleRetry(CallFailure failure)
    {
        LastFailure = failure;
        if (!_isCompleted)
        {
            _retryTimer.Set(_core.GetRetryBackoffMs(_attempts));
        }
    }

    private void Complete(TResponse? response, CallFailure? failure)
    {
        if (!_isCompleted)
        {
            _isCompleted = true;
            _core.PendingRequests.Remove(this);
            _retryTimer.Cancel();
            _deadline.Cancel();
            OnCompleted(response, failure);
        }
    }

    /// <summary>One attempt on one connection.</summary>
    private sealed class Attempt(RetryingRequest<TResponse> request, Endpoint endpoint)
        : ConnectionCall(
            request.Api.Key,
            Math.Max(request.MinVersion, request.Api.Lowest),
            Math.Min(request.MaxVersion, request.Api.LatestStable)
        )
    {
        public Endpoint Endpoint => endpoint;

        public TResponse? Response { get; private set; }

        public override int TrailingThrottleTimeMs =>
            Response switch
            {
                ApiVersionsResponse response => response.ThrottleTimeMs,
                OffsetDeleteResponse response => response.ThrottleTimeMs,
                CreateDelegationTokenResponse response => response.ThrottleTimeMs,
                DescribeDelegationTokenResponse response => response.ThrottleTimeMs,
                RenewDelegationTokenResponse response => response.ThrottleTimeMs,
                ExpireDelegationTokenResponse response => response.ThrottleTimeMs,
                _ => 0,
            };

        public override void Write(ByteWriter output) => request.CreateRequest(Version).Write(output, Version);

        public override void Read(in ResponseFrame response) => Response = MessageCodec.Decode<TResponse>(response.Body, Version);

        public override void OnAttemptCompleted() => request.OnAttemptCompleted(this);
    }
}
