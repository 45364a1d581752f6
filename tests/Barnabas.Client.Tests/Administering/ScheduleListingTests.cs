using System.Text;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Client.Administering;
using Barnabas.Client.Administering.Schedules;
using Barnabas.Client.Tests.Support;
using Barnabas.Messages;
using Barnabas.Protocol.Schedules;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Administering;

public sealed class ScheduleListingTests
{
    private const string Topic = "orders.later",
        Target = "orders";

    private static readonly TopicPartition First = new(Topic, 0);
    private static readonly DateTimeOffset Tomorrow = DateTimeOffset.FromUnixTimeSeconds(
        DateTimeOffset.UtcNow.AddDays(1).ToUnixTimeSeconds()
    );

    [Theory]
    [InlineData(16)]
    [InlineData(100_000)]
    public async Task Random_history_is_listed_by_due_time_with_any_memory_limit(int maxWaiting)
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        await using var admin = Admins.To(broker.Port);
        await admin.Topics.CreateAsync(new NewTopic(Target, 2));
        await admin.Schedules.CreateAsync(new(Topic, Target) { CheckTopic = "checks" });
        await using var producer = Producers.To(broker.Port);
        var random = new Random(1);
        var expected = new List<(DateTimeOffset Due, int Partition, int Number, string Name, ScheduledRecordState State)>();
        var sends = new List<Task>();
        for (var number = 0; number < 400; number++)
        {
            var (name, due, partition) = ($"name-{random.Next(60)}", Tomorrow.AddSeconds(random.Next(50)), random.Next(2));
            var action = random.GetItems<string?>([null, null, null, null, null, "hold", "hold", "cancel", "replace", "rollback"], 1)[0];
            expected.RemoveAll(each =>
                (each.Name, each.Partition) == (name, partition)
                && (action is "cancel" or "replace" || (action, each.State) is ("rollback", ScheduledRecordState.Held))
            );
            var isStored = action is not ("cancel" or "rollback");
            if (isStored)
            {
                expected.Add((due, partition, number, name, action == "hold" ? ScheduledRecordState.Held : ScheduledRecordState.Waiting));
            }

            sends.Add(producer.SendAsync(Create(name, $"{number}", isStored ? due : null, action) with { Partition = partition }).AsTask());
        }

