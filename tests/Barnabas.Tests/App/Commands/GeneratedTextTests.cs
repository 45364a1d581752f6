using Barnabas.Operations.Diagnosis;
using Barnabas.Tests.WebConsole;

namespace Barnabas.Tests.App.Commands;

/// <summary>Tests that the program accepts the files and the command lines that it generates, whatever the names in them.</summary>
[Trait("Category", "Slow")]
public sealed class GeneratedTextTests : IAsyncLifetime
{
    private TestConsole _console = null!;

    public async ValueTask InitializeAsync() => _console = await TestConsole.StartAsync([]);

    public ValueTask DisposeAsync() => _console.DisposeAsync();

    [Theory]
    [InlineData("only")]
    [InlineData("a,b", "\"quoted\"", " padded ", "two\nlines", "cr\r\n\nlf", "semi;colon")]
    public async Task Exported_offsets_are_read_back(params string[] groups)
    {
        var topic = await _console.CreateTopicAsync(1, "a", "b");
        await Task.WhenAll(groups.Select(group => _console.CreateGroupAsync(topic, 0, group)));
        string[] reset = ["kafka-consumer-groups", "--bootstrap-server", _console.Brokers, "--reset-offsets", "--all-groups"];
        var file = Path.Join(_console.DataFolder, "offsets.csv");
        File.WriteAllText(file, (await InProcessCommands.RunAsync([.. reset, "--all-topics", "--to-latest", "--export"])).Output);
        var result = await InProcessCommands.RunAsync([.. reset, "--from-file", file, "--execute"]);
        Assert.True(result.Code == 0, result.Errors);
        foreach (var group in groups)
        {
            Assert.Equal(2, Assert.Single(await _console.Admin.Groups.GetOffsetsAsync(group)).Value.Offset);
        }
    }

    [Theory]
    [InlineData("-etl")]
    [InlineData("--execute")]
    public async Task Commands_for_a_name_that_looks_like_an_option_run(string group)
    {
        await _console.CreateGroupAsync(await _console.CreateTopicAsync(1, "a"), 0, group);
        using var browser = _console.CreateBrowser();
        var shown = (await browser.GetAsync($"group?group={group}")).Document.QuerySelectorAll(".command code").Last().TextContent;
        var result = await InProcessCommands.RunAsync(shown.Split(' ')[1..]);
        Assert.True(result.Code == 0, $"{shown}: {result.Errors}");

        var findings = await new ClusterDiagnosis(_console.Admin).RunAsync(default).ToListAsync();
        await PrintedCommands.ApplyAllAsync(findings.Single(each => each.About == "groups").Message, _console.Brokers);
        Assert.Empty(await _console.Admin.Groups.ListAsync());
    }
}
