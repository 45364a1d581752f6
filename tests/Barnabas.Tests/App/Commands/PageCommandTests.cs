using System.Text.RegularExpressions;
using Barnabas.App;
using Barnabas.Shared;
using Barnabas.Tests.Conventions;

namespace Barnabas.Tests.App.Commands;

/// <summary>The command lines that pages show, read from there.</summary>
[Trait("Category", "Slow")]
public sealed partial class PageCommandTests : IAsyncLifetime
{
    private readonly CommandShell _shell = new();

    public ValueTask InitializeAsync() => _shell.InitializeAsync();

    public ValueTask DisposeAsync() => _shell.DisposeAsync();

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task The_lines_about_commands_copy_records_and_list_topics()
    {
        // Only a native program knows the name of the link that it was called by.
        var isNative = !File.Exists(ProgramTests.Program + ".dll");
        var lines = Snippets.In("docs/operate/command-line.md", "").SelectMany(Snippets.Commands);
        var printed = await RunAsync(lines.Where(line => isNative || !line.StartsWith("./kafka-", StringComparison.Ordinal)));
        Assert.Equal(2, File.ReadAllLines(Path.Join(_shell.Folder, "saved.jsonl")).Length);
        Assert.Equal(isNative ? 2 : 1, printed.Count(line => line == "copies"));
    }

    [Fact]
    public void Every_call_on_any_page_is_understood()
    {
        var calls = (
            from file in Sources.All
            where file.Path.EndsWith(".md", StringComparison.Ordinal)
            from line in Snippets.In(file.Path, "").Concat(Snippets.In(file.Path, "sh")).SelectMany(Snippets.Commands)
            from call in Call().Matches(line)
            select (
                file.Path,
                Line: line,
                Fault: CommandLine.FindUsageError([.. call.Groups["word"].Captures.Select(word => word.Value.Trim('\''))])
            )
        ).ToList();
        Assert.NotEmpty(calls);
        Sources.AssertNone("The program does not take these:", calls.Where(call => call.Fault is not null).Select(call => call.ToString()));
    }

    // Excludes Kafka's tools, which parse their options separately.
    [GeneratedRegex(@"(^|\| |^dnx )(\./)?barnabas(?! kafka-)( +(?<word>'[^']*'|[^ #|<>]+))+")]
    private static partial Regex Call();

    private async Task<List<string>> RunAsync(IEnumerable<string> lines)
    {
        File.CreateSymbolicLink(Path.Join(_shell.Folder, "barnabas"), ProgramTests.Program);
        var printed = new List<string>();
        foreach (var line in lines)
        {
            printed.AddRange((await _shell.RunAsync(line.Replace("localhost:9092", _shell.Broker.BootstrapServers))).Lines);
        }

        return printed;
    }
}
