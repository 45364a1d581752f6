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
internal sealed class LinkWorld
{
    private const int CallsMax = 150;
    private const long TimeoutMs = 2_000;
    private const long HealUsMax = 20_000_000;

    private readonly SimClock _clock = new();
    private readonly SimEvents _events;
    private readonly SimNetwork _network = new();
    private readonly SimWire _here;
    private readonly SimWire _there;
    private readonly SimLoops _loopsHere;
    private readonly SimLoops _loopsThere;
    private readonly Randomness _random;
    private readonly Loop _loop;
    private readonly Link _link;
    private readonly List<LinkFault?> _outcomes = [];
    private readonly Dictionary<int, int> _handled = [];
    private int _lastAnswered = -1;
    private bool _isUp;

    public LinkWorld(ulong seed)
    {
        _random = new Randomness(seed ^ 0x5EED_117C_0000_0001UL);
        _events = new SimEvents(_clock);
        _here = new SimWire(_clock, _events, _random.Split()) { Peers = _network };
        _there = new SimWire(_clock, _events, _random.Split()) { Peers = _network };
        _network.Join("here", _here);
        _network.Join("there", _there);
        _loopsHere = new SimLoops(_clock, _random.Split(), new Trace());
        _loopsThere = new SimLoops(_clock, _random.Split(), new Trace());
        _loop = new Loop("links", _loopsHere.Host(0), _clock);
        _link = new Link(new LinkLoop(_here, _loop, _random.Split(), "here"), new HostAndPort("there", 9093));
        Start();
    }

    /// <summary>The number of calls with each outcome.</summary>
    public Dictionary<LinkFault, int> Seen { get; } = [];

    public void Run()
    {
        while (_outcomes.Count < CallsMax)
        {
            if (_random.Chance(0.05))
            {
                Ask(TimeoutMs);
            }

            Strike();
            Step();
        }

        _network.Heal();
        if (!_isUp)
        {
            Start();
        }

        Until(() => _outcomes.TrueForAll(outcome => outcome is not null), "every call completes");
        for (var tries = 0; _outcomes[^1] != LinkFault.None; tries++)
        {
            Invariant.Progress.Require(tries < 3, $"a call on the healed network failed with {_outcomes[^1]}");
            Ask(HealUsMax / 1000);
            Until(() => _outcomes[^1] is not null, "the last call completes");
        }

        foreach (var outcome in _outcomes)
        {
            Seen[outcome!.Value] = Seen.GetValueOrDefault(outcome.Value) + 1;
        }
    }

    private void Ask(long timeoutMs)
    {
        var number = _outcomes.Count;
        _outcomes.Add(null);
        var call = new LinkCall<HeartbeatResponse>(new HeartbeatRequest { GenerationId = number }, (answer, fault) =>
        {
            Invariant.ResponseOrder.Require(_outcomes[number] is null, $"call {number} completed twice");
            Invariant.ResponseOrder.Require(fault != LinkFault.Malformed, $"the response to call {number} is malformed");
            _outcomes[number] = fault;
            if (answer is not null)
            {
                Invariant.ResponseOrder.Require(answer.ThrottleTimeMs == number, $"call {number} received the response to call {answer.ThrottleTimeMs}");
                Invariant.ResponseOrder.Require(number > _lastAnswered, $"call {number} completed after call {_lastAnswered}");
                _lastAnswered = number;
            }

            var neverLeft = fault is LinkFault.Refused or LinkFault.Unreachable;
            Invariant.ResponseOrder.Require(!neverLeft || !_handled.ContainsKey(number), $"call {number} was handled, but failed with {fault}");
        });
        _loop.Post(new ActionTask(() => _link.Ask(call, timeoutMs)));
    }

    private void Strike()
    {
        if (!_random.Chance(0.004))
        {
            return;
        }

        switch (_random.Next(5))
        {
            case 0:
                _network.Cut(_here.Address, _there.Address);
                break;
            case 1:
                _network.Cut(_there.Address, _here.Address);
                break;
            case 2 when _isUp:
                _isUp = false;
                _there.ResetAll();
                _loopsThere.Clear();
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
        var loop = new Loop("net", _loopsThere.Host(0), _clock);
        var handlers = new HandlerTable(ApiListeners.Broker);
        handlers.Add(new ApiVersionsHandler(() => FeatureView.Empty));
        handlers.Add(new Answering(this, loop));
        var log = new NetworkLog(Notice: notice => throw new ViolationException(Invariant.NodeHealthy, $"the server logged: {notice}"));
        new NetworkServer(_there, [loop], new NetworkLimits(), log).Listen("PLAINTEXT", new IPEndPoint(_there.Address, 9093), handlers);
    }

    private void Until(Func<bool> condition, string what)
    {
        var giveUpUs = _clock.MonotonicUs + HealUsMax;
        while (!condition())
        {
            Invariant.Progress.Require(_clock.MonotonicUs < giveUpUs, $"timed out after {HealUsMax / 1_000_000} s waiting until {what}");
            Step();
        }
    }

    private void Step()
    {
        SimLoops[] processes = [_loopsHere, _loopsThere];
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
    private sealed class Answering(LinkWorld world, Loop loop) : IRequestHandler
    {
        public ApiKey Key => ApiKey.Heartbeat;

        public void Handle(Request request)
        {
            var number = MessageCodec.Decode<HeartbeatRequest>(request.Body, request.ApiVersion).GenerationId;
            Invariant.ResponseOrder.Require(world._handled.TryAdd(number, 1), $"call {number} was handled twice");
            var answer = new HeartbeatResponse { ThrottleTimeMs = number };
            if (world._random.Chance(0.7))
            {
                request.Complete(answer);
                return;
            }

            request.Applied();
            new LoopTimer(loop, () => request.Complete(answer)).Set(world._random.Next(400));
        }
    }
}
