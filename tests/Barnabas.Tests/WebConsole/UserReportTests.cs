using System.Net;
using System.Text;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Shared;

namespace Barnabas.Tests.WebConsole;

/// <summary>The faults that users have reported for other Kafka consoles. Each test links its reports.</summary>
[Collection(ConsoleCollection.Name)]
public sealed class UserReportTests(TestConsole console) : IDisposable
{
    private readonly TestBrowser _browser = console.CreateBrowser();

    public void Dispose() => _browser.Dispose();

    // https://github.com/tchiotludo/akhq/issues/1547 and https://github.com/provectus/kafka-ui/issues/2001
    [Fact]
    public async Task Search_states_its_coverage_and_continues_to_every_match()
    {
        var topic = await console.CreateTopicAsync(
            2,
            Enumerable.Range(0, 100).Select(number => number % 4 == 0 ? $"needle {number}" : "hay")
        );
        var first = await _browser.SearchAsync($"topic={topic}&filter=needle&count=20");
        Assert.Matches(@"20 records contained the text in \d\d?% of the range .* remain\. Continue the search", first.Status.Text);
        var second = await _browser.SearchAsync(first.Next!);
        Assert.Equal((25, null), (first.Values.Concat(second.Values).Distinct().Count(), second.Next));
        Assert.Contains("5 records contained the text in 100% of the range", second.Status.Text);
    }

    // https://github.com/provectus/kafka-ui/issues/4107
    [Fact]
    public async Task Search_is_limited_by_time_and_count()
    {
        var topic = await console.CreateTopicAsync();
        await using var producer = console.CreateProducer();
        for (var day = 1; day <= 9; day++)
        {
            await producer.SendAsync(
                new(topic, null, [(byte)('0' + day)]) { Timestamp = new DateTimeOffset(2020, 1, day, 0, 0, 0, default) }
            );
        }

        Assert.Equal(["3", "4", "5"], (await _browser.SearchAsync($"topic={topic}&from=time&at=2020-01-03&until=2020-01-06")).Values);
        Assert.Equal(["9", "8"], (await _browser.SearchAsync($"topic={topic}&until=2020-01-08")).Values);
        Assert.Equal(["5", "6"], (await _browser.SearchAsync($"topic={topic}&from=offset&at=4&count=2")).Values);
        Assert.Equal(
            ["8", "9"],
            (await _browser.SearchAsync($"topic={topic}&from=group&at={await console.CreateGroupAsync(topic, 7)}")).Values
        );
    }

    // https://github.com/kafbat/kafka-ui/issues/1896. The browser test checks the rows that a live tail keeps.
    [Fact]
    public async Task Browser_receives_a_bounded_amount_of_data()
    {
        var topic = await console.CreateTopicAsync(1, Enumerable.Repeat("a", 2000).Append(new string('b', 900_000)));
        var result = await _browser.SearchAsync($"topic={topic}&count=500");
        Assert.Equal(500, result.Values.Count);
        Assert.Equal(new string('b', 4096) + "…", result.Table.Document.QuerySelector("pre")!.TextContent);
        Assert.Contains("from 1 to 500", (await _browser.SearchAsync($"topic={topic}&count=501")).Status.Text);
    }

    // https://github.com/kafbat/kafka-ui/issues/427
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Search_jumps_over_the_gaps_of_a_compacted_topic()
    {
        var configs = new Dictionary<string, string>
        {
            ["cleanup.policy"] = "compact",
            ["segment.ms"] = "100",
            ["min.cleanable.dirty.ratio"] = "0",
        };
        await console.Admin.Topics.CreateAsync(new NewTopic("compacted", 1) { Configs = configs });
        await using var producer = console.CreateProducer();
        await producer.SendAsync("compacted", [1], "first"u8.ToArray());
        await Task.WhenAll(Enumerable.Range(0, 50_000).Select(_ => producer.SendAsync("compacted", [2], "middle"u8.ToArray()).AsTask()));
        List<string> values = [];
        await Polling.Until(
            () => values.Contains("first"),
            async () =>
            {
                await Task.Delay(150);
                await producer.SendAsync("compacted", [3], "last"u8.ToArray());
                values = (await _browser.SearchAsync("topic=compacted&count=500")).Values;
            }
        );
        Assert.Equal(["last", "middle", "first"], values.Distinct());
        Assert.Contains("Compaction has removed it", (await _browser.GetAsync("record?topic=compacted&partition=0&offset=5")).Text);
    }

