using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Operations.Statistics;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.WebConsole.Ui;

namespace Barnabas.Tests.WebConsole;

/// <summary>Tests that a figure which lacks a part says so, and says why.</summary>
[Collection(ConsoleCollection.Name)]
public sealed class PartialFigureTests(TestConsole console)
{
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Group_without_a_commit_in_a_partition_with_records_is_not_caught_up()
    {
        using var browser = console.CreateBrowser();
        var (topic, sparse) = (await console.CreateTopicAsync(2, "a", "b"), await console.CreateTopicAsync(2, "a"));
        var (stuck, idle) = (await console.CreateGroupAsync(topic, 1), await console.CreateGroupAsync(sparse, 1));
        foreach (var url in new[] { $"group?group={stuck}", $"groups?q={stuck}", $"topic-groups?topic={topic}", $"topics?q={topic}" })
        {
            Assert.Contains("no committed offset in 1 partition", (await browser.GetUntilAsync(url, "no committed offset in")).Text);
        }

        Assert.DoesNotContain("no committed offset in", (await browser.GetUntilAsync($"group?group={idle}", "caught up")).Text);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Subscribed_topic_without_any_commit_is_marked()
    {
        using var browser = console.CreateBrowser();
        var (read, unread) = (await console.CreateTopicAsync(1, "a"), await console.CreateTopicAsync(1, "b"));
        var group = await console.CreateGroupAsync(read, 1);
        await using var consumer = new Consumer<byte[]?, byte[]?>(
            new ConsumerOptions
            {
                BootstrapServers = console.Brokers,
                GroupId = group,
                EnableAutoCommit = false,
                OffsetReset = OffsetReset.Earliest,
            }
        );
        consumer.Subscribe([read, unread]);
        await consumer.ReadAsync().FirstAsync();
        foreach (var url in new[] { $"group?group={group}", $"groups?q={group}" })
        {
            Assert.Contains("no committed offset in 1 partition", (await browser.GetUntilAsync(url, "no committed offset in")).Text);
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Denial_by_the_coordinator_alone_is_not_reported_as_an_outage()
    {
        var (controller, secured) = (Ports.Take(), Ports.Take());
        string[] shared = [.. TestConsole.Secured[1..5], "sasl.enabled.mechanisms=PLAIN", "offsets.topic.num.partitions=1"];
        await using var first = TestNode.With(
            ["data"],
            [.. shared, $"listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:{secured},CONTROLLER://127.0.0.1:{controller}"]
        );
        await using var second = TestNode.With(
            ["data"],
            [
                .. shared,
                "process.roles=broker",
                "node.id=2",
                "listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0",
                $"controller.quorum.bootstrap.servers=127.0.0.1:{controller}",
            ]
        );
        first.OpensController = true;
        await first.Start();
        await second.Start();
        await using var admin = new Admin(new AdminOptions { BootstrapServers = $"127.0.0.1:{first.Port}" });
        await admin.Topics.CreateAsync(new NewTopic("secret"));
        await admin.Groups.SetOffsetsAsync("g", new Dictionary<TopicPartition, GroupOffset> { [new("secret", 0)] = new(0) });
        await admin.Acls.AddAsync([new Acl(AclResource.Group, "g", "User:guest", AclOperation.Describe)]);
        await using var separate = new SeparateConsole($"127.0.0.1:{secured}", user: "guest");
        var page = await separate.Browser.GetUntilAsync("group?group=g", "needs Describe on group:g and on its topics");
        Assert.DoesNotMatch(@"Broker \d does not respond", page.Text);
    }

    [Fact]
    public void Sum_has_a_gap_where_a_broker_has_no_value()
    {
        static DescribeStatisticsResponse Respond(params double[] values) => new() { Series = [new() { Values = [.. values] }] };
        var responses = new Dictionary<int, DescribeStatisticsResponse> { [1] = Respond(4, 4), [2] = Respond(double.NaN, 3) };
        Assert.Equal([double.NaN, 7], new HistoryResponses(new TimeGrid(2000, 1000, 2), responses, new Coverage([1, 2], [])).Sum(0));
    }

    [Fact]
    public void One_second_points_are_drawn_at_the_resolution_of_the_older_ones()
    {
        double[] values = [.. Enumerable.Range(0, 300).Select(index => index < 265 ? 50.0 : index % 2 * 100)];
        var line = Chart.Create("Records", new TimeGrid(300_000, 1000, 300), ChartUnit.Count, ("In", values)).Lines[0];
        Assert.All(line.Values.Split('|'), value => Assert.InRange(int.Parse(value), 45, 55));
        Assert.InRange(line.Line.Count(letter => letter == 'L'), 30, 32);
    }
}
