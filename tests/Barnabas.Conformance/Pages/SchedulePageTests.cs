using System.Text.RegularExpressions;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Pages;

/// <summary>Follows the pages about delayed messages and ordering on a new broker, and compares the output with what they show.</summary>
[Trait("Category", "Slow")]
public sealed partial class SchedulePageTests : IDisposable
{
    private readonly PageRunner _runner = new();

    public void Dispose() => _runner.Dispose();

    [ProgramFact]
    public void Commands_print_what_the_pages_show()
    {
        _runner.Start("barnabas start --listen 9092");
        string[] blocks =
        [
            .. Snippets.In("docs/develop/delayed-messages.md", "console"),
            .. Snippets.In("docs/concepts/ordering.md", "console"),
        ];
        foreach (var (command, output) in blocks.SelectMany(Transcript.Parse))
        {
            Assert.Equal(Normalize(output), Normalize(_runner.Run($"{{ {command}; }} 2>&1")));
        }
    }

    [BrokerFact(Need.ConfluentPython)]
    public void Python_example_cancels_one_record_and_replaces_the_other()
    {
        _runner.Start("barnabas start --listen 9092");
        _runner.Write("delay.py", Snippets.With("docs/develop/delayed-messages.md", "confluent_kafka"));
        _runner.Run("barnabas schedule create orders.later --target orders; /usr/bin/python3 delay.py");
        Assert.Equal("order-45 close now", _runner.Run("barnabas consume orders --from start -n 1 -o '%k %v'").Trim());
        Polling.Until(() => _runner.Run("barnabas schedule list orders.later -o json").Trim() == "[]");
    }

    private static string Normalize(string output) => Varying().Replace(output.TrimEnd(), "*");

    [GeneratedRegex(@"^Cluster .*|\d{4}-\d\d-\d\dT[\d:.]+Z|\d{13}", RegexOptions.Multiline)]
    private static partial Regex Varying();
}
