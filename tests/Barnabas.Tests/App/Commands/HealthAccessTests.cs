using System.Text.RegularExpressions;
using Barnabas.Client.Administering;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.WebConsole;

namespace Barnabas.Tests.App.Commands;

/// <summary>Tests the health reports of a client that cannot see the whole cluster, for lack of a permission or a trusted CA.</summary>
[Trait("Category", "Slow")]
public sealed class HealthAccessTests
{
    [Fact]
    public async Task Checks_that_a_principal_may_not_run_are_unknown()
    {
        await using var console = await TestConsole.StartAsync(TestConsole.Secured);
        using var browser = console.CreateBrowser();
        var overview = await browser.SignInAsync("guest");
        Assert.Contains("The health of the cluster is unknown", overview.Text);
        Assert.Contains("the state of the disks is unknown: the check needs Describe", overview.Text);
        Assert.Contains("no report from broker 1: the check needs Describe", overview.Text);
    }

    [Fact]
    public async Task Topics_that_a_principal_may_not_inspect_are_unknown()
    {
        await using var console = await TestConsole.StartAsync(TestConsole.Secured);
        var topic = await console.CreateTopicAsync();
        await AllowAsync(AclResource.Cluster, Acl.ClusterName, AclOperation.All);
        using var browser = console.CreateBrowser();
        await browser.SignInAsync("guest");
        Assert.Contains("is unknown", (await browser.GetUntilAsync("", "1 topic that this principal may not see")).Text);
        await AllowAsync(AclResource.Topic, topic, AclOperation.Describe);
        Assert.DoesNotContain("is healthy", (await browser.GetUntilAsync("", $"need DescribeConfigs on {topic}")).Text);
        await AllowAsync(AclResource.Topic, topic, AclOperation.DescribeConfigs);
        await browser.GetUntilAsync("", "The cluster is healthy");

        Task AllowAsync(AclResource resource, string name, AclOperation operation) =>
            console.Admin.Acls.AddAsync([new(resource, name, "User:guest", operation)]);
    }

    [Fact]
    public async Task Failed_TLS_handshakes_are_named_and_their_remedies_repair_them()
    {
        var (authority, port) = (new TestCertificateAuthority(), Ports.Take());
        await using var node = TestNode.With(
            ["data"],
            $"listeners=SSL://127.0.0.1:{port},CONTROLLER://127.0.0.1:0",
            $"advertised.listeners=SSL://127.0.0.1:{port}",
            "inter.broker.listener.name=SSL",
            "ssl.keystore.type=PEM",
            "barnabas.http.listen=0"
        );
        await File.WriteAllTextAsync(node.At("node.pem"), authority.IssueKeystore(new() { Host = "127.0.0.1" }));
        await File.WriteAllTextAsync(node.At("ca.pem"), authority.Pem);
        node.Settings.Add($"ssl.keystore.location={node.At("node.pem")}");
        await node.Start();

        string[] plain = ["-b", $"127.0.0.1:{port}"],
            tls = [.. plain, "-X", "security.protocol=SSL"];
        await ExpectAsync(plain, "requires TLS: set security.protocol=SSL");
        using var http = new HttpClient();
        await OperatedCluster.UntilAsync(async () =>
            Regex.IsMatch(await http.GetStringAsync($"http://{node.HttpEndPoint}/metrics"), "\nbarnabas_tls_handshakes_failed_total [1-9]")
        );

        var key = Regex.Match(await ExpectAsync(tls, "not signed by a trusted CA"), @"set (\S+) to the file").Groups[1].Value;
        var repaired = await InProcessCommands.RunAsync(["doctor", .. tls, "-X", $"{key}={node.At("ca.pem")}"]);
        Assert.True(repaired.Code == 0, repaired.Output + repaired.Errors);

        static async Task<string> ExpectAsync(string[] connection, string cause)
        {
            var results = await Task.WhenAll(
                InProcessCommands.RunAsync(["doctor", .. connection]),
                InProcessCommands.RunAsync(["cluster", "info", .. connection])
            );
            Assert.All(results, result => Assert.True(result.Code == 1 && result.Errors.Contains(cause), result.Errors));
            return results[0].Errors;
        }
    }
}
