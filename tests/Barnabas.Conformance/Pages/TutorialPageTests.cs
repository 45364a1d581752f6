using System.Text.RegularExpressions;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Pages;

/// <summary>Follows the README and the cluster tutorial, and compares the output with what the pages show.</summary>
public sealed partial class TutorialPageTests : IDisposable
{
    private readonly PageRunner _runner = new();

    public void Dispose() => _runner.Dispose();

    [ProgramFact]
    public void Readme_starts_a_broker_and_round_trips_a_record()
    {
        var start = Snippets.Commands(Snippets.With("README.md", "./barnabas start"))[0];
        var broker = _runner.Start(start.Replace("start ", "start --listen 9092"));
        Follow(Snippets.In("README.md", "console"));
        PageRunner.Stop(broker);
        Assert.True(Directory.Exists(_runner.At("data/greetings-0")));
    }

    [ProgramFact]
    public void Tutorial_cluster_keeps_working_while_a_broker_is_stopped()
    {
        _runner.Write("cluster.properties", Snippets.With("docs/get-started/tutorial-cluster.md", "controller.quorum.voters"));
        var starts = Snippets.Commands(Snippets.With("docs/get-started/tutorial-cluster.md", "node.id=1"));
        ChildProcess[] nodes = [.. starts.Select(start => _runner.Launch($"{start} --strict"))];
        PageRunner.WaitUntilReady(nodes);
        Follow(Snippets.Under("docs/get-started/tutorial-cluster.md", "2. Create a topic and produce records"));
        Follow(Snippets.Under("docs/get-started/tutorial-cluster.md", "3. Consume the records"));

        var stopping = Snippets.Under("docs/get-started/tutorial-cluster.md", "4. Stop a broker");
        Follow(stopping[..1]);
        PageRunner.Stop(nodes[1]);
        Follow(stopping[1..]);

        _runner.Start(starts[1]);
        Follow(Snippets.Under("docs/get-started/tutorial-cluster.md", "5. Restart the broker"));
    }

    /// <summary>Removes what varies between runs: the order of lines, the leader of a partition, and the order of its replicas.</summary>
    private static string Normalize(string output)
    {
        var lines = output
            .TrimEnd()
            .Split('\n')
            .Select(line =>
                PartitionRow()
                    .Replace(line, row => $"{row.Groups["partition"]} {Sort(row.Groups["replicas"].Value)} {Sort(row.Groups["isr"].Value)}")
            );
        return string.Join('\n', lines.Order(StringComparer.Ordinal));

        static string Sort(string brokers) => string.Join(',', brokers.Split(',').Order(StringComparer.Ordinal));
    }

    [GeneratedRegex(@"^ +(?<partition>\d) +\d +(?<replicas>[\d,]+) +(?<isr>[\d,]+)")]
    private static partial Regex PartitionRow();

    private void Follow(string[] blocks)
    {
        Assert.NotEmpty(blocks);
        foreach (var (command, output) in blocks.SelectMany(Transcript.Parse))
        {
            // A person types more slowly than the cluster converges, so read-only commands are repeated.
            var isReadOnly =
                command.Contains("describe", StringComparison.Ordinal) || command.Contains("can-stop", StringComparison.Ordinal);
            var expected = Normalize(output);
            Assert.Equal(
                expected,
                Polling.Retry(() => Normalize(_runner.TryRun($"{command} 2>&1").Text), actual => isReadOnly && actual != expected)
            );
        }
    }
}