    // https://github.com/tchiotludo/akhq/issues/1939
    [Fact]
    public async Task Search_of_an_empty_topic_finishes_without_a_fetch()
    {
        var topic = await console.CreateTopicAsync(3);
        console.Faults.Add("Fetch", new() { DropsConnection = true });
        Assert.Equal("There are no records in this range.", (await _browser.SearchAsync($"topic={topic}&filter=x")).Status.Text);
        Assert.Equal(1, console.Faults.Pending);
        console.Faults.Clear();
    }

    // https://github.com/tchiotludo/akhq/issues/1206
    [Fact]
    public async Task Tail_skips_and_counts_what_it_cannot_show()
    {
        var topic = await console.CreateTopicAsync(1, Enumerable.Range(0, 5000).Select(number => $"{number}"));
        var events = await _browser.FollowAsync($"tail?topic={topic}&positions=0.0.0").Take(2).ToListAsync();
        Assert.Equal(Enumerable.Range(4800, 200).Reverse().Select(offset => $"{offset}"), events[0].Fragment.Rows.Select(row => row[2]));
        Assert.Contains("Skipped 4,800 offsets", events[1].Fragment.Text);
        Assert.Equal("0.5000.5000", events[1].Id);
    }

    // https://github.com/tchiotludo/akhq/issues/2171
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Topic_list_sends_no_request_for_a_group_and_the_group_list_is_paged()
    {
        var topic = await console.CreateTopicAsync(1, "a");
        await Task.WhenAll(Enumerable.Range(0, 120).Select(number => console.CreateGroupAsync(topic, 0, $"many-{number:000}")));
        console.Faults.Add("OffsetFetch", new() { Delay = TimeSpan.FromMilliseconds(1) }, times: 1000);
        Assert.Equal(topic, Assert.Single((await _browser.GetAsync($"topics?q={topic}")).Rows)[0]);
        Assert.Equal(1000, console.Faults.Pending);
        var page = await _browser.GetAsync("groups?q=many-&page=3");

        // The list needs no request if the broker has sampled the groups. A group's page always needs one, which shows that they count.
        var pending = console.Faults.Pending;
        Assert.InRange(pending, 995, 1000);
        Assert.All(page.Rows, row => Assert.Equal("1", row[^2]));
        await _browser.GetAsync("group?group=many-100");
        Assert.InRange(console.Faults.Pending, 0, pending - 1);
        console.Faults.Clear();
        Assert.Equal((20, "many-100"), (page.Rows.Count, page.Rows[0][0]));
        Assert.Contains("101–120 of 120", page.Text);
        Assert.Equal("many-119", (await _browser.GetAsync("groups?q=MANY-&sort=-group")).Rows[0][0]);
    }

    // https://github.com/redpanda-data/console/issues/630 and https://github.com/tchiotludo/akhq/issues/2402
    [Fact]
    public async Task Numbers_keep_their_digits()
    {
        var topic = await console.CreateTopicAsync(1, """{"id":9007199254740993,"price":1.10,"big":123456789012345678901234567890E+2}""");
        const string Expected = "{\n  \"id\": 9007199254740993,\n  \"price\": 1.10,\n  \"big\": 123456789012345678901234567890E+2\n}";
        Assert.Equal(
            Expected,
            (await _browser.GetAsync($"record?topic={topic}&partition=0&offset=0")).Document.QuerySelector("pre")!.TextContent
        );
        Assert.Equal(
            Expected,
            (await _browser.SearchAsync($"topic={topic}&filter=value.id==9007199254740993"))
                .Table.Document.QuerySelector("pre")!
                .TextContent
        );
        Assert.Empty((await _browser.SearchAsync($"topic={topic}&filter=value.id==9007199254740992")).Values);
    }

    // https://github.com/kafbat/kafka-ui/issues/1039
    [Fact]
    public async Task Transaction_marker_is_no_lag()
    {
        var topic = await console.CreateTopicAsync();
        await using var producer = console.CreateProducer(transactionalId: topic);
        await using (var transaction = await producer.BeginTransactionAsync())
        {
            await producer.SendAsync(topic, null, [1]);
            await transaction.CommitAsync();
        }

        await _browser.GetUntilAsync($"topic?topic={topic}", "2 in the log");
        var page = await _browser.GetAsync($"group?group={await console.CreateGroupAsync(topic, 1)}");
        Assert.Equal(["1", "2", "caught up"], page.Rows[0][3..6]);
    }

