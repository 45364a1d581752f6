using System.Net;
using System.Net.Sockets;
using Barnabas.App;
using Barnabas.Client;
using Barnabas.Shared;
using Barnabas.Tests.App.Commands;
using Barnabas.Tests.Registry.Commands;

namespace Barnabas.Tests.Registry.Decoding;

/// <summary>Runs <c>produce --schema</c> and <c>consume --decode</c>. The registry belongs to another cluster.</summary>
public sealed class SchemaRecordCommandTests(CommandShell shell) : SchemaCommandNode, IClassFixture<CommandShell>
{
    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Manual_encodes_decodes_and_filters()
    {
        File.WriteAllText(Path.Join(shell.Folder, "order.avsc"), Snippets.In("docs/operate/schema-records.md", "json")[0]);
        var lines = Snippets.In("docs/operate/schema-records.md", "console").SelectMany(Snippets.Commands).ToLookup(line => line[0] == '$');

        var result = await RunScriptAsync(
            $"exec 2>&1\nexport KAFKA_BOOTSTRAP_SERVERS=127.0.0.1:{Node.Port}\n"
                + $"{string.Join('\n', lines[true].Select(line => line[2..]))}"
        );

        Assert.Equal(lines[false], result.Lines);
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Keys_messages_and_tombstones_survive_a_decoded_copy()
    {
        var (topic, copy) = (await shell.CreateTopicAsync(), await shell.CreateTopicAsync());
        await RunAsync($"add k {Save("k.avsc", "\"string\"")}");
        await RunAsync($"add base {Save("b.proto", "syntax = \"proto3\"; message Base { string name = 1; }")}");
        var proto = Save("v.proto", "syntax = \"proto3\"; import \"b.proto\"; message First {} message Second { Base base = 1; }");
        await RunAsync($"add v {proto} --reference b.proto=base:1");
        const string Options = "--key-schema k --schema v --message Second";
        await ProduceAsync($"{topic} {Options} -Z -f %k|%v", "\uFEFF\"a\"|{\"base\":{\"name\":\"ü\"}}\r\n\"b\"|\r\n\"c\"|null\r\n");

        var printed = await RunScriptAsync($"barnabas consume {topic} --from start --exit --decode -o jsonl --where 'key != \"c\"'");
        await ProduceAsync($"{copy} {Options} -i jsonl -H __value_schema_id=stale", string.Join('\n', printed.Lines));