        await Task.WhenAll(sends);
        expected.Sort();
        var someName = expected[^1].Name;
        ScheduledRecordFilter[] filters =
        [
            new(),
            new() { State = ScheduledRecordState.Held },
            new() { State = ScheduledRecordState.Waiting },
            new() { Name = someName },
        ];
        foreach (var filter in filters)
        {
            var listed = await (await CreateListingAsync(admin, maxWaiting)).ReadAsync(filter).ToListAsync();
            Assert.Equal(
                expected.Where(each => (filter.State ?? each.State) == each.State && (filter.Name ?? each.Name) == each.Name),
                listed.Select(record =>
                    (record.DueTime!.Value, record.Partition.Partition, int.Parse(record.Value), Decode(record.Name), record.State)
                )
            );
        }
    }

    [Fact]
    public async Task Only_committed_transactions_are_listed()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        await using var admin = Admins.To(broker.Port);
        await admin.Schedules.CreateAsync(new(Topic, Target));
        await using var producer = new Producer<string?, string?>(
            new ProducerOptions { BootstrapServers = broker.BootstrapServers, TransactionalId = "t" }
        );
        await using (var aborted = await producer.BeginTransactionAsync())
        {
            await producer.SendAsync(Create("aborted", "v", Tomorrow));
            await aborted.AbortAsync();
        }

        await using (var committed = await producer.BeginTransactionAsync())
        {
            await producer.SendAsync(Create("committed", "v", Tomorrow));
            await committed.CommitAsync();
        }

        // The next transaction can write only after the marker of the previous one.
        await using var open = await producer.BeginTransactionAsync();
        await producer.SendAsync(Create("open", "v", Tomorrow));
        await producer.SendAsync(Create("committed", null, null, "cancel"));
        Assert.Equal("committed", Decode(Assert.Single(await admin.Schedules.ListRecordsAsync(Topic).ToListAsync()).Name));
    }

    // With the low limit, the trimming interrupts a later replay. With the high limit, it removes records that are already indexed.
    [Theory]
    [InlineData(64)]
    [InlineData(100_000)]
    [Trait("Category", "Slow")]
    public async Task Each_record_is_listed_once_although_the_log_is_trimmed_meanwhile(int maxWaiting)
    {
        await using var broker = await EmbeddedBroker.StartAsync(
            new()
            {
                Config = new Dictionary<string, string>
                {
                    ["log.retention.check.interval.ms"] = "50",
                    ["barnabas.schedule.trim.delay.ms"] = "0",
                },
            }
        );
        await using var admin = Admins.To(broker.Port);
        await admin.Topics.CreateAsync(new NewTopic(Target));
        await admin.Topics.CreateAsync(
            new NewTopic(Topic)
            {
                Configs = new Dictionary<string, string> { [ScheduleSettings.TargetKey] = Target, ["internal.segment.bytes"] = "1048576" },
            }
        );
        await using var producer = Producers.To(broker.Port);
        var values = await FillAsync(producer);

        var listed = new List<ScheduledRecord>();
        await foreach (var record in (await CreateListingAsync(admin, maxWaiting)).ReadAsync(new()))
        {
            listed.Add(record);
            var start = listed.Count == 1 ? 0 : long.MaxValue;
            await Polling.Until(
                () => start >= values.Count,
                async () =>
                {
                    await producer.SendAsync(Create("garbage", new string('x', 200_000), Tomorrow));
                    await producer.SendAsync(Create("garbage", null, null, "cancel"));
                    await Task.Delay(20);
                    start = (await admin.Topics.GetBeginningOffsetsAsync([First]))[First];
                }
            );
        }

        Assert.Equal(values, listed.Select(record => Decode(record.Value)));
        Assert.Equal(Enumerable.Range(0, values.Count), listed.Select(record => (int)record.Offset));
        Assert.All(listed, record => Assert.Equal(ScheduleHeaders.DeliverAt, Assert.Single(record.Headers).Key));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Listing_follows_a_leader_change_and_includes_a_release_that_the_target_has_not_acknowledged()
    {
        await using var cluster = await EmbeddedCluster.StartAsync();
        await using var admin = new Admin(new AdminOptions { BootstrapServers = cluster.BootstrapServers });
        await admin.Topics.CreateAsync(
            new NewTopic(Target)
            {
                ReplicaAssignment =
                [
                    [3],
                ],
            }
        );
        await admin.Topics.CreateAsync(
            new NewTopic(Topic)
            {
                ReplicaAssignment =
                [
                    [1, 2, 3],
                ],
                Configs = new Dictionary<string, string> { ["barnabas.schedule.target"] = Target },
            }
        );
        await using var producer = new Producer<string?, string?>(new ProducerOptions { BootstrapServers = cluster.BootstrapServers });
        var values = await FillAsync(producer);
        var partition = (await admin.Topics.DescribeAsync(Topic)).Partitions[0];
        Assert.Equal(3, partition.Replicas.Count);

        var listed = new List<string>();
        await foreach (var record in (await CreateListingAsync(admin, 64)).ReadAsync(new()))
        {
            listed.Add(Decode(record.Value));
            await (listed.Count == 1 ? cluster.StopAsync(partition.Leader!.Value) : Task.CompletedTask);
        }

        Assert.Equal(values, listed);

        // The target's responses are lost, so the release that follows the record in the log stays open.
        cluster.GetFaults(3).Add("Produce", new RequestFault { LosesResponse = true }, int.MaxValue);
        var (offset, end) = ((await producer.SendAsync(Create("due", "v", null))).Offset, 0L);
        await Polling.Until(() => end > offset + 1, async Task () => end = (await admin.Topics.GetEndOffsetsAsync([First]))[First]);
        var open = Assert.Single(await admin.Schedules.ListRecordsAsync(Topic, new() { Name = "due" }).ToListAsync());
        Assert.Equal((offset, ScheduledRecordState.Waiting), (open.Offset, open.State));
        Assert.Single(await admin.Schedules.ListRecordsAsync(Topic, new() { Name = "0" }).ToListAsync());
    }

    [Fact]
    public async Task Corrupt_batch_fails_the_listing()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        using var proxy = new ProtocolProxy(broker.Port);
        await using var admin = Admins.To(proxy.Port);
        await admin.Schedules.CreateAsync(new(Topic, Target));
        await using var producer = Producers.To(broker.Port);
        await producer.SendAsync(Create("name", "value", Tomorrow));
        proxy.Intercept = exchange =>
        {
            if (exchange.Api == ApiKey.Fetch)
            {
                exchange.EditResponse<FetchResponse>(response => response.Responses[0].Partitions[0].Records![^1] ^= 1);
            }
        };
        var error = await Assert.ThrowsAsync<BarnabasException>(async () => await admin.Schedules.ListRecordsAsync(Topic).ToListAsync());
        Assert.Equal(ErrorCode.CorruptMessage, error.Error);
    }

    private static string Decode(byte[]? bytes) => Encoding.UTF8.GetString(bytes!);

    private static ProduceRecord<string?, string?> Create(string name, string? value, DateTimeOffset? due, string? action = null) =>
        new(Topic, name, value)
        {
            DeliverAt = due,
            Headers = action is null ? null : [new(ScheduleHeaders.Action, Encoding.UTF8.GetBytes(action))],
        };

    /// <summary>Sends more records than the first page of a listing holds, and returns their values.</summary>
    private static async Task<List<string>> FillAsync(Producer<string?, string?> producer)
    {
        List<string> values = [.. Enumerable.Range(0, 200).Select(number => $"{number}".PadRight(1000))];
        await Task.WhenAll(values.Select((value, number) => producer.SendAsync(Create($"{number}", value, Tomorrow)).AsTask()));
        return values;
    }

    private static async Task<ScheduleListing> CreateListingAsync(Admin admin, int maxWaiting) =>
        new(admin.Calls, await admin.Topics.DescribeAsync(Topic), await admin.Schedules.FindConfigAsync(Topic, default))
        {
            MaxWaiting = maxWaiting,
        };
}
