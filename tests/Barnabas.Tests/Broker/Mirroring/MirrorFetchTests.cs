using System.Text.RegularExpressions;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.App.Commands;
using static Barnabas.Tests.Broker.Mirroring.MirrorSite;

namespace Barnabas.Tests.Broker.Mirroring;

/// <summary>Tests which batches, topics and settings reach the target of a mirror.</summary>
public sealed class MirrorFetchTests : MirrorSites
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Batches_are_identical_and_aborted_records_stay_aborted()
    {
        await StartMirrorAsync();
        East.Produce(East.CreateBatch(new BatchOptions { Compression = CompressionType.Zstd }, "d=3", "e=4"));
        await using var aborted = await East.BeginTransactionAsync("aborted");
        await aborted.AbortAsync();
        Polling.Until(() => East.Fetch(0).LastStableOffset == 7);
        await using var open = await East.BeginTransactionAsync("open");
        var topic = await West.AwaitCaughtUpAsync(East);

        Assert.Equal(East.ReadBatches(), West.ReadBatches());
        var committed = West.Fetch(0, isReadCommitted: true);
        Assert.Equal((7, 5), (committed.LastStableOffset, Assert.Single(committed.AbortedTransactions!).FirstOffset));
        Assert.Equal(7, Assert.Single(topic.Partitions[0].OpenTransactions).FirstOffset);
        await open.CommitAsync();
        Polling.Until(() => West.Fetch(0).LastStableOffset == 9);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Consumers_see_only_local_leader_epochs()
    {
        await East.CreateTopicAsync();
        await East.KillAsync();
        await East.RestartAsync();
        East.Write("a=0");
        var sourceEpoch = GetEpoch(East);
        await East.CommitAsync("g", new GroupOffset(0));
        using var client = new WireClient(East.Nodes.GetPort(1));
        var offset = new OffsetCommitRequest.OffsetCommitRequestPartition { CommittedOffset = 1, CommittedLeaderEpoch = sourceEpoch };
        var commit = new OffsetCommitRequest { GroupId = "g", Topics = [new() { Name = Topic, Partitions = [offset] }] };
        client.Call<OffsetCommitResponse>(commit, 8);
        await West.MirrorAsync(East);

        Assert.Equal((true, 0), (sourceEpoch > 0, GetEpoch(West)));
        Assert.Equal(sourceEpoch, (await East.GetOffsetAsync("g"))!.LeaderEpoch);
        await West.AwaitOffsetAsync("g", new GroupOffset(1) { LeaderEpoch = null });

        static int GetEpoch(MirrorSite site) =>
            RecordBatchHeader.TryRead(site.Fetch(0).Records!, out var header) ? header.PartitionLeaderEpoch : -1;
    }

    [Fact]
    [ConfigKey("barnabas.mirror.name"), ConfigKey("barnabas.mirror.state")]
    public async Task Mirror_topic_is_read_only_and_its_keys_cannot_be_bypassed()
    {
        await StartMirrorAsync();
        foreach (var change in (string[])["state", "name=other", "state=promoted", "state=truncating", $"source=x/{Uuid.Zero}"])
        {
            var rejected = await Assert.ThrowsAsync<AdminException>(() => West.SetTopicAsync($"barnabas.mirror.{change}"));
            Assert.Equal(ErrorCode.InvalidConfig, rejected.Error);
        }

        var deletion = await Assert.ThrowsAsync<AdminException>(() =>
            West.SetMirrorAsync("bootstrap.servers topics sync.interval.ms cluster.id")
        );
        Assert.Contains("still has the topic 't'", deletion.Message, StringComparison.Ordinal);
        using var client = new WireClient(West.Nodes.GetPort(1));
        var replaceAll = new AlterConfigsRequest { Resources = [new() { ResourceType = 2, ResourceName = Topic }] };
        Assert.Equal(ErrorCode.None, client.Call<AlterConfigsResponse>(replaceAll, 2).Responses[0].ErrorCode);
        await West.AwaitSynchronizationAsync();

        var produced = West.Produce(West.CreateBatch(new BatchOptions(), "x=y"));
        Assert.Equal(ErrorCode.PolicyViolation, produced.ErrorCode);
        Assert.Contains("the mirror 'dr'", produced.ErrorMessage, StringComparison.Ordinal);
        Assert.Equal(ErrorCode.PolicyViolation, (await Assert.ThrowsAnyAsync<BarnabasException>(() => West.DeleteRecordsAsync(1))).Error);
        Assert.Equal(East.ReadBatches(), West.ReadBatches());
    }

    [Fact]
    public async Task New_topics_partitions_and_settings_follow_but_local_topics_are_left_alone()
    {
        await East.CreateTopicAsync("retention.ms=123456789 segment.ms=77777");
        await East.CommitAsync("g", new GroupOffset(0));
        await West.CreateTopicAsync(topic: "local");
        await West.MirrorAsync(East, "exclude=x{1,2}", topics: ".*");

        await Task.WhenAll(((string[])["new", "local", "xx"]).Select(topic => East.CreateTopicAsync(topic: topic)));
        await East.Admin.Topics.SetPartitionCountAsync(Topic, 3);
        await East.SetTopicAsync("max.message.bytes=5000");
        East.Produce(East.CreateBatch(new BatchOptions(), "a=0"), "new");
        await West.AwaitTopicAsync(topic => topic is { Partitions: [{ HighWatermark: 1 }] }, "new");
        await West.AwaitTopicAsync(topic => topic is { Partitions.Count: 3, LastKnownLag: 0 });
        var status = await West.AwaitSynchronizationAsync();

        Assert.Equal(["new", Topic], status.Topics.Select(topic => topic.Name));
        Assert.Equal("local", Assert.Single(status.Synchronizer!.Notes).Topic);
        Assert.Equal(ErrorCode.None, West.Produce(West.CreateBatch(new BatchOptions(), "a=0"), "local").ErrorCode);
        var values = (await West.Admin.Configs.DescribeAsync(ConfigResource.Topic(Topic))).ToDictionary(e => e.Name, e => e.Value);
        Assert.Equal(("123456789", "5000", "604800000"), (values["retention.ms"], values["max.message.bytes"], values["segment.ms"]));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Backlog_does_not_starve_other_topics_if_the_source_grants_no_fetch_session()
    {
        const int Backlog = 500;
        await using var source = await StartAsync("max.incremental.fetch.session.cache.slots=0");
        foreach (var topic in (string[])["a", "b"])
        {
            await source.CreateTopicAsync(topic: topic);
            for (var i = 0; i < Backlog; i++)
            {
                Assert.Equal(ErrorCode.None, source.Produce(source.CreateBatch(new(), "k=" + new string('x', 1000)), topic).ErrorCode);
            }
        }

        // At this rate, a response holds one batch, and each backlog lasts for more than two minutes.
        await West.SetMirrorAsync($"bootstrap.servers={source.Nodes.BootstrapServers} topics=a|b connections=1 max.bytes.per.second=4000");
        var status = await West.AwaitStatusAsync(each => each.Topics.Count(topic => topic.Partitions is [{ HighWatermark: >= 4 }]) == 2);
        Assert.All(status.Topics, topic => Assert.True(topic.Partitions[0].HighWatermark < Backlog));
    }

    [Fact]
    public async Task Schedule_topic_keeps_its_settings_and_a_target_that_is_not_mirrored_is_named()
    {
        await East.CreateTopicAsync(topic: "due");
        await East.CreateTopicAsync("barnabas.schedule.target=due");
        await West.MirrorAsync(East);

        Assert.Contains("schedule topic", Assert.Single((await West.AwaitSynchronizationAsync()).Synchronizer!.Notes).Text);
        Assert.Equal("due", Assert.Single(await West.Admin.Schedules.ListAsync()).Target);

        await East.SetTopicAsync("barnabas.schedule.target");
        await OperatedCluster.UntilAsync(async () => (await West.Admin.Schedules.ListAsync()).Count == 0);
    }

    [Theory, InlineData(false), InlineData(true)]
    [Trait("Category", "Slow")]
    public async Task Log_start_follows_the_source_unless_the_mirror_has_its_own_retention(bool hasOwnRetention)
    {
        await StartMirrorAsync("retention.ms=123456789", $"own.retention={hasOwnRetention}");
        await East.DeleteRecordsAsync(2);
        East.Write("d=3");
        await West.AwaitCaughtUpAsync(East);

        Assert.Equal(hasOwnRetention ? 0 : 2, West.GetStart());
        var values = await West.Admin.Configs.DescribeAsync(ConfigResource.Topic(Topic));
        Assert.Equal(hasOwnRetention, values.Single(entry => entry.Name == "retention.ms").Value != "123456789");
    }

    [Theory, InlineData(1), InlineData(3)]
    public async Task New_copy_starts_at_the_log_start_of_the_source(long start)
    {
        await East.CreateTopicAsync();
        East.Produce(East.CreateBatch(new BatchOptions(), "a=0", "b=1", "c=2"));
        await East.DeleteRecordsAsync(start);
        await West.MirrorAsync(East);
        East.Write("d=3");
        await West.AwaitCaughtUpAsync(East);

        Assert.Equal(start, West.GetStart());
        Assert.Equal(East.ReadBatches(), West.ReadBatches());
    }

    // The cleaner leaves a placeholder without a producer ID for the first batch of a later epoch, and nothing for the second.
    [Theory, InlineData(1), InlineData(2)]
    [Trait("Category", "Slow")]
    public async Task Compacted_source_is_mirrored_with_its_gaps_even_if_the_last_mirrored_batch_is_gone(int mirrored)
    {
        await East.CreateTopicAsync("cleanup.policy=compact segment.ms=1 min.cleanable.dirty.ratio=0");
        await East.KillAsync();
        await East.RestartAsync();
        Write(0, mirrored);
        await West.MirrorAsync(East);
        await West.PauseAsync();
        Write(mirrored, 6);
        Polling.Until(() => East.CountRecords() == 2);
        await West.ResumeAsync();
        await West.AwaitCaughtUpAsync(East);

        Assert.Equal(East.ReadBatches().TakeLast(2), West.ReadBatches().Skip(mirrored));

        void Write(int from, int to)
        {
            for (var sequence = from; sequence < to; sequence++)
            {
                East.Produce(
                    East.CreateBatch(
                        new BatchOptions
                        {
                            ProducerId = 1,
                            ProducerEpoch = 0,
                            BaseSequence = sequence,
                        },
                        "k=v"
                    )
                );
            }
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Fetch_rate_is_limited_and_the_limit_can_be_removed()
    {
        const int BatchBytes = 20_000,
            Batches = 15,
            BytesPerSecond = 200_000;
        await East.CreateTopicAsync();
        East.Write([.. Enumerable.Repeat($"k={new string('v', BatchBytes)}", Batches)]);
        var startMs = Environment.TickCount64;
        await West.MirrorAsync(East, $"max.bytes.per.second={BytesPerSecond}");

        // A stall only lengthens the time. The first half second and the last two responses are not delayed.
        Assert.InRange(Environment.TickCount64 - startMs, ((Batches - 2) * BatchBytes * 1000L / BytesPerSecond) - 500, long.MaxValue);
        await West.SetMirrorAsync("max.bytes.per.second=1");
        East.Write([.. Enumerable.Repeat("k=v", Batches)]);
        await West.SetMirrorAsync("max.bytes.per.second");
        await West.AwaitCaughtUpAsync(East);
        Assert.Equal(East.ReadBatches(), West.ReadBatches());
    }

    [Fact]
    public async Task Metrics_are_those_of_the_manual()
    {
        var port = Ports.Take();
        await using var target = await StartAsync($"barnabas.http.listen=127.0.0.1:{port}");
        await East.CreateTopicAsync();
        East.Write("a=0");
        await target.MirrorAsync(East);

        using var http = new HttpClient();
        var text = await http.GetStringAsync(new Uri($"http://127.0.0.1:{port}/metrics"));
        const string Labels = """{mirror="dr",topic="t",partition="0"}""";
        Assert.Contains($"barnabas_mirror_lag_records{Labels} 0\n", text, StringComparison.Ordinal);
        Assert.Contains($"barnabas_mirror_bytes_total{Labels} {East.Fetch(0).Records!.Length}\n", text, StringComparison.Ordinal);
        var section = File.ReadAllText(Checkout.At("docs/reference/metrics.md"))
            .Split("\n## ")
            .Single(found => found.StartsWith("Mirror topics", StringComparison.Ordinal));
        Assert.Equal(FindNames(section), FindNames(text));

        static IEnumerable<string> FindNames(string text) =>
            Regex.Matches(text, @"barnabas_mirror_\w+").Select(match => match.Value).Distinct().Order();
    }
}
