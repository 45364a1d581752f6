using System.Diagnostics;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Tools;

/// <summary>Tests Kafka's clients and tools with KIP-848 consumer groups.</summary>
[Collection(ToolsCollection.Name)]
public sealed class ConsumerProtocolToolTests(BrokerFixture fixture)
{
    private const string Consumer = "group.protocol=consumer";

    [BrokerFact(Need.Kafka)]
    public void Console_consumer_resumes_from_its_committed_offset()
    {
        var topic = fixture.NewName("consumer-topic");
        var group = fixture.NewName("consumer-group");
        string[] consume = ["--topic", topic, "--group", group, "--from-beginning", "--command-property", Consumer, "--max-messages"];
        fixture.RunTool("topics", "--create", "--topic", topic);
        fixture.RunToolWithInput("one\ntwo\nthree\n", "console-producer", "--topic", topic);
        Assert.Equal("one\ntwo\n", fixture.RunTool("console-consumer", [.. consume, "2", "--command-property", "max.poll.records=1"]));
        Assert.Equal("three\n", fixture.RunTool("console-consumer", [.. consume, "1"]));

        Assert.Matches($@"{group}\s+Consumer\s+Empty", fixture.RunTool("consumer-groups", "--list", "--state", "--type"));
        Assert.Contains(group, fixture.RunTool("consumer-groups", "--list", "--type", "consumer"));
        Assert.DoesNotContain(group, fixture.RunTool("consumer-groups", "--list", "--type", "classic"));
        Assert.Matches($@"{group}\s+{topic}\s+0\s+3\s+3\s+0\s", Describe(group));
        Assert.Contains("was successful", fixture.RunTool("consumer-groups", "--delete", "--group", group));
    }

    [BrokerFact(Need.Kafka)]
    public void Active_group_is_described_with_members_state_and_epochs()
    {
        var topic = fixture.NewName("live-topic");
        var group = fixture.NewName("live-group");
        fixture.RunTool("topics", "--create", "--topic", topic, "--partitions", "3");
        using var member = Start(topic, group);
        Polling.Until(() => Describe(group, "--state").Contains("Stable"));
        Assert.Matches($@"{group}\s+127.0.0.1:\d+ +\(1\)\s+uniform\s+Stable\s+2\s+2\s+1\b", Describe(group, "--state", "--verbose"));
        Assert.Matches(
            $@"{group}\s+\S+\s+/127.0.0.1\s+console-consumer\s+3\s+2\s+{topic}:0,1,2",
            Describe(group, "--members", "--verbose")
        );
        Assert.Matches($@"{group}\s+{topic}\s+2\s+-\s+-?\d+\s+-\s+\S+\s+/127.0.0.1\s+console-consumer", Describe(group));
        var rejected = fixture.Tools.RunWithInput(
            "",
            "consumer-groups",
            "--bootstrap-server",
            fixture.Broker.Bootstrap,
            "--delete",
            "--group",
            group
        );
        Assert.Contains("GroupNotEmptyException", rejected.Text + rejected.Errors);
    }

    [BrokerFact(Need.Kafka)]
    public void Verifiable_consumer_counts_every_record_with_both_assignors()
    {
        var topic = fixture.NewName("verifiable-consumer");
        fixture.RunTool("topics", "--create", "--topic", topic, "--partitions", "3");
        fixture.RunTool("producer-perf-test", "--topic", topic, "--num-records", "2000", "--record-size", "10", "--throughput", "-1");
        foreach (var assignor in new[] { "uniform", "range" })
        {
            var consumed = Command
                .Run(
                    ApacheKafka.Launcher,
                    [
                        "verifiable-consumer",
                        "--bootstrap-server",
                        fixture.Broker.Bootstrap,
                        "--topic",
                        topic,
                        "--group-id",
                        fixture.NewName("verifiable-group"),
                        "--group-protocol",
                        "consumer",
                        "--group-remote-assignor",
                        assignor,
                        "--max-messages",
                        "2000",
                        "--reset-policy",
                        "earliest",
                    ]
                )
                .Succeeded()
                .Text;
            Assert.Contains("\"name\":\"shutdown_complete\"", consumed);
            Assert.Contains("\"success\":true", consumed);
        }
    }

    private string Describe(string group, params string[] options) =>
        fixture.RunTool("consumer-groups", ["--describe", "--group", group, .. options]);

    private ConsoleConsumer Start(string topic, string group) => new(fixture.Broker.Bootstrap, topic, group);

    /// <summary>A console consumer that runs in a child process until it is disposed. Owned by the test.</summary>
    private sealed class ConsoleConsumer : IDisposable
    {
        private readonly Process _process;

        public ConsoleConsumer(string bootstrap, string topic, string group) =>
            _process = Programs.Start(
                new ProcessStartInfo(
                    ApacheKafka.Launcher,
                    [
                        "console-consumer",
                        "--bootstrap-server",
                        bootstrap,
                        "--topic",
                        topic,
                        "--group",
                        group,
                        "--command-property",
                        Consumer,
                    ]
                )
                {
                    RedirectStandardOutput = true,
                    RedirectStandardError = true,
                }
            )!;

        public void Dispose()
        {
            _process.Kill(entireProcessTree: true);
            _process.Dispose();
        }
    }
}
