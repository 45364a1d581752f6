using System.Text.RegularExpressions;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Pages;

/// <summary>Follows the overview and the operations page of change data capture, and compares the output with what they show.</summary>
[Trait("Category", "Slow")]
public sealed partial class CapturePageTests : IDisposable
{
    private readonly PageRunner _runner = new();

    public void Dispose() => _runner.Dispose();

    [ProgramFact]
    public void Commands_print_what_the_pages_show()
    {
        using var server = new MySqlServer(MySqlFlavor.MariaDb);
        server.Query(
            "CREATE DATABASE shop; CREATE USER capture IDENTIFIED BY 'sesame'; GRANT SELECT ON shop.* TO capture;"
                + "GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO capture"
        );
        _runner.Variables["DB_PASSWORD"] = "sesame";
        _runner.Start("barnabas start --listen 9092");
        server.Query(Snippets.With("docs/capture/overview.md", "CREATE TABLE"));
        _runner.Write("shop.properties", Snippets.With("docs/capture/overview.md", "name=shop").Replace(":3306", $":{server.Port}"));
        Follow(Snippets.With("docs/capture/overview.md", "capture check"));
        var capture = _runner.Launch(Snippets.With("docs/capture/overview.md", "capture run").Trim());
        WaitForStatus("streaming .* done");
        server.Query(Snippets.With("docs/capture/overview.md", "UPDATE"));
        Follow(Snippets.With("docs/capture/overview.md", "barnabas consume"));

        Follow(Snippets.With("docs/capture/operations.md", "$ barnabas capture status"));
        Follow(Snippets.With("docs/capture/operations.md", "capture snapshot"));
        Assert.Matches("\"op\":\"t\".*\n.*\"paid\".*\"op\":\"r\".*\n$", _runner.Run("barnabas consume shop.shop.orders --from start -n 4"));
        PageRunner.Stop(capture);
        WaitForStatus("stopped");
        Follow(Snippets.With("docs/capture/operations.md", "capture reset"));
        WaitForStatus("stopped .* 1 table pending");
        Follow(Snippets.With("docs/capture/operations.md", "capture delete"));
    }

    private static string Normalize(string output) => Varying().Replace(output.TrimEnd(), " ");

    // Ports, GTIDs, the lag and the widths of columns.
    [GeneratedRegex(@"(:\d{4,5}\b|\b0-\d+-\d+|\d+\.\d s| )+")]
    private static partial Regex Varying();

    private void WaitForStatus(string pattern) =>
        Polling.Until(() => Regex.IsMatch(_runner.TryRun("barnabas capture status").Text, pattern));

    private void Follow(string block)
    {
        foreach (var (command, output) in Transcript.Parse(block))
        {
            Assert.Equal(Normalize(output), Normalize(_runner.Run($"{{ {command}; }} 2>&1")));
        }
    }
}
