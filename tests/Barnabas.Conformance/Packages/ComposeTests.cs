using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>Runs the Compose file and the manual's containers with runc, and uses them through their published ports.</summary>
[Trait("Category", "Slow")]
public sealed class ComposeTests
{
    private const string Get = "curl --silent --show-error --fail --noproxy '*'";

    [ProgramFact(Need.LongRun, Need.PackageTools)]
    public void Compose_cluster_serves_records_schemas_and_the_console_while_a_node_is_stopped()
    {
        const string ToJson = "import json, sys, yaml; json.dump(yaml.safe_load(sys.stdin), sys.stdout)";
        var file = Command.Run("/usr/bin/python3", ["-c", ToJson], File.ReadAllBytes($"{Image.Root}/opt/barnabas/compose.yaml"));
        var services = JsonNode.Parse(file.Succeeded().Text)!["services"]!.AsObject();
        using var network = new BridgeNetwork([.. services.Select(service => service.Key)]);
        var nodes = services.Select(service => Start(network, service.Key, service.Value!)).ToList();
        nodes.ForEach(Image.WaitUntilHealthy);

        network.RunOnHost("echo one | barnabas produce orders");
        Assert.Contains("Topics", network.RunOnHost($"{Get} -H 'Host: kafka1:9070' localhost:9070/topics"));
        network.RunOnHost($$"""{{Get}} --json '{"schema":"\"string\""}' localhost:8081/subjects/notes-value/versions""");
        Assert.Contains(
            "ReplicationFactor: 3",
            nodes[1].RunScript("kafka-topics --bootstrap-server kafka1:29092 --describe --topic orders")
        );
        AssertServes(0, "one\n");

        Assert.Equal(0, nodes[0].Stop());
        nodes[1].RunScript("echo two | barnabas produce orders -b kafka3:29092");
        Assert.Contains("notes-value", nodes[1].RunScript("barnabas schema list --registry http://kafka3:8081"));
        AssertServes(1, "one\ntwo\n");
        AssertServes(2, "one\ntwo\n");

        nodes[0].Restart();
        Image.WaitUntilHealthy(nodes[0]);
        AssertServes(0, "one\ntwo\n");

        void AssertServes(int node, string records)
        {
            var count = records.AsSpan().Count('\n');
            Assert.Equal(records, network.RunOnHost($"barnabas consume orders --from start -n {count} -b localhost:{9092 + node}"));
            Assert.Contains("notes-value", network.RunOnHost($"{Get} localhost:{8081 + node}/subjects"));
            Assert.Contains(">orders<", network.RunOnHost($"{Get} localhost:{9070 + node}/topics"));
            Assert.Contains("notes-value", network.RunOnHost($"{Get} localhost:{9070 + node}/schemas"));
        }
    }

    [ProgramFact(Need.LongRun, Need.PackageTools)]
    public void Documented_options_publish_the_console_and_the_registry()
    {
        var command = Snippets.With("docs/deploy/docker.md", "-e KAFKA_BARNABAS_CONSOLE_LISTEN");
        using var network = new BridgeNetwork("kafka");
        Image.WaitUntilHealthy(network.Start("kafka", new() { Environment = GetValues("-e") }, GetValues("-p")));
        network.RunOnHost("barnabas topic create orders");
        Assert.Contains(">orders<", network.RunOnHost($"{Get} localhost:9070/topics"));
        Assert.Equal("[]", network.RunOnHost($"{Get} localhost:8081/subjects"));

        string[] GetValues(string option) => [.. Regex.Matches(command, $@"(?<= {option} )\S+").Select(match => match.Value)];
    }

    private static RuncContainer Start(BridgeNetwork network, string name, JsonNode service)
    {
        Assert.Equal($"barnabas:{Image.Version}", (string?)service["image"]);
        var volume = service["volumes"]!.AsArray().GetValues<string>().Single().Split(':');
        Assert.Equal(name, volume[0]);
        var ports = service["ports"]!.AsArray().GetValues<string>().ToList();
        Assert.All(ports, port => Assert.StartsWith("127.0.0.1:", port));
        var options = new RunOptions
        {
            Environment = [.. service["environment"]!.AsObject().Select(variable => $"{variable.Key}={variable.Value}")],
            IsReadOnly = (bool)service["read_only"]!,
            Volume = volume[1],
        };
        return network.Start(name, options, ports);
    }
}
