using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Cluster.Groups;

namespace Barnabas.Tests.WebConsole;

/// <summary>Tests the pages of share groups and streams groups.</summary>
public sealed class GroupTypeTests
{
    private static readonly string[] Settings =
    [
        "share.coordinator.state.topic.num.partitions=1",
        "group.streams.initial.rebalance.delay.ms=0",
    ];

    [Fact]
    public async Task Share_group_shows_its_unfinished_records_and_can_be_reset()
    {
        await using var console = await TestConsole.StartAsync(Settings);
        using var browser = console.CreateBrowser();
        var topic = await console.CreateTopicAsync(1, "a", "b", "c", "d");
        await console.Admin.ShareGroups.SetOffsetsAsync("workers", new Dictionary<Client.TopicPartition, long> { [new(topic, 0)] = 0 });
        using (var connection = new WireClient(GetPort(console)))
        {
            var id = connection.Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = topic }] }, 12).Topics[0].TopicId;
            using var member = new ShareSessionClient(GetPort(console), "workers", "m", id);
            member.Fetch();
            Assert.Equal(ErrorCode.None, member.Acknowledge(2, 2, ShareSessionClient.Accept));
            Assert.Equal(ErrorCode.None, member.Acknowledge(request => request.ShareSessionEpoch = -1).ErrorCode);
        }

        var row = Assert.Single((await browser.GetAsync("groups")).Rows);
        Assert.Equal(("share", topic, "3"), (row[2], row[4], row[^2]));
        Assert.Equal([topic, "0", "unassigned", "0", "3"], (await browser.GetAsync("group?group=workers")).Rows[0]);
        var plan = await browser.SubmitAsync("reset-offsets?group=workers", "Review", ("to", "end"));
        await browser.SubmitAsync(plan, "Reset offsets");
        Assert.Equal([topic, "0", "unassigned", "4", "caught up"], (await browser.GetAsync("group?group=workers")).Rows[0]);
    }

    [Fact]
    public async Task Streams_group_shows_the_tasks_of_its_members()
    {
        await using var console = await TestConsole.StartAsync(Settings);
        using var browser = console.CreateBrowser();
        var join = StreamsFixture.CreateJoin("m");
        join.Topology!.Subtopologies[0].SourceTopics = [await console.CreateTopicAsync()];
        await console.Admin.Groups.FindCoordinatorAsync(join.GroupId);
        using var connection = new WireClient(GetPort(console));
        Polling.Until(() => connection.Call<StreamsGroupHeartbeatResponse>(join, 1).ActiveTasks is [_, _], "the assignment");
        Assert.Contains("tasks 0_0, 1_0", (await browser.GetAsync("group?group=g")).Text);
    }

    private static int GetPort(TestConsole console) => int.Parse(console.Brokers.Split(':')[1]);
}
