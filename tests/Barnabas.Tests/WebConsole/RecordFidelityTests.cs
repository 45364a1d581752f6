using System.Net;
using System.Text;
using System.Text.Json;
using Barnabas.Client;
using Barnabas.Tests.App.Commands;

namespace Barnabas.Tests.WebConsole;

/// <summary>Tests that records keep their partition, their order and their meaning on the way through the console.</summary>
[Collection(ConsoleCollection.Name)]
public sealed class RecordFidelityTests(TestConsole console) : IDisposable
{
    private static readonly byte[] Key = "customer-3"u8.ToArray();

    private readonly TestBrowser _browser = console.CreateBrowser();

    public void Dispose() => _browser.Dispose();

    [Theory]
    [InlineData("resend", "Resend")]
    [InlineData("produce", "Produce")]
    public async Task Resent_record_keeps_its_partition_within_its_topic(string page, string button)
    {
        var (topic, other) = (await console.CreateTopicAsync(6), await console.CreateTopicAsync(6));
        await using var producer = console.CreateProducer();
        await producer.SendAsync(new(topic, Key, [1]) { Partition = 5 });
        var url = $"{page}?topic={topic}&partition=5&offset=0";
        var result = await _browser.SubmitAsync(url, button);
        Assert.Contains("Wrote offset 1 of partition 5", result.Text);
        Assert.Contains("--input jsonl --partition 5", result.Command);
        Assert.Contains("of partition 4", (await _browser.SubmitAsync(url, button, ("target", other))).Text);
        Assert.Contains("of partition 2", (await _browser.SubmitAsync(url, button, ("target-partition", "2"))).Text);
    }

    [Theory]
    [InlineData("barnabas.failed.topic", "barnabas.failed.partition", "5")]
    [InlineData("kafka_dlt-original-topic", "kafka_dlt-original-partition", "\0\0\0\u0005")]
    public async Task Resent_dead_letter_returns_to_its_original_partition(string topicHeader, string partitionHeader, string partition)
    {
        var (letters, topic) = (await console.CreateTopicAsync(), await console.CreateTopicAsync(6));
        await using var producer = console.CreateProducer();
        await producer.SendAsync(
            new(letters, Key, [1])
            {
                Headers = [new(topicHeader, Encoding.UTF8.GetBytes(topic)), new(partitionHeader, Encoding.UTF8.GetBytes(partition))],
            }
        );
        Assert.Contains("of partition 5", (await _browser.SubmitAsync($"resend?topic={letters}&partition=0&offset=0", "Resend")).Text);
    }

    [Fact]
    public async Task Exported_record_returns_to_its_partition()
    {
        var topic = await console.CreateTopicAsync(6);
        await using var producer = console.CreateProducer();
        await producer.SendAsync(new(topic, Key, [1]) { Partition = 5 });
        var file = Path.Join(console.DataFolder, $"{topic}.jsonl");
        File.WriteAllText(file, await _browser.Http.GetStringAsync($"export?topic={topic}"));
        string[] command = ["produce", topic, file, "-i", "jsonl", "--brokers", console.Brokers];
        await InProcessCommands.RunAsync(command);
        Assert.Equal(["5", "5"], await ExportAsync($"topic={topic}", "partition"));
        await InProcessCommands.RunAsync([.. command, "--repartition"]);
        Assert.Equal(["4", "5", "5"], (await ExportAsync($"topic={topic}", "partition")).Order());
    }

    [Fact]
    public async Task Record_with_an_edited_key_goes_to_the_partition_of_that_key()
    {
        var topic = await console.CreateTopicAsync(6);
        await using var producer = console.CreateProducer();
        await producer.SendAsync(new(topic, "other"u8.ToArray(), [1]) { Partition = 5 });
        var result = await _browser.SubmitAsync($"produce?topic={topic}&partition=5&offset=0", "Produce", ("key", "customer-3"));
        Assert.Contains("of partition 4", result.Text);
    }

