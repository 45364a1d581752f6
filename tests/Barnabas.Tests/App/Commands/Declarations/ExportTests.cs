using System.Text.RegularExpressions;
using Barnabas.Client.Administering;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands.Declarations;

[Trait("Category", "Slow")]
public sealed class ExportTests
{
    private const string PruneAll = "--prune topics,schedules,configs,users,acls,quotas";

    private const string Topics = """
        topics:
        - {name: 'null', partitions: 2, config: {cleanup.policy: 'compact, delete', min.cleanable.dirty.ratio: 0.00010, preallocate: False}}
        - {name: 1e3, config: {retention.ms: 9223372036854775807, min.cleanable.dirty.ratio: 1, min.insync.replicas: 1}}
        - {name: '-', config: {cleanup.policy: ''}}
        """;

    [Fact]
    public async Task Export_changes_nothing_and_recreates_the_resources()
    {
        using var stores = new TempFolder();
        await using var source = await StartTieredAsync("source");
        await using var empty = await StartTieredAsync("empty");
        await source.ExecuteAsync(Topics);
        await source.ExecuteAsync("topics: [{name: cold, config: {remote.storage.enable: true, confluent.value.schema.validation: true}}]");
        Assert.Empty((await source.RunAsync("topic create _schemas _capture.shop -c cleanup.policy=compact")).Lines);
        await source.Admin.Schedules.CreateAsync(new("later", "1e3") { CheckTopic = "checks", CheckAttempts = 3 });
        await source.Admin.Configs.SetAsync(
            ConfigResource.Topic("cold"),
            new Dictionary<string, string?> { ["leader.replication.throttled.replicas"] = "*" }
        );
        await AssertRoundTripAsync(source, empty);
        Assert.Equal(await source.Admin.Schedules.ListAsync(), await empty.Admin.Schedules.ListAsync());
        Assert.Contains(await empty.Admin.Configs.DescribeAsync(ConfigResource.Topic("cold")), entry =>
            entry is { Name: "remote.storage.enable", Value: "true" }
        );

        Task<DeclaredCluster> StartTieredAsync(string name) =>
            DeclaredCluster.StartAsync(
                "remote.log.storage.system.enable=true",
                "rlmm.config.remote.log.metadata.topic.num.partitions=1",
                $"rsm.config.storage.root={Directory.CreateDirectory(stores.At(name)).FullName}"
            );
    }

    [PeerFact(Need.Kafka, Need.LongRun)]
    public async Task Apache_Kafka_is_changed_exported_and_pruned()
    {
        await using var kafka = DeclaredCluster.StartKafka();
        await using var empty = await DeclaredCluster.StartAsync();
        await kafka.ExecuteAsync($"{Topics}\nusers: [{{name: root, initialPassword: {{file: password}}}}]");
        kafka.User = ("root", "first", 512);
        await AssertRoundTripAsync(kafka, empty);
        await kafka.AssertRejectedAsync("topics: [{name: a}]\nschedules: [{name: s, target: a}]", "line 2: cannot create the schedule");
        const string yaml = """
            topics: [{name: 'null', partitions: 3}]
            users: [{name: root}, {name: '~', password: {file: password}}]
            acls: [{principal: '~', operations: [Describe, DescribeConfigs], resource: cluster}]
            quotas: [{user: a, config: {producer_byte_rate: 1e+06}}]
            """;
        await kafka.ExecuteAsync(yaml, PruneAll);
        Assert.Equal(3, Assert.Single(await kafka.Admin.Topics.ListAsync()).Partitions.Count);
        kafka.User = ("~", "first", 256);
        Assert.Contains("would be incomplete", (await kafka.RunAsync("export")).Errors);
    }

    [Fact]
    public async Task Mirror_topics_and_their_ACLs_are_left_to_the_mirror_until_the_promotion()
    {
        await using var source = await DeclaredCluster.StartAsync();
        await using var target = await DeclaredCluster.StartAsync();
        const string yaml = "topics: [{name: orders}]\nacls: [{principal: a, operations: Read, resource: 'topic:orders'}]";
        await source.ExecuteAsync(yaml);
        Assert.Equal(0, (await target.RunAsync($"mirror create dr --from PLAINTEXT://{source.Address} --topics orders --acls")).Code);
        await Polling.Until(async () =>
            (await target.Admin.Acls.ListAsync()).Count > 0 && (await target.Admin.Topics.ListAsync()).Any(topic => topic.Name == "orders")
        );
        Assert.All(await target.ExecuteAsync(yaml.Replace("orders", "own"), PruneAll), row => Assert.StartsWith("create", row));
        Assert.DoesNotContain("name: orders", await target.ExportAsync());
        Assert.Empty(await target.PlanAsync(await target.ExportAsync(), PruneAll));
        Assert.Empty(await target.PlanAsync("topics: [{name: orders, partitions: 9}]"));
        Assert.Equal(0, (await target.RunAsync("mirror promote dr --force --execute")).Code);
        Assert.Contains("name: orders", await target.ExportAsync());
        Assert.Empty(await target.PlanAsync(await target.ExportAsync(), PruneAll));
    }

    private static async Task AssertRoundTripAsync(DeclaredCluster source, DeclaredCluster empty)
    {
        string[] names = ["~", "*", "a*", " a: #b\n\"c\" ", "<default>", "zoë\u2028\U0001F600"];
        foreach (var name in names)
        {
            var acl = new Acl(AclResource.Group, name, $"User:{name}", AclOperation.Read);
            await source.Admin.Acls.AddAsync([acl, acl with { IsPrefix = true, IsDenial = true, Host = "127.0.0.2" }]);
            await source.Admin.Users.SetPasswordAsync(name, "secret");
            await source.Admin.Quotas.SetAsync(new(name, ""), new Dictionary<string, double?> { ["request_percentage"] = 12.5 });
        }

        await Polling.Until(async () => (await source.Admin.Quotas.ListAsync()).Count == names.Length);
        var export = await source.ExportAsync();
        Assert.Distinct(Regex.Matches(export, "env: .*").Select(match => match.Value));
        Assert.Empty(await source.PlanAsync(export, PruneAll));
        await empty.AssertRejectedAsync(export, "is empty or not set");
        await empty.ExecuteAsync(Regex.Replace(export, "env: .*", "file: password"));
        Assert.Equal(export, await empty.ExportAsync());
        Assert.Equal(await source.Admin.Acls.ListAsync(), await empty.Admin.Acls.ListAsync());
    }
}
