using Barnabas.Base;
using Barnabas.Messages;
using static Barnabas.Tests.Embedded.Schedules.ScheduleBroker;
using static Barnabas.Tests.Embedded.Schedules.TextRecord;

namespace Barnabas.Tests.Embedded.Schedules;

/// <summary>Tests cancel, replace and half messages.</summary>
public sealed class ActionTests
{
    [Theory, InlineData(true), InlineData(false)]
    public async Task Cancel_and_replace_drop_all_earlier_records_of_their_name_and_no_others(bool byId)
    {
        await using var broker = await Start();
        broker.Send(Named("a", "a1", 10), Named("a", "a2", 20), Named("b", "b1", 10), Named("b", "b2", 50), Named("c", "c1", 10));
        broker.Send(Named("a", null, null, "cancel"), Named("a", "a3", 20), Named("unknown", null, null, "cancel"));
        broker.Send(Named("b", "b3", 30, "replace"), Named("new", "new", 40, "replace"));
        Assert.Equal(["c1"], broker.ValuesAfter(10));
        await broker.Restart();
        Assert.Equal(["c1", "a3", "b3", "new"], broker.ValuesAfter(Day));

        TextRecord Named(string name, string? value, int? delayMs, string? action = null) =>
            new(
                byId ? "shared key" : name,
                value,
                [
                    .. byId ? [$"barnabas.id={name}"] : (string[])[],
                    .. delayMs is null ? [] : (string[])[$"barnabas.delay.ms={delayMs}"],
                    .. action is null ? [] : (string[])[$"barnabas.action={action}"],
                ]
            );
    }

    [Fact]
    public async Task Record_with_an_id_is_not_named_by_its_key()
    {
        await using var broker = await Start();
        broker.Send(new("order", "with an ID", "barnabas.id=x", "barnabas.delay.ms=1"), Delayed("order", 1), Delayed("other", 1));
        broker.Send(new("order", null, "barnabas.action=cancel"), new(null, null, "barnabas.action=cancel", "barnabas.id=other"));
        Assert.Equal(["with an ID"], broker.ValuesAfter(1));
    }