        Assert.EndsWith(
            """
            "key":"\"a\"","value":"{\"base\":{\"name\":\"ü\"}}"}
            """,
            printed.Lines[0]
        );
        var stored = await shell.ReadAllAsync(topic);
        Assert.Equal(stored[..2], await shell.ReadAllAsync(copy));
        Assert.All(stored[1..], record => Assert.EndsWith("=null", record));
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Undecodable_record_is_reported_with_and_without_a_filter()
    {
        var topic = await shell.CreateTopicAsync();
        await Registry.RegisterAsync("s", TestRegistry.Avro("A"));
        await ProduceHexAsync(topic, "000000000102", "0000000001ff", "000000006302", "6869");

        var all = await RunScriptAsync($"barnabas consume {topic} --from start --exit --decode -o hex");
        var filtered = await RunScriptAsync($"barnabas consume {topic} --from start --exit --decode --where 'value.a == 1'");

        Assert.Equal((1, $"{Convert.ToHexStringLower("""{"a":1}"""u8)}\n0000000001ff\n000000006302\n6869\n"), (all.Code, all.Output));
        Assert.Equal((1, "{\"a\":1}\n", all.Errors), (filtered.Code, filtered.Output, filtered.Errors));
        Assert.Matches("(?s)offset 1: the value with schema ID 1 .*offset 2: .*no such schema.*2 records could not", all.Errors);
    }

    [PeerTheory(Need.Linux)]
    [InlineData("")]
    [InlineData("--share")]
    [Trait("Category", "Slow")]
    public async Task Unreachable_registry_leaves_the_record_to_the_next_run(string mode)
    {
        var topic = await shell.CreateTopicAsync();
        await Registry.RegisterAsync("s", TestRegistry.Avro("A"));
        await ProduceHexAsync(topic, "6869", "000000000102");
        var command = $"barnabas consume {topic} --decode --group {topic} {mode} --exit";

        var failed = await RunScriptAsync($"{command} --from start --registry http://$CLOSED");

        Assert.Equal((1, "hi\n"), (failed.Code, failed.Output));
        Assert.Matches($"(?s)offset 1: cannot read the record's schema.*{shell.ClosedAddress}/: Connection refused", failed.Errors);
        Assert.Equal(["""{"a":1}"""], (await RunScriptAsync(command)).Lines);
    }

    [PeerFact(Need.Linux)]
    [Trait("Category", "Slow")]
    public async Task Dead_letter_of_a_share_group_is_decoded()
    {
        var topic = await shell.CreateTopicAsync();
        await Registry.RegisterAsync($"{topic}-value", TestRegistry.Avro("A"));
        await shell.SucceedAsync("cluster features set share.version=2 --execute");
        await shell.SucceedAsync($"topic create dlq.{topic} --config errors.deadletterqueue.group.enable=true");
        await shell.SucceedAsync(
            $"config set group {topic} errors.deadletterqueue.topic.name=dlq.{topic} errors.deadletterqueue.copy.record.enable=true"
        );

        // The value has 8 bytes, so it also needs the subject of the original topic.
        await ProduceAsync($"{topic} --schema {topic}-value", """{"a":8192}""");
        var result = await RunScriptAsync(
            $"barnabas consume {topic} --share --group {topic} --from start --count 1 --acknowledge reject --decode\n"
                + $"barnabas consume dlq.{topic} --from start --count 1 --decode"
        );

        Assert.Equal(["""{"a":8192}""", """{"a":8192}"""], result.Lines);
    }

    [Fact]
    public async Task Signal_while_the_registry_hangs_does_not_commit_the_record()
    {
        var topic = await shell.CreateTopicAsync();
        await ProduceHexAsync(topic, "000000000102");
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        using var signal = new CancellationTokenSource();
        var line = $"consume {topic} --decode -g {topic} --from start -b {shell.Broker.BootstrapServers}";
        var running = CommandLine.RunAsync(
            [.. line.Split(' '), "--registry", $"http://{silent.LocalEndpoint}"],
            TextWriter.Null,
            signal.Token
        );

        using var request = await silent.AcceptTcpClientAsync().WaitAsync(Polling.Limit);
        await signal.CancelAsync();
        await running;

        Assert.DoesNotContain(1, await shell.GetCommittedOffsetsAsync(topic));
    }

    [Fact]
    public async Task Named_registry_of_another_cluster_causes_a_warning()
    {
        const string Warning = "but the brokers belong to";
        var topic = await shell.CreateTopicAsync();
        await Registry.RegisterAsync("s", TestRegistry.Avro("A"));

        Assert.Contains(Warning, await ProduceAsync($"{topic} --schema s", """{"a":1}"""));
        Assert.Contains(
            Warning,
            await shell.SucceedAsync($"consume {topic} --from start --exit --decode --where value.a>1 --registry {Registry.Url}")
        );
        Assert.Contains(Warning, await shell.SucceedAsync($"schema list --registry http://{shell.ClosedAddress},{Registry.Url}"));
        await RunAsync($"list -b {shell.ClosedAddress}", "cannot verify");
        Assert.Empty(
            (await InProcessCommands.RunAsync(["schema", "list", "-b", $"127.0.0.1:{Node.Port}", "--registry", Registry.Url])).Errors
        );
    }

    [Fact]
    public async Task Invalid_line_is_named_and_stops_the_input()
    {
        var topic = await shell.CreateTopicAsync();
        await Registry.RegisterAsync("s", TestRegistry.Avro("Q"));
        await Registry.RegisterAsync("s", TestRegistry.Avro("Qb"));

        var errors = await ProduceAsync($"{topic} --schema s --schema-version 1", "\uFEFF{\"q\":1}\r\n\r\n{\"q\":\"x\"}\r\n{\"q\":3}", 1);

        Assert.Matches(@"line 3: the value does not match version 1 of s: .*\bq\b.*1 record written before this line", errors);
        Assert.Single(await shell.ReadAllAsync(topic));
    }

    [Fact]
    public async Task Version_whose_ID_belongs_to_another_schema_is_rejected()
    {
        var topic = await shell.CreateTopicAsync();
        await Registry.RegisterAsync("a", TestRegistry.Avro("A"));
        await using var producer = new Producer<string, string>(new() { BootstrapServers = $"127.0.0.1:{Node.Port}" });
        const string Key = """{"keytype":"SCHEMA","subject":"q","version":1,"magic":1}""";
        await producer.SendAsync(new ProduceRecord<string, string>("_schemas", Key, """{"id":1,"schema":"\"int\""}"""));

        Assert.Contains("belongs to another schema", await ProduceAsync($"{topic} --schema q --schema-version 1", "7", 1));
    }

    [Fact]
    public async Task Wrong_options_are_explained()
    {
        await Registry.RegisterAsync("s", TestRegistry.Avro("A"));
        foreach (
            var (options, message) in new[]
            {
                ("--schema missing", "--schema missing: "),
                ("--schema s --schema-version 9", "40402"),
                ("--schema s --message M", "only to Protobuf"),
                ("--schema s --key-message M", "--key-message needs --key-schema"),
                ("--key-schema s", "needs keys"),
                ("-Z", "--registry has no effect without --schema or --key-schema"),
            }
        )
        {
            Assert.Contains(message, await ProduceAsync($"unused {options}", "{}", 1));
        }

        Assert.Contains("without --decode", (await shell.CallAsync($"consume unused --registry {Registry.Url}")).Errors);
    }

    [Fact]
    public async Task Schedule_topic_releases_a_record_with_the_schema_of_its_target()
    {
        var topic = await shell.CreateTopicAsync();
        await Registry.RegisterAsync($"{topic}-value", TestRegistry.Avro("A"));
        await shell.SucceedAsync($"schedule create {topic}.later --target {topic}");
        await using var consumer = new Consumer<byte[]?, byte[]?>(
            new() { BootstrapServers = shell.Broker.BootstrapServers, OffsetReset = OffsetReset.Earliest }
        );
        consumer.Assign([new(topic, 0)]);

        await ProduceAsync($"{topic}.later --schema {topic}-value -H barnabas.delay.ms=1", """{"a":1}""");

        var released = await consumer.ReadAsync().Select(record => record.Value).FirstAsync().AsTask().WaitAsync(Polling.Limit);
        Assert.Equal("000000000102", Convert.ToHexString(released!));
    }

    private Task<ShellResult> RunScriptAsync(string script) => shell.RunAsync($"export BARNABAS_REGISTRY={Registry.Url}\n{script}");

    private Task<string> ProduceHexAsync(string topic, params string[] values) =>
        shell.SucceedAsync($"produce {topic} {shell.Save(string.Join('\n', values))} -f %v{{hex}}");

    private async Task<string> ProduceAsync(string arguments, string input, int code = 0)
    {
        var result = await shell.CallAsync($"produce {arguments} {shell.Save(input)} --registry {Registry.Url}");
        Assert.True(result.Code == code, result.Errors);
        return result.Errors;
    }
}
