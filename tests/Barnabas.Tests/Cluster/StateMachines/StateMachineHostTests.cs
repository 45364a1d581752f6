using Barnabas.Base;
using Barnabas.Cluster.StateMachines;

namespace Barnabas.Tests.Cluster.StateMachines;

public sealed class StateMachineHostTests
{
    private readonly MemoryStateLog _stateLog = new();
    private readonly StateMachineHost<Counters, Add> _host;

    public StateMachineHostTests()
    {
        var errors = new StateMachineErrors(
            ErrorCode.NotController,
            ErrorCode.CoordinatorLoadInProgress,
            ErrorCode.ThrottlingQuotaExceeded,
            8
        );
        _host = new StateMachineHost<Counters, Add>(new Counters(), _stateLog, errors);
    }

    [Fact]
    public void Reply_waits_until_its_last_record_is_committed()
    {
        Load();
        var operation = Submit(Adding(("a", 1), ("a", 2)));
        Assert.Equal(3, _host.StateMachine.Sums["a"].Sum);
        Assert.Empty(operation.Results);

        Commit(1);
        Assert.Empty(operation.Results);
        Commit(2);
        Assert.Equal([ErrorCode.None], operation.Results);
        Assert.Equal(0, _host.ParkedCount);
    }

    [Fact]
    public void Reply_without_records_waits_for_the_state_that_it_read()
    {
        Load();
        var write = Submit(Adding(("a", 5)));
        var read = Submit(Reading("a"));
        Assert.Equal(5, read.Seen);
        Assert.Empty(read.Results);
        Commit(1);
        Assert.Equal([ErrorCode.None], write.Results);
        Assert.Equal([ErrorCode.None], read.Results);

        var later = Submit(Reading("a"));
        Assert.Equal([ErrorCode.None], later.Results);
    }

    [Fact]
    public void Reply_with_a_declared_dependency_overtakes_replies_that_wait_for_later_offsets()
    {
        Load();
        Submit(Adding(("a", 1)));
        Submit(Adding(("b", 1)));
        var order = new List<string>();
        var onB = Submit(Reading("b"));
        onB.WhenDone = () => order.Add("b");
        var onA = Submit(Reading("a", declaresDependency: true));
        onA.WhenDone = () => order.Add("a");
        var onNothing = Submit(new TestOperation((_, decision, _) => decision.DependsOn(-1)));
        Assert.Equal([ErrorCode.None], onNothing.Results);

        Commit(1);
        Assert.Equal(["a"], order);
        Commit(2);
        Assert.Equal(["a", "b"], order);
    }

    [Fact]
    public void Rejected_append_changes_nothing_and_returns_its_error()
    {
        Load();
        _stateLog.Fails = new StateLogAppend(ErrorCode.NotEnoughReplicas, -1);
        var operation = Submit(Adding(("a", 1)));
        Assert.Equal([ErrorCode.NotEnoughReplicas], operation.Results);
        Assert.Empty(_host.StateMachine.Sums);
        Assert.Equal(StateMachineStatus.Active, _host.State);

        _stateLog.Fails = null;
        Submit(Adding(("a", 1)));
        Assert.Equal(1, _host.StateMachine.Sums["a"].Sum);
    }

    [Fact]
    public void Torn_append_unloads_and_the_reload_replays_the_state_log()
    {
        Load();
        var before = Submit(Adding(("a", 1)));
        var reloads = 0;
        _host.Torn = () => reloads++;
        _stateLog.Fails = new StateLogAppend(ErrorCode.KafkaStorageError, -1, IsTorn: true);
        var torn = Submit(Adding(("a", 10), ("a", 100)));
        Assert.Equal(1, reloads);
        Assert.Equal([ErrorCode.KafkaStorageError], torn.Results);
        Assert.Equal([ErrorCode.KafkaStorageError], before.Results);
        Assert.Equal([ErrorCode.NotController], Submit(Reading("a")).Results);

        Load();
        Assert.Equal(11, _host.StateMachine.Sums["a"].Sum);
    }

