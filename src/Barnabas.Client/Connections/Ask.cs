using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Messages;

namespace Barnabas.Client.Connections;

/// <summary>A request that has not completed. Owned by the client's loop.</summary>
internal interface IOpenAsk
{
    /// <summary>Fails the request without waiting for a response.</summary>
    void Stop(CallFault fault);
}

/// <summary>
/// Sends a request, and retries it with exponential backoff, possibly on other brokers, until its deadline. Network failures and retriable
/// errors are retried; other errors reach the caller. Owned by the client's loop.
/// </summary>
/// <typeparam name="TResponse">The response type, which also determines the API.</typeparam>
internal sealed class Ask<TResponse> : IOpenAsk
    where TResponse : class, IMessage<TResponse>
{
    private readonly List<Endpoint> _asked = [];
    private ClientCore _core = null!;
    private LoopTimer _next = null!, _deadline = null!;
    private CallFault? _lastFault;
    private int _attempts, _outstanding;
    private Connection? _lastConnection;
    private bool _isOver, _needsController;

    /// <summary>The broker that should receive the request.</summary>
    public required Target Target { get; init; }

    /// <summary>
    /// Creates the request for the negotiated version. It runs on a connection's thread, so it must not read mutable state.
    /// </summary>
    public required Func<short, IMessage> Request { get; init; }

    /// <summary>
    /// Called once, on the loop, with a successful response or a failure. If a response contained the error, both are passed.
    /// </summary>
    public required Action<TResponse?, CallFault?> Done { get; init; }

    /// <summary>Extracts the top-level error of a response.</summary>
    public Func<TResponse, ErrorCode> Judge { get; init; } = _ => ErrorCode.None;

    /// <summary>The lowest version that the caller supports, within the schema's range.</summary>
    public short LowestVersion { get; init; }

    /// <summary>The highest version that the caller supports, within the schema's range.</summary>
    public short HighestVersion { get; init; } = short.MaxValue;

    public ConnectionUse Use { get; init; }

    /// <summary>The timeout of one attempt, after which its connection is closed. 0 selects the client's request timeout.</summary>
    public int AnswerLimitMs { get; init; }

    /// <summary>Called on the loop for each attempt that may have reached a broker, with its error, before it is retried or ends.</summary>
    public Action<ErrorCode>? OnAttempt { get; init; }

    public ApiInfo Api { get; } = ApiTable.Get((ApiKey)TResponse.Schema.Key);

    /// <summary>Sends the first attempt, and starts the deadline. Call it once, on the loop.</summary>
    public void Start(ClientCore core, long limitMs)
    {
        core.Loop.CheckOwned();
        _core = core;
        core.OpenAsks.Add(this);
        _next = new LoopTimer(core.Loop, Try);
        _deadline = new LoopTimer(core.Loop, () => End(null, _lastFault is { } last
            ? last with { Text = $"{last.Text}; {_attempts} attempts in {limitMs} ms" }
            : new CallFault(ErrorCode.RequestTimedOut, DescribeTimeout(limitMs))));
        _deadline.Set(limitMs);
        if (core.End is { } end)
        {
            End(null, end);
        }

        Try();
    }

    /// <summary>Abandons the request. An attempt in flight is not recalled. Call it on the loop.</summary>
    public void Stop(CallFault fault) => End(null, fault);

    /// <summary>Resumes after the lookup of the target has succeeded or failed. Call it on the loop.</summary>
    internal void GoOn(CallFault? fault)
    {
        if (fault is { Error: var error } && !error.IsRetriable())
        {
            End(null, fault);
        }
        else if (fault is not null)
        {
            RestAndRepeat(fault);
        }
        else if (!_isOver)
        {
            Try();
        }
    }

    private string DescribeTimeout(long limitMs) => _lastConnection switch
    {
        { Served: null } connection => $"{Api.Name} to {connection.Broker}: {connection.DescribeSetup(limitMs)}",
        { } connection when connection.ThrottledUntilUs > _core.Loop.NowUs =>
            $"no response to {Api.Name} in {limitMs} ms: {connection.Broker} throttles this client, which exceeds a quota",
        _ => $"no response to {Api.Name} in {limitMs} ms",
    };

    private void Try()
    {
        if (_isOver || Find() is not { } endpoint)
        {
            return;
        }

        if (endpoint.IsResting)
        {
            _next.Set(((endpoint.RestsUntilUs - _core.Loop.NowUs) / 1000) + 1);
            return;
        }

        if (_outstanding > 0 && _asked.Contains(endpoint))
        {
            return; // No other broker is available.
        }

        _attempts++;
        _outstanding++;
        _asked.Add(endpoint);
        _lastConnection = endpoint.Open();
        _lastConnection.Send(new Attempt(this), AnswerLimitMs > 0 ? AnswerLimitMs : _core.Settings.RequestTimeoutMs);
        if (Target is Target.AnyBroker && _outstanding == 1)
        {
            _next.Set(_core.Settings.SilenceMsMax);
        }
    }

    /// <summary>Returns the target's endpoint. If it is unknown, starts a lookup that calls <see cref="GoOn"/>, and returns null.</summary>
    private Endpoint? Find()
    {
        switch (Target)
        {
            case Target.Node(var id):
                if (_core.Metadata.View.Brokers.TryGetValue(id, out var broker))
                {
                    return _core.Endpoints.Find(broker, Use);
                }

                _core.Metadata.Refresh();
                _core.Metadata.WhenNext(GoOn);
                return null;
            case Target.Leader(var topic, var partition):
                if (_core.Metadata.LeaderOf(topic, partition) is { } leader)
                {
                    return _core.Endpoints.Find(leader, Use);
                }

                _core.Metadata.Use(topic);
                _core.Metadata.Refresh();
                _core.Metadata.WhenNext(GoOn);
                return null;
            case Target.Coordinator coordinator:
                return _core.Coordinators.Find(coordinator, GoOn) is { } address ? _core.Endpoints.Find(address, Use) : null;
            case var _ when _needsController && _core.Metadata.View is var view
                && view.Brokers.TryGetValue(view.ControllerId, out var controller):
                return _core.Endpoints.Find(controller, Use);
            default:
                return _core.Endpoints.Any(_core.Metadata.View, _asked);
        }
    }

    private void Returned(Attempt attempt)
    {
        _outstanding--;
        if (_isOver)
        {
            return;
        }

        var error = attempt.Fault?.Error ?? Judge(attempt.Response!);
        if (attempt.WasSent)
        {
            OnAttempt?.Invoke(error);
        }

        if (error == ErrorCode.None)
        {
            End(attempt.Response, null);
            return;
        }

        var at = $"{Api.Name} to {attempt.Connection.Broker}";
        var fault = attempt.Fault is { } found
            ? found with { Text = $"{at}: {found.Text}" }
            : new CallFault(error, $"{at}: {error.ProtocolName()}");
        Forget(attempt, error);
        if (!error.IsRetriable() && error != ErrorCode.RebootstrapRequired)
        {
            End(attempt.Response, fault);
        }
        else if (fault.IsPlanned)
        {
            Try();
        }
        else if (_outstanding == 0)
        {
            RestAndRepeat(error.IsRetriable() ? fault : fault with { Error = ErrorCode.NetworkException });
        }
    }

    /// <summary>Invalidates the cached location of the target after an error.</summary>
    private void Forget(Attempt attempt, ErrorCode error)
    {
        if (Target is Target.Coordinator coordinator
            && (attempt.Fault is not null || error is ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable))
        {
            _core.Coordinators.Forget(coordinator, attempt.Connection.Broker);
        }
        else if (error == ErrorCode.RebootstrapRequired && _core.Settings.AllowsRebootstrap)
        {
            _core.Endpoints.Rebootstrap();
            _core.Coordinators.Clear();
            _core.Metadata.Refresh();
        }
        else if (Target is Target.Leader or Target.Node || error == ErrorCode.NotController || _needsController)
        {
            // Brokers of a ZooKeeper cluster do not forward requests, so the client must send them to the controller.
            _needsController |= error == ErrorCode.NotController;
            _core.Metadata.Refresh();
        }
    }

    private void RestAndRepeat(CallFault fault)
    {
        _lastFault = fault;
        if (!_isOver)
        {
            _next.Set(_core.RestMs(_attempts));
        }
    }

    private void End(TResponse? response, CallFault? fault)
    {
        if (!_isOver)
        {
            _isOver = true;
            _core.OpenAsks.Remove(this);
            _next.Cancel();
            _deadline.Cancel();
            Done(response, fault);
        }
    }

    /// <summary>One attempt on one connection.</summary>
    private sealed class Attempt(Ask<TResponse> ask) : ConnectionCall(
        ask.Api.Key, Math.Max(ask.LowestVersion, ask.Api.Lowest), Math.Min(ask.HighestVersion, ask.Api.LatestStable))
    {
        public TResponse? Response { get; private set; }

        public override int TrailingThrottleTimeMs => Response switch
        {
            ApiVersionsResponse response => response.ThrottleTimeMs,
            OffsetDeleteResponse response => response.ThrottleTimeMs,
            CreateDelegationTokenResponse response => response.ThrottleTimeMs,
            DescribeDelegationTokenResponse response => response.ThrottleTimeMs,
            RenewDelegationTokenResponse response => response.ThrottleTimeMs,
            ExpireDelegationTokenResponse response => response.ThrottleTimeMs,
            _ => 0,
        };

        public override void Write(ByteWriter output) => ask.Request(Version).Write(output, Version);

        public override void Read(in Answer answer) => Response = MessageCodec.Decode<TResponse>(answer.Body, Version);

        public override void Returned() => ask.Returned(this);
    }
}
