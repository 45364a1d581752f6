using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Mirroring;
using Barnabas.Protocol.Mirroring;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands.Mirroring;

[Trait("Category", "Slow")]
public sealed class PromotionTests : MirroredClusters
{
    [Fact]
    public async Task Planned_promotion_waits_for_an_idle_source_open_transactions_and_new_topics()
    {
        await MirrorAsync("orders,late");
        await using var producer = East.CreateProducer("till");
        var transaction = await producer.BeginTransactionAsync();
        await Site.WriteAsync(producer, "orders", "c");
        await AssertWaitsAsync(TimeSpan.Zero, "has an open transaction in orders-0");
        await transaction.CommitAsync();
        await AssertWaitsAsync(TimeSpan.FromHours(1), "the source must receive no record for 3600 seconds");

        await CreateTopicAsync("late");
        await East.CommitAsync("billing", "orders", 3);
        await West.AssertAsync("mirror promote dr --idle-seconds 0 --execute", "promoted 2 topics");
        Assert.Equal(("a b c", "a b"), (await West.ReadAsync("orders"), await West.ReadAsync("late")));
        Assert.Equal(3, await West.GetOffsetAsync("billing", "orders"));
    }

    [Fact]
    [ConfigKey("barnabas.mirror.last.lag"), ConfigKey("barnabas.mirror.last.contact.ms")]
    public async Task Planned_promotion_waits_for_lag_and_forced_promotion_reports_what_is_lost()
    {
        await CreateTopicAsync("slow");
        await MirrorAsync("orders,slow");
        await using var producer = East.CreateProducer("till");
        var transaction = await producer.BeginTransactionAsync();
        await Site.WriteAsync(producer, "orders", "c");
        await West.WaitForEndAsync("orders", 3);

        // At this rate, each record takes minutes. The first fetch returns one of them.
        await West.AssertAsync("mirror pause dr");
        await East.WriteAsync("slow", [.. Enumerable.Repeat(new string('x', 400_000), 30)]);
        await West.AssertAsync("config set broker all barnabas.mirror.dr.max.bytes.per.second=1024");
        await West.AssertAsync("mirror resume dr");
        await AssertWaitsAsync(TimeSpan.Zero, "topic slow has lag", "slow");

        await East.Nodes.KillAsync(1);
        await AssertWaitsAsync(TimeSpan.Zero, "If the source is lost, add --force");
        await West.AssertAsync("mirror promote dr --force", "A group without mirrored offsets");
        var rows = await West.QueryAsync("mirror promote dr --force --execute");
        Assert.Equal(
            ["promoted 1", "promoted 0"],
            rows.Select(row => $"{row.GetProperty("state")} {row.GetProperty("abortedTransactions")}")
        );
        Assert.Equal(32 - (await West.ReadAsync("slow")).Split(' ').Length, rows[1].GetProperty("lastKnownLag").GetInt32());
        Assert.Equal(string.Concat(rows), string.Concat(await West.QueryAsync("mirror promote dr --force --execute")));
        await West.WriteAsync("orders", "d");
        Assert.Equal("a b d", await West.ReadAsync("orders"));
        Assert.Empty(await West.DiagnoseAsync());

        await East.Nodes.RestartAsync(1);
        await transaction.AbortAsync();
    }

    [Fact]
    public async Task Detached_topic_has_no_mirror_keys_and_new_producers_do_not_collide_in_rebuilt_producer_state()
    {
        await East.WriteAsync("orders", "c");
        await East.WriteAsync("orders", "d");
        await MirrorAsync();
        await West.AssertAsync($"mirror promote dr {Now}");
        await West.AssertAsync("config unset topic orders barnabas.mirror.name", "barnabas mirror delete dr --detach", code: 1);
        await West.AssertAsync("mirror delete dr --execute");
        Assert.Contains("restart those producers", await West.AssertAsync("mirror delete dr --detach --execute", "detached 1 topic"));
        await OperatedCluster.UntilAsync(async () =>
            !(await West.Admin.Configs.DescribeAsync(ConfigResource.Topic("orders"))).Any(entry => entry.Name.Contains("mirror"))
        );

        // A new replica, or one of Kafka, has only the batches.
        await West.Nodes.KillAsync(1);
        Array.ForEach(Directory.GetFiles(West.Nodes.DataDirectory, "*.snapshot", SearchOption.AllDirectories), File.Delete);
        await West.Nodes.RestartAsync(1);
        foreach (var value in (string[])["e", "f", "g"])
        {
            await West.WriteAsync("orders", value);
        }

        Assert.Equal("a b c d e f g", await West.ReadAsync("orders"));
    }

