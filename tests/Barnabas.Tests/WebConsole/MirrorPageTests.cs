using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Tests.App.Commands;
using Barnabas.Tests.App.Commands.Mirroring;

namespace Barnabas.Tests.WebConsole;

[Trait("Category", "Slow")]
public sealed class MirrorPageTests
{
    [Fact]
    public async Task Page_and_overview_show_a_mirror_in_copy_mode()
    {
        await using var console = await TestConsole.StartAsync([]);
        using var browser = console.CreateBrowser();
        await console.Admin.Topics.CreateAsync(new NewTopic("_mirror.copy"));
        var options = new ProducerOptions { BootstrapServers = console.Brokers };
        await using (var producer = new Producer<string, string>(options))
        {
            await producer.SendAsync(
                "_mirror.copy",
                "status",
                """
                {"phase":"Mirroring","instance":"host:1","source":"east:9092","patterns":"orders","measuredMs":1,
                "topics":[{"name":"orders","target":"east.orders","phase":"Mirroring","lag":0,"behindMs":0}]}
                """
            );
        }

        var page = await browser.GetUntilAsync("mirrors", "0 instances running");
        Assert.Equal(["copy", "stopped", "east:9092", "orders", "1"], page.Rows[0]);
        await browser.GetUntilAsync("", "mirror copy has no running instance");
    }

    [Fact]
    public async Task Page_shows_lag_and_failures_and_mirror_topics_are_marked()
    {
        await using var source = await Site.StartAsync();
        await using var console = await TestConsole.StartAsync([]);
        using var browser = console.CreateBrowser();
        Assert.Contains("There is no mirror", (await browser.GetAsync("mirrors")).Text);

        await source.Admin.Topics.CreateAsync([new NewTopic("deleted"), new NewTopic("orders")]);
        var local = await console.CreateTopicAsync();
        await RunAsync($"mirror create dr --from {source.Address} --topics .*");
        await RunAsync("config set broker all barnabas.mirror.dr.sync.interval.ms=50");
        await source.Admin.Topics.DeleteAsync("deleted");
        var page = await browser.GetUntilAsync("mirrors", "dr failed");
        Assert.Equal(["dr", "failed", source.Address, ".*", "2"], page.Rows[0]);
        Assert.Matches("^deleted.*source", page.Rows[1][0]);
        await browser.GetUntilAsync("mirrors", "orders dr mirroring caught up");
        await browser.GetUntilAsync("", "mirror topic deleted has failed");

        var topics = await browser.GetAsync("topics");
        Assert.Equal([true, true, false], topics.Rows.Select(row => row[0].Contains("read-only, in mirror dr", StringComparison.Ordinal)));
        Assert.Matches("read-only, in mirror dr(?!.*Produce)", (await browser.GetAsync("records?topic=orders")).Text);
        Assert.Contains("Produce", (await browser.GetAsync($"records?topic={local}")).Text);

        async Task RunAsync(string line) =>
            Assert.Equal(0, (await InProcessCommands.RunAsync([.. line.Split(' '), "--brokers", console.Brokers])).Code);
    }
}
