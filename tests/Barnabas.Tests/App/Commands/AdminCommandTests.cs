using System.Text;
using Barnabas.App;
using Barnabas.Broker;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands;

/// <summary>The commands that change topics, offsets and users, and their errors.</summary>
[Collection(CommandsCollection.Name)]
public sealed class AdminCommandTests(CommandShell shell)
{
    [Fact]
    public async Task Topics_are_created_altered_trimmed_and_purged()
    {
        var (topic, added) = (await shell.CreateTopicAsync(records: 5), $"t{Guid.NewGuid():N}");
        await using var admin = shell.CreateAdmin();
        Assert.Equal(1, (await shell.CallAsync($"topic create {topic}")).Code);
        await shell.SucceedAsync($"topic create {topic} {added} --if-not-exists -p 2 -c retention.ms=1 -c retention.ms=9999999");
        Assert.Contains(await admin.Configs.DescribeAsync(ConfigResource.Topic(added)), entry =>
            entry is { Name: "retention.ms", Value: "9999999" }
        );
        await shell.SucceedAsync($"topic alter {topic} --partitions 2");
        await shell.SucceedAsync($"topic add-partitions {topic} -n 1");
        Assert.Equal(3, (await admin.Topics.DescribeAsync(topic)).Partitions.Count);
        Assert.Contains("partitions cannot be removed", (await shell.CallAsync($"topic alter {topic} -p 2")).Errors);

        await shell.SucceedAsync($"topic purge {topic}");
        Assert.Contains("is after the end", (await shell.CallAsync($"topic trim {topic} -p 0 --before 6 --execute")).Errors);
        await shell.SucceedAsync($"topic trim {topic} --before -2 --execute");
        Assert.Equal(["null=3", "null=4"], await shell.ReadAllAsync(topic));
        await shell.SucceedAsync($"topic purge {topic} --execute");
        Assert.Empty(await shell.ReadAllAsync(topic));
        await shell.SucceedAsync($"topic delete {topic} {topic}-missing --if-exists --execute");
    }

