using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands.Mirroring;

/// <summary>Tests share groups through the steps of the disaster recovery runbook.</summary>
[Trait("Category", "Slow")]
public sealed class MirroredShareGroupTests : MirroredClusters
{
    private const string Earliest = "share.auto.offset.reset=earliest";

    [Fact]
    public async Task Share_group_continues_with_its_backlog_after_a_switch_and_after_the_switch_back()
    {
        await East.WriteAsync("orders", "c", "d", "e");
        await East.AssertAsync($"config set group jobs {Earliest}");
        Assert.Equal("a b", await WorkAsync(East, "jobs", 2));
        await MirrorAsync();

        await West.AssertAsync("mirror promote dr --idle-seconds 0 --execute");
        Assert.Equal("c d", await WorkAsync(West, "jobs", 2));
        await East.AssertAsync($"mirror failback dr --from {West.Address} --save {At("tail.jsonl")} {Now}");
        await East.AssertAsync("mirror promote dr --idle-seconds 0 --execute");
        Assert.Equal("e", await WorkAsync(East, "jobs", 1));
    }

    [Fact]
    public async Task Group_configurations_follow_the_source_and_a_rejected_value_is_named()
    {
        await East.AssertAsync("topic create dlq.jobs -c errors.deadletterqueue.group.enable=true");
        await East.AssertAsync($"config set group unstarted {Earliest} share.heartbeat.interval.ms=100");
        await East.AssertAsync("config set group jobs share.delivery.count.limit=3 errors.deadletterqueue.topic.name=dlq.jobs");
        await East.Admin.ShareGroups.SetOffsetsAsync("jobs", new Dictionary<TopicPartition, long> { [new("orders", 0)] = 1 });
        await using var west = await Site.StartAsync(KeyValuePair.Create("group.share.max.delivery.count.limit", "5"));
        await west.AssertAsync($"mirror create dr --from {East.Address} --topics .*");
        await west.AssertAsync("config set broker all barnabas.mirror.dr.sync.interval.ms=50");
        await AwaitAsync(ConfigResource.Group("jobs"), "share.delivery.count.limit", "3");
        await AwaitAsync(ConfigResource.Topic("dlq.jobs"), "errors.deadletterqueue.group.enable", "true");

        await East.AssertAsync("config unset group jobs errors.deadletterqueue.topic.name");
        await East.AssertAsync("config set group jobs share.delivery.count.limit=9 share.isolation.level=read_committed");
        await west.ExpectAsync("mirror promote dr", "the configuration of the group 'jobs' is not synchronized");
        await AwaitAsync(ConfigResource.Group("jobs"), "share.isolation.level", "read_committed");
        await AwaitAsync(ConfigResource.Group("jobs"), "errors.deadletterqueue.topic.name", "");

        await west.AssertAsync("mirror promote dr --idle-seconds 0 --execute");
        Assert.Equal("a b", await WorkAsync(west, "unstarted", 2));

        Task AwaitAsync(ConfigResource resource, string key, string value) =>
            OperatedCluster.UntilAsync(async () =>
                (await west.Admin.Configs.DescribeAsync(resource)).Single(entry => entry.Name == key).Value == value
            );
    }

    [Fact]
    public async Task Local_share_group_does_not_block_a_switch_from_a_source_without_share_groups()
    {
        await East.Admin.Cluster.SetFeatureAsync("share.version", 0, FeatureChange.SafeDowngrade);
        await West.AssertAsync("topic create own");
        await West.Admin.ShareGroups.SetOffsetsAsync("jobs", new Dictionary<TopicPartition, long> { [new("own", 0)] = 0 });
        await MirrorAsync();
        await West.AssertAsync($"mirror promote dr {Now}", "promoted 1 topic");
    }

    // Accepts a number of records, and releases the others.
    private static async Task<string> WorkAsync(Site site, string group, int count)
    {
        using var limit = new CancellationTokenSource(Polling.Limit);
        await using var consumer = new ShareConsumer<string?, string>(
            new ShareConsumerOptions
            {
                BootstrapServers = site.Address,
                GroupId = group,
                RetryBackoffMs = 10,
                MaxFetchWaitMs = 50,
                AcknowledgementMode = ShareAcknowledgementMode.Explicit,
            }
        );
        consumer.Subscribe("orders");
        var values = new List<string>();
        await foreach (var record in consumer.ReadAsync(limit.Token).Take(count))
        {
            values.Add(record.Value);
            consumer.Acknowledge(record);
        }

        await consumer.CommitAsync();
        return string.Join(' ', values);
    }
}
