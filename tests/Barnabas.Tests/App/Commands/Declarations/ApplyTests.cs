using System.Text.RegularExpressions;
using Barnabas.Client;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands.Declarations;

public sealed class ApplyTests : IAsyncLifetime
{
    private const string Operator = """
        users: [{name: ops, initialPassword: {file: password}}, {name: root, initialPassword: {file: password}}]
        acls:
        - {principal: ops, operations: [Describe, DescribeConfigs], resource: cluster}

        """;

    private DeclaredCluster _cluster = null!;

    public async ValueTask InitializeAsync() => _cluster = await DeclaredCluster.StartAsync();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task File_of_the_manual_is_applied_only_with_execute_and_only_once()
    {
        await _cluster.ExecuteAsync("users: [{name: root, initialPassword: {file: password}}]");
        _cluster.User = ("root", "first", 512);
        _cluster.Save("alice.password", "sesame");
        _cluster.Save("cluster.yaml", Snippets.In("docs/operate/apply.md", "yaml").Single());
        List<string[]> outputs = [];
        foreach (var command in Snippets.In("docs/operate/apply.md", "sh").SelectMany(Snippets.Commands))
        {
            var parts = Regex.Replace(command["barnabas ".Length..], @"\w+\.yaml", file => _cluster.Folder.At(file.Value)).Split(" > ");
            outputs.Add((await _cluster.RunAsync(parts[0])).Lines);
            await (parts is [_, var path] ? File.WriteAllLinesAsync(path, outputs[^1]) : Task.CompletedTask);
        }

        Assert.Equal(12, outputs[0].Length);
        Assert.Equal(outputs[0], outputs[1]);
        Assert.Empty(outputs[2].Concat(outputs[4]));
        Assert.Equal(TimeSpan.FromMinutes(1), (await _cluster.Admin.Schedules.DescribeAsync("orders-later")).Delay);
        Assert.Equal(6, (await _cluster.Admin.Topics.DescribeAsync("orders-later")).Partitions.Count);
        Assert.Equal("[]", string.Concat((await _cluster.ApplyAsync("{}", "-o json")).Lines));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Nothing_is_applied_if_the_cluster_would_reject_one_entry()
    {
        await _cluster.ExecuteAsync("topics: [{name: old, partitions: 2}]");
        (string Yaml, string Message)[] cases =
        [
            ("- name: b\n  config:\n    retention.ms: soon", "line 5: cannot create the topic"),
            ("- name: old\n  config:\n    retension.ms: 1", "line 5: cannot update the topic"),
            ("- {name: b, replicationFactor: 3}", "line 3: cannot create the topic"),
            ("- {name: old, replicationFactor: 3}", "line 3: old has the replication factor 1"),
            ("- {name: old, partitions: 1}", "line 3: old has 2 partitions"),
            ("- {name: old, partitions: 2000000000}", "line 3: cannot update the topic"),
            ("schedules: [{name: s, target: typo}]", "line 3: there is no ordinary topic typo"),
            ("schedules: [{name: old, target: a}]", "line 3: old is an ordinary topic"),
            ("schedules: [{name: s, target: a, config: {retention.ms: 1}}]", "requires retention.ms=-1"),
            ("users: [{name: u}]", "line 3: u has no SCRAM-SHA-512 credential"),
            ("acls: [{principal: u, operations: Read, resource: 'topic:a', host: 127.0.0.0/99}]", "line 3: "),
            ("quotas: [{user: u, config: {producer_byte_rate: -1}}]", "line 3: cannot update the quota"),
        ];
        foreach (var (yaml, message) in cases)
        {
            await _cluster.AssertRejectedAsync($"topics:\n- name: a\n{yaml}", message);
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Plan_shows_the_schedules_that_grow_with_their_target()
    {
        await _cluster.ExecuteAsync(
            "topics: [{name: t, config: {barnabas.flush.on.ack: true}}]\nschedules: [{name: s, target: t}]",
            "--prune configs"
        );
        var rows = await _cluster.ExecuteAsync(
            "topics: [{name: t, partitions: 3}, {name: c}]\nschedules: [{name: s, target: t, checkTopic: c}, {name: n, target: t}]"
        );
        Assert.Contains("update schedule s partitions 1 3", rows);
        Assert.Contains("create schedule n barnabas.flush.on.ack - true", rows);
        Assert.Equal([1, 3, 3, 3], (await _cluster.Admin.Topics.ListAsync()).Select(topic => topic.Partitions.Count));
        await _cluster.AssertRejectedAsync("topics: [{name: t}]", "would delete c, to which the schedule s writes", "--prune topics");
        await _cluster.AssertRejectedAsync("schedules: [{name: n, target: c}]", "n has the target t");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Changed_password_replaces_the_old_one_for_every_mechanism()
    {
        const string yaml = "users: [{name: root, password: {file: password}}]";
        await _cluster.Admin.Users.SetPasswordAsync("root", "old");
        Assert.Contains("update user root SCRAM-SHA-512 unknown declared password", await _cluster.PlanAsync(yaml));
        _cluster.User = ("root", "old", 512);
        Assert.Equal(["SCRAM-SHA-256", "SCRAM-SHA-512"], (await _cluster.PlanAsync(yaml, "--execute")).Select(row => row.Split(' ')[3]));
        foreach (var bits in new[] { 256, 512 })
        {
            _cluster.User = ("root", "old", bits);
            Assert.Equal(1, (await _cluster.ApplyAsync(yaml)).Code);
            _cluster.User = ("root", "first", bits);
            Assert.Empty(await _cluster.PlanAsync(yaml));
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Only_the_pruned_kinds_are_deleted_and_never_state_topics()
    {
        const string kept = """
            topics: [{name: a}]
            schedules: [{name: s, target: a}]
            users: [{name: a, initialPassword: {file: password}}]
            acls: [{principal: a, operations: Read, resource: 'group:g'}]
            quotas: [{user: a, config: {producer_byte_rate: 1e+06}}]
            """;
        await _cluster.ExecuteAsync(kept);
        await _cluster.ExecuteAsync(kept.Replace(": a", ": b").Replace(": s", ": later"));
        await _cluster.ExecuteAsync("topics: [{name: a, config: {retention.ms: -1}}, {name: app-changelog}, {name: _other}]");
        await _cluster.RunAsync("group seek g --topic a --to start --execute");
        Assert.Empty(await _cluster.PlanAsync(kept));
        Assert.Equal(["unset topic a retention.ms -1 -"], await _cluster.ExecuteAsync(kept, "--prune configs"));
        await _cluster.AssertRejectedAsync("", "is empty");
        foreach (var kind in new[] { "schedules", "topics", "users", "acls", "quotas" })
        {
            await _cluster.AssertRejectedAsync($"{kind}: []", $"the file declares no {kind}", $"--prune {kind}");
            Assert.Equal(kind[..^1], Assert.Single(await _cluster.ExecuteAsync(kept, $"--prune {kind}")).Split(' ')[1]);
        }

        Assert.Equal(
            ["__consumer_offsets", "_other", "a", "app-changelog", "s"],
            (await _cluster.Admin.Topics.ListAsync()).Select(topic => topic.Name)
        );
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Pruning_keeps_the_topics_of_captures_copies_and_dead_letters()
    {
        const string yaml = "topics: [{name: a}]";
        Assert.Equal(0, (await _cluster.RunAsync("topic create a stale shop.old shop.orders dr.orders _capture.shop _mirror.dr")).Code);
        await _cluster.ExecuteAsync("topics: [{name: dlq.jobs, config: {errors.deadletterqueue.group.enable: true}}]");
        await using var producer = new Producer<string, string>(new ProducerOptions { BootstrapServers = _cluster.Address });
        await producer.SendAsync(
            "_capture.shop",
            "tail/shop.orders/0",
            """{"topic":"shop.orders","partition":0,"offset":0,"sequence":1}"""
        );
        await producer.SendAsync(new ProduceRecord<string, string>("shop.old", "k", "v") { Headers = [new("barnabas.seq", [49])] });
        await producer.SendAsync("stale", "k", "v");
        await producer.SendAsync("_mirror.dr", "topic/orders", """{"target":"dr.orders","sourceId":"id","lineage":[]}""");
        Assert.StartsWith("delete topic stale ", Assert.Single(await _cluster.ExecuteAsync(yaml, "--prune topics")));

        await _cluster.ExecuteAsync(Operator + "- {principal: ops, operations: [Delete, DescribeConfigs], resource: 'topic:*'}");
        _cluster.User = ("ops", "first", 512);
        await _cluster.AssertRejectedAsync(yaml, "--prune must read _capture.shop", "--prune topics");
        _cluster.User = null;
        await _cluster.ExecuteAsync("acls: [{principal: ops, permission: deny, operations: All, resource: 'topic:_capture.*'}]");
        _cluster.User = ("ops", "first", 512);
        await _cluster.AssertRejectedAsync(yaml, "would be incomplete", "--prune topics");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Principal_with_a_wrong_type_causes_a_warning()
    {
        foreach (var (written, meant) in new[] { ("user:a", "User:a"), ("CN=system:a", "User:CN=system:a") })
        {
            var result = await _cluster.ApplyAsync($"acls: [{{principal: '{written}', operations: Read, resource: 'topic:a'}}]");
            Assert.Contains($"write {meant}", result.Errors);
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Lockout_of_a_certificate_with_a_mapped_name_is_rejected()
    {
        var folder = _cluster.Folder;
        await InProcessCommands.RunAsync(["cert", "node", "127.0.0.1", "--folder", folder.Path]);
        await InProcessCommands.RunAsync(["cert", "user", "ops", "--folder", folder.Path]);
        var trust = $"ssl.truststore.location={folder.At("authority.pem")}";
        await using var cluster = await DeclaredCluster.StartAsync(
            "listeners=PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
            $"ssl.keystore.location={folder.At("127.0.0.1.pem")}",
            trust,
            "ssl.client.auth=required",
            "ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/"
        );
        const string yaml = "acls: [{principal: '*', operations: [Alter, DescribeConfigs], resource: cluster}]";
        await cluster.ExecuteAsync(yaml);
        cluster.Tls = $"{trust}\nssl.keystore.location={folder.At("ops.pem")}";
        await cluster.AssertRejectedAsync(yaml.Replace("*", "CN=ops"), "may run this command", "--prune acls");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Reviewed_plan_is_not_executed_after_the_cluster_has_changed()
    {
        const string yaml = "topics: [{name: a}]";
        var id = Regex.Match((await _cluster.ApplyAsync(yaml, "--prune topics")).Errors, @"Plan ID: (\w+)").Groups[1];
        await _cluster.ExecuteAsync("topics: [{name: newer}]");
        await _cluster.AssertRejectedAsync(yaml, "review the new plan", $"--prune topics --plan-id {id}");
        Assert.NotEmpty(await _cluster.ExecuteAsync(yaml, $"--plan-id {id}"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Lockout_needs_its_option()
    {
        const string alter = "- {principal: ops, operations: Alter, resource: cluster}\n",
            node = "- {principal: node, operations: ClusterAction, resource: cluster}\n";
        await _cluster.ExecuteAsync(Operator + alter + node);
        _cluster.User = ("ops", "first", 512);
        await _cluster.AssertRejectedAsync(Operator + node, "User:ops, which runs this command, would lose", "--prune acls");
        await _cluster.AssertRejectedAsync(Operator + alter, "User:node would lose ClusterAction", "--prune acls");
        await _cluster.AssertRejectedAsync(
            "acls: [{principal: '*', permission: deny, operations: All, resource: cluster, host: 127.0.0.1}]",
            "line 1: User:ops"
        );
        await _cluster.AssertRejectedAsync("users: [{name: root}]", "ops, which runs this command", "--prune users");
        await _cluster.AssertRejectedAsync("users: [{name: ops}]", "root, which is a super user", "--prune users");
        Assert.Single(await _cluster.ExecuteAsync(Operator + node, "--prune acls --allow-lockout"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Missing_permission_is_an_error_before_any_change()
    {
        await _cluster.ExecuteAsync(Operator + "- {principal: ops, operations: All, resource: 'topic:own*'}\ntopics: [{name: hidden}]");
        _cluster.User = ("ops", "first", 512);
        await _cluster.AssertRejectedAsync("topics: [{name: own}, {name: hidden}]", "line 1: this principal needs Describe");
        await _cluster.AssertRejectedAsync(
            "topics: [{name: own}]\nusers: [{name: u, password: {file: password}}]",
            "line 2: this principal needs Alter"
        );
        await AssertIncompleteAsync("topic:*");
        await GrantAsync("operations: Describe, resource: 'topic:*'");
        await AssertIncompleteAsync("topic:hidden");
        await GrantAsync("operations: DescribeConfigs, resource: 'topic:*'");
        Assert.Contains("  - name: hidden", (await _cluster.RunAsync("export")).Lines);
        await _cluster.AssertRejectedAsync("topics: [{name: own}]", "needs Delete on topic:hidden", "--prune topics");
        await GrantAsync("permission: deny, operations: Describe, resource: 'topic:hid*'");
        await AssertIncompleteAsync("topic:hid*");

        async Task GrantAsync(string acl)
        {
            _cluster.User = null;
            await _cluster.ExecuteAsync($"acls: [{{principal: ops, {acl}}}]");
            _cluster.User = ("ops", "first", 512);
        }

        async Task AssertIncompleteAsync(string resource)
        {
            var result = await _cluster.RunAsync("export");
            Assert.Equal((1, ""), (result.Code, result.Output));
            Assert.Contains($"DescribeConfigs on {resource}", result.Errors);
        }
    }
}
