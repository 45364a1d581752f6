using System.Text;
using Barnabas.Base;
using Barnabas.Protocol.Records;
using Barnabas.Protocol.Schedules;
using Barnabas.Shared;
using static Barnabas.Tests.Embedded.Schedules.ScheduleBroker;
using static Barnabas.Tests.Embedded.Schedules.TextRecord;

namespace Barnabas.Tests.Embedded.Schedules;

/// <summary>
/// Tests the situations that users of other brokers have reported as bugs or missing features. Those that need several nodes are in
/// <see cref="ClusterUserReportTests"/>.
/// </summary>
public sealed class UserReportTests
{
    // https://github.com/apache/rocketmq/issues/3473
    // A release writes Release to the schedule topic, the records to the target, and Done. Each row is the number of those batches on
    // disk at the time of the kill, where a half is a torn write.
    [Theory]
    [InlineData(0, 0), InlineData(0.5, 0), InlineData(1, 0), InlineData(1, 0.5), InlineData(1, 1), InlineData(1.5, 1), InlineData(2, 1)]
    [Trait("Category", "Slow")]
    public async Task Kill_at_each_release_step_delivers_one_copy(double journalBatches, double targetBatches)
    {
        await using var broker = await Start();
        string[] expected = [];

        // The first round interrupts the first release of a producer ID, and the second round a later release.
        foreach (var round in (int[])[1, 2])
        {
            var firstJournalOffset = broker.Send(Delayed($"a{round}", 10), Delayed($"b{round}", 10)) + 2;
            var firstTargetOffset = broker.GetOffset(Orders);
            await broker.AdvanceUntil(() => broker.GetOffset(Later) >= firstJournalOffset + 2, stepMs: 10);
            await broker.Stop();
            CutLog(broker, Later, firstJournalOffset, journalBatches, expectedBatches: 2);
            CutLog(broker, Orders, firstTargetOffset, targetBatches, expectedBatches: 1);
            await broker.Open();

            expected = [.. expected, $"a{round}", $"b{round}"];
            Assert.Equal(expected, broker.ValuesAfter(0));
            Polling.Until(() => IsDone(broker.Read(Later)[^1]));
        }
    }

    // https://github.com/apache/pulsar/issues/22716
    [Fact]
    public async Task Restart_releases_nothing_early()
    {
        await using var broker = await Start("barnabas.schedule.delay.ms=1800000");
        broker.Send(
            Delayed("duration", 30 * Minute),
            DueAt("time", broker.NowMs + (30 * Minute)),
            new("k", "level", "barnabas.delay.level=16"),
            new("k", "default")
        );
        broker.Advance(10 * Minute);
        await broker.Restart();
        Assert.Empty(broker.ValuesAfter(0));
        Assert.Empty(broker.ValuesAfter((20 * Minute) - 1));
        await broker.Restart();
        Assert.Empty(broker.ValuesAfter(0));
        Assert.Equal(["duration", "time", "level", "default"], broker.ValuesAfter(1));
    }

    // https://github.com/apache/pulsar/issues/21898
    [Fact]
    public async Task Retention_starts_at_the_release()
    {
        await using var broker = await Start(broker: $"log.retention.ms={Day} log.retention.check.interval.ms=1000");
        await broker.Create("ordinary");
        var sentMs = broker.NowMs;
        broker.Send(Delayed("late", 30 * Day));
        broker.Advance(10 * Day);
        await WaitForRetention();
        await WaitForRetention();

        Assert.Equal(["late"], broker.ValuesAfter(sentMs + (30 * Day) - broker.NowMs));
        await WaitForRetention();
        await WaitForRetention();
        Assert.Equal(sentMs + (30 * Day), Assert.Single(broker.Read()).TimestampMs);

        // The deletion of an old record shows that a retention pass has begun. A second deletion shows that the pass has ended.
        Task WaitForRetention()
        {
            var offset = Stored(broker.Produce("ordinary", [new("k", "v")], timestampMs: sentMs));
            return broker.AdvanceUntil(() => broker.GetOffset("ordinary", timestamp: -2) > offset, stepMs: 500);
        }
    }