    [Fact]
    public async Task Record_of_another_topic_with_the_same_name_goes_to_the_partition_of_its_key()
    {
        var topic = await console.CreateTopicAsync(6, "unrelated");
        var file = Path.Join(console.DataFolder, $"{topic}.jsonl");
        File.WriteAllText(file, $$"""{"topic":"{{topic}}","partition":0,"offset":0,"key":"customer-3","value":"v"}""");
        var result = await InProcessCommands.RunAsync(["produce", topic, file, "-i", "jsonl", "--brokers", console.Brokers]);
        Assert.Equal(["0", "4"], (await ExportAsync($"topic={topic}", "partition")).Order());
        Assert.Contains("--keep-partitions", result.Errors);
    }

    [Fact]
    public async Task Command_of_a_record_after_an_open_transaction_reads_past_it()
    {
        var topic = await console.CreateTopicAsync(1, "before");
        await using var producer = console.CreateProducer($"x{topic}");
        await using var open = await producer.BeginTransactionAsync();
        await producer.SendAsync(new(topic, null, [1]));
        await console.ProduceAsync(topic, 1, "after");
        Assert.DoesNotContain("read_uncommitted", (await _browser.GetAsync($"record?topic={topic}&partition=0&offset=0")).Text);
        Assert.Contains("isolation.level=read_uncommitted", (await _browser.GetAsync($"record?topic={topic}&partition=0&offset=2")).Text);
        Assert.Contains("read_uncommitted", (await _browser.SubmitAsync($"resend?topic={topic}&partition=0&offset=2", "Resend")).Command);
    }

    [Fact]
    public async Task Export_has_every_match_in_offset_order()
    {
        var values = Enumerable.Range(0, 1200).Select(number => $"v{number}").ToList();
        var topic = await console.CreateTopicAsync(1, values);
        Assert.Equal(values, await ExportAsync($"topic={topic}&count=50", "value"));
        Assert.Equal(values.Where(value => value.Contains("v1")), await ExportAsync($"topic={topic}&filter=v1", "value"));
    }

    [Fact]
    public async Task Aborted_and_open_records_are_marked_in_rows_pages_and_exports()
    {
        var topic = await console.CreateTopicAsync();
        await using var producer = console.CreateProducer($"x{topic}");
        foreach (var value in new[] { "dropped", "kept" })
        {
            await using var transaction = await producer.BeginTransactionAsync();
            await producer.SendAsync(new(topic, null, Encoding.UTF8.GetBytes(value)));
            await (value == "kept" ? transaction.CommitAsync() : transaction.AbortAsync());
        }

        await using var open = await producer.BeginTransactionAsync();
        await producer.SendAsync(new(topic, null, "pending"u8.ToArray()));
        await console.CreateGroupAsync(topic, 4);
        Assert.Equal(["aborted", "", "unresolved"], await ExportAsync($"topic={topic}&uncommitted=on", "transaction"));
        Assert.Equal(["kept"], await ExportAsync($"topic={topic}", "value"));
        var rows = (await _browser.SearchAsync($"topic={topic}&uncommitted=on&from=oldest")).Table.Rows;
        Assert.Equal(["0 aborted", "2", "4 unresolved"], rows.Select(row => row[2]));

        var page = await _browser.GetAsync($"record?topic={topic}&partition=0&offset=0");
        Assert.Contains("The transaction of this record was aborted", page.Text);
        Assert.Contains("isolation.level=read_uncommitted", page.Text);
        Assert.DoesNotContain("committed past it", page.Text);
        Assert.Contains("was aborted", (await _browser.GetAsync(page.FindLink("Resend"))).Text);
        Assert.Contains("committed past it", (await _browser.GetAsync($"record?topic={topic}&partition=0&offset=2")).Text);
    }

