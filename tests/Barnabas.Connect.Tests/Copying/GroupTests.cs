using Barnabas.Broker.Faults;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Connect.Copying.Config;
using Barnabas.Messages;
using Barnabas.Shared;
using static Barnabas.Connect.Tests.Copying.TestCluster;

namespace Barnabas.Connect.Tests.Copying;

/// <summary>Checks the translation of group offsets against the records on the target.</summary>
public sealed class GroupTests
{
    // https://github.com/strimzi/strimzi-kafka-operator/issues/9609
    [Theory]
    [Trait("Category", "Slow")]
    [InlineData(128, false)]
    [InlineData(2, false)]
    [InlineData(128, true)]
    public async Task Every_offset_becomes_that_of_the_first_record_that_the_group_has_not_read(int recentCommits, bool restarts)
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.CreateAsync("orders");
        rig.Limits = rig.Limits with { RecentCommits = recentCommits };
        var mirror = rig.Run();
        List<long> offsets = [0, 1];
        var total = 0;
        foreach (var count in new[] { 3, 2500, 1, 40, 1800, 7 })
        {
            offsets.Add(await rig.East.GetEndAsync("orders"));
            await rig.East.WriteTransactionAsync("orders", Numbers(0, count / 2), commits: false);
            await rig.East.WriteTransactionAsync("orders", Numbers(total, count), commits: true);
            await rig.East.WriteAsync("orders", ["plain"]);
            await mirror.UntilCopied(total += count + 1);
            await AbortOnTargetAsync(rig.West, count);
        }

        if (restarts)
        {
            await mirror.StopAsync();
            mirror = rig.Run();
        }

        var copies = await rig.West.ReadAsync("orders");
        var random = new Random(1);
        long[] origins =
        [
            .. offsets
                .SelectMany(offset => new[] { offset - 2, offset - 1, offset, offset + 1 })
                .Where(offset => offset >= 0)
                .Concat(Enumerable.Range(0, 30).Select(_ => random.NextInt64(copies[^1].OriginOffset)))
                .Distinct(),
        ];
        await Task.WhenAll(origins.Select(origin => rig.East.CommitAsync($"g{origin}", "orders", origin, metadata: "note")));
        await mirror.UntilMirroring("orders");
        await mirror.UntilGroupsSynced();
        foreach (var origin in origins)
        {
            Assert.Equal(
                (origin, new GroupOffset(copies.First(copy => copy.OriginOffset >= origin).Offset, "note")),
                (origin, await rig.West.FindOffsetAsync($"g{origin}", "orders"))
            );
        }