    [Fact]
    public async Task Cancel_reaches_only_its_own_partition()
    {
        await using var broker = await Start(partitions: 2);
        broker.Send(Delayed("a", 1));
        Stored(broker.Produce(Later, [Action("cancel", "a")], partition: 1));
        Assert.Equal(["a"], broker.ValuesAfter(1));
        Assert.Empty(broker.Settle(partition: 1));
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Actions_in_a_transaction_take_effect_only_if_it_commits(bool commits)
    {
        await using var broker = await Start(WithChecks);
        broker.Send(Delayed("waiting", Second), Held("held"));
        var end = broker.SendInTransaction(Action("cancel", "waiting"), Action("commit", "held"));
        Assert.Empty(broker.ValuesAfter(1));
        end(commits);
        Assert.Equal([commits ? "held" : "waiting"], broker.ValuesAfter(Second));
    }

    [Theory]
    [InlineData("cancel", true, "other"), InlineData("cancel", false, "other a")]
    [InlineData("replace", true, "other new"), InlineData("replace", false, "other a")]
    public async Task Due_record_waits_for_the_marker_of_an_action_that_names_it(string action, bool commits, string expected)
    {
        await using var broker = await Start();
        broker.Send(Delayed("a", Second), Delayed("other", 2 * Second));
        var end = broker.SendInTransaction(new TextRecord("a", "new", $"barnabas.action={action}"));
        Assert.Equal(["other"], broker.ValuesAfter(2 * Second));
        await broker.Restart();
        Assert.Equal(["other"], broker.ValuesAfter(0));
        end(commits);
        Assert.Equal(expected.Split(' '), broker.ValuesAfter(0));
    }

    [Theory]
    [InlineData("commit"), InlineData("rollback")]
    public async Task Held_record_is_not_checked_while_its_verdict_waits_for_the_marker(string verdict)
    {
        await using var broker = await Start(WithChecks);
        broker.Send(Held("decided"), Held("other"));
        var end = broker.SendInTransaction(Action(verdict, "decided"));
        broker.AssertChecksAfter(6 * Second, count: 1);
        end(false);
        broker.AssertChecksAfter(0, count: 2);
    }

    [Fact]
    public async Task Rollback_does_not_drop_a_record_that_was_never_held()
    {
        await using var broker = await Start(WithChecks);
        broker.Send(Delayed("a", Second), Delayed("b", Second));
        broker.Send(Action("rollback", "a"), Action("commit", "b"));
        Assert.Empty(broker.ValuesAfter(Second - 1));
        Assert.Equal(["a", "b"], broker.ValuesAfter(1));
    }

    [Fact]
    public async Task Held_record_waits_for_its_commit_and_for_its_due_time()
    {
        await using var broker = await Start(WithChecks);
        broker.Send(Action("commit", "late commit"));
        broker.Send(Held("late commit", "barnabas.delay.ms=10"), Held("early commit", "barnabas.delay.ms=1000"));
        broker.Send(Action("commit", "early commit"));
        Assert.Empty(broker.ValuesAfter(999));
        Assert.Equal(["early commit"], broker.ValuesAfter(1));
        broker.Send(Action("commit", "late commit"));
        Assert.Equal(["early commit", "late commit"], broker.ValuesAfter(0));
        Assert.Equal(
            ["barnabas.id=late commit", $"barnabas.scheduled.due={broker.NowMs}", "barnabas.scheduled.offset=1"],
            broker.Read()[1].Headers
        );
    }

    [Fact]
    public async Task Checks_follow_the_settings_and_name_the_partition_for_the_verdict()
    {
        await using var broker = await Start(
            $"{WithChecks} barnabas.schedule.check.after.ms=100 barnabas.schedule.check.interval.ms=700 barnabas.schedule.check.attempts=2",
            partitions: 2
        );
        var sentMs = broker.NowMs;
        Stored(broker.Produce(Later, [Held("id", "trace=7")], partition: 1));
        foreach (var (ms, checks) in ((long, int)[])[(99, 0), (1, 1), (699, 1), (1, 2), (700, 2), (Day, 2)])
        {
            broker.AssertChecksAfter(ms, checks, partition: 1);
        }

        Assert.Empty(broker.Read(Orders, partition: 1));
        var check = broker.Read(Checks)[1];
        Assert.Equal(("key", "id", sentMs + 800), (check.Key, check.Value, check.TimestampMs));
        Assert.Equal(
            [
                "barnabas.id=id",
                "trace=7",
                $"barnabas.scheduled.due={sentMs}",
                "barnabas.scheduled.offset=0",
                $"barnabas.scheduled.topic={Later}",
                "barnabas.scheduled.partition=1",
                "barnabas.check.attempt=2",
            ],
            check.Headers
        );
    }

    [Theory, InlineData("rollback"), InlineData("cancel")]
    public async Task Parked_record_can_be_dropped(string action)
    {
        await using var broker = await Start($"{WithChecks} barnabas.schedule.check.attempts=1");
        broker.Send(Held("dropped"), Held("kept"));
        await broker.AdvanceUntil(() => broker.GetMetric("barnabas_schedule_parked") == 2, 10 * Second);
        broker.Send(Action(action, "dropped"), Action("commit", "dropped"), Action("commit", "kept"));
        Assert.Equal(["kept"], broker.ValuesAfter(0));
    }

    [Fact]
    public async Task Held_and_uncommitted_records_do_not_block_the_last_stable_offset_of_the_target()
    {
        await using var broker = await Start(WithChecks);
        broker.Send(Held("held"));
        broker.SendInTransaction(Held("uncommitted"));
        broker.Send(Delayed("released", 1));
        Stored(broker.Produce(Orders, [new("k", "direct")]));
        Assert.Equal(["direct", "released"], broker.ValuesAfter(Minute));
        Assert.Equal(broker.GetOffset(Orders), broker.GetOffset(Orders, readCommitted: true));
        Assert.Equal(["direct", "released"], broker.Read(readCommitted: true).Select(record => record.Value));
    }

    [Fact]
    public async Task Holds_beyond_half_the_memory_budget_are_rejected_until_verdicts_free_it()
    {
        const int MinEntryBytes = 64,
            MaxEntryBytes = 128;
        await using var broker = await Start(WithChecks, broker: TinyBudget);
        broker.Settle();
        var held = 0;
        ProduceResponse.PartitionProduceResponse response;
        while ((response = broker.Produce(Later, [Held($"{held}")])).ErrorCode == ErrorCode.None && held < TinyBudgetBytes / MinEntryBytes)
        {
            held++;
        }

        Assert.Equal(ErrorCode.PolicyViolation, response.ErrorCode);
        Assert.Contains("barnabas.schedule.memory.bytes", response.ErrorMessage);
        Assert.InRange(held, TinyBudgetBytes / 2 / MaxEntryBytes, TinyBudgetBytes / 2 / MinEntryBytes);

        // Delays and verdicts are still accepted. The last commit is for the rejected record.
        broker.Send(Delayed("delayed", 1));
        broker.SendAll(Enumerable.Range(0, held + 1).Select(i => Action("commit", $"{i}")));
        Assert.Equal(Enumerable.Range(0, held).Select(i => $"{i}").Append("delayed"), broker.ValuesAfter(1));
        broker.Send(Held("accepted again"));
    }
}
