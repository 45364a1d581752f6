using Barnabas.App.Commands.Security;
using Barnabas.App.Web;
using Barnabas.Client.Administering;
using Barnabas.Operations.Text;

namespace Barnabas.Tests.App.Commands;

public sealed class AclTextTests
{
    /// <summary>The cluster accepts all of these ACLs, although some can never match a request.</summary>
    [Theory]
    [InlineData("*", true, "*", "User:alice", "no name begins with '*'")]
    [InlineData("orders", false, "client.example.org", "User:alice", "host names are not resolved")]
    [InlineData("orders", false, "10.1", "User:alice", "10.1 is not an IP address")]
    [InlineData("orders", false, "::1", "User:alice", "brokers compare this address as 0:0:0:0:0:0:0:1")]
    [InlineData("orders", false, "*", "alice", "write User:alice")]
    [InlineData("a*b", false, "*", "User:alice", "'*' is a wildcard only at the end")]
    [InlineData("*", false, "*", "User:alice", null)]
    [InlineData("orders-", true, "10.0.0.1", "User:alice", null)]
    [InlineData("orders", false, "10.0.0.0/8", "User:alice", null)]
    public void Acl_that_can_never_match_causes_a_warning(string name, bool isPrefix, string host, string principal, string? expected)
    {
        var warning = AclText.FindIneffectiveReason(
            new Acl(AclResource.Topic, name, principal, AclOperation.Read) { IsPrefix = isPrefix, Host = host }
        );
        Assert.Equal(expected is null, warning is null);
        Assert.Contains(expected ?? "", warning ?? "");
    }

    [Theory]
    [InlineData("topic:cards,salaries", "alice", "not a topic name")]
    [InlineData("topic: cards", "alice", "not a topic name")]
    [InlineData("topic:card?*", "alice", "not a topic name")]
    [InlineData("group: pay", "alice", "its spaces count")]
    [InlineData("group:*-test", "alice", "not a wildcard")]
    [InlineData("topic:cards", "test-*", "not a wildcard")]
    [InlineData("topic:cards", "alice,bob", "not a list")]
    [InlineData("topic:cards", "User: alice", "its spaces count")]
    [InlineData("topic:cards", "CN=alice, O=Shop", "its spaces count")]
    [InlineData("topic:cards", "Group:test", "the type User")]
    [InlineData("topic:.*", "alice", "not a regular expression")]
    [InlineData("topic:cards", @"CN=*.example.com,O=Shop\, Inc.", null)]
    [InlineData("group:*", "*", null)]
    public void Denial_with_a_mistaken_name_causes_a_warning(string resource, string principal, string? expected)
    {
        var (kind, name, isPrefix) = AclSyntax.ParseResource(resource);
        var warning = AclText.FindIneffectiveReason(
            new Acl(kind, name, AclSyntax.ParsePrincipal(principal), AclOperation.Read) { IsPrefix = isPrefix, IsDenial = true }
        );
        Assert.Equal(expected is null, warning is null);
        Assert.Contains(expected ?? "", warning ?? "");
    }

    [Fact]
    public void Denial_for_a_group_with_a_comma_is_valid_and_only_causes_a_warning()
    {
        var acl = new Acl(AclResource.Group, "billing, eu", "User:alice", AclOperation.Read) { IsDenial = true };
        Assert.Equal(acl, new ConsoleCommands().CheckAcl(acl));
        Assert.Contains("not a list", AclText.FindIneffectiveReason(acl));
    }

    [Fact]
    public void Operation_that_does_not_apply_to_the_resource_causes_a_warning()
    {
        Assert.Equal(
            "Write does not apply to the resource type Cluster",
            AclText.FindIneffectiveReason(new Acl(AclResource.Cluster, Acl.ClusterName, "User:alice", AclOperation.Write))
        );
        Assert.Null(AclText.FindIneffectiveReason(new Acl(AclResource.Cluster, Acl.ClusterName, "User:alice", AclOperation.All)));
    }

    [Theory]
    [InlineData("read", AclOperation.Read)]
    [InlineData(" describe-configs", AclOperation.DescribeConfigs)]
    [InlineData("ALTER_CONFIGS", AclOperation.AlterConfigs)]
    [InlineData("read,write", null)]
    [InlineData("-5", null)]
    [InlineData("unknown", null)]
    [InlineData("", null)]
    public void Operation_must_be_a_single_known_name(string text, AclOperation? operation)
    {
        if (operation is null)
        {
            Assert.Contains("unknown operation", Assert.Throws<ArgumentException>(() => AclSyntax.ParseOperation(text)).Message);
        }
        else
        {
            Assert.Equal(operation, AclSyntax.ParseOperation(text));
        }
    }
}