        // An aborted transaction is what a crashed instance leaves behind.
        static Task AbortOnTargetAsync(TestCluster target, int count) =>
            target.WriteTransactionAsync("orders", Numbers(0, count), commits: false);
    }

    // https://issues.apache.org/jira/browse/KAFKA-12635
    [Fact]
    public async Task Group_of_an_emptied_partition_starts_at_the_end_of_the_target()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.WriteAsync("orders", Numbers(0, 50));
        await rig.East.CommitAsync("billing", "orders", 50);
        await rig.East.Admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [new("orders", 0)] = 50 });
        var mirror = rig.Run();
        await mirror.UntilMirroring("orders");
        await mirror.UntilGroupsSynced();
        Assert.Equal(0, (await rig.West.FindOffsetAsync("billing", "orders"))!.Offset);
    }

    // https://github.com/apache/kafka/pull/13178
    [Fact]
    public async Task Group_that_is_ahead_of_the_mirror_is_not_committed_beyond_the_copy()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.WriteAsync("orders", Numbers(0, 5));
        await rig.CopyAsync(5);
        var end = (await rig.West.ReadAsync("orders"))[^1].Offset + 1;
        await rig.East.WriteAsync("orders", Numbers(5, 95));
        await rig.East.CommitAsync("billing", "orders", 90);
        rig.East.Broker.Faults.Add(ApiKey.Fetch, new RequestFault { DropsConnection = true }, int.MaxValue);
        var mirror = rig.Run();
        await mirror.Until(_ => mirror.Find("orders")?.Lag == 95);
        await mirror.UntilGroupsSynced();
        Assert.InRange((await rig.West.FindOffsetAsync("billing", "orders"))!.Offset, end, await rig.West.GetEndAsync("orders"));

        rig.East.Broker.Faults.Clear();
        await mirror.UntilCopied(95);
        var copy = (await rig.West.ReadAsync("orders")).Single(record => record.Value == "90");
        await mirror.UntilGroupsSynced();
        Assert.Equal(copy.Offset, (await rig.West.FindOffsetAsync("billing", "orders"))!.Offset);
    }

    [Fact]
    public async Task Rewind_follows_but_progress_on_the_target_is_never_lowered()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.WriteAsync("orders", Numbers(0, 20));
        await rig.CopyAsync(20);
        var copies = await rig.West.ReadAsync("orders");
        await Task.WhenAll(new[] { "rewound", "moved", "excluded" }.Select(group => rig.East.CommitAsync(group, "orders", 10)));
        var settings = MirrorRig.GetSettings(rig.East, rig.West) with { Groups = new NameFilter("groups", ".*", "excluded") };
        var mirror = rig.Run(settings);
        await mirror.UntilGroupsSynced();

        // The second round shows that the first one's record of its commits has reached the session.
        await mirror.UntilGroupsSynced();
        var commits = mirror.Status.Totals.Commits;
        await mirror.Until(status => status.Totals.Commits > commits + 1);
        await mirror.StopAsync();
        await rig.East.CommitAsync("rewound", "orders", 3);
        await rig.West.CommitAsync("moved", "orders", copies[15].Offset);
        await rig.Run(settings).UntilGroupsSynced();
        Assert.Equal(copies[3].Offset, (await rig.West.FindOffsetAsync("rewound", "orders"))!.Offset);
        Assert.Equal(copies[15].Offset, (await rig.West.FindOffsetAsync("moved", "orders"))!.Offset);
        Assert.Null(await rig.West.FindOffsetAsync("excluded", "orders"));
    }

    [Fact]
    public async Task Group_with_members_on_the_target_is_left_alone()
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.WriteAsync("orders", Numbers(0, 5));
        await rig.CopyAsync(5);
        await using var member = new Consumer<string?, string?>(
            new ConsumerOptions
            {
                BootstrapServers = rig.West.Bootstrap,
                GroupId = "billing",
                EnableAutoCommit = false,
                OffsetReset = OffsetReset.Earliest,
            }
        );
        member.Subscribe("orders");
        await member.ReadAsync().FirstAsync().AsTask().WaitAsync(Polling.Limit);
        await rig.East.CommitAsync("billing", "orders", 4);
        await rig.Run().UntilGroupsSynced();
        Assert.Null(await rig.West.FindOffsetAsync("billing", "orders"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Topic_with_another_writer_is_not_translated(bool repeatsHeader)
    {
        await using var rig = await MirrorRig.StartAsync();
        await rig.East.WriteAsync("orders", ["0", "1"]);
        var mirror = rig.Run();
        await mirror.UntilCopied(2);
        var headers = (await rig.West.ReadAsync("orders"))[0].Headers;
        await rig.West.SendAsync(new ProduceRecord<string?, string?>("orders", null, "local") { Headers = repeatsHeader ? headers : null });
        await rig.East.WriteAsync("orders", ["2", "3"]);
        await mirror.UntilCopied(4);
        await rig.East.CommitAsync("billing", "orders", 3);
        await mirror.UntilGroupsSynced();
        Assert.Null(await rig.West.FindOffsetAsync("billing", "orders"));
        await mirror.Until(_ =>
            mirror.Find("orders")!.Note == "group offsets are not translated, because the target topic has other writers"
        );
    }
}