    [Theory]
    [InlineData("""{"city": "Z\u00fcrich"}""", "Zürich")]
    [InlineData("""{"phone": "\u002B41"}""", "+41")]
    [InlineData("""["a\/b \ud83d\ude00"]""", "a/b \U0001F600")]
    public async Task Escaped_JSON_is_found_and_shown_decoded(string stored, string text)
    {
        var topic = await console.CreateTopicAsync(1, stored, """{"path": "Z\\u00fcrich \ud83d"}""");
        foreach (var filter in new[] { text, $"value.contains(\"{text}\")" })
        {
            var found = await _browser.SearchAsync($"topic={topic}&filter={Uri.EscapeDataString(filter)}");
            Assert.Contains(text, Assert.Single(found.Values));
        }

        Assert.Contains(text, (await _browser.GetAsync($"record?topic={topic}&partition=0&offset=0")).Text);
        Assert.Contains(stored, (await _browser.GetAsync($"record?topic={topic}&partition=0&offset=0&value=text")).Text);
    }

    [Fact]
    public async Task Every_button_of_the_search_form_submits_it_and_unused_fields_are_rejected()
    {
        var topic = await console.CreateTopicAsync();
        var form = (await _browser.GetAsync($"records?topic={topic}")).Document.QuerySelector("form.toolbar")!;
        Assert.Equal(["Search", "Live tail", "Export JSONL"], form.QuerySelectorAll("button").Select(button => button.TextContent));
        string[] urls = ["records?at=5", "export?from=oldest&at=5", "records?live=1&from=offset&at=5", "records?live=1&until=-1h"];
        foreach (var url in urls)
        {
            Assert.Equal(HttpStatusCode.BadRequest, (await _browser.GetAsync($"{url}&topic={topic}")).Status);
        }
    }

    [Theory, InlineData(0, "edited"), InlineData(1, "edited"), InlineData(0, null)]
    public async Task Imported_record_with_a_new_key_goes_to_the_partition_of_that_key(int index, string? oldKey)
    {
        var topic = await console.CreateTopicAsync(6);
        await using var producer = console.CreateProducer();
        for (var i = 0; i < 2; i++)
        {
            await producer.SendAsync(
                new(
                    topic,
                    i != index ? Key
                        : oldKey is null ? null
                        : "edited"u8.ToArray(),
                    [1]
                )
                {
                    Partition = 5,
                }
            );
        }

        var file = Path.Join(console.DataFolder, $"{topic}.jsonl");
        File.WriteAllText(file, (await _browser.Http.GetStringAsync($"export?topic={topic}")).Replace("edited", "customer-3"));
        await InProcessCommands.RunAsync(["produce", topic, file, "-i", "jsonl", "--key", "customer-3", "--brokers", console.Brokers]);
        Assert.Equal(["4", "5", "5", "5"], (await ExportAsync($"topic={topic}", "partition")).Order());
    }

    [Fact]
    public async Task Imported_record_whose_offset_was_reused_returns_to_its_partition()
    {
        var topic = await console.CreateTopicAsync(6);
        await using var producer = console.CreateProducer();
        await producer.SendAsync(new(topic, Key, [1]) { Partition = 5 });
        var file = Path.Join(console.DataFolder, $"{topic}.jsonl");
        var lost = $$"""{"topic":"{{topic}}","partition":5,"offset":1,"time":"2020-01-01T00:00:00.000Z","key":"customer-3","value":"v"}""";
        File.WriteAllText(file, await _browser.Http.GetStringAsync($"export?topic={topic}") + lost);
        await producer.SendAsync(new(topic, "other"u8.ToArray(), [2]) { Partition = 5 });
        await InProcessCommands.RunAsync(["produce", topic, file, "-i", "jsonl", "--brokers", console.Brokers]);
        Assert.Equal(["5", "5", "5", "5"], await ExportAsync($"topic={topic}", "partition"));
    }

    private async Task<List<string>> ExportAsync(string query, string field) =>
        [
            .. (await _browser.Http.GetStringAsync($"export?{query}"))
                .Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(line => JsonElement.Parse(line).TryGetProperty(field, out var value) ? value.ToString() : ""),
        ];
}
