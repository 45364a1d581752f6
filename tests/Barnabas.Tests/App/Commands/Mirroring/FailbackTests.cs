using System.Text.Json;
using Barnabas.App.Commands.Mirroring;
using Barnabas.Client;
using Barnabas.Protocol.Records;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands.Mirroring;

[Trait("Category", "Slow")]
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
    public async Task Records_at_offsets_that_the_old_source_has_lost_and_reused_are_saved()
    {
        await MirrorAsync();
        await East.WriteAsync("orders", "c", "d", "e");
        await West.WaitForEndAsync("orders", 5);
        await West.AssertAsync("mirror promote dr --force --execute");
        await West.WriteAsync("orders", "west");

        // A power failure loses the last two batches.
        await East.Nodes.KillAsync(1);
        var segment = Directory.GetFiles(East.Nodes.DataDirectory, "*.log", SearchOption.AllDirectories)
            .Single(file => file.Contains("orders-0", StringComparison.Ordinal));
        var (bytes, length) = (File.ReadAllBytes(segment), 0);
        while (RecordBatchHeader.TryRead(bytes.AsSpan(length), out var header) && header.BaseOffset < 3)
        {
            length += (int)header.SizeBytes;
        }

        File.WriteAllBytes(segment, bytes[..length]);
        await East.Nodes.RestartAsync(1);
        await East.WriteAsync("orders", "x", "y", "z");

        await East.AssertAsync(Failback, "the logs differ before the point of the promotion");
        Assert.Equal(["x", "y", "z"], ReadTail());
        await East.WaitForEndAsync("orders", 6);
        Assert.Equal("a b c d e west", await East.ReadAsync("orders"));
    }

    [Fact]
    [ConfigKey("barnabas.mirror.failbacks")]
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
    public async Task Mistakes_change_nothing()
    {
        await MirrorAsync();
        await West.AssertAsync("mirror promote dr --force --execute");
        await East.WriteAsync("orders", "c");
        await West.AssertAsync(Failback.Replace(West.Address, East.Address), "--brokers must name the old source", code: 1);
        await East.AssertAsync(Failback.Replace("tail.jsonl", "missing/tail.jsonl"), "cannot be written", code: 1);
        await East.AssertAsync(Failback.Replace(" --execute", " -o jsonl"), "\"unmirroredOffsets\":1");
        Assert.Empty(Directory.GetFiles(At("")));

        await using (var consumer = new Consumer<string?, string>(
            new ConsumerOptions { BootstrapServers = East.Address, GroupId = "billing", OffsetReset = OffsetReset.Earliest }))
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

        Assert.All(await East.QueryAsync(Failback), row => Assert.Contains("copy again", $"{row.GetProperty("action")}"));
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

    private IEnumerable<string> ReadTail() => File.ReadLines(At("tail.jsonl")).Select(line => JsonDocument.Parse(line).RootElement)
        .Select(row => $"{row.GetProperty("value")}{(row.TryGetProperty("transaction", out var outcome) ? $" {outcome}" : "")}");
}
