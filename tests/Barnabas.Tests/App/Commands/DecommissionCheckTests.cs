using Barnabas.Broker;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.ClusterMembership;

namespace Barnabas.Tests.App.Commands;

[Trait("Category", "Slow")]
public sealed class DecommissionCheckTests
{
    [Fact]
    public async Task Decommission_is_rejected_if_the_principal_cannot_see_every_topic()
    {
        await using var broker = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions
            {
                Config = new Dictionary<string, string>
                {
                    ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                    ["allow.everyone.if.no.acl.found"] = "true",
                },
            }
        );
        await using var admin = new Admin(new AdminOptions { BootstrapServers = broker.BootstrapServers });
        await admin.Topics.CreateAsync(new NewTopic("secret"));
        await admin.Acls.AddAsync([new Acl(AclResource.Topic, "secret", "User:alice", AclOperation.Describe)]);
        await OperatedCluster.UntilAsync(async () => (await admin.Topics.ListAsync()).Count == 0);
        var result = await InProcessCommands.RunAsync(["cluster", "decommission", "1", "--drain", "--brokers", broker.BootstrapServers]);
        Assert.Equal(1, result.Code);
        Assert.Contains("1 topic that this principal may not see", result.Errors);
    }

    [Fact]
    public async Task One_of_two_voters_is_not_decommissioned_if_it_would_join_again()
    {
        await using var cluster = await OperatedCluster.StartAsync([new("controller.quorum.auto.join.enable", "true")]);
        await cluster.ExpectAsync("features set kraft.version=1 --execute", "the feature levels were changed");
        await cluster.StopAsync(3);
        await cluster.ExpectAsync("decommission 2", "would lose its majority", code: 1);
        await cluster.ExpectAsync("decommission 3 --execute", "node 3: decommissioned");

        // The quorum lists the node as an observer for some minutes, which hides whether a repeated command finds the mark.
        await OperatedCluster.UntilAsync(async () => await new LeavingNodes(cluster.Admin).ExceptRemovedAsync([3, 22], default) is [22]);
        await cluster.ExpectAsync("decommission 3 --execute", "Note: node 3 is not in the cluster");
        await cluster.ExpectAsync("decommission 2", "would join again", code: 1);
    }
}
