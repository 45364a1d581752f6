using Barnabas.Client.Administering;
using Barnabas.Tests.WebConsole;

namespace Barnabas.Tests.App.Commands;

[Trait("Category", "Slow")]
public sealed class InternalTopicGuardTests : IAsyncLifetime
{
    private const string Offsets = "__consumer_offsets",
        Consequence = "lose their committed offsets";

    private TestConsole _console = null!;

    public async ValueTask InitializeAsync()
    {
        _console = await TestConsole.StartAsync([]);
        await _console.CreateGroupAsync(await _console.CreateTopicAsync(), 0);
    }

    public ValueTask DisposeAsync() => _console.DisposeAsync();

    [Fact]
    public async Task Commands_and_aliases_reject_destructive_changes_unless_they_are_allowed()
    {
        string[] lines =
        [
            $"topic add-partitions {Offsets} -n 1",
            $"topic alter {Offsets} -p 2",
            $"topic alter {Offsets} -c cleanup.policy=delete",
            $"config set topic {Offsets} cleanup.policy=compact,delete",
            $"config unset topic {Offsets} cleanup.policy",
            $"topic delete {Offsets} --execute",
            $"kafka-topics --alter --topic {Offsets} --partitions 2",
            $"kafka-topics --delete --topic {Offsets}",
            $"kafka-configs --alter --topic {Offsets} --add-config cleanup.policy=delete",
        ];
        foreach (var line in lines)
        {
            var result = await RunAsync(line);
            Assert.True(result.Code == 1 && (result.Output + result.Errors).Contains(Consequence), $"{line}: {result.Errors}");
        }

        Assert.Equal(0, (await RunAsync($"config set topic {Offsets} segment.bytes=2000000")).Code);
        Assert.Contains($"skipped the internal topic {Offsets}", (await RunAsync("kafka-topics --delete --topic .*")).Errors);
        await AssertUnchangedAsync();
        Assert.Equal(0, (await RunAsync($"topic delete {Offsets} --execute --allow-internal")).Code);
    }

    [Fact]
    public async Task Internal_topic_is_never_created_with_settings_that_delete_its_state()
    {
        const string Transactions = "__transaction_state",
            Shares = "__share_group_state";
        string[] lines =
        [
            $"topic create {Transactions}",
            $"topic create {Shares} -c cleanup.policy=delete",
            $"kafka-topics --create --topic {Shares}",
        ];
        foreach (var line in lines)
        {
            var result = await RunAsync(line);
            Assert.True(result.Code == 1 && (result.Output + result.Errors).Contains("is an internal topic"), $"{line}: {result.Errors}");
        }

        using var browser = _console.CreateBrowser();
        Assert.Contains("is an internal topic", (await browser.SubmitAsync("create-topic", "Create topic", ("name", Shares))).Text);
        Assert.DoesNotContain("topic create", (await RunAsync($"topic describe {Shares}")).Errors);
        Assert.Equal(0, (await RunAsync($"topic create {Shares} -c cleanup.policy=delete -c retention.ms=-1")).Code);
    }

    [Fact]
    public async Task Internal_topic_that_a_client_creates_is_compacted()
    {
        await _console.Admin.Topics.CreateAsync(new NewTopic("__transaction_state"));
        Assert.Contains(await _console.Admin.Configs.DescribeAsync(ConfigResource.Topic("__transaction_state")), entry =>
            entry is { Name: "cleanup.policy", Value: "compact" }
        );
    }

    [Fact]
    public async Task Doctor_reports_an_internal_topic_that_deletes_its_state()
    {
        await RunAsync($"config set topic {Offsets} cleanup.policy=delete --allow-internal");
        var doctor = await RunAsync("doctor");
        Assert.Contains(Consequence, doctor.Output);
        await PrintedCommands.ApplyAllAsync(doctor.Output.Split('\n').Single(line => line.Contains(Consequence)), _console.Brokers);
        await AssertUnchangedAsync();
    }

    [Fact]
    public async Task Console_rejects_destructive_changes()
    {
        using var browser = _console.CreateBrowser();
        foreach (var page in new[] { "add-partitions", "delete-topic", "purge-topic" })
        {
            Assert.Contains(Consequence, (await browser.GetAsync($"{page}?topic={Offsets}")).Text);
        }

        var review = await browser.SubmitAsync($"set-topic-config?topic={Offsets}&key=cleanup.policy", "Review", ("value", "delete"));
        Assert.Contains(Consequence, review.Text);
        await browser.Http.PostAsync(
            $"add-partitions?topic={Offsets}",
            new FormUrlEncodedContent([new("total", "2"), new("execute", "1")])
        );
        await AssertUnchangedAsync();
    }

    [Fact]
    public async Task Conditional_creation_succeeds_only_for_an_internal_topic_that_exists()
    {
        foreach (var command in new[] { "topic create", "kafka-topics --create --topic" })
        {
            Assert.Equal(0, (await RunAsync($"{command} {Offsets} --if-not-exists")).Code);
            Assert.Equal(1, (await RunAsync($"{command} __transaction_state --if-not-exists")).Code);
        }

        await AssertUnchangedAsync();
    }

    [Fact]
    public async Task Internal_topic_that_does_not_exist_is_reported_as_missing()
    {
        foreach (var command in new[] { "topic delete", "topic purge", "topic add-partitions -n 1" })
        {
            var result = await RunAsync($"{command} __transaction_state");
            Assert.True(result.Code == 1 && result.Errors.Contains("there is no topic"), $"{command}: {result.Errors}");
        }

        foreach (var command in new[] { "topic delete", "kafka-topics --delete --topic", "kafka-topics --alter --partitions 2 --topic" })
        {
            Assert.Equal(0, (await RunAsync($"{command} __transaction_state --if-exists")).Code);
        }
    }

    private async Task AssertUnchangedAsync()
    {
        Assert.Single((await _console.Admin.Topics.DescribeAsync(Offsets)).Partitions);
        Assert.Contains(await _console.Admin.Configs.DescribeAsync(ConfigResource.Topic(Offsets)), entry =>
            entry is { Name: "cleanup.policy", Value: "compact" }
        );
    }

    private Task<ShellResult> RunAsync(string line) =>
        InProcessCommands.RunAsync([.. line.Split(' '), "--bootstrap-server", _console.Brokers]);
}