    // https://github.com/apache/pulsar-site/pull/764
    [Fact]
    public async Task Long_delay_is_carried_and_the_space_around_it_is_freed()
    {
        await using var broker = await Start(broker: "log.retention.check.interval.ms=1000");
        var dueMs = broker.NowMs + (300 * Day);
        broker.Send(new TextRecord("k", "long", $"barnabas.deliver.at={dueMs}", "trace=7"));
        broker.SendAll(Enumerable.Range(0, 1000).Select(i => new TextRecord($"{i}", new string('v', 1000))));
        Assert.Equal(1000, broker.Settle().Count);
        Assert.InRange(GetLogBytes(), 1_000_000, long.MaxValue);

        // The next append rolls the segment, because segment.ms is seven days.
        broker.ValuesAfter(8 * Day);
        await broker.AdvanceUntil(() => GetLogBytes() < 100_000, Second);
        await broker.Restart();
        Assert.DoesNotContain("long", broker.ValuesAfter(dueMs - broker.NowMs - 1));
        broker.Advance(1);
        var released = Assert.Single(broker.Settle(), record => record.Value == "long");
        Assert.Equal(("k", "7", 0, dueMs), (released.Key, released.GetHeader("trace"), released.ScheduledOffset, released.DueMs));

        long GetLogBytes() =>
            new DirectoryInfo(Path.Join(broker.Data, $"{Later}-0")).GetFiles("*.log").Sum(file => file.Exists ? file.Length : 0);
    }

    // https://github.com/apache/pulsar/issues/14721
    [Fact]
    public async Task Equal_due_times_are_released_in_offset_order_and_not_early()
    {
        await using var broker = await Start();
        var names = Enumerable.Range(0, 2000).Select(i => $"{i}").ToList();
        broker.SendAll(names.Select(name => DueAt(name, broker.NowMs + 1_999)));
        Assert.Empty(broker.ValuesAfter(1_998));
        Assert.Equal(names, broker.ValuesAfter(1));
    }

    // https://github.com/apache/rocketmq/issues/6566
    // The clock stands still during the burst, so a rate limit or a pause between batches would stop it. bench/compare measures the speed.
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Burst_is_released_in_large_batches_without_pauses()
    {
        const int Count = 20_000;
        await using var broker = await Start(broker: TinyBudget);
        var dueMs = broker.NowMs + Minute;
        broker.SendAll(Enumerable.Range(0, Count).Select(i => DueAt($"{i}", dueMs)));
        broker.Advance(Minute);
        var released = broker.Settle();
        Assert.Equal(Enumerable.Range(0, Count).Select(i => $"{i}"), released.Select(record => record.Value));
        Assert.All(released, record => Assert.Equal(dueMs, record.TimestampMs));
        Assert.InRange(released.DistinctBy(record => record.Batch.BaseOffset).Count(), 1, Count / 20);
    }

    // https://github.com/apache/pulsar/issues/16763
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Far_more_records_wait_than_the_index_holds()
    {
        const int Count = 10_000,
            MinEntryBytes = 64;
        await using var broker = await Start(broker: TinyBudget);
        var random = new Random(1);
        var records = Enumerable.Range(0, Count).Select(i => (Name: $"{i}", DelayMs: random.NextInt64(1, 10 * Hour))).ToList();
        broker.SendAll(records.Select(record => Delayed(record.Name, record.DelayMs)));
        Assert.Empty(broker.Settle());
        Polling.Until(() => broker.GetMetric("barnabas_schedule_waiting") > 0);
        Assert.InRange(broker.GetMetric("barnabas_schedule_waiting"), 0, TinyBudgetBytes / MinEntryBytes);

        for (var hours = 2; hours <= 10; hours += 2)
        {
            var due = records.Where(record => record.DelayMs <= hours * Hour).OrderBy(record => record.DelayMs);
            Assert.Equal(due.Select(record => record.Name), broker.ValuesAfter(2 * Hour));
            if (hours == 4)
            {
                await broker.Restart();
            }
        }
    }