    // https://github.com/provectus/kafka-ui/issues/4143
    [Fact]
    public async Task Lag_is_never_negative_and_expired_records_are_named()
    {
        var topic = await console.CreateTopicAsync(1, "a", "b", "c");
        Assert.Equal("caught up", (await _browser.GetAsync($"group?group={await console.CreateGroupAsync(topic, 50)}")).Rows[0][5]);
        await console.Admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [new(topic, 0)] = 2 });
        Assert.Equal(
            "1 records expired unread",
            (await _browser.GetAsync($"group?group={await console.CreateGroupAsync(topic, 0)}")).Rows[0][5]
        );
    }

    // https://github.com/kafbat/kafka-ui/issues/233
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Charts_have_history_without_another_system()
    {
        var topic = await console.CreateTopicAsync();
        WebPage? page = null;
        await Polling.Until(
            () =>
                page?.Document.QuerySelectorAll(".legend li")[2]
                    .GetAttribute("data-values")!
                    .Split('|')
                    .Any(value => value is not ("–" or "0/s")) == true,
            async () =>
            {
                await console.ProduceAsync(topic, 1, "a");
                await Task.Delay(100);
                page = await _browser.GetAsync($"topic?topic={topic}");
            }
        );
        Assert.Equal(4, (await _browser.GetAsync("?range=7d")).Document.QuerySelectorAll(".chart").Length);
    }

    // https://github.com/streamshub/console/issues/2743
    [Fact]
    public async Task Group_list_has_the_lag_in_time_and_its_trend()
    {
        var topic = await console.CreateTopicAsync();
        await using var producer = console.CreateProducer();
        await producer.SendAsync(new(topic, null, [1]) { Timestamp = DateTimeOffset.UtcNow.AddDays(-3) });
        var page = await _browser.GetAsync($"groups?q={await console.CreateGroupAsync(topic, 0)}");
        Assert.Equal(["1", "3 d"], page.Rows[0][^2..]);
        Assert.Contains("Trend Lag Behind", page.Text);
    }

    // https://github.com/kafbat/kafka-ui/issues/325
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Visitor_acts_as_the_own_principal()
    {
        await using var secured = await TestConsole.StartAsync(TestConsole.Secured);
        var (open, closed) = (await secured.CreateTopicAsync(1, "public"), await secured.CreateTopicAsync(1, "private"));
        await secured.Admin.Acls.AddAsync([new(AclResource.Topic, open, "User:guest", AclOperation.Read)]);
        using var admin = secured.CreateBrowser();
        using var guest = secured.CreateBrowser();
        Assert.Equal(2, (await admin.SignInAsync("admin", url: "topics")).Rows.Count);
        await guest.SignInAsync("guest");
        Assert.Equal(open, Assert.Single((await guest.GetUntilAsync("topics", open)).Rows)[0]);
        Assert.Equal(["public"], (await guest.SearchAsync($"topic={open}")).Values);
        Assert.Equal(["private"], (await admin.SearchAsync($"topic={closed}")).Values);
        Assert.Equal($"User:guest needs Describe on topic:{closed}.", (await guest.SearchAsync($"topic={closed}")).Status.Text);
        Assert.Contains($"User:guest needs Write on topic:{open}.", (await guest.SubmitAsync($"produce?topic={open}", "Produce")).Text);
        Assert.Contains("User:guest", (await guest.GetAsync("clients")).Rows.Select(row => row[1].Split(' ')[0]).Distinct().Single());
    }

    // https://github.com/tchiotludo/akhq/issues/2720
    [Fact]
    public async Task Group_of_the_consumer_protocol_is_described_with_its_members()
    {
        var topic = await console.CreateTopicAsync(1, "a");
        await using var consumer = new Consumer<string?, string>(
            ConsumerOptions.FromProperties([
                new("bootstrap.servers", console.Brokers),
                new("group.id", topic),
                new("group.protocol", "consumer"),
                new("auto.offset.reset", "earliest"),
                new("client.id", "modern"),
            ])
        );
        consumer.Subscribe([topic]);
        await consumer.ReadAsync().FirstAsync();
        var page = await _browser.GetUntilAsync($"group?group={topic}", "Stable consumer group");
        Assert.Equal($"{topic} (0)", page.Rows[^1][2]);
        Assert.Contains(
            "Stop these consumers first: modern on 127.0.0.1",
            (await _browser.SubmitAsync($"reset-offsets?group={topic}", "Review")).Text
        );
        Assert.Equal(HttpStatusCode.Conflict, (await _browser.GetAsync($"delete-group?group={topic}")).Status);
    }

    // https://github.com/kafbat/kafka-ui/issues/30
    [Theory]
    [InlineData("key == 1 || java.lang.Runtime.exec('id')", "'java' is unknown")]
    [InlineData("value.getClass().forName('x')", "'getClass' is not a function")]
    [InlineData("while(true){}", "0 records contained the text")]
    public async Task Filter_runs_no_code(string filter, string message) =>
        Assert.Contains(
            message,
            (await _browser.SearchAsync($"topic={await console.CreateTopicAsync(1, "a")}&filter={Uri.EscapeDataString(filter)}"))
                .Status
                .Text
        );

    // https://github.com/provectus/kafka-ui/issues/4228
    [Fact]
    [ConfigKey("barnabas.console.url")]
    [Trait("Category", "Slow")]
    public async Task Console_works_below_a_path_prefix()
    {
        await using var proxied = await TestConsole.StartAsync([
            .. TestConsole.Secured,
            "barnabas.console.url=http://tools.example/ops/kafka",
        ]);
        Assert.Equal("http://tools.example/ops/kafka/", proxied.Server.Address);
        using var browser = proxied.CreateBrowser();
        await browser.SignInAsync("admin", url: "ops/kafka");
        var page = await browser.SubmitAsync("ops/kafka/create-topic", "Create topic", ("name", "below"));
        Assert.Equal("/ops/kafka/records", page.Url.AbsolutePath);
        foreach (var element in page.Document.QuerySelectorAll("[href], [src], [action], [data-stream]"))
        {
            var url = new Uri(page.Url, element.Attributes.First(each => each.Name is "href" or "src" or "action" or "data-stream").Value);
            Assert.StartsWith("/ops/kafka/", url.AbsolutePath);
        }

        // Another proxy removes the prefix, and passes on the host.
        browser.Http.DefaultRequestHeaders.Host = "tools.example";
        Assert.Equal(HttpStatusCode.OK, (await browser.GetAsync("console.css")).Status);
    }

    // https://github.com/apache/rocketmq-dashboard/issues/393
    [Theory]
    [InlineData("Resend", "Resend")]
    [InlineData("Edit and resend", "Produce")]
    public async Task Dead_letter_is_resent_with_its_original_bytes(string link, string button)
    {
        var (letters, orders) = (await console.CreateTopicAsync(), await console.CreateTopicAsync());
        KeyValuePair<string, byte[]?>[] headers =
        [
            new("barnabas.failed.topic", Encoding.UTF8.GetBytes(orders)),
            new("a=b", null),
            new("a=b", [0xff]),
        ];
        (byte[]? Key, byte[]? Value)[] records = [(null, null), ([], [0, 0xfe]), ("\nline\n"u8.ToArray(), "a\r\nb"u8.ToArray())];
        await using var producer = console.CreateProducer();
        foreach (var (key, value) in records)
        {
            var place = await producer.SendAsync(new(letters, key, value) { Headers = key is null ? headers : headers[..1] });
            var form = (await _browser.GetAsync($"record?topic={letters}&partition=0&offset={place.Offset}")).FindLink(link);
            Assert.Contains("Wrote offset", (await _browser.SubmitAsync(form, button, link == "Resend" ? [] : [("target", orders)])).Text);
        }

        async Task<IEnumerable<string>> ExportAsync(string topic) =>
            (await _browser.Http.GetStringAsync($"export?topic={topic}&from=oldest"))
                .TrimEnd()
                .Split('\n')
                .Select(line => line[line.IndexOf("\"key")..]);
        Assert.Equal(await ExportAsync(letters), await ExportAsync(orders));
        Assert.StartsWith("\"key\":null,\"value\":null,", (await ExportAsync(orders)).First());
    }
}
