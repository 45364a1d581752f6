using System.Text;
using System.Text.Json;
using Barnabas.Broker;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Diagnosis;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands;

/// <summary>The conformance tests follow the page about delayed messages, which covers the ordinary use of these commands.</summary>
public sealed class ScheduleCommandTests : IAsyncLifetime
{
    private readonly CommandShell _shell = new();

    public async ValueTask InitializeAsync()
    {
        await _shell.InitializeAsync();
        await _shell.SucceedAsync("topic create orders -p 3");
        await _shell.SucceedAsync("schedule create orders.later --target orders --check-topic orders.checks --delay 1h30m");
    }

    public ValueTask DisposeAsync() => _shell.DisposeAsync();

    [Fact]
    public async Task Mistakes_fail_with_advice_and_create_no_topic()
    {
        var input = _shell.Save("x");
        foreach (
            var (line, message) in new[]
            {
                ("schedule create a --target ordres", "--target ordres: there is no such topic; did you mean 'orders'?"),
                ("schedule create a --target orders --check-topic orders.check", "did you mean 'orders.checks'?"),
                ("schedule create a --target b --delay 30", "--delay 30: expected a duration"),
                ("schedule create a --target a", "need different, non-empty names"),
                ("schedule list orders", "'orders' is an ordinary topic, not a schedule topic; did you mean 'orders.later'?"),
                ("schedule list orders.latr", "did you mean 'orders.later'?"),
                ("schedule list unrelated", "create it with 'barnabas schedule create unrelated --target TOPIC'"),
                ("schedule list --state held", "--state selects records, so it needs a schedule topic"),
                ("schedule cancel orders.checks x --execute", "is an ordinary topic"),
                (
                    $"produce orders.later {input} -H barnabas.delay.ms=30m",
                    "INVALID_RECORD (record 0 of 1: barnabas.delay.ms must be a number"
                ),
                ($"produce orders {input} -H barnabas.delay.ms=5", "is the target of a schedule topic"),
            }
        )
        {
            var result = await _shell.CallAsync(line);
            Assert.Equal(1, result.Code);
            Assert.Contains(message, result.Errors);
        }

        await using var admin = _shell.CreateAdmin();
        Assert.Equal(["orders", "orders.checks", "orders.later"], (await admin.Topics.ListAsync()).Select(topic => topic.Name));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Actions_need_execute_and_reach_every_partition()
    {
        var (input, hold) = (_shell.Save("0 a\n1 a\n2 a\n1 b\n2 c\n"), "-H barnabas.action=hold -H barnabas.delay.ms=0");
        await _shell.SucceedAsync($"produce orders.later {input} {hold} -f", "%p %k");
        await _shell.SucceedAsync($"produce orders.later {_shell.Save("v")} -k d");
        Assert.Contains("Nothing was changed", await _shell.SucceedAsync("schedule cancel orders.later a"));
        Assert.Contains("it matched 3 records", await _shell.SucceedAsync("schedule cancel orders.later a --execute"));
        Assert.Contains("it matched 1 record", await _shell.SucceedAsync("schedule rollback orders.later b --execute"));
        Assert.Contains("it matched 1 record", await _shell.SucceedAsync("schedule commit orders.later c --execute"));
        Assert.Contains("'d' is waiting, not held", await _shell.SucceedAsync("schedule rollback orders.later d --execute"));
        Assert.Contains("has no record named 'a'", await _shell.SucceedAsync("schedule commit orders.later a --execute"));

        await using var admin = _shell.CreateAdmin();
        List<ScheduledRecord> left = [];
        await Polling.Until(
            () => left.Count == 1,
            async Task () => left = await admin.Schedules.ListRecordsAsync("orders.later").ToListAsync()
        );
        Assert.Equal("d"u8.ToArray(), left[0].Name);
        Assert.StartsWith("2 c=", Assert.Single(await _shell.ReadAllAsync("orders", withPartition: true)));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Durability_settings_are_copied_and_differences_from_the_target_are_reported()
    {
        await using var admin = _shell.CreateAdmin();
        await _shell.SucceedAsync("topic create safe -p 2 -c min.insync.replicas=2 -c barnabas.flush.on.ack=true");
        await _shell.SucceedAsync("schedule create safe.later --target safe");
        var settings = (await admin.Configs.DescribeAsync(ConfigResource.Topic("safe.later"))).Select(each => $"{each.Name}={each.Value}");
        Assert.Superset(new HashSet<string> { "min.insync.replicas=2", "barnabas.flush.on.ack=true" }, settings.ToHashSet());

        await admin.Topics.DeleteAsync("safe");
        await _shell.SucceedAsync("topic create safe -p 6 -c flush.messages=1");
        string[] remedies = ["topic alter safe.later --partitions 6", "config set topic safe.later flush.messages=1"];
        var doctor = await _shell.CallAsync("doctor");
        Assert.Equal(1, doctor.Code);
        var findings = await new ScheduleDiagnosis(admin, default).RunAsync();
        Assert.Equal(remedies, findings.Select(finding => finding.Message.Split("run 'barnabas ")[1].TrimEnd('\'')));

        Assert.Contains(remedies[0], await _shell.SucceedAsync("schedule create safe.later --target safe"));
        await _shell.SucceedAsync(remedies[0]);
        await Polling.Until(() => findings.Count == 0, async Task () => findings = await new ScheduleDiagnosis(admin, default).RunAsync());
    }

    [Fact]
    public async Task Repeated_creation_copies_only_the_settings_that_are_more_durable()
    {
        await _shell.SucceedAsync("config set broker all min.insync.replicas=2");
        await _shell.SucceedAsync(
            "config set topic orders min.insync.replicas=1 unclean.leader.election.enable=true barnabas.flush.on.ack=true"
        );
        await _shell.SucceedAsync("schedule create orders.later --target orders");
        await using var admin = _shell.CreateAdmin();
        var settings = await admin.Configs.DescribeAsync(ConfigResource.Topic("orders.later"));
        Assert.Superset(
            new HashSet<string> { "min.insync.replicas=2", "unclean.leader.election.enable=false", "barnabas.flush.on.ack=true" },
            settings.Select(each => $"{each.Name}={each.Value}").ToHashSet()
        );
    }

    [Theory]
    [InlineData("commit"), InlineData("rollback")]
    [Trait("Category", "Slow")]
    public async Task Action_for_all_parked_records_omits_half_messages_without_an_outcome(string action)
    {
        // The first message is parked before any check, because the check topic needs a key. The second is committed, and then rejected.
        await using var admin = _shell.CreateAdmin();
        var hold = $"produce orders.later {_shell.Save("v")} -p 0 -H barnabas.action=hold -H barnabas.delay.ms=0";
        await _shell.SucceedAsync("config set topic orders.later barnabas.schedule.check.after.ms=3600000");
        await _shell.SucceedAsync($"{hold} -H barnabas.id=undecided");
        await _shell.SucceedAsync($"{hold} -H barnabas.id=committed");
        await _shell.SucceedAsync("config set topic orders cleanup.policy=compact");
        await _shell.SucceedAsync("config set topic orders.checks cleanup.policy=compact");
        await _shell.SucceedAsync("schedule commit orders.later committed --execute");
        await _shell.SucceedAsync("config set topic orders.later barnabas.schedule.check.after.ms=0");
        await WaitForParkedAsync("committed", "undecided");
        await _shell.SucceedAsync("config set topic orders cleanup.policy=delete");

        var output = await _shell.SucceedAsync($"schedule {action} orders.later --parked --execute");
        Assert.Contains("it matched 1 record", output);
        Assert.Contains("--include-undecided", output);
        await WaitForParkedAsync("undecided");
        output = await _shell.SucceedAsync($"schedule {action} orders.later --parked --include-undecided --execute");
        Assert.Contains("it matched 1 record", output);
        await WaitForParkedAsync();

        Task WaitForParkedAsync(params string[] names) =>
            OperatedCluster.UntilAsync(async () =>
                (await admin.Schedules.ListRecordsAsync("orders.later", new() { State = ScheduledRecordState.Parked }).ToListAsync())
                    .Select(record => Encoding.UTF8.GetString(record.Name!))
                    .Order()
                    .SequenceEqual(names)
            );
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Commit_of_all_parked_records_releases_them_and_no_held_record()
    {
        await using var admin = _shell.CreateAdmin();
        await _shell.SucceedAsync($"produce orders.later {_shell.Save("a\nb\nc")} -p 1");
        await _shell.SucceedAsync($"produce orders.later {_shell.Save("parked\n")} -p 0 -H barnabas.id=same");
        await _shell.SucceedAsync($"produce orders.later {_shell.Save("held\n")} -p 0 -H barnabas.id=same -H barnabas.action=hold");
        await _shell.SucceedAsync("config set topic orders cleanup.policy=compact");
        await _shell.SucceedAsync("config set topic orders.later barnabas.schedule.delay.ms=0 barnabas.schedule.check.after.ms=3600000");
        await WaitForAsync(ScheduledRecordState.Parked, 4);
        await _shell.SucceedAsync("config set topic orders cleanup.policy=delete");

        Assert.Contains("either the ID", (await _shell.CallAsync("schedule commit orders.later")).Errors);
        Assert.Contains("Nothing was changed", await _shell.SucceedAsync("schedule commit orders.later --parked"));
        var output = await _shell.SucceedAsync("schedule commit orders.later --parked --execute");
        Assert.Contains("it matched 3 records", output);
        Assert.Contains("omits 1 record", output);
        await WaitForAsync(null, 2);
        Assert.Equal(3, (await _shell.ReadAllAsync("orders")).Count());

        Task WaitForAsync(ScheduledRecordState? state, int expected)
        {
            var count = -1;
            return Polling.Until(
                () => count == expected,
                async Task () => count = await admin.Schedules.ListRecordsAsync("orders.later", new() { State = state }).CountAsync()
            );
        }
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Export_is_lossless_and_an_import_keeps_due_times_and_states()
    {
        await _shell.SucceedAsync("schedule create copy --target orders --check-topic orders.checks");
        await _shell.SucceedAsync(
            $"produce orders.later -i jsonl --keep-partitions {_shell.Save("""
            {"partition":0,"keyBase64":"/wA=","valueBase64":"gA==","headers":[{"name":"h","valueBase64":"/g=="},{"name":"h","value":null}]}
            {"partition":1,"key":"\u001b[31m","value":"a\nb","headers":{"barnabas.action":"hold","barnabas.delay.level":"18"}}
            {"partition":2,"key":"007","value":null,"headers":{"barnabas.delay.ms":"10000000"}}
            """)}"
        );
        var lines = (
            await _shell.RunAsync(
                """
                barnabas schedule list orders.later -o jsonl | barnabas produce copy -i jsonl --keep-partitions
                barnabas schedule list orders.later
                barnabas schedule list copy -o json
                """
            )
        ).Lines;
        Assert.Matches(@"Z  waiting  \\xff\\x00 +0 +0 +0  \\x80$", lines[1]);
        Assert.Matches(@"Z  held     \\x1b\[31m +1 +0 +\d  a\\x0ab$", lines[2]);
        Assert.Matches("Z  waiting  007 +2 +0 +0  -$", lines[3]);
        using var json = JsonDocument.Parse(string.Concat(lines[4..]));
        Assert.Equal("007", json.RootElement[2].GetProperty("name").GetString());

        await using var admin = _shell.CreateAdmin();
        Assert.Equal(await DescribeAsync("orders.later"), await DescribeAsync("copy"));

        ValueTask<List<string>> DescribeAsync(string topic) =>
            admin
                .Schedules.ListRecordsAsync(topic)
                .Select(record =>
                    $"{record.Partition.Partition} {record.DueTime:O} {record.State} {Hex(record.Key)} {Hex(record.Value)} "
                    + string.Join(',', record.Headers.Where(header => header.Key == "h").Select(header => Hex(header.Value)))
                )
                .ToListAsync();

        static string Hex(byte[]? bytes) => bytes is null ? "null" : Convert.ToHexString(bytes);
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Long_listing_is_limited_by_count_and_ends_quietly_at_a_closed_pipe()
    {
        await _shell.SucceedAsync($"produce orders.later -p 0 {_shell.Save(string.Join('\n', Enumerable.Range(0, 10_001)))}");
        var result = await _shell.RunAsync(
            """
            barnabas schedule list orders.later -n 2 -o jsonl | wc -l
            barnabas schedule list orders.later | grep -c waiting
            { barnabas schedule list orders.later -o jsonl || echo $? > code; } | head -1 | wc -l
            cat code
            """
        );
        Assert.Equal(["2", "10001", "1", "141"], result.Lines);
        Assert.Empty(result.Errors);
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Dump_decodes_the_journal_and_cannot_be_produced_again()
    {
        await _shell.SucceedAsync($"produce orders.later {_shell.Save("v")} -p 0 -H barnabas.delay.ms=0");
        await using var admin = _shell.CreateAdmin();
        var isWaiting = true;
        await Polling.Until(
            () => !isWaiting,
            async Task () => isWaiting = await admin.Schedules.ListRecordsAsync("orders.later").AnyAsync()
        );
        var lines = (
            await _shell.RunAsync(
                $"""
                cp -r {_shell.Broker.DataDirectory}/orders.later-0 .
                barnabas log verify orders.later-0
                barnabas log dump orders.later-0 -o jsonl
                """
            )
        ).Lines;
        Assert.StartsWith("""{"topic":"orders.later","partition":0,"offset":0,""", lines[0]);
        Assert.Matches("""journal":"Release","to":"target",.*"originalOffsets":\[0\]}$""", lines[1]);
        Assert.EndsWith("""journal":"Done","outcome":"Sent"}""", lines[2]);
        var import = await _shell.CallAsync($"produce orders.later -i jsonl {_shell.Save(lines[1])}");
        Assert.Contains("this is a dump of a schedule topic", import.Errors);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Listing_needs_only_Read_and_denials_name_the_permissions()
    {
        var sasl = $"127.0.0.1:{Ports.Take()}";
        await using var broker = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions
            {
                Config = new Dictionary<string, string>
                {
                    ["listeners"] = $"PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://{sasl},CONTROLLER://127.0.0.1:0",
                    ["sasl.enabled.mechanisms"] = "SCRAM-SHA-512",
                    ["super.users"] = "User:ANONYMOUS",
                    ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                },
            }
        );
        var (input, bob) = (
            _shell.Save("v"),
            _shell.Save("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.username=bob\nsasl.password=secret")
        );
        foreach (
            var line in new[]
            {
                "schedule create later --target now --delay 1h",
                $"produce later {input} -k a",
                $"produce plain {input}",
                "acl add User:bob Read,Write topic:later",
                "acl add User:bob Read topic:plain",
            }
        )
        {
            var result = await InProcessCommands.RunAsync([.. line.Split(' '), "-b", broker.BootstrapServers]);
            Assert.True(result.Code == 0, result.Errors);
        }

        await using var admin = new Admin(new AdminOptions { BootstrapServers = broker.BootstrapServers });
        await admin.Users.SetPasswordAsync("bob", "secret");
        var code = 1;
        await Polling.Until(() => code == 0, async Task () => code = (await RunAsBobAsync("topic list")).Code);

        var options = AdminOptions.FromFile(bob);
        options.BootstrapServers = sasl;
        await using var reader = new Admin(options);
        Assert.Null(Assert.Single(await reader.Schedules.ListRecordsAsync("later").ToListAsync()).DueTime);
        Assert.Contains("needs DescribeConfigs on topic:later", (await RunAsBobAsync("schedule list later")).Errors);
        Assert.Contains("'plain' is not a schedule topic", (await RunAsBobAsync("schedule cancel plain a --execute")).Errors);
        Assert.Contains("needs Read on topic:now", (await RunAsBobAsync("schedule list now")).Errors);
        Assert.Contains("Write permission on its target", (await RunAsBobAsync("schedule cancel later a --execute")).Errors);
        Assert.Contains("needs Create on topic:other", (await RunAsBobAsync("schedule create other --target plain")).Errors);

        await admin.Acls.AddAsync([
            new(AclResource.Topic, "later", "User:bob", AclOperation.DescribeConfigs),
            new(AclResource.Topic, "now", "User:bob", AclOperation.Describe),
        ]);
        await OperatedCluster.UntilAsync(async () => (await reader.Topics.ListAsync()).Any(topic => topic.Name == "now"));
        Assert.Contains(await new ScheduleDiagnosis(reader, default).RunAsync(), finding =>
            finding.IsUnknown && finding.Message.Contains("needs DescribeConfigs on topic:now", StringComparison.Ordinal)
        );

        Task<ShellResult> RunAsBobAsync(string line) =>
            InProcessCommands.RunAsync([.. line.Split(' '), "-b", sasl, "--command-config", bob]);
    }
}
