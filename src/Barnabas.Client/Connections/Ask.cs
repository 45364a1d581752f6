using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Messages;

namespace Barnabas.Client.Connections;

/// <summary>A request that is not over, whatever its answer is. Owned by the client's loop.</summary>
internal interface IOpenAsk
{
    /// <summary>Ends it without an answer.</summary>
    void Stop(CallFault fault);
}

/// <summary>
/// A request until it has its answer: over as many attempts, and as many brokers, as one deadline allows. Owned by the client's loop. Faults
/// of the network and retriable errors are repeated behind a growing rest; the rest reaches the asker.
/// </summary>
/// <typeparam name="TResponse">Names the API as well.</typeparam>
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

    /// <summary>Who is to answer.</summary>
    public required Target Target { get; init; }

    /// <summary>Makes the body, for the version that it is given. On a connection's thread: it may look at nothing that changes.</summary>
    public required Func<short, IMessage> Request { get; init; }

    /// <summary>
    /// The end, on the loop, once: an answer without error and no fault; or a fault, with the last answer when that had the error.
    /// </summary>
    public required Action<TResponse?, CallFault?> Done { get; init; }

    /// <summary>The error that an answer carries, if it has one for all of it.</summary>
    public Func<TResponse, ErrorCode> Judge { get; init; } = _ => ErrorCode.None;

    /// <summary>Versions that the caller speaks, between those of the schema.</summary>
    public short LowestVersion { get; init; }

    /// <inheritdoc cref="LowestVersion"/>
    public short HighestVersion { get; init; } = short.MaxValue;

    public ConnectionUse Use { get; init; }

    /// <summary>How long one attempt may be without an answer before its connection is given up; 0 for the client's setting.</summary>
    public int AnswerLimitMs { get; init; }

    /// <summary>Called on the loop for each attempt that may have reached a broker, with its error, before it is retried or ends.</summary>
    public Action<ErrorCode>? OnAttempt { get; init; }

    public ApiInfo Api { get; } = ApiTable.Get((ApiKey)TResponse.Schema.Key);

    /// <summary>Begins; everything has to be over after so many milliseconds. On the loop, once.</summary>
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

    /// <summary>The asker no longer wants to know; a request that is out is not taken back. On the loop.</summary>
    public void Stop(CallFault fault) => End(null, fault);

    /// <summary>What stood in the way is known now, or is known to stay there. On the loop.</summary>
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
            $"no answer to {Api.Name} in {limitMs} ms: {connection.Broker} throttles this client, which exceeds a quota",
        _ => $"no answer to {Api.Name} in {limitMs} ms",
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
            return; // there is no other to ask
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

    /// <summary>Null when it is not known yet: then somebody was asked, and <see cref="GoOn"/> comes.</summary>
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

    /// <summary>What was believed of the target may be wrong.</summary>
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
            // Brokers of a ZooKeeper cluster forward nothing: the request has to go to the one that is the controller.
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

    /// <summary>The request on one connection.</summary>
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