    [Fact]
    public async Task Broker_discards_the_producer_IDs_that_it_had_before_the_mirror()
    {
        await West.AssertAsync("topic create own");
        await West.WriteAsync("own", "x");
        await East.WriteAsync("orders", "c");
        await MirrorAsync();
        var mirrored = await GetProducerIdsAsync();
        await West.AssertAsync("mirror promote dr --force --execute");
        await West.WriteAsync("orders", "d");
        Assert.DoesNotContain(Assert.Single(await GetProducerIdsAsync()), mirrored);

        async Task<List<long>> GetProducerIdsAsync() =>
            [.. (await West.Admin.Transactions.DescribeProducersAsync(new TopicPartition("orders", 0))).Select(each => each.ProducerId)];
    }

    [Fact]
    public async Task State_topics_are_mirrored_and_a_collision_blocks_only_the_promotion_of_its_own_topic()
    {
        await West.AssertAsync("topic create a_b");
        await CreateTopicAsync("_capture.shop", "-c cleanup.policy=compact");
        await CreateTopicAsync("_mirror.copy", "-c cleanup.policy=compact");
        await East.CommitAsync("billing", "orders", 1);
        await MirrorAsync(".*");
        await CreateTopicAsync("a.b");

        await West.ExpectAsync("mirror promote dr", "this cluster lacks the source's topic a.b (cannot create the topic", code: 1);
        var rows = await West.QueryAsync($"mirror promote dr --topics _.*,orders {Now}");
        Assert.Equal(["_capture.shop", "_mirror.copy", "orders"], rows.Select(row => $"{row.GetProperty("topic")}"));
    }

    [Fact]
    public async Task Partitions_are_added_only_in_the_source_and_a_topic_with_more_fails_instead_of_stalling_a_switch()
    {
        await MirrorAsync();
        await West.AssertAsync("topic alter orders --partitions 3", "Add partitions in the source", code: 1);
        await East.AssertAsync("topic alter orders --partitions 3");
        await OperatedCluster.UntilAsync(async () => (await West.Admin.Topics.DescribeAsync("orders")).Partitions.Count == 3);

        await East.AssertAsync("topic create wide -p 1");
        var source = MirrorTopicSettings.FormatSource(East.Nodes.ClusterId, (await East.Admin.Topics.DescribeAsync("wide")).Id);
        await West.AssertAsync(
            $"topic create wide -p 2 -c barnabas.mirror.name=dr -c barnabas.mirror.state=mirroring -c barnabas.mirror.source={source}"
        );
        await West.AssertAsync($"mirror promote dr {Now}", "has 2 partitions, but the source's has 1", code: 1);
    }

    // Interrupts a planned promotion as soon as it waits for this reason, and asserts that it has not begun.
    private async Task AssertWaitsAsync(TimeSpan idleTime, string reason, string topic = "orders")
    {
        var mirrors = new MirrorAdmin(West.Admin);
        using var interrupt = new CancellationTokenSource(Polling.Limit);
        var last = "";
        void OnWait(string text)
        {
            last = text;
            if (text.Contains(reason, StringComparison.Ordinal))
            {
                interrupt.Cancel();
            }
        }

        var promotion = new MirrorPromotion(mirrors, "dr", topic.Equals) { IdleTime = idleTime };
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => promotion.RunAsync(OnWait, interrupt.Token));
        Assert.Contains(reason, last);
        Assert.All((await mirrors.DescribeAsync("dr", default)).Topics, each => Assert.Equal("Mirroring", $"{each.State}"));
    }
}