    // https://github.com/apache/pulsar/issues/20452
    [Fact]
    public async Task Delay_holds_for_every_consumer_and_a_misdirected_header_is_rejected()
    {
        await using var broker = await Start();
        broker.Send(Delayed("a", Minute));
        Assert.Equal(ErrorCode.InvalidRecord, broker.Produce(Orders, [Delayed("misdirected", Minute)]).ErrorCode);
        Assert.Empty(broker.ValuesAfter(Minute - 1));
        Assert.Empty(broker.Read(readCommitted: true));
        Assert.Equal(["a"], broker.ValuesAfter(1));
        Assert.Equal("a", Assert.Single(broker.Read(readCommitted: true)).Value);
    }

    // https://github.com/apache/pulsar/pull/25310
    [Theory, InlineData(-Day), InlineData(Day)]
    public async Task Delay_counts_from_the_clock_of_the_leader(long clientSkewMs)
    {
        await using var broker = await Start();
        Stored(broker.Produce(Later, [Delayed("a", Minute)], timestampMs: broker.NowMs + clientSkewMs));
        Assert.Empty(broker.ValuesAfter(Minute - 1));
        Assert.Equal(["a"], broker.ValuesAfter(1));
    }

    // https://github.com/apache/pulsar/issues/11180
    [Fact]
    public async Task Cancel_by_key_also_reaches_records_beyond_the_horizon()
    {
        await using var broker = await Start(broker: TinyBudget);
        var numbers = Enumerable.Range(0, 5_000).ToList();
        broker.SendAll(numbers.Select(i => Delayed($"{i}", Minute + i)));
        broker.SendAll(numbers.Where(i => i % 10 != 0).Select(i => new TextRecord($"{i}", null, "barnabas.action=cancel")));
        Assert.Equal(numbers.Where(i => i % 10 == 0).Select(i => $"{i}"), broker.ValuesAfter(Hour));
    }

    // https://github.com/MassTransit/MassTransit/issues/5116
    [Fact]
    public async Task Cancel_needs_only_the_name_that_the_sender_chose()
    {
        await using var broker = await Start();
        broker.Send(
            new("order", "reminder", "barnabas.id=reminder-42", "barnabas.delay.ms=1000"),
            new("order", "timeout", "barnabas.id=timeout-42", "barnabas.delay.ms=1000")
        );
        await broker.Restart();
        broker.Send(Action("cancel", "timeout-42"));
        Assert.Equal(["reminder"], broker.ValuesAfter(Second));
    }

    // https://github.com/apache/pulsar/pull/17548
    [Fact]
    public async Task Transaction_keeps_the_delay_and_an_abort_releases_nothing()
    {
        await using var broker = await Start();
        broker.SendInTransaction(Delayed("committed", Minute))(true);
        broker.SendInTransaction(Delayed("aborted", Minute), Delayed("aborted and due", 0))(false);
        Assert.Empty(broker.ValuesAfter(Minute - 1));
        Assert.Equal(["committed"], broker.ValuesAfter(1));
        await broker.Restart();
        Assert.Equal(["committed"], broker.ValuesAfter(Hour));
    }

