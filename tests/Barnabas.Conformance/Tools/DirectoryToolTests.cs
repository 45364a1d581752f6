using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Tools;

/// <summary>Tests Kafka's log directory tools against a broker with two directories.</summary>
public sealed class DirectoryToolTests
{
    [BrokerFact(Need.Kafka)]
    public void Replicas_move_between_directories_and_are_described_there()
    {
        using var folder = new TempFolder();
        using var tools = new KafkaTools();
        var (a, b) = (folder.At("a"), folder.At("b"));
        using var broker = BrokerProcess.Start(new Dictionary<string, string> { ["log.dirs"] = $"{a},{b}" });
        string Tool(string name, params string[] arguments) => tools.Run(name, ["--bootstrap-server", broker.Bootstrap, .. arguments]);

        Tool("topics", "--create", "--topic", "t", "--partitions", "2");
        var plan = folder.At("wish.json");
        File.WriteAllText(
            plan,
            $$$"""
            {"version": 1, "partitions": [
            {"topic": "t", "partition": 0, "replicas": [1], "log_dirs": ["{{{b}}}"]},
            {"topic": "t", "partition": 1, "replicas": [1], "log_dirs": ["{{{b}}}"]}]}
            """
        );
        var started = Tool(
            "reassign-partitions",
            "--reassignment-json-file",
            plan,
            "--execute",
            "--replica-alter-log-dirs-throttle",
            "1000000"
        );
        Assert.All(File.ReadLines(Checkout.At("tests/Barnabas.Conformance/Tools/directory-move.txt")), line =>
            Assert.Contains(line.Replace("DIR", b, StringComparison.Ordinal), started)
        );
        var verified = Polling.Retry(
            () => Tool("reassign-partitions", "--reassignment-json-file", plan, "--verify"),
            text => !text.Contains("Clearing broker-level throttles on broker 1")
        );
        Assert.Contains("Reassignment of replica t-0-1 completed successfully.", verified);
        Assert.Contains("Reassignment of replica t-1-1 completed successfully.", verified);
        var described = Tool("log-dirs", "--describe", "--topic-list", "t");
        Assert.Contains($"{{\"partitions\":[],\"error\":null,\"logDir\":\"{a}\"}}", described);
        Assert.Contains("\"partition\":\"t-0\",\"size\":0,\"offsetLag\":0,\"isFuture\":false", described);
        Assert.True(Directory.Exists(Path.Combine(b, "t-0")));
        Assert.True(Directory.Exists(Path.Combine(b, "t-1")));
        Assert.Equal("No partition reassignments found.", Tool("reassign-partitions", "--list").Trim());
    }
}
