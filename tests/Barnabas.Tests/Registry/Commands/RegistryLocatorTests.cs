using Barnabas.App.ClientConfig;
using Barnabas.App.Commands.Schemas;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Schemas;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Registry.Decoding;

namespace Barnabas.Tests.Registry.Commands;

/// <summary>Tests the default registry of the commands. The registry of the base class takes the place of port 8081.</summary>
public sealed class RegistryLocatorTests : RegistryNode
{
    private readonly List<string> _warnings = [];

    [Fact]
    public async Task Principal_without_permissions_shares_the_default_until_its_cluster_has_a_registry()
    {
        await using var other = TestNode.With(
            ["data"],
            ["authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found=true"]
        );
        await other.Start();
        await using var admin = new Admin(new AdminOptions { BootstrapServers = $"127.0.0.1:{other.Port}" });
        await admin.Acls.AddAsync([
            new(AclResource.Topic, "_schemas", "User:ANONYMOUS", AclOperation.Create),
            new(AclResource.Cluster, "kafka-cluster", "User:ANONYMOUS", AclOperation.ClusterAction),
        ]);
        other.CreateTopic("after-the-acls");
        await Registry.RegisterAsync("shared", TestRegistry.Avro("a"));
        await ListAsync(Node, Registry.Url);
        Assert.Equal(["shared"], await ListAsync(other, Registry.Url));
        Assert.Contains("but the brokers belong to", Assert.Single(_warnings));

        other.CreateTopic("_schemas");
        Assert.Contains("--registry", (await Assert.ThrowsAsync<IOException>(() => ListAsync(other, Registry.Url))).Message);

        await using var own = new TestRegistry(other.Running);
        Assert.Empty(await ListAsync(other, Registry.Url));
    }

    [Fact]
    public async Task Reported_port_replaces_the_default_unless_it_leads_to_another_cluster()
    {
        using var configured = new StubRegistry();
        configured.Responses["/subjects"] = """["own"]""";
        await using var other = TestNode.With(["data"], []);
        await other.Start();
        await using var own = new TestRegistry(other.Running);
        other.Running.Core.Broker!.Schemas.RegistryPort = new Uri(configured.Url).Port;

        // Without the route, the registry resembles that of an earlier release.
        Assert.Equal(["own"], await ListAsync(other, Registry.Url));
        configured.Responses["/v1/metadata/id"] = (await own.SendAsync("GET /v1/metadata/id")).Text;
        Assert.Equal(["own"], await ListAsync(other, Registry.Url));
        Assert.Contains("cannot verify", Assert.Single(_warnings));

        configured.Responses["/v1/metadata/id"] = (await Registry.SendAsync("GET /v1/metadata/id")).Text;
        await Assert.ThrowsAsync<IOException>(() => ListAsync(other, Registry.Url));
    }

    private async Task<string[]> ListAsync(TestNode node, string defaultUrl)
    {
        var locator = new RegistryLocator(RegistryConnection.ReadSettings(null, $"127.0.0.1:{node.Port}"), _warnings.Add);
        using var client = new RegistryClient((await locator.OpenAsync(defaultUrl, ClientSettings.DefaultOrigin, default)).Transport);
        return await client.ListSubjectsAsync(includesDeleted: false, default);
    }
}
