using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Handlers;
using Barnabas.Broker.Network;
using Barnabas.Broker.Peers;
using Barnabas.Messages;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Peers;

/// <summary>
/// Simulates one peer connection: a caller, a server that responds immediately or later, and a faulty network. The seed alone determines
/// the run. Owned by the single thread that runs it.
/// </summary>
internal sealed class PeerConnectionWorld
{
    private const int MaxCalls = 150;
    private const long TimeoutMs = 2_000;
    private const long MaxHealUs = 20_000_000;

    private readonly SimClock _clock = new();
    private readonly SimEvents _events;
    private readonly SimNetwork _network = new();
    private readonly SimTransport _callerTransport;
    private readonly SimTransport _serverTransport;
    private readonly SimLoops _callerLoops;
    private readonly SimLoops _serverLoops;
    private readonly Randomness _random;
    private readonly Loop _loop;
    private readonly PeerConnection _connection;
    private readonly List<PeerFailure?> _outcomes = [];
    private readonly Dictionary<int, int> _handled = [];
    private int _lastCompleted = -1;
    private bool _isUp;

    public PeerConnectionWorld(ulong seed)
    {
        _random = new Randomness(seed ^ 0x5EED_117C_0000_0001UL);
        _events = new SimEvents(_clock);
        _callerTransport = new SimTransport(_clock, _events, _random.Split()) { Peers = _network };
        _serverTransport = new SimTransport(_clock, _events, _random.Split()) { Peers = _network };
        _network.Join("here", _callerTransport);
        _network.Join("there", _serverTransport);
        _callerLoops = new SimLoops(_clock, _random.Split(), new Trace());
        _serverLoops = new SimLoops(_clock, _random.Split(), new Trace());
        _loop = new Loop("links", _callerLoops.CreateHost(0), _clock);
        _connection = new PeerConnection(
            new PeerConnectionPool(_callerTransport, _loop, _random.Split(), "here"),
            new HostAndPort("there", 9093)
        );
        Start();
    }

    /// <summary>The number of calls with each outcome.</summary>
    public Dictionary<PeerFailure, int> Outcomes { get; } = [];

    public void Run()
    {
        while (_outcomes.Count < MaxCalls)
        {
            if (_random.Chance(0.05))
            {
                Send(TimeoutMs);
            }

            InjectFault();
            Step();
        }

        _network.Heal();
        if (!_isUp)
        {
            Start();
        }

        RunUntil(() => _outcomes.TrueForAll(outcome => outcome is not null), "every call completes");
        for (var tries = 0; _outcomes[^1] != PeerFailure.None; tries++)
        {
            Invariant.Progress.Require(tries < 3, $"a call on the healed network failed with {_outcomes[^1]}");
            Send(MaxHealUs / 1000);
            RunUntil(() => _outcomes[^1] is not null, "the last call completes");
        }

        foreach (var outcome in _outcomes)
        {
            Outcomes[outcome!.Value] = Outcomes.GetValueOrDefault(outcome.Value) + 1;
        }
    }

    private void Send(long timeoutMs)
    {
        var number = _outcomes.Count;
        _outcomes.Add(null);
        var call = new PeerCall<HeartbeatResponse>(new HeartbeatRequest { GenerationId = number }, (response, fault) =>
        {
            Invariant.ResponseOrder.Require(_outcomes[number] is null, $"call {number} completed twice");
            Invariant.ResponseOrder.Require(fault != PeerFailure.Malformed, $"the response to call {number} is malformed");
            _outcomes[number] = fault;
            if (response is not null)
            {
                Invariant.ResponseOrder.Require(
                    response.ThrottleTimeMs == number,
                    $"call {number} received the response to call {response.ThrottleTimeMs}"
                );
                Invariant.ResponseOrder.Require(number > _lastCompleted, $"call {number} completed after call {_lastCompleted}");
                _lastCompleted = number;
            }

            var wasNeverSent = fault is PeerFailure.Refused or PeerFailure.Unreachable;
            Invariant.ResponseOrder.Require(
                !wasNeverSent || !_handled.ContainsKey(number),
                $"call {number} was handled, but failed with {fault}"
            );
        });
        _loop.Post(new ActionTask(() => _connection.Send(call, timeoutMs)));
    }

    private void InjectFault()
    {
        if (!_random.Chance(0.004))
        {
            return;
        }

        switch (_random.Next(5))
        {
            case 0:
                _network.Block(_callerTransport.Address, _serverTransport.Address);
                break;
            case 1:
                _network.Block(_serverTransport.Address, _callerTransport.Address);
                break;
            case 2 when _isUp:
                _isUp = false;
                _serverTransport.ResetAll();
                _serverLoops.Clear();
                break;
            case 3 when !_isUp:
                Start();
                break;
            default:
                _network.Heal();
                break;
        }
    }

    private void Start()
    {
        _isUp = true;
        var loop = new Loop("net", _serverLoops.CreateHost(0), _clock);
        var handlers = new HandlerTable(ApiListeners.Broker);
        handlers.Add(new ApiVersionsHandler(() => FeatureView.Empty));
        handlers.Add(new EchoHandler(this, loop));
        var log = new NetworkLog(Debug: warn => throw new ViolationException(Invariant.NodeHealthy, $"the server logged: {warn}"));
        new NetworkServer(_serverTransport, [loop], new NetworkLimits(), log).Listen(
            "PLAINTEXT",
            new IPEndPoint(_serverTransport.Address, 9093),
            handlers
        );
    }

    private void RunUntil(Func<bool> condition, string description)
    {
        var deadlineUs = _clock.MonotonicUs + MaxHealUs;
        while (!condition())
        {
            Invariant.Progress.Require(
                _clock.MonotonicUs < deadlineUs,
                $"timed out after {MaxHealUs / 1_000_000} s waiting until {description}"
            );
            Step();
        }
    }

    private void Step()
    {
        SimLoops[] processes = [_callerLoops, _serverLoops];
        Array.ForEach(processes, loops => loops.TickDue());
        var ready = Array.FindAll(processes, loops => loops.CountReady() > 0);
        if (ready.Length == 0 && !_events.IsDue)
        {
            _clock.MoveTo(Math.Min(processes.Min(loops => loops.NextUs), Math.Min(_events.NextUs, _clock.MonotonicUs + 20_000)));
            return;
        }

        _clock.MoveTo(_clock.MonotonicUs + _random.Next(30));
        var pick = _random.Next(ready.Length + (_events.IsDue ? 1 : 0));
        if (pick < ready.Length)
        {
            ready[pick].RunOne(_ => { });
        }
        else
        {
            _events.RunOne();
        }
    }

    /// <summary>Echoes the request's number, immediately or after a delay. Owned by its loop.</summary>
    private sealed class EchoHandler(PeerConnectionWorld world, Loop loop) : IRequestHandler
    {
        public ApiKey Key => ApiKey.Heartbeat;

        public void Handle(Request request)
        {
            var number = MessageCodec.Decode<HeartbeatRequest>(request.Body, request.ApiVersion).GenerationId;
            Invariant.ResponseOrder.Require(world._handled.TryAdd(number, 1), $"call {number} was handled twice");
            var response = new HeartbeatResponse { ThrottleTimeMs = number };
            if (world._random.Chance(0.7))
            {
                request.Complete(response);
                return;
            }

            request.MarkApplied();
            new LoopTimer(loop, () => request.Complete(response)).Set(world._random.Next(400));
        }
    }
}