    [Fact]
    public void Lost_leadership_fails_all_waiting_operations_once_and_rejects_new_ones()
    {
        Load();
        var parked = Submit(Adding(("a", 1)));
        var deferred = Submit(
            new TestOperation(
                (stateMachine, decision, self) =>
                {
                    stateMachine.Deferred.Add(self);
                    decision.Defer();
                }
            )
        );
        _host.Unload(ErrorCode.NotController);
        _stateLog.HighWatermark = 1;
        _host.Release();
        Assert.Equal([ErrorCode.NotController], parked.Results);
        Assert.Equal([ErrorCode.NotController], deferred.Results);
        Assert.Equal([ErrorCode.NotController], Submit(Reading("a")).Results);

        _host.BeginLoad(0);
        Assert.Equal([ErrorCode.CoordinatorLoadInProgress], Submit(Reading("a")).Results);
    }

    [Fact]
    public void Parked_replies_are_bounded_except_for_internal_operations()
    {
        Load();
        for (var i = 0; i < 8; i++)
        {
            Submit(Adding(("a", 1)));
        }

        Assert.Equal([ErrorCode.ThrottlingQuotaExceeded], Submit(Adding(("a", 1))).Results);
        var internalOperation = Submit(new TestOperation((_, decision, _) => decision.Add(new Add("a", 1)), isInternal: true));
        Assert.Empty(internalOperation.Results);
        Commit(9);
        Assert.Equal([ErrorCode.None], internalOperation.Results);
        Assert.Equal(9, _host.StateMachine.Sums["a"].Sum);
    }

    [Fact]
    public void Deferred_operation_writes_its_records_immediately_and_is_finished_by_the_state_machine()
    {
        Load();
        var waiting = Submit(
            new TestOperation(
                (stateMachine, decision, self) =>
                {
                    stateMachine.Deferred.Add(self);
                    decision.Add(new Add("a", 1));
                    decision.Defer();
                }
            )
        );
        Commit(1);
        Assert.Empty(waiting.Results);
        Assert.Equal(1, _host.StateMachine.Sums["a"].Sum);

        waiting.Finish(ErrorCode.RebalanceInProgress);
        waiting.Finish(ErrorCode.None);
        Assert.Equal([ErrorCode.RebalanceInProgress], waiting.Results);
    }

    [Fact]
    public void Parked_operation_that_timed_out_is_not_completed_again()
    {
        Load();
        var operation = Submit(Adding(("a", 1)));
        operation.Finish(ErrorCode.RequestTimedOut);
        Commit(1);
        Assert.Equal([ErrorCode.RequestTimedOut], operation.Results);
    }

    [Fact]
    public void Completion_may_submit_the_next_operation()
    {
        Load();
        TestOperation? second = null;
        var first = Submit(Adding(("a", 1)));
        first.WhenDone = () => second = Submit(Adding(("a", 2)));
        Commit(1);
        Assert.NotNull(second);
        Assert.Equal(3, _host.StateMachine.Sums["a"].Sum);
        _stateLog.Fails = new StateLogAppend(ErrorCode.NotController, -1);
        var rejected = new TestOperation((_, decision, _) => decision.Add(new Add("a", 9)));
        TestOperation? third = null;
        rejected.WhenDone = () =>
        {
            _stateLog.Fails = null;
            third = Submit(Adding(("a", 4)));
        };
        Submit(rejected);
        Commit(3);
        Assert.Equal([ErrorCode.None], third!.Results);
        Assert.Equal(7, _host.StateMachine.Sums["a"].Sum);
    }

    [Fact]
    public void External_record_is_replayed_once_whether_or_not_a_load_is_running()
    {
        _stateLog.Records.Add(new Add("a", 1));
        _host.BeginLoad(0);
        _host.ReplayExternal(_stateLog.Records[0], 0);
        Assert.Empty(_host.StateMachine.Sums);
        _host.Load(_stateLog.Records[0], 0);
        _host.EndLoad(1);
        _stateLog.Records.Add(new Add("a", 2));
        _host.ReplayExternal(_stateLog.Records[1], 1);
        Assert.Equal(3, _host.StateMachine.Sums["a"].Sum);
    }

