using System.Net;
using Barnabas.Client.Administering;
using Microsoft.Extensions.Time.Testing;

namespace Barnabas.Tests.WebConsole;

[Trait("Category", "Slow")]
public sealed class ChangeLinkTests
{
    [Fact]
    public async Task Each_button_appears_with_its_permission()
    {
        var time = new FakeTimeProvider();
        await using var console = await TestConsole.StartAsync(TestConsole.Secured, options => options with { Time = time });
        using var browser = console.CreateBrowser();
        var topic = new Acl(AclResource.Topic, await console.CreateTopicAsync(1, "a"), "User:guest", AclOperation.DescribeConfigs);
        var group = new Acl(AclResource.Group, await console.CreateGroupAsync(topic.Name, 0), "User:guest", AclOperation.Describe);
        var cluster = topic with { Resource = AclResource.Cluster, Name = Acl.ClusterName };
        await console.Admin.Acls.AddAsync([
            topic,
            group,
            cluster,
            topic with
            {
                Operation = AclOperation.Read,
            },
            cluster with
            {
                Operation = AclOperation.Describe,
            },
        ]);
        await browser.SignInAsync("guest", url: "users");
        var page = $"topic?topic={topic.Name}";
        await AssertNeedsAsync(topic, AclOperation.Write, (page, "produce"), ($"record?topic={topic.Name}&partition=0&offset=0", "resend"));
        await AssertNeedsAsync(topic, AclOperation.Alter, (page, "add-partitions"));
        await AssertNeedsAsync(topic, AclOperation.Delete, (page, "purge-topic"), (page, "delete-topic"));
        await AssertNeedsAsync(topic, AclOperation.AlterConfigs, ($"topic-config?topic={topic.Name}", "set-topic-config"));
        await AssertNeedsAsync(topic with { Name = "team-", IsPrefix = true }, AclOperation.Create, ("topics", "create-topic"));
        await AssertNeedsAsync(group, AclOperation.Read, ($"group?group={group.Name}", "reset-offsets"));
        await AssertNeedsAsync(group, AclOperation.Delete, ($"group?group={group.Name}", "delete-group"));
        await AssertNeedsAsync(cluster, AclOperation.AlterConfigs, ("quotas", "set-quota"));
        await AssertNeedsAsync(cluster, AclOperation.Alter, ("acls", "remove-acl"), ("users", "set-password"));

        async Task AssertNeedsAsync(Acl resource, AclOperation operation, params (string Page, string Form)[] links)
        {
            await AssertShownAsync(links, false);
            await console.Admin.Acls.AddAsync([resource with { Operation = operation }]);
            time.Advance(TimeSpan.FromSeconds(30));
            await AssertShownAsync(links, true);
        }

        async Task AssertShownAsync((string Page, string Form)[] links, bool isShown)
        {
            foreach (var (url, form) in links)
            {
                var shown = await browser.GetAsync(url);
                Assert.Equal((form, HttpStatusCode.OK, isShown), (form, shown.Status, shown.Html.Contains($"href=\"{form}")));
            }
        }
    }
}
