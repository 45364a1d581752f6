using Barnabas.Base;
using Barnabas.Client.Partitioners;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;
using static Barnabas.Client.Tests.Support.ScheduleBroker;
using Scheduled = Barnabas.Client.ProduceRecord<string?, string?>;

namespace Barnabas.Client.Tests.Scheduling;

/// <summary>Tests delayed sends and cancellation.</summary>
public sealed class DelayTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1),
        Millisecond = TimeSpan.FromMilliseconds(1),
        Tick = new(1);

    [Fact]
    public async Task Fractions_of_a_millisecond_are_rounded_up()
    {
        await using var broker = await StartAsync();
        await using var producer = broker.CreateProducer();
        var inOneMinute = broker.Time.GetUtcNow().ToOffset(TimeSpan.FromHours(2)) + Minute;
        await producer.SendAsync(new Scheduled(Schedule, null, "longer delay") { Delay = Minute + Tick });
        await producer.SendAsync(new Scheduled(Schedule, null, "later time") { DeliverAt = inOneMinute + Tick });
        await producer.SendAsync(new Scheduled(Schedule, null, "delay") { Delay = Minute });
        await producer.SendAsync(new Scheduled(Schedule, null, "time") { DeliverAt = inOneMinute });
        await producer.SendAsync(new Scheduled(Schedule, null, "past") { DeliverAt = inOneMinute.AddYears(-1) });
        broker.Time.Advance(Minute - Millisecond);
        Assert.Equal(["past"], await broker.ReadDeliveredAsync());
        broker.Time.Advance(Millisecond);
        Assert.Equal(["past", "delay", "time"], await broker.ReadDeliveredAsync());
        broker.Time.Advance(Millisecond);
        Assert.Equal(["past", "delay", "time", "longer delay", "later time"], await broker.ReadDeliveredAsync());
    }

    [Theory, InlineData(KeyHash.Murmur2), InlineData(KeyHash.Crc32), InlineData(KeyHash.None)]
    public async Task Cancel_and_replace_reach_keyless_records_from_another_producer(KeyHash hash)
    {
        await using var broker = await StartAsync(partitions: 5);
        await using var sender = broker.CreateProducer(options => options.KeyHash = hash);
        await using IProducer<string?, string?> other = broker.CreateProducer(options => options.KeyHash = hash);
        var ids = Enumerable.Range(0, 20).Select(i => $"{new string('é', i * 10)}{i}").ToList();
        var places = await Task.WhenAll(
            ids.Select(id => sender.SendAsync(new Scheduled(Schedule, null, id) { Id = id, Delay = Minute }).AsTask())
        );
        Assert.Equal(5, places.DistinctBy(place => place.Partition).Count());
        await Task.WhenAll(ids.Skip(2).Select(id => other.CancelAsync(Schedule, null, id).AsTask()));
        await other.SendAsync(
            new Scheduled(Schedule, null, "new")
            {
                Id = ids[1],
                Delay = Minute,
                Action = RecordAction.Replace,
            }
        );
        broker.Time.Advance(Minute);
        Assert.Equal(["0", "new"], (await broker.ReadDeliveredAsync()).Order());
    }

    [Fact]
    public async Task Cancel_selects_records_by_key_by_id_and_by_partition()
    {
        await using var broker = await StartAsync(partitions: 3);
        await using var producer = broker.CreateProducer();
        var keyed = await producer.SendAsync(new Scheduled(Schedule, "42", "by key") { Delay = Minute });
        await producer.SendAsync(new Scheduled(Schedule, "42", "by id") { Delay = Minute, Id = "reminder" });
        await producer.SendAsync(new Scheduled(Schedule, "42", "kept") { Delay = Minute, Id = "close" });
        var placed = await producer.SendAsync(
            new Scheduled(Schedule, "42", "by partition")
            {
                Delay = Minute,
                Id = "placed",
                Partition = (keyed.Partition + 1) % 3,
            }
        );
        await producer.CancelAsync(Schedule, "42");
        await producer.CancelAsync(Schedule, "42", "reminder");
        await producer.CancelAsync(Schedule, "42", "placed", placed.Partition);
        await producer.CancelAsync(Schedule, "never sent");
        broker.Time.Advance(Minute);
        Assert.Equal(["kept"], await broker.ReadDeliveredAsync());
    }

    [Fact]
    public async Task Delays_and_cancellations_follow_their_Kafka_transaction()
    {
        await using var broker = await StartAsync();
        await using IProducer<string?, string?> producer = broker.CreateProducer(options => options.TransactionalId = "orders-1");
        await using (var first = await producer.BeginTransactionAsync())
        {
            _ = producer.SendAsync(new Scheduled(Schedule, "a", "canceled") { Delay = Minute });
            _ = producer.SendAsync(new Scheduled(Schedule, "b", "kept") { Delay = Minute });
            await first.CommitAsync();
        }

        await using (await producer.BeginTransactionAsync())
        {
            await producer.SendAsync(new Scheduled(Schedule, "c", "aborted") { Delay = Minute });
            await producer.CancelAsync(Schedule, "b");
        }

        await using (var third = await producer.BeginTransactionAsync())
        {
            _ = producer.CancelAsync(Schedule, "a");
            await third.CommitAsync();
        }

        TopicReader.ReadCommitted(broker.Port, Schedule);
        Assert.Empty(await broker.ReadDeliveredAsync());
        broker.Time.Advance(Minute);
        Assert.Equal(["kept"], await broker.ReadDeliveredAsync());
    }

    [Fact]
    public async Task Properties_replace_the_stale_headers_of_a_consumed_record()
    {
        await using var broker = await StartAsync();
        await using var producer = broker.CreateProducer();
        await producer.SendAsync(
            new Scheduled(Schedule, "k", "v")
            {
                Headers = [new("barnabas.id", [1]), new("own", null), new("barnabas.delay.level", [3]), new("barnabas.action", [])],
                Id = "new",
                Delay = Minute,
                Action = RecordAction.Replace,
            }
        );
        Assert.Equal("own=null;barnabas.delay.ms=60000;barnabas.action=replace;barnabas.id=new;", broker.ReadSent()[0].Headers);
    }

    [Fact]
    public async Task Idempotent_producer_reports_the_brokers_reason_and_continues()
    {
        await using var broker = await StartAsync();
        await using var producer = broker.CreateProducer();
        for (var i = 0; i < 3; i++)
        {
            var error = await Assert.ThrowsAsync<BarnabasException>(async () =>
                await producer.SendAsync(new Scheduled(Schedule, "k", "too late") { Delay = TimeSpan.FromDays(400) })
            );
            Assert.Equal(ErrorCode.InvalidRecord, error.Error);
            Assert.Contains("barnabas.schedule.delay.max.ms", error.Message);
            Assert.DoesNotContain("may have been written", error.Message);
            await producer.SendAsync(new Scheduled(Schedule, "k", $"{i}") { Delay = TimeSpan.Zero });
        }

        Assert.Equal(["0", "1", "2"], await broker.ReadDeliveredAsync());
    }

    [Fact]
    public async Task Inconsistent_records_are_rejected_before_they_can_fail_a_batch()
    {
        var record = new Scheduled(Schedule, null, "v");
        Assert.Throws<ArgumentOutOfRangeException>(() => record with { Delay = Timeout.InfiniteTimeSpan });
        Assert.Throws<ArgumentOutOfRangeException>(() => record with { DeliverAt = default(DateTimeOffset) });
        Assert.Throws<ArgumentOutOfRangeException>(() => record with { Action = (RecordAction)6 });
        Assert.Throws<ArgumentException>(() => record with { Id = "" });
        var timed = record with { Delay = TimeSpan.Zero, DeliverAt = DateTimeOffset.MaxValue };
        Assert.Equal((TimeSpan.Zero, DateTimeOffset.MaxValue), (timed.Delay, timed.DeliverAt));
        Assert.Equal(record, timed with { Delay = null, DeliverAt = null });
        Assert.EndsWith(", id=a, action=Hold, delay=00:01:00", $"{record with { Id = "a", Action = RecordAction.Hold, Delay = Minute }}");

        await using var broker = await StartAsync();
        await using var producer = broker.CreateProducer(options => options.KeyHash = KeyHash.None);
        await AssertRejectedAsync(record with { Delay = Minute, DeliverAt = DateTimeOffset.UtcNow }, "only one");
        await AssertRejectedAsync(record with { Action = RecordAction.Replace, Partition = 0 }, "needs a name");
        await AssertRejectedAsync(record with { Action = RecordAction.Cancel, Id = "a", Delay = Minute }, "cannot have Delay");
        await AssertRejectedAsync(record with { Action = RecordAction.Cancel, Key = "a" }, "the partitioner ignores this key");
        Assert.Empty(broker.ReadSent());

        async Task AssertRejectedAsync(Scheduled invalid, string reason) =>
            Assert.Contains(reason, (await Assert.ThrowsAsync<ArgumentException>(async () => await producer.SendAsync(invalid))).Message);
    }
}