    [Fact]
    public void State_machine_is_unloaded_only_once()
    {
        _host.Unload(ErrorCode.NotController);
        Assert.Equal(0, _host.StateMachine.Unloads);
        Load();
        _host.Unload(ErrorCode.NotController);
        _host.Unload(ErrorCode.NotController);
        Assert.Equal(1, _host.StateMachine.Unloads);
    }

    [Fact]
    public void Operation_finished_during_its_decision_is_not_parked()
    {
        Load();
        Submit(
            new TestOperation(
                (_, decision, self) =>
                {
                    decision.Add(new Add("a", 1));
                    self.Finish(ErrorCode.RequestTimedOut);
                }
            )
        );
        Assert.Equal(0, _host.ParkedCount);
    }

    [Fact]
    public void Replies_with_the_same_dependency_complete_in_order()
    {
        Load();
        var order = new List<string>();
        for (var i = 0; i < 4; i++)
        {
            Submit(Adding(("a", 1)));
        }

        foreach (var name in new[] { "first", "second", "third" })
        {
            Submit(new TestOperation((_, decision, _) => decision.DependsOn(1)) { WhenDone = () => order.Add(name) });
        }

        Commit(4);
        Assert.Equal(["first", "second", "third"], order);
    }

    [Fact]
    public void Discarded_records_are_not_written()
    {
        Load();
        Submit(
            new TestOperation(
                (_, decision, _) =>
                {
                    decision.Add(new Add("a", 1));
                    var before = decision.Count;
                    decision.Add(new Add("b", 1));
                    decision.Add(new Add("b", 1));
                    decision.Truncate(before);
                }
            )
        );
        Assert.Equal([new Add("a", 1)], _stateLog.Records);
    }

    [Fact]
    public void Random_operations_and_reloads_match_the_replayed_state()
    {
        var random = new Barnabas.Base.Seams.Randomness(7);
        Load();
        for (var step = 0; step < 2000; step++)
        {
            switch (random.Next(6))
            {
                case 0:
                    _stateLog.HighWatermark =
                        _stateLog.HighWatermark + random.Next((int)(_stateLog.EndOffset - _stateLog.HighWatermark) + 1);
                    _host.Release();
                    break;
                case 1 when random.Chance(0.2):
                    _host.Unload(ErrorCode.NotController);
                    Load();
                    break;
                case 2 when random.Chance(0.2):
                    _stateLog.Fails = new StateLogAppend(ErrorCode.KafkaStorageError, -1, random.Chance(0.5));
                    Submit(Adding(("x", random.Next(9)), ("y", 1)));
                    _stateLog.Fails = null;
                    if (_host.State == StateMachineStatus.Unloaded)
                    {
                        Load();
                    }

                    break;
                default:
                    Submit(Adding((random.Next(3).ToString(), random.Next(9)), ("z", 1)));
                    break;
            }

            var model = _stateLog.Records.GroupBy(r => r.Name).ToDictionary(g => g.Key, g => g.Sum(r => r.Amount));
            Assert.Equal(model.OrderBy(p => p.Key), _host.StateMachine.Sums.ToDictionary(p => p.Key, p => p.Value.Sum).OrderBy(p => p.Key));
            if (step % 50 == 0)
            {
                Commit(_stateLog.EndOffset);
            }
        }
    }

    private static TestOperation Adding(params (string Name, int Amount)[] adds) =>
        new(
            (_, decision, _) =>
            {
                foreach (var (name, amount) in adds)
                {
                    decision.Add(new Add(name, amount));
                }
            }
        );

    private static TestOperation Reading(string name, bool declaresDependency = false) =>
        new(
            (stateMachine, decision, self) =>
            {
                var (sum, offset) = stateMachine.Sums.GetValueOrDefault(name);
                self.Seen = sum;
                if (declaresDependency)
                {
                    decision.DependsOn(offset);
                }
            }
        );

    private TestOperation Submit(TestOperation operation)
    {
        _host.Submit(operation, 0);
        return operation;
    }

    private void Commit(long highWatermark)
    {
        _stateLog.HighWatermark = highWatermark;
        _host.Release();
    }

    private void Load()
    {
        _host.BeginLoad(0);
        for (var i = 0; i < _stateLog.Records.Count; i++)
        {
            _host.Load(_stateLog.Records[i], i);
        }

        _host.EndLoad(0);
    }
}
