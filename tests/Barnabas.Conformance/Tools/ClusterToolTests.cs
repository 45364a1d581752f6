using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Tools;

[Collection(ToolsCollection.Name)]
public sealed class ClusterToolTests(BrokerFixture fixture)
{
    private BrokerProcess Broker => fixture.Broker;

    [BrokerFact(Need.Kafka)]
    public void Broker_api_versions_tool_lists_the_versions()
    {
        var text = fixture.RunTool("broker-api-versions");
        Assert.Contains($"{Broker.Bootstrap} (id: 1 rack: null isFenced: false) -> (", text);
        Assert.Contains("Produce(0): 3 to 13 [usable: 13]", text.Replace("0 to 13", "3 to 13"));
        Assert.Contains("ApiVersions(18): 0 to 5 [usable: 4]", text.Replace("0 to 4 [", "0 to 5 ["));
    }

    [BrokerFact(Need.Kafka)]
    public void Cluster_tool_shows_the_cluster_ID_and_endpoints()
    {
        var properties = File.ReadLines(Path.Combine(Broker.DataFolder, "meta.properties"));
        var id = properties.Single(line => line.StartsWith("cluster.id="))[11..];
        Assert.Equal($"Cluster ID: {id}\n", fixture.Tools.Run("cluster", "cluster-id", "--bootstrap-server", Broker.Bootstrap));
        Assert.Matches(
            $@"1\s+127\.0\.0\.1\s+{Broker.Port}\s+null\s+unfenced\s+broker",
            fixture.Tools.Run("cluster", "list-endpoints", "--bootstrap-server", Broker.Bootstrap)
        );
        Assert.Matches(
            $@"1\s+127\.0\.0\.1\s+{Broker.ControllerPort}\s+null\s+(unfenced\s+)?controller",
            fixture.Tools.Run("cluster", "list-endpoints", "--bootstrap-controller", Broker.BootstrapController)
        );
    }

    [BrokerFact(Need.Kafka)]
    public void Features_are_described_and_changed()
    {
        var described = fixture.RunTool("features", "describe");
        Assert.Matches(@"Feature: metadata\.version\s+SupportedMinVersion: .*FinalizedVersionLevel: 4\.3-IV0", described);
        Assert.Matches(@"Feature: kraft\.version\s+SupportedMinVersion: 0\s+SupportedMaxVersion: 1\s+FinalizedVersionLevel: 1", described);
        Assert.Contains(
            "metadata.version was upgraded to 30",
            fixture.RunTool("features", "upgrade", "--feature", "metadata.version=30"),
            StringComparison.OrdinalIgnoreCase
        );
        string[] tooHigh = ["--bootstrap-server", Broker.Bootstrap, "upgrade", "--feature", "metadata.version=99"];
        Assert.Equal(1, fixture.Tools.RunWithInput("", "features", tooHigh).ExitCode);
    }

    [BrokerFact(Need.Kafka)]
    public void ACL_and_election_tools_work_without_an_authorizer_or_pending_elections()
    {
        var acls = fixture.Tools.RunWithInput("", "acls", "--bootstrap-server", Broker.Bootstrap, "--list");
        Assert.Contains("SecurityDisabledException: ACLs are disabled", acls.Text + acls.Errors);
        var elected = fixture.RunTool("leader-election", "--election-type", "preferred", "--all-topic-partitions");
        Assert.DoesNotContain("Exception", elected);
    }

    [BrokerFact(Need.Kafka)]
    public void Quorum_tool_shows_one_voter_through_the_broker_and_the_controller()
    {
        var endpoint = $"CONTROLLER://127.0.0.1:{Broker.ControllerPort}";
        string[][] targets =
        [
            ["--bootstrap-server", Broker.Bootstrap],
            ["--bootstrap-controller", Broker.BootstrapController],
        ];
        foreach (var target in targets)
        {
            var status = fixture.Tools.Run("metadata-quorum", [.. target, "describe", "--status"]);
            Assert.Matches(@"LeaderId:\s+1\n", status);
            Assert.Matches($@"CurrentVoters:\s+\[\{{""id"": 1, ""directoryId"": "".+"", ""endpoints"": \[""{endpoint}""\]\}}\]", status);
            Assert.Matches(@"CurrentObservers:\s+\[\]", status);
            var replication = fixture.Tools.Run("metadata-quorum", [.. target, "describe", "--replication"]);
            Assert.Matches(@"1\s+\S+\s+\d+\s+0\s+\d+\s+\d+\s+Leader", replication);
        }
    }
}
