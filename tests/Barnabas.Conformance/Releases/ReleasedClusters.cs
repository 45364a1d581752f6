using System.Text;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Releases;

/// <summary>Two clusters of one node each, and the commands of the program that runs them. Owned by one test.</summary>
internal sealed class ReleasedClusters : IDisposable
{
    private readonly string _program;
    private readonly TempFolder _files = new();

    /// <summary>Starts both clusters on the subfolders of a data folder, which may be empty.</summary>
    public ReleasedClusters(string program, string data)
    {
        _program = program;
        Source = Start(Path.Combine(data, "source"), "Y29ycHVzLXNvdXJjZS0wMQ");
        Target = Start(Path.Combine(data, "target"), "Y29ycHVzLXRhcmdldC0wMQ");
    }

    public BrokerProcess Source { get; }

    public BrokerProcess Target { get; }

    /// <summary>Runs a command that must succeed, and returns the lines of its output. No argument may contain a space.</summary>
    public string[] Run(BrokerProcess broker, string command, string input = "") =>
        Command
            .Run(_program, [.. command.Split(' '), "--brokers", broker.Bootstrap], Encoding.UTF8.GetBytes(input))
            .Succeeded()
            .Text.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Returns the committed values of a topic in the target.</summary>
    public string[] Read(string topic) => Run(Target, $"consume {topic} --from start --exit -X isolation.level=read_committed -o %v");

    /// <summary>Waits until a topic in the target has as many values as expected, and asserts that they are equal.</summary>
    public void AwaitValues(string topic, params string[] expected)
    {
        Polling.Until(() => Run(Target, "topic list -o jsonl").Any(line => line.Contains($"\"{topic}\"", StringComparison.Ordinal)));
        Polling.Until(() => Read(topic).Length >= expected.Length);
        Assert.Equal(expected, Read(topic));
    }

    /// <summary>Runs a mirror in copy mode until the topic <c>copied</c> has the expected values.</summary>
    public void Copy(params string[] expected)
    {
        var file = _files.At("copy.properties");
        File.WriteAllLines(
            file,
            ["name=copy", $"source.bootstrap.servers={Source.Bootstrap}", $"target.bootstrap.servers={Target.Bootstrap}", "topics=copied"]
        );
        using var mirror = ChildProcess.Start(_program, ["mirror", "run", file]);
        AwaitValues("copied", expected);
        mirror.Signal(ChildProcess.SigTerm);
        Assert.Equal(0, mirror.WaitForExit());
    }

    public void Dispose()
    {
        Source.Dispose();
        Target.Dispose();
        _files.Dispose();
    }

    // Nothing expires, because the archives are opened with the real clock.
    private BrokerProcess Start(string data, string clusterId) =>
        BrokerProcess.StartQuorum(
            1,
            new Dictionary<string, string>
            {
                ["barnabas.log.journal"] = "on",
                ["barnabas.log.journal.checkpoint.ms"] = "600000",
                ["log.retention.ms"] = "-1",
                ["offsets.retention.minutes"] = $"{int.MaxValue}",
                ["offsets.topic.num.partitions"] = "1",
                ["transaction.state.log.num.partitions"] = "1",
                ["share.coordinator.state.topic.num.partitions"] = "1",
            },
            _program,
            getDataFolder: _ => data,
            clusterId: clusterId
        )[0];
}
