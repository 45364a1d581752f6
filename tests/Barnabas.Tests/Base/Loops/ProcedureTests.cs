using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Base.Loops;

/// <summary>Checks where procedures resume, and that none of their exceptions is lost.</summary>
public sealed class ProcedureTests
{
    private readonly PumpHost _host = new();
    private readonly Loop _loop;
    private readonly List<Action<int>> _callbacks = [];
    private readonly List<string> _events = [];

    public ProcedureTests() => _loop = new Loop("test", _host, _host);

    [Fact]
    public void Procedure_resumes_on_its_loop_whichever_thread_completes_its_step()
    {
        Start(async () => _events.Add($"{await StepAsync() + await StepAsync()} {_loop.IsOwned}"));
        for (var i = 0; i < 2; i++)
        {
            var thread = new Thread(() => _callbacks[i](i + 1));
            thread.Start();
            thread.Join();
            Assert.Empty(_events);
            _host.Pump();
        }

        Assert.Equal(["3 True"], _events);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Exception_reaches_the_waiter(bool hasWaited)
    {
        Start(async () =>
        {
            try
            {
                await FailAsync(hasWaited);
            }
            catch (IOException)
            {
                _events.Add("caught");
            }
        });
        CompleteAll();
        Assert.Equal(["caught"], _events);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Exception_without_a_waiter_reaches_the_loop(bool hasWaited) =>
        Assert.Throws<IOException>(() =>
        {
            Start(async () => await FailAsync(hasWaited));
            CompleteAll();
        });

    [Fact]
    public void ForEach_starts_all_steps_and_waits_for_the_last()
    {
        Start(async () =>
        {
            await Procedure.ForEach(Array.Empty<int>(), _ => StepAsync());
            await Procedure.ForEach("ab", async name => _events.Add($"{name}{await StepAsync()}"));
            _events.Add("end");
        });
        _callbacks[1](2);
        _host.Pump();
        Assert.Equal(["b2"], _events);
        _callbacks[0](1);
        _host.Pump();
        Assert.Equal(["b2", "a1", "end"], _events);
    }

    [Fact]
    public void WhenAll_passes_the_first_exception_to_its_waiter_and_the_second_to_the_loop()
    {
        Start(async () =>
        {
            try
            {
                await Procedure.WhenAll(FailAsync(hasWaited: true), FailAsync(hasWaited: true));
            }
            catch (IOException)
            {
                _events.Add("caught");
            }
        });
        Assert.Throws<IOException>(CompleteAll);
        Assert.Equal(["caught"], _events);
    }

    [Fact]
    public void Procedure_can_be_awaited_again_after_a_timeout()
    {
        Start(async () =>
        {
            var step = StepAsync();
            _events.Add($"{await step.WaitAsync(100)}");
            _events.Add($"{await step.WaitAsync(100)} {await step}");
        });
        _host.Advance(110);
        Assert.Equal(["False"], _events);
        CompleteAll();
        _host.Advance(200);
        Assert.Equal(["False", "True 7"], _events);
    }

    [Fact]
    public void RunOn_runs_on_the_other_loop_and_resumes_on_its_own()
    {
        var other = new Loop("other", _host, _host);
        Start(async () =>
        {
            var wasOnOther = await Procedure.RunOn(other, _loop, () => Procedure.FromCallback<bool>(other, done => done(other.IsOwned)));
            _events.Add($"{wasOnOther} {_loop.IsOwned}");
        });
        Assert.Equal(["True True"], _events);
    }

    [Fact]
    public void Awaiting_a_step_of_another_loop_fails_a_check()
    {
        Check.OnFailure = _ => { };
        Assert.Throws<CheckFailedException>(() =>
            Start(async () => await Procedure.FromCallback<int>(new Loop("other", _host, _host), _callbacks.Add))
        );
    }

    [Fact]
    public void Rounds_never_overlap_and_requests_during_a_round_cause_one_more()
    {
        var rounds = new RepeatedProcedure(_loop, async () => await StepAsync() == 0 ? null : 1_000);
        Run(rounds.Request);
        Run(rounds.Request);
        Run(rounds.Request);
        Assert.Single(_callbacks);
        Run(() => _callbacks[0](0));
        Assert.Equal(2, _callbacks.Count);
        Run(() => _callbacks[1](1));
        Run(rounds.Request);
        Assert.Equal(2, _callbacks.Count);
        _host.Advance(1_000);
        Assert.Equal(3, _callbacks.Count);

        Run(rounds.Stop);
        Run(() => _callbacks[2](1));
        Run(rounds.Request);
        _host.Advance(2_000);
        Assert.Equal(3, _callbacks.Count);
    }

    [Fact]
    public void Expedited_round_skips_the_delay()
    {
        var rounds = new RepeatedProcedure(_loop, async () => await StepAsync());
        Run(rounds.Expedite);
        Run(rounds.Expedite);
        Run(() => _callbacks[0](1_000));
        Run(() => _callbacks[1](1_000));
        Assert.Equal(2, _callbacks.Count);
        Run(rounds.Expedite);
        Assert.Equal(3, _callbacks.Count);
    }

    private Procedure<int> StepAsync() => Procedure.FromCallback<int>(_loop, _callbacks.Add);

    private async Procedure<int> FailAsync(bool hasWaited) => throw new IOException($"failed after {(hasWaited ? await StepAsync() : 0)}");

    private void Start(Func<Procedure> start) => Run(() => start());

    private void Run(Action action)
    {
        _loop.Post(new ActionTask(action));
        _host.Pump();
        _host.Advance(2);
    }

    private void CompleteAll()
    {
        _callbacks.ForEach(callback => callback(7));
        _host.Pump();
    }
}
