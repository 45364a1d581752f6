using System.Net;
using Barnabas.App;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Tests.App.Commands;

namespace Barnabas.Tests.WebConsole;

/// <summary>Applies each change through its forms. The program's parser must accept each equivalent command.</summary>
[Collection(ConsoleCollection.Name)]
public sealed class ChangeTests(TestConsole console, CommandShell shell) : IClassFixture<CommandShell>, IDisposable
{
    private readonly TestBrowser _browser = console.CreateBrowser();

    public void Dispose() => _browser.Dispose();

    [Fact]
    public async Task Topic_list_counts_the_retained_records_and_keys_have_descriptions()
    {
        var topic = await console.CreateTopicAsync(2, "a", "b", "c", "d", "e");
        await console.Admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [new(topic, 0)] = 1 });
        Assert.Equal("4", Assert.Single((await _browser.GetAsync($"topics?q={topic}&sort=-records")).Rows)[4]);
        var settings = await _browser.GetAsync($"topic-config?topic={topic}&q=remote.storage.enable");
        Assert.Contains("uploaded to remote storage", settings.Text);
        Assert.Contains("uploaded to remote storage", (await _browser.GetAsync(settings.FindLink("Edit"))).Text);
    }

    [Fact]
    public async Task Purging_a_compacted_topic_names_the_cleanup_policy()
    {
        var topic = await console.CreateTopicAsync();
        await console.Admin.Configs.SetAsync(
            ConfigResource.Topic(topic),
            new Dictionary<string, string?> { ["cleanup.policy"] = "compact" }
        );
        await _browser.GetUntilAsync($"purge-topic?topic={topic}", "is compacted");
        Assert.Contains("is compacted", (await InProcessCommands.RunAsync(["topic", "purge", topic, "-b", console.Brokers])).Errors);
        var error = await Assert.ThrowsAsync<AdminException>(() =>
            console.Admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [new(topic, 0)] = 0 })
        );
        Assert.Contains("cleanup.policy does not include delete", error.Message);
    }

    [Fact]
    public async Task Offsets_of_several_topics_are_reset_as_reviewed()
    {
        var topics = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => console.CreateTopicAsync(1, "a", "b")));
        await Task.WhenAll(topics.Select(topic => console.CreateGroupAsync(topic, 1, "several")));
        var review = await _browser.SubmitAsync("reset-offsets?group=several", "Review", ("topic", topics[0]), ("others", topics[2]));
        AssertCommand(
            await _browser.SubmitAsync(review, "Reset offsets"),
            $"group seek several --topic {topics[0]} --topic {topics[2]} --to start --execute"
        );
        Assert.Equal([0, 1, 0], await ReadOffsetsAsync());
        review = await _browser.SubmitAsync("reset-offsets?group=several", "Review", ("topic", "*"), ("to", "end"));
        await console.ProduceAsync(topics[1], 1, "after the review");
        await _browser.SubmitAsync(review, "Reset offsets");
        Assert.Equal([2, 2, 2], await ReadOffsetsAsync());

        async Task<List<long>> ReadOffsetsAsync()
        {
            var offsets = await console.Admin.Groups.GetOffsetsAsync("several");
            return [.. topics.Select(topic => offsets[new(topic, 0)].Offset)];
        }
    }

    [Fact]
    public async Task Topic_is_created_configured_grown_and_deleted()
    {
        var page = await _browser.SubmitAsync(
            "create-topic",
            "Create topic",
            ("name", " life "),
            ("partitions", "2"),
            ("configuration", "retention.ms = 60000\n\n")
        );
        AssertCommand(page, "topic create life --partitions 2 --config retention.ms=60000");
        var settings = await _browser.GetUntilAsync("topic-config?topic=life&q=retention.ms", "retention.ms 60000 1 min topic");

        page = await _browser.SubmitAsync(settings.FindLink("Edit"), "Review", ("value", "soon"));
        Assert.True(page.Text.Contains("was not applied") && page.Text.Contains("soon"), page.Text);
        page = await _browser.SubmitAsync(page, "Review", ("value", "7200000"));
        Assert.Equal(["retention.ms", "60000", "7200000"], page.Rows[0]);
        AssertCommand(await _browser.SubmitAsync(page, "Change configuration"), "config set topic life retention.ms=7200000");
        await _browser.GetUntilAsync("topic-config?topic=life&q=retention.ms", "7200000 2 h topic");
        page = await _browser.SubmitAsync(settings.FindLink("Edit"), "Review", ("unset", "on"));
        AssertCommand(await _browser.SubmitAsync(page, "Change configuration"), "config unset topic life retention.ms");

        page = await _browser.SubmitAsync("add-partitions?topic=life", "Review", ("total", "5"));
        AssertCommand(await _browser.SubmitAsync(page, "Add partitions"), "topic alter life --partitions 5");
        Assert.Equal(5, (await console.Admin.Topics.DescribeAsync("life")).Partitions.Count);

        page = await _browser.SubmitAsync("delete-topic?topic=life", "Delete topic", ("confirmation", "lives"));
        Assert.Contains("Type life to confirm.", page.Text);
        await console.Admin.Topics.DescribeAsync("life");
        AssertCommand(await _browser.SubmitAsync(page, "Delete topic", ("confirmation", "life")), "topic delete life --execute");
        await _browser.GetUntilAsync("records?topic=life", "The cluster does not have the topic life.");
    }

    [Fact]
    public async Task Deletion_spares_what_was_created_after_its_review()
    {
        var topic = await console.CreateTopicAsync(1, "reviewed");
        var (purge, delete) = (
            await _browser.GetAsync($"purge-topic?topic={topic}"),
            await _browser.GetAsync($"delete-topic?topic={topic}")
        );
        await console.ProduceAsync(topic, 1, "later");
        AssertCommand(await _browser.SubmitAsync(purge, "Delete records", ("confirmation", topic)), $"topic purge {topic} --execute");
        Assert.Equal(["later"], (await _browser.SearchAsync($"topic={topic}")).Values);

        await console.Admin.Topics.DeleteAsync(topic);
        await console.Admin.Topics.CreateAsync(new NewTopic(topic));
        await console.ProduceAsync(topic, 1, "recreated");
        Assert.Contains(
            "created again since the review",
            (await _browser.SubmitAsync(delete, "Delete topic", ("confirmation", topic))).Text
        );
        Assert.Contains(
            "created again since the review",
            (await _browser.SubmitAsync(purge, "Delete records", ("confirmation", topic))).Text
        );
        Assert.Equal(["recreated"], (await _browser.SearchAsync($"topic={topic}")).Values);
    }

    [Theory]
    [InlineData("start", "", "--to start", 0)]
    [InlineData("end", "", "--to end", 5)]
    [InlineData("offset", "99", "--to 99", 5)]
    [InlineData("shift", "-2", "--shift-by=-2", 1)]
    [InlineData("time", "2020-01-01", "--to 2020-01-01T00:00:00.000Z", 0)]
    public async Task Offset_reset_shows_old_and_new_positions_and_applies_exactly_those(string to, string at, string option, long expected)
    {
        var topic = await console.CreateTopicAsync(1, "a", "b", "c", "d", "e");
        var group = await console.CreateGroupAsync(topic, 3);
        var review = await _browser.SubmitAsync($"reset-offsets?group={group}", "Review", ("to", to), ("at", at));
        Assert.Equal([$"{topic}-0", "3", $"{expected}"], review.Rows[0][..3]);
        Assert.Equal(3, (await console.Admin.Groups.GetOffsetsAsync(group)).Single().Value.Offset);
        await console.ProduceAsync(topic, 1, "later");
        AssertCommand(await _browser.SubmitAsync(review, "Reset offsets"), $"group seek {group} --topic {topic} {option} --execute");
        Assert.Equal(expected, (await console.Admin.Groups.GetOffsetsAsync(group)).Single().Value.Offset);
    }

    [Fact]
    public async Task Record_names_the_groups_that_have_committed_past_it_until_they_are_deleted()
    {
        var topic = await console.CreateTopicAsync(1, "a", "b");
        var (past, before) = (
            await console.CreateGroupAsync(topic, 2, $"a-{topic}"),
            await console.CreateGroupAsync(topic, 1, $"b-{topic}")
        );
        var url = $"record?topic={topic}&partition=0&offset=1";
        Assert.Equal(
            [
                [past, "committed past it", "2"],
                [before, "not reached", "1"],
            ],
            (await _browser.GetAsync(url)).Rows
        );
        AssertCommand(
            await _browser.SubmitAsync($"delete-group?group={past}", "Delete group", ("confirmation", past)),
            $"group delete {past} --execute"
        );
        Assert.Single((await _browser.GetAsync(url)).Rows);
    }

    [Theory]
    [InlineData("value-format", "base64", "The value is not valid base64.")]
    [InlineData("value-format", "null", "The value has text, but its format is Null.")]
    [InlineData("headers", "no equals sign", "is not NAME=VALUE")]
    [InlineData("headers", "[{\"name\": 1}]", "The headers are not a JSON array")]
    [InlineData("target-partition", "1", "from 0 to 0")]
    [InlineData("target", "misspelled", "does not have the topic misspelled")]
    public async Task Invalid_record_is_rejected_and_the_form_keeps_its_input(string field, string value, string message)
    {
        var page = await _browser.SubmitAsync(
            $"produce?topic={await console.CreateTopicAsync()}",
            "Produce",
            ("value", "typed!"),
            (field, value)
        );
        Assert.Contains(message, page.Text);
        Assert.Equal("typed!", page.Document.QuerySelector("[name=value]")!.TextContent);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Shown_commands_reproduce_a_record_and_a_search()
    {
        var topic = await console.CreateTopicAsync();
        var page = await _browser.SubmitAsync(
            $"produce?topic={topic}",
            "Produce",
            ("key", "it's"),
            ("value", "{\"a\":\n\"ü %s\"}"),
            ("headers", "h=1=2")
        );
        Assert.Equal(0, (await shell.RunAsync(page.Command)).Code);
        await console.ProduceAsync(topic, 1, "{\"a\": 1}");
        var search = await _browser.GetAsync(
            $"records?topic={topic}&from=oldest&filter={Uri.EscapeDataString("key == \"it's\" && headers.h == '1=2'")}"
        );
        var printed = await shell.RunAsync(search.Document.QuerySelector(".footer code")!.TextContent);
        Assert.Equal("{\"a\":\n\"ü %s\"}\n{\"a\":\n\"ü %s\"}\n", printed.Output);
        Assert.Contains(
            "--where cannot be combined with a group",
            (await shell.RunAsync($"barnabas consume {topic} -g g --where a -b {console.Brokers}")).Errors
        );
        foreach (
            var url in new[]
            {
                "topics?internal=1",
                $"topic?topic={topic}",
                $"topic-config?topic={topic}",
                $"group?group={await console.CreateGroupAsync(topic, 1)}",
                "quotas",
            }
        )
        {
            var command = (await _browser.GetAsync(url)).Document.QuerySelector(".footer code")!.TextContent;
            Assert.Equal((await shell.RunAsync($"{command} -o json")).Output, await GetJsonAsync(url));
        }

        foreach (
            var url in new[]
            {
                "",
                "groups",
                "cluster",
                "quorum",
                "transactions",
                "broker-config?broker=1",
                "users",
                "acls",
                "schedules",
                "captures",
                "mirrors",
            }
        )
        {
            Assert.StartsWith("[", await GetJsonAsync(url));
            Assert.Null(
                CommandLine.FindUsageError(
                    (await _browser.GetAsync(url)).Document.QuerySelector(".footer code")!.TextContent.Split(' ')[1..]
                )
            );
        }

        async Task<string> GetJsonAsync(string url) =>
            await (
                await _browser.Http.SendAsync(new(HttpMethod.Get, url) { Headers = { { "Accept", "application/json" } } })
            ).Content.ReadAsStringAsync();
    }

    [Fact]
    public async Task Users_ACLs_and_quotas_are_added_and_removed()
    {
        var page = await _browser.SubmitAsync(
            "set-password",
            "Add user",
            ("user", "alice"),
            ("password", "first-secret"),
            ("repetition", "typo")
        );
        Assert.DoesNotContain("first-secret", page.Html);
        AssertCommand(await _browser.SubmitAsync(page, "Add user", ("password", "pw"), ("repetition", "pw")), "user add alice");
        page = await _browser.GetUntilAsync("users?q=alice", "SCRAM-SHA-512");
        AssertCommand(
            await _browser.SubmitAsync(page.FindLink("Change password"), "Change password", ("password", "x"), ("repetition", "x")),
            "user password alice"
        );
        AssertCommand(await _browser.SubmitAsync(page.FindLink("Remove"), "Remove user", ("confirmation", "alice")), "user remove alice");
        await _browser.GetUntilAsync("users?q=alice", "No users match");

        page = await _browser.SubmitAsync(
            "add-acl",
            "Add ACL",
            ("principal", "alice"),
            ("resource", "topic:pay*"),
            ("host", "kafka.example")
        );
        Assert.Contains("host names are not resolved", page.Text);
        AssertCommand(await _browser.SubmitAsync(page, "Add ACL", ("host", "")), "acl add User:alice read 'topic:pay*'");
        await _browser.GetUntilAsync("explain?principal=alice&resource=topic:payments", "The operation is allowed");
        page = await _browser.GetAsync("acls?q=alice");
        AssertCommand(await _browser.SubmitAsync(page.FindLink("Remove"), "Remove ACL"), "acl remove User:alice read 'topic:pay*'");
        await _browser.GetUntilAsync("explain?principal=alice&resource=topic:payments", "The operation is denied");

        page = await _browser.SubmitAsync("set-quota", "Set quota", ("user", "alice"), ("client", "<default>"), ("limit", "2048"));
        AssertCommand(page, "quota set producer_byte_rate=2048 --user alice --client-defaults");
        page = await _browser.GetUntilAsync("quotas", "2 KiB/s");
        AssertCommand(
            await _browser.SubmitAsync(page.FindLink("Edit"), "Set quota", ("limit", "")),
            "quota remove producer_byte_rate --user alice --client-defaults"
        );
        await _browser.GetUntilAsync("quotas", "No quota is set");
    }

    [Fact]
    public async Task Open_transaction_is_aborted()
    {
        var topic = await console.CreateTopicAsync();
        await using var producer = console.CreateProducer(topic);
        var transaction = await producer.BeginTransactionAsync();
        await producer.SendAsync(topic, null, "open"u8.ToArray());
        Assert.Empty((await _browser.SearchAsync($"topic={topic}")).Values);
        Assert.Equal(["open"], (await _browser.SearchAsync($"topic={topic}&uncommitted=on")).Values);
        var link = (await _browser.GetAsync($"transactions?q={topic}")).FindLink("Abort");
        AssertCommand(await _browser.SubmitAsync(link, "Abort transaction"), $"txn abort {topic} --execute");
        await Assert.ThrowsAnyAsync<BarnabasException>(() => transaction.CommitAsync());
    }

    [Fact]
    public async Task Scheduled_record_is_cancelled_but_an_ordinary_topic_gets_no_action()
    {
        var target = await console.CreateTopicAsync();
        await console.Admin.Schedules.CreateAsync(new($"{target}.later", target) { Delay = TimeSpan.FromDays(1) });
        await using var producer = console.CreateProducer();
        await producer.SendAsync($"{target}.later", "order-1"u8.ToArray(), [1]);
        var page = await _browser.GetAsync((await _browser.GetAsync("schedules")).FindLink($"{target}.later"));
        Assert.Equal(["waiting", "order-1"], page.Rows[0][1..3]);
        page = await _browser.SubmitAsync(page.FindLink("Cancel"), "Cancel records");
        AssertCommand(page, $"schedule cancel {target}.later order-1 --execute");
        Assert.Empty(page.Rows);
        Assert.Equal(
            HttpStatusCode.UnprocessableEntity,
            (await _browser.GetAsync($"resolve-scheduled?topic={target}&action=cancel&id=a")).Status
        );
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Change_that_times_out_has_an_unknown_outcome_and_is_not_offered_again()
    {
        await using var slow = await TestConsole.StartAsync([], options => options with { CallTimeout = TimeSpan.FromSeconds(1) });
        using var browser = slow.CreateBrowser();
        slow.Faults.Add("CreateTopics", new() { LosesResponse = true }, times: 1000);
        var page = await browser.SubmitAsync("create-topic", "Create topic", ("name", "maybe"));
        Assert.Contains("The outcome is unknown", page.Text);
        Assert.Equal("/topics", page.Url.AbsolutePath);
    }

    private void AssertCommand(WebPage page, string expected)
    {
        Assert.True(page.Document.QuerySelector(".notice.good") is not null, page.Text);
        Assert.Equal($"barnabas {expected} --brokers {console.Brokers}", page.Command);
        Assert.Null(CommandLine.FindUsageError([.. expected.Split(' ').Select(word => word.Trim('\''))]));
    }
}