    // https://github.com/apache/rocketmq/issues/2694
    [Theory, InlineData(true), InlineData(false)]
    public async Task First_verdict_stands(bool inOneBatch)
    {
        await using var broker = await Start(WithChecks);
        broker.Send(Held("rolled back"), Held("committed", "barnabas.delay.ms=1000"));
        TextRecord[] verdicts =
        [
            Action("rollback", "rolled back"),
            Action("commit", "committed"),
            Action("commit", "rolled back"),
            Action("rollback", "committed"),
            Action("commit", "committed"),
        ];
        Array.ForEach([.. verdicts.Chunk(inOneBatch ? verdicts.Length : 1)], batch => broker.Send(batch));
        Assert.Equal(["committed"], broker.ValuesAfter(Second));
        await broker.Restart();
        broker.Send(verdicts[2..]);
        Assert.Equal(["committed"], broker.ValuesAfter(Hour));
    }

    // https://github.com/apache/rocketmq/issues/8158
    [Theory, InlineData("commit"), InlineData("rollback"), InlineData("cancel")]
    public async Task No_check_follows_a_verdict(string verdict)
    {
        await using var broker = await Start(WithChecks);

        // The delay keeps the committed record in the schedule topic while further checks would be due.
        broker.Send(Held("decided", $"barnabas.delay.ms={Hour}"), Held("undecided"));
        broker.AssertChecksAfter(6 * Second, 2);
        broker.Send(Action(verdict, "decided"));
        broker.AssertChecksAfter(30 * Second, 3);
        await broker.Restart();
        broker.AssertChecksAfter(30 * Second, 4);
        Assert.Equal(["decided", "undecided", "undecided", "undecided"], broker.Read(Checks).Select(check => check.Value));
    }

    // https://github.com/apache/rocketmq/issues/8311
    [Fact]
    public async Task Only_sent_checks_count_and_the_record_is_then_parked_instead_of_dropped()
    {
        await using var broker = await Start($"{WithChecks} barnabas.schedule.check.attempts=3");
        await broker.Delete(Checks);
        broker.Send(Held("a"));
        await broker.AdvanceInSteps(20, Minute);
        await broker.Create(Checks);
        await broker.AdvanceUntil(() => broker.GetMetric("barnabas_schedule_parked") == 1, 10 * Second);
        Assert.Empty(broker.ValuesAfter(Day));
        await broker.Restart();
        Assert.Empty(broker.ValuesAfter(Day));
        Assert.Equal(["1", "2", "3"], broker.Read(Checks).Select(check => check.GetHeader("barnabas.check.attempt")));

        broker.Send(Action("commit", "a"));
        Assert.Equal(["a"], broker.ValuesAfter(0));
    }

    private static bool IsDone(TextRecord journalRecord) =>
        ProgressRecords.TryReadDone(Encoding.Latin1.GetBytes(journalRecord.GetHeader("barnabas.journal")), out _);

    // Truncates a stopped broker's log after some of the batches from an offset, and deletes the files that a clean shutdown wrote.
    internal static void CutLog(ScheduleBroker broker, string topic, long fromOffset, double keptBatches, int expectedBatches)
    {
        var directory = Path.Join(broker.Data, $"{topic}-0");
        var segment = Directory.GetFiles(directory, "*.log").Max()!;
        var bytes = File.ReadAllBytes(segment);
        var starts = new List<int>();
        for (var at = 0; RecordBatchHeader.TryRead(bytes.AsSpan(at), out var batch); at += (int)batch.SizeBytes)
        {
            starts.AddRange(batch.BaseOffset >= fromOffset ? [at] : []);
        }

        Assert.Equal(expectedBatches, starts.Count);
        starts.Add(bytes.Length);
        File.WriteAllBytes(segment, bytes[..((starts[(int)keptBatches] + starts[(int)Math.Ceiling(keptBatches)]) / 2)]);
        string[] written =
        [
            .. Directory.GetFiles(directory, "*.snapshot"),
            .. Directory.GetFiles(directory, "*index"),
            .. Directory.GetFiles(broker.Data, "*-checkpoint"),
            Path.Join(broker.Data, ".kafka_cleanshutdown"),
        ];
        Array.ForEach(written, File.Delete);
    }
}
