using Barnabas.App.Commands.Mirroring;
using Barnabas.Broker.Config;
using Barnabas.Client;
using Barnabas.Operations.Mirroring;
using Barnabas.Protocol.Mirroring;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands.Mirroring;

public sealed class FailbackTests : MirroredClusters
{
    private string Failback => $"mirror failback dr --from {West.Address} --save {At("tail.jsonl")} {Now}";

    [Fact]
    public async Task Tail_has_every_record_that_the_promoted_cluster_lacks_or_has_aborted()
    {
        await MirrorAsync();
        await using var producer = East.CreateProducer("till");
        var transaction = await producer.BeginTransactionAsync();
        await Site.WriteAsync(producer, "orders", "begun");
        await East.WriteAsync("orders", "c");
        await West.WaitForEndAsync("orders", 4);
        await East.AssertAsync(Failback, "has no promoted topic of a mirror 'dr'", code: 1);
        await West.AssertAsync("mirror promote dr --force --execute");
        await West.WriteAsync("orders", "west");

        await Site.WriteAsync(producer, "orders", "continued");
        await transaction.CommitAsync();
        transaction = await producer.BeginTransactionAsync();
        await Site.WriteAsync(producer, "orders", "dropped");
        await transaction.AbortAsync();
        transaction = await producer.BeginTransactionAsync();
        await Site.WriteAsync(producer, "orders", "open");
        await East.WriteAsync("orders", "plain");
        await East.CommitAsync("ahead", "orders", 7);
        await East.CommitAsync("behind", "orders", 1);

        await East.AssertAsync(Failback, "saved 5 records");
        Assert.Equal(["begun", "continued", "dropped aborted", "open unresolved", "plain"], ReadTail());
        Assert.Equal((4, 1), (await East.GetOffsetAsync("ahead", "orders"), await East.GetOffsetAsync("behind", "orders")));

        // The marker of the old coordinator must not reach the mirror topic.
        await transaction.AbortAsync();
        await West.AssertAsync($"produce orders {At("tail.jsonl")} -i jsonl --keep-partitions");
        await East.AssertAsync("mirror promote dr --idle-seconds 0 --execute");
        await East.WriteAsync("orders", "east");
        Assert.Equal("a b c west begun continued plain east", await East.ReadAsync("orders"));

        await East.AssertAsync(Failback.Replace("tail", "again"), "has already returned to this cluster", code: 1);
        await West.AssertAsync($"mirror failback dr --from {East.Address} --save {At("none.jsonl")} {Now}", "saved 0 records");
        await West.WaitForEndAsync("orders", 10);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Records_at_offsets_that_the_old_source_has_lost_and_reused_are_saved()
    {
        await MirrorAsync();
        await East.WriteAsync("orders", "c", "d", "e");
        await West.WaitForEndAsync("orders", 5);
        await West.AssertAsync("mirror promote dr --force --execute");
        await West.WriteAsync("orders", "west");

        await East.LoseRecordsAsync("orders", 3);
        await East.WriteAsync("orders", "x", "y", "z");

        await East.AssertAsync(Failback, "the logs differ before the point of the promotion");
        Assert.Equal(["x", "y", "z"], ReadTail());
        await East.WaitForEndAsync("orders", 6);
        Assert.Equal("a b c d e west", await East.ReadAsync("orders"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Mirrored_records_that_the_promoted_cluster_has_lost_are_saved()
    {
        await East.WriteAsync("orders", "c", "d");
        await MirrorAsync();
        await West.AssertAsync("mirror promote dr --force --execute");
        await West.LoseRecordsAsync("orders", 2);
        await West.WriteAsync("orders", "west");

        await East.AssertAsync(Failback, "the logs differ before the point of the promotion");
        Assert.Equal(["c", "d"], ReadTail());
        await East.WaitForValuesAsync("orders", "a b west");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task History_that_only_this_cluster_has_is_deleted_only_with_consent()
    {
        await MirrorAsync("orders --own-retention");
        await West.AssertAsync("mirror promote dr --force --execute");
        await West.WriteAsync("orders", "w1", "w2");
        await West.DeleteRecordsAsync("orders", 3);

        await East.AssertAsync(Failback, "2 older offsets that only this cluster has", code: 1);
        await East.AssertAsync(Failback.Replace(" --execute", ""), "--discard-older");
        await East.WriteAsync("orders", "c");
        Assert.Equal("a b c", await East.ReadAsync("orders"));
        await East.AssertAsync($"{Failback} --discard-older", "saved 1 record");
        await East.WaitForEndAsync("orders", 4);
        Assert.Equal("w2", await East.ReadAsync("orders"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task History_that_the_other_cluster_deletes_after_the_plan_stops_the_failback()
    {
        await MirrorAsync("orders --own-retention");
        await West.AssertAsync("mirror promote dr --force --execute");
        await East.Admin.Topics.SetPartitionCountAsync("orders", 3);
        var source = await MirrorSource.ReadAsync(West.Admin, default);
        var plan = await new FailbackPlanner(East.Admin, West.Admin, source, "dr", default)
        {
            Connection = new Dictionary<string, string?> { [MirrorKeys.BootstrapServers] = West.Address },
            IdleTime = TimeSpan.Zero,
        }.PlanFailbackAsync(new Dictionary<string, string?>());

        var error = await Assert.ThrowsAsync<BarnabasException>(() =>
            new Failback(East.Admin, West.Admin, "dr", plan).RunAsync(_ => West.DeleteRecordsAsync("orders", 1), _ => { }, default)
        );
        Assert.Contains("1 older offset that only this cluster has", error.Message);
        Assert.Equal("a b", await East.ReadAsync("orders"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Transaction_whose_abort_marker_the_promoted_cluster_has_deleted_is_saved()
    {
        await MirrorAsync();
        await using var producer = East.CreateProducer("till");
        var transaction = await producer.BeginTransactionAsync();
        await Site.WriteAsync(producer, "orders", "begun");
        await West.WaitForEndAsync("orders", 3);
        await West.AssertAsync("mirror promote dr --force --execute");
        await West.DeleteRecordsAsync("orders", 4);
        await transaction.CommitAsync();
        await East.WaitForEndAsync("orders", 4);

        await East.AssertAsync($"{Failback} --discard-older");
        Assert.Equal(["begun"], ReadTail());
    }

    [Fact]
    [ConfigKey("barnabas.mirror.failbacks")]
    [Trait("Category", "Slow")]
    public async Task Failback_of_the_last_drill_is_rejected_although_both_promotions_have_the_same_offsets()
    {
        await MirrorAsync();
        await West.ExpectAsync("mirror promote dr --force", "the source still responds");
        await West.AssertAsync("mirror promote dr --force --execute");
        await East.AssertAsync(Failback, "saved 0 records");
        await East.AssertAsync("mirror promote dr --force --execute");
        await East.WriteAsync("orders", "c");

        await East.AssertAsync(Failback.Replace("tail", "again"), "has already returned to this cluster", code: 1);
        await West.AssertAsync($"mirror failback dr --from {East.Address} --save {At("none.jsonl")} {Now}", "saved 0 records");
        await West.WaitForEndAsync("orders", 3);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Mistakes_change_nothing()
    {
        await MirrorAsync();
        await West.AssertAsync("mirror promote dr --force --execute");
        await East.WriteAsync("orders", "c");
        await West.AssertAsync(Failback.Replace(West.Address, East.Address), "--brokers must name the old source", code: 1);
        await East.AssertAsync(Failback.Replace("tail.jsonl", "missing/tail.jsonl"), "cannot be written", code: 1);
        await East.AssertAsync(Failback.Replace(" --execute", " -o jsonl"), "\"unmirroredOffsets\":1");
        Assert.Empty(Directory.GetFiles(At("")));

        await using (
            var consumer = new Consumer<string?, string>(
                new ConsumerOptions
                {
                    BootstrapServers = East.Address,
                    GroupId = "billing",
                    OffsetReset = OffsetReset.Earliest,
                }
            )
        )
        {
            consumer.Subscribe("orders");
            await consumer.ReadAsync().FirstAsync();
            await East.AssertAsync(Failback, "group billing has members in this cluster", code: 1);
        }

        File.WriteAllText(At("tail.jsonl"), "from the last outage\n");
        await East.AssertAsync(Failback, "already exists; name a new file", code: 1);
        await East.WriteAsync("orders", "d");
        Assert.Equal("a b c d", await East.ReadAsync("orders"));

        await East.Admin.Topics.DeleteAsync("orders");
        await CreateTopicAsync("orders");
        await East.AssertAsync(Failback, "because it was recreated", code: 1);
        Assert.Empty(await East.QueryAsync("mirror list"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Topics_that_truncation_cannot_repair_are_saved_and_copied_again()
    {
        string[] topics = ["compacted", "expired", "grown", "orders"];
        await CreateTopicAsync("compacted", "-c cleanup.policy=compact");
        await CreateTopicAsync("expired");
        await CreateTopicAsync("grown");
        await MirrorAsync(string.Join(',', topics));
        await West.AssertAsync("mirror promote dr --force --execute");
        await West.AssertAsync("mirror delete dr --execute");
        foreach (var topic in topics)
        {
            await West.WriteAsync(topic, "w1", "w2");
            await East.WriteAsync(topic, "e1", "e2");
        }

        await West.AssertAsync("config set topic compacted delete.retention.ms=0");
        await West.Admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [new("expired", 0)] = 3 });
        await East.Admin.Topics.SetPartitionCountAsync("grown", 3);
        await East.Admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [new("orders", 0)] = 3 });

        var rows = await East.QueryAsync($"{Failback} --discard-older");
        Assert.Equal(topics.Length, rows.Count);
        Assert.All(rows, row => Assert.Contains("copy again", $"{row.GetProperty("action")}"));
        Assert.Equal(["e1", "e2", "e1", "e2", "e1", "e2", "e2"], ReadTail());
        foreach (var topic in topics)
        {
            await East.WaitForEndAsync(topic, 4);
            Assert.Equal(await West.ReadAsync(topic), await East.ReadAsync(topic));
        }

        await East.AssertAsync("mirror promote dr --force --execute");
        await East.AssertAsync(Failback.Replace("tail", "again"), "topic grown has already returned to this cluster", code: 1);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Existing_file_is_never_overwritten_and_must_have_every_line()
    {
        var file = new TailFile(At("tail.jsonl"));
        Task SaveAsync(string text) => file.SaveAsync(write => Task.Run(() => write(System.Text.Encoding.UTF8.GetBytes(text))));

        await Assert.ThrowsAsync<IOException>(() => file.SaveAsync(_ => throw new IOException()));
        Assert.Empty(Directory.GetFiles(At("")));
        await SaveAsync("1\n2\n3\n");
        await SaveAsync("1\n3\n");
        await Assert.ThrowsAsync<IOException>(() => SaveAsync("3\n4\n"));
        Assert.Equal("1\n2\n3\n", File.ReadAllText(Assert.Single(Directory.GetFiles(At("")))));
    }
}
