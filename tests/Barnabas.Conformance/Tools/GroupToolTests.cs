using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Tools;

[Collection(ToolsCollection.Name)]
public sealed class GroupToolTests(BrokerFixture fixture)
{
    [BrokerFact(Need.Kafka)]
    public void Groups_are_listed_described_reset_and_deleted()
    {
        var topic = fixture.NewName("group-topic");
        var group = fixture.NewName("group");
        fixture.RunTool("topics", "--create", "--topic", topic);
        fixture.RunToolWithInput("one\ntwo\nthree\n", "console-producer", "--topic", topic);
        fixture.RunTool("console-consumer", "--topic", topic, "--group", group, "--from-beginning", "--max-messages", "3");

        Assert.Contains(group, fixture.RunTool("consumer-groups", "--list"));
        Assert.Matches($@"{group}\s+Classic\s+Empty", fixture.RunTool("consumer-groups", "--list", "--state", "--type"));
        Assert.Matches($@"{group}\s+Classic\s+consumer", fixture.RunTool("groups", "--list"));
        Assert.Matches($@"{group}\s+{topic}\s+0\s+3\s+3\s+0\s", Describe(group));
        Assert.Matches($@"{group}\s+127.0.0.1:\d+ +\(1\)\s+(-\s+)?Empty\s+0", Describe(group, "--state"));

        Assert.Matches($@"{group}\s+{topic}\s+0\s+1\b", Reset(group, topic, "--to-offset", "1", "--dry-run"));
        Assert.Matches($@"{group}\s+{topic}\s+0\s+3\s+3\s+0\s", Describe(group));
        Reset(group, topic, "--to-offset", "1", "--execute");
        Assert.Matches($@"{group}\s+{topic}\s+0\s+1\s+3\s+2\s", Describe(group));
        Reset(group, topic, "--shift-by", "1", "--execute");
        Assert.Matches($@"{group}\s+{topic}\s+0\s+2\s+3\s+1\s", Describe(group));
        Reset(group, topic, "--to-earliest", "--execute");
        Assert.Equal("one\ntwo\nthree\n", fixture.RunTool("console-consumer", "--topic", topic, "--group", group, "--max-messages", "3"));

        fixture.RunTool("consumer-groups", "--delete-offsets", "--group", group, "--topic", topic);
        Assert.DoesNotMatch($@"{group}\s+{topic}\s+0", Describe(group));
        Assert.Contains("was successful", fixture.RunTool("consumer-groups", "--delete", "--group", group));
        Assert.DoesNotContain($"{group}\n", fixture.RunTool("consumer-groups", "--list"));
    }

    private string Describe(string group, params string[] options) =>
        fixture.RunTool("consumer-groups", ["--describe", "--group", group, .. options]);

    private string Reset(string group, string topic, params string[] options) =>
        fixture.RunTool("consumer-groups", ["--reset-offsets", "--group", group, "--topic", topic, .. options]);
}
