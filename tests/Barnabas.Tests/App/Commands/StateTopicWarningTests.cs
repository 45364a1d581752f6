using Barnabas.Client.Administering;
using Barnabas.Shared;
using Barnabas.Tests.WebConsole;

namespace Barnabas.Tests.App.Commands;

/// <summary>Tests the changes that destroy the state of captures, mirrors and the like. They succeed with a warning.</summary>
[Trait("Category", "Slow")]
public sealed class StateTopicWarningTests : IAsyncLifetime
{
    private const string Warning = "is a state topic";

    private TestConsole _console = null!;

    public async ValueTask InitializeAsync() => _console = await TestConsole.StartAsync([]);

    public ValueTask DisposeAsync() => _console.DisposeAsync();

    [Theory]
    [InlineData("_capture.shop", "the capture loses its position")]
    [InlineData("_mirror.dr", "the mirror loses its positions")]
    [InlineData("_schemas", "the registry loses schemas")]
    public async Task Destructive_change_warns_and_needs_no_flag(string topic, string consequence)
    {
        using var folder = new TempFolder();
        var file = Path.Join(folder.Path, "offsets.json");
        File.WriteAllText(file, $$"""{"version":1,"partitions":[{"topic":"{{topic}}","partition":0,"offset":-1}]}""");
        await CreateCompactedAsync(topic);
        await AssertWarnsAsync(
            $"topic alter {topic} -c cleanup.policy=delete -c retention.ms=1000",
            $"config set topic {topic} cleanup.policy=compact,delete",
            $"config unset topic {topic} cleanup.policy",
            $"kafka-configs --alter --topic {topic} --add-config cleanup.policy=delete",
            $"topic trim {topic} --before end",
            $"topic purge {topic} --execute",
            $"kafka-delete-records --offset-json-file {file}",
            $"topic add-partitions {topic} -n 1",
            $"topic alter {topic} -p 3",
            $"kafka-topics --alter --topic {topic} --partitions 4",
            $"topic delete {topic}"
        );
        Assert.Equal(4, (await _console.Admin.Topics.DescribeAsync(topic)).Partitions.Count);
        await AssertWarnsAsync($"topic delete {topic} --execute");
        await CreateCompactedAsync(topic);
        await AssertWarnsAsync("kafka-topics --delete --topic .*");
        Assert.DoesNotContain(await _console.Admin.Topics.ListAsync(), each => each.Name == topic);

        async Task AssertWarnsAsync(params string[] lines)
        {
            List<string> failures = [];
            foreach (var line in lines)
            {
                var result = await RunAsync(line);
                var isWarned = result.Errors.Contains($"warning: {topic} {Warning}") && result.Errors.Contains(consequence);
                failures.AddRange(result.Code == 0 && isWarned && !result.Output.Contains(Warning) ? [] : [$"{line}: {result.Errors}"]);
            }

            Assert.True(failures.Count == 0, string.Join('\n', failures));
        }
    }

    [Fact]
    public async Task Deleting_the_metadata_of_tiered_storage_warns()
    {
        await _console.Admin.Topics.CreateAsync(new NewTopic("__remote_log_metadata", 1));
        var result = await RunAsync("topic delete __remote_log_metadata --execute");
        Assert.True(result.Code == 0 && result.Errors.Contains("lose the list of tiered segments"), result.Errors);
    }

    [Fact]
    public async Task Change_that_keeps_the_state_does_not_warn()
    {
        string[] lines =
        [
            "topic create _capture.shop _captured -p 1 -c cleanup.policy=compact",
            "topic alter _capture.shop -p 1 -c cleanup.policy=compact -c retention.ms=1000",
            "config set group _capture.shop share.auto.offset.reset=earliest",
            "topic alter _captured -p 2 -c cleanup.policy=delete",
            "topic delete _captured --execute",
        ];
        foreach (var line in lines)
        {
            var result = await RunAsync(line);
            Assert.True(result.Code == 0 && !result.Errors.Contains(Warning), $"{line}: {result.Errors}");
        }
    }

    [Fact]
    public async Task Console_warns_in_the_review_and_applies_the_change()
    {
        const string Topic = "_capture.shop";
        await CreateCompactedAsync(Topic);
        using var browser = _console.CreateBrowser();
        var review = await browser.SubmitAsync($"set-topic-config?topic={Topic}&key=cleanup.policy", "Review", ("value", "delete"));
        Assert.Contains(Warning, review.Text);
        Assert.Contains("Set cleanup.policy", (await browser.SubmitAsync(review, "Change configuration")).Text);
        Assert.Contains(Warning, (await browser.GetAsync($"purge-topic?topic={Topic}")).Text);
        Assert.Contains(Warning, (await browser.SubmitAsync($"add-partitions?topic={Topic}", "Review")).Text);
        review = await browser.GetAsync($"delete-topic?topic={Topic}");
        Assert.Contains(Warning, review.Text);
        Assert.Contains("Deleted the topic", (await browser.SubmitAsync(review, "Delete topic", ("confirmation", Topic))).Text);
    }

    [Fact]
    public async Task Doctor_reports_a_cleanup_that_deletes_state_and_its_advice_repairs_it()
    {
        string[] topics = ["_capture.shop", "_mirror.dr", "_schemas"];
        await Task.WhenAll(topics.Select(CreateCompactedAsync));
        Assert.Empty(await FindAsync());
        await RunAsync($"topic alter {string.Join(' ', topics)} -c cleanup.policy=delete -c retention.ms=1000");
        var findings = await FindAsync();
        Assert.All(topics, topic => Assert.Single(findings, line => line.Contains($"the cleanup of {topic} ")));
        await PrintedCommands.ApplyAllAsync(string.Join('\n', findings), _console.Brokers);
        Assert.Empty(await FindAsync());

        async Task<string[]> FindAsync() =>
            [.. (await RunAsync("doctor")).Output.Split('\n').Where(line => line.Contains("is unsafe for its state"))];
    }

    [Fact]
    public async Task Doctor_reports_a_state_topic_with_a_second_partition()
    {
        await CreateCompactedAsync("_mirror.dr");
        await RunAsync("topic alter _mirror.dr -p 2");
        Assert.Contains("_mirror.dr has 2 partitions, but a state topic needs one", (await RunAsync("doctor")).Output);
    }

    [Fact]
    public async Task Trim_names_the_state_before_a_wrong_offset_and_does_not_advise_another_policy()
    {
        await CreateCompactedAsync("_mirror.dr");
        var errors = (await RunAsync("topic trim _mirror.dr --before 999")).Errors;
        Assert.Contains("Keep that policy, because this is a state topic", errors);
        Assert.DoesNotContain("compact,delete", errors);
    }

    private Task CreateCompactedAsync(string topic) =>
        _console.Admin.Topics.CreateAsync(
            new NewTopic(topic, 1) { Configs = new Dictionary<string, string> { ["cleanup.policy"] = "compact" } }
        );

    private Task<ShellResult> RunAsync(string line) =>
        InProcessCommands.RunAsync([.. line.Split(' '), "--bootstrap-server", _console.Brokers]);
}
