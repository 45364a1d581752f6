using Barnabas.Broker.Config;
using Barnabas.Broker.Security.Authorization;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;

namespace Barnabas.Tests.Broker.Config;

public sealed class AuthorizationConfigTests
{
    private const string Authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";

    [Theory]
    [InlineData("separate principals with semicolons, not commas", "super.users=User:admin,User:broker", Authorizer)]
    [InlineData("write User:admin", "super.users=admin", Authorizer)]
    [InlineData("a Java plugin that Barnabas cannot load", "authorizer.class.name=com.example.Guard")]
    [InlineData("super.users has no effect without an authorizer", "super.users=User:admin")]
    [InlineData("has no effect without an authorizer", "allow.everyone.if.no.acl.found=false")]
    [InlineData("barnabas.authorizer.shadow has no effect", "barnabas.authorizer.shadow=true")]
    public void Ineffective_or_locking_authorizer_settings_fail_startup(string reason, params string[] settings) =>
        Assert.Contains(reason, Assert.Throws<StartupException>(() => CreateConfig(settings)).Message);

    [Fact]
    public void Super_users_may_contain_commas()
    {
        var access = CreateConfig(Authorizer, "super.users=User:CN=a,OU=b ; User:admin;").Authorization;
        Assert.Equal(["User:CN=a,OU=b", "User:admin"], access.Settings.SuperUsers.Order());
    }

    [Fact]
    public void Node_without_cluster_permission_suggests_the_super_users_setting()
    {
        var config = CreateConfig(Authorizer, "super.users=User:admin");
        var rules = AclAuthorizer.CreateEmpty(config.Authorization.Settings);
        string? GetProblem(params string[] names) =>
            NodeAuthorizationCheck.CheckClusterAction(config, rules, names.Select(name => new Principal("User", name)));
        Assert.Null(GetProblem("admin"));
        Assert.Contains("set super.users=User:admin;User:CN=node,O=Example;User:node", GetProblem("CN=node,O=Example", "admin", "node"));
        Assert.Contains("set super.users=User:admin;User:ANONYMOUS", GetProblem("ANONYMOUS"));
    }

    private static BrokerConfig CreateConfig(params string[] settings) =>
        BrokerConfig.FromSettings(
            settings.Select(setting => setting.Split('=', 2)).Select(parts => KeyValuePair.Create(parts[0], parts[1]))
        );
}
