using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Security;

/// <summary>
/// Nodes whose principals lack ClusterAction deny each other and never start. The log must say which line of the configuration to change.
/// </summary>
[Trait("Category", "Slow")]
public sealed class NodeAuthorizationTests : IDisposable
{
    private readonly TempFolder folder = new();

    [ProgramTheory]
    [InlineData("SASL_PLAINTEXT", "SASL_PLAINTEXT", "User:node", "User:node")]
    [InlineData("SSL", "SSL", "User:CN=node-1,O=Example", "User:CN=node-1,O=Example")]
    [InlineData("SASL_SSL", "SSL", "User:CN=node-1,O=Example and User:node", "User:CN=node-1,O=Example;User:node")]
    [InlineData("PLAINTEXT", "SASL_PLAINTEXT", "User:node and User:ANONYMOUS", "User:node;User:ANONYMOUS")]
    public void Startup_warning_names_the_line_that_lacks_the_nodes_principals(
        string brokers,
        string controllers,
        string names,
        string line
    )
    {
        var authority = new TestCertificateAuthority();
        File.WriteAllText(folder.At("authority.pem"), authority.Pem);
        File.WriteAllText(folder.At("node.pem"), authority.IssueKeystore(new TestCertificateOptions { Subject = "CN=node-1, O=Example" }));
        const string Login =
            "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"node\" password=\"n0de\" user_node=\"n0de\";";
        string[] ports = [.. Enumerable.Range(0, 4).Select(_ => $"127.0.0.1:{Ports.Take()}")];
        List<string> settings =
        [
            "process.roles=broker,controller",
            "node.id=1",
            $"log.dirs={folder.At("data")}",
            "controller.listener.names=CONTROLLER",
            "inter.broker.listener.name=INSIDE",
            $"listeners=INSIDE://{ports[0]},CONTROLLER://{ports[1]}",
            $"listener.security.protocol.map=INSIDE:{brokers},CONTROLLER:{controllers}",
            $"controller.quorum.voters=1@{ports[1]},2@{ports[2]},3@{ports[3]}",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:admin",
        ];
        if (brokers.EndsWith("SSL", StringComparison.Ordinal) || controllers.EndsWith("SSL", StringComparison.Ordinal))
        {
            settings.AddRange([
                $"ssl.keystore.location={folder.At("node.pem")}",
                $"ssl.truststore.location={folder.At("authority.pem")}",
                "ssl.client.auth=required",
            ]);
        }

        foreach (
            var (listener, key) in ((string, string)[])
                [("inside", "sasl.mechanism.inter.broker.protocol"), ("controller", "sasl.mechanism.controller.protocol")]
        )
        {
            if ((listener == "inside" ? brokers : controllers).StartsWith("SASL", StringComparison.Ordinal))
            {
                settings.AddRange([
                    $"{key}=PLAIN",
                    $"listener.name.{listener}.sasl.enabled.mechanisms=PLAIN",
                    $"listener.name.{listener}.plain.sasl.jaas.config={Login}",
                ]);
            }
        }

        var file = SaslSettings.Write(folder, "server.properties", [.. settings]);
        using var node = ChildProcess.Start(
            Checkout.Program,
            ["start", file],
            environment: new Dictionary<string, string> { ["CLUSTER_ID"] = "MkU3OEVBNTcwNTJENDM2Qk" }
        );
        Polling.Until(() => node.HasExited || node.Output.Contains("this node connects to other nodes as", StringComparison.Ordinal));
        Assert.True(
            node.Output.Contains(
                $"{file}, line {settings.IndexOf("super.users=User:admin") + 1}: this node connects to other nodes as {names}, "
                    + $"which lacks the ClusterAction permission",
                StringComparison.Ordinal
            ),
            node.Output + node.Errors
        );
        Assert.Contains($"set super.users=User:admin;{line}\"", node.Output);
    }

    public void Dispose() => folder.Dispose();
}