    [Fact]
    public async Task Seek_moves_one_partition_or_all_topics_or_shifts()
    {
        var group = await shell.CreateTopicAsync(partitions: 2, records: 20);
        await shell.SucceedAsync($"group seek {group} --topic {group} --to latest --execute");
        await shell.SucceedAsync($"group seek {group} --topic {group} -p 1 --to 4 --execute");
        Assert.Equal([10, 4], await shell.GetCommittedOffsetsAsync(group));
        await shell.SucceedAsync($"group seek {group} --all-topics --shift-by -6 --execute");
        Assert.Equal([4, 0], await shell.GetCommittedOffsetsAsync(group));
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Tables_show_settings_and_total_lag_and_json_keeps_its_shape()
    {
        var topic = await shell.CreateTopicAsync(partitions: 2, records: 5);
        await shell.SucceedAsync($"topic alter {topic} -c retention.ms=9999999");
        await shell.SucceedAsync($"group seek {topic} --topic {topic} --to start --execute");
        var result = await shell.RunAsync(
            $"""
            barnabas topic describe {topic} | tail -1
            barnabas group lag {topic} | tail -1
            barnabas topic describe {topic} -o jsonl | tail -1
            """
        );
        Assert.Equal(
            [
                $"{topic}  retention.ms  9999999",
                "Total lag: 5",
                """{"partition":1,"leader":1,"replicas":[1],"inSync":[1],"start":0,"end":2}""",
            ],
            result.Lines
        );
    }

    [Theory]
    [InlineData("1591012800000")]
    [InlineData("1591012800")]
    [InlineData("20200601")]
    [InlineData("01.06.2020")]
    [InlineData("6/1/2020")]
    [InlineData("01-06-20")]
    [InlineData("10:00")]
    [InlineData("1.5")]
    [InlineData("+5")]
    [InlineData("@159101280000")]
    [InlineData("-9223372036854775808")]
    public async Task Ambiguous_position_is_rejected_with_the_accepted_forms(string position)
    {
        var topic = await shell.CreateTopicAsync();
        foreach (var line in (string[])[$"consume {topic} -e --from", $"group seek g --topic {topic} --execute --to"])
        {
            var result = await shell.CallAsync(line, position);
            Assert.Equal(1, result.Code);
            Assert.Contains("2026-01-31T10:00 (UTC", result.Errors);
        }
    }

    [Theory]
    [InlineData("T,0,7\nT,1,3\n")]
    [InlineData("T,0,7,\nT,1,3,,\n,,\n")]
    [InlineData("\"T\",\"0\",\"7\",\"\"\nT, 1, +3 \n")]
    [InlineData("sep=;\ntopic;partition;offset\nT;0;7\nT;1;3;\n")]
    [InlineData("T\t0\t7\nT\t1\t3\n")]
    [InlineData("T,0,7\rT,1,3\r")]
    [InlineData("T,T,0,7,\n\"other, \"\"group\"\"\",T,0,1\nT,T,1,3\n")]
    [InlineData("T,,7\nT,1,9\nT,1,3\n")]
    [Trait("Category", "Slow")]
    public async Task Offset_file_gives_the_same_plan_however_it_was_saved(string text)
    {
        var topic = await shell.CreateTopicAsync(partitions: 2, records: 20);
        foreach (var saved in ProduceInputTests.GetEncodedVariants(text.Replace("T", topic)))
        {
            var result = await shell.CallAsync(
                $"kafka-consumer-groups --reset-offsets --group {topic} --export --from-file {shell.Save(saved)}"
            );
            Assert.Equal([$"{topic},0,7", $"{topic},1,3"], result.Lines.Select(line => line.TrimEnd()));
        }
    }

    [Theory]
    [InlineData("t,0,7\nt,x,7\n", "line 2: the partition 'x' is not")]
    [InlineData("t,0,\"1,200\"\n", "line 1: the offset '1,200' is not")]
    [InlineData("t,0,7\ng,t,0,7\n", "line 2: expected TOPIC,PARTITION,OFFSET")]
    [InlineData("g\u00e4,t,0,7\n", "line 1: the line is not valid UTF-8")]
    [InlineData("other,t,0,7\n", "No reset plan for group g found")]
    [InlineData("Title\n", "line 1: there is no topic 'Title'")]
    public async Task Offset_file_without_a_clear_plan_is_reported(string latin1, string error)
    {
        var file = shell.Save(Encoding.Latin1.GetBytes(latin1));
        var result = await shell.CallAsync($"kafka-consumer-groups --reset-offsets --group g --from-file {file}");
        var isInvalid = error.StartsWith("line", StringComparison.Ordinal);
        Assert.Equal(isInvalid ? 1 : 0, result.Code);
        Assert.Contains(isInvalid ? $"{file}, {error}" : error, isInvalid ? result.Errors : result.Output);
    }

    [Theory]
    [InlineData("topic resize t --partitions 6", "topic has no command 'resize'; the commands are create, list")]
    [InlineData("topic merge t", "topic has no command 'merge'; the commands are")]
    [InlineData("group reset g --to start", "did you mean 'seek'?")]
    [InlineData("consume t -z zstd", "consume has no option -z; the options are --regex")]
    [InlineData("consume t --offset 5", "did you mean --from?")]
    [InlineData("produce t --partitoin=1", "did you mean --partition?")]
    [InlineData("health localhost:9092", "unexpected argument 'localhost:9092'; see 'barnabas health --help'")]
    [InlineData("topic add-partitions t", "topic add-partitions needs --num N")]
    [InlineData("topic create", "topic create needs the argument <topic>")]
    [InlineData("consume -t orders", "the topic is the first argument")]
    public void Hint_names_only_a_related_option_or_command(string line, string hint) =>
        Assert.Contains(hint, CommandLine.FindUsageError(line.Split(' ')));

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Lockout_needs_force_and_denials_name_principal_operation_and_resource()
    {
        await using var broker = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions
            {
                Config = new Dictionary<string, string>
                {
                    ["listeners"] = "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:" + Ports.Take() + ",CONTROLLER://127.0.0.1:0",
                    ["sasl.enabled.mechanisms"] = "SCRAM-SHA-512",
                    ["super.users"] = "User:ANONYMOUS;User:admin",
                    ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                },
            }
        );
        await using var admin = new Admin(new AdminOptions { BootstrapServers = broker.BootstrapServers });
        var listeners = (await admin.Configs.DescribeAsync(ConfigResource.Broker(1))).Single(entry => entry.Name == "listeners").Value!;
        var sasl = listeners.Split(',')[1].Split("://")[1];
        await admin.Topics.CreateAsync(new NewTopic("orders"));
        await AddUserAsync("admin");
        Assert.Contains("admin is the last user", (await RunAsync(null, "user remove admin")).Errors);
        await AddUserAsync("bob");
        Assert.Contains("the user that runs this command", (await RunAsync("admin", "user remove admin")).Errors);
        Assert.Contains(
            "add --force",
            (await RunAsync("admin", "kafka-configs --alter --user admin --delete-config SCRAM-SHA-512")).Errors
        );

        foreach (
            var (line, needed) in new[]
            {
                ($"produce orders {shell.Save("x")}", "Write 'topic:orders'"),
                ("consume orders -e", "Read 'topic:orders'"),
                ("topic create other", "Create 'topic:other'"),
                ("group lag billing", "Describe 'group:billing'"),
                ("acl list", "Describe 'cluster'"),
                ("config set topic orders retention.ms=1", "AlterConfigs 'topic:orders'"),
                ("kafka-console-consumer --topic orders", "Read 'topic:orders'"),
            }
        )
        {
            Assert.Contains($"barnabas acl explain 'User:bob' {needed}", (await RunAsync("bob", line)).Errors);
        }

        Assert.Equal(0, (await RunAsync("admin", "user remove bob")).Code);
        Assert.Equal(0, (await RunAsync("admin", "user remove admin --force")).Code);

        async Task AddUserAsync(string user)
        {
            await admin.Users.SetPasswordAsync(user, "secret");
            var code = 1;
            await Polling.Until(() => code == 0, async Task () => code = (await RunAsync(user, "topic list")).Code);
        }

        Task<ShellResult> RunAsync(string? user, string line) =>
            InProcessCommands.RunAsync([
                .. line.Split(' '),
                "--bootstrap-server",
                user is null ? broker.BootstrapServers : sasl,
                "--command-config",
                shell.Save(
                    user is null
                        ? ""
                        : $"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.username={user}\nsasl.password=secret"
                ),
            ]);
    }
}
