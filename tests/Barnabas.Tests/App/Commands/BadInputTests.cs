using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Barnabas.App;
using Barnabas.App.Commands;
using Barnabas.App.Commands.Migration;
using Barnabas.App.KafkaScripts;
using Barnabas.App.Output;
using Barnabas.App.Records;
using Barnabas.Shared;
using Command = System.CommandLine.Command;

namespace Barnabas.Tests.App.Commands;

/// <summary>
/// Runs commands with seeded invalid arguments and files. Each must end with an error message, never with an unhandled exception.
/// </summary>
[Trait("Category", "Slow")]
public sealed class BadInputTests : IAsyncLifetime
{
    private const string Json =
        """{"topic":"t","partition":0,"time":"2020-06-01","key":"k","valueBase64":"AA==","headers":[{"key":"h","value":"1"}]}""";

    private static readonly string[] Values =
    [
        "orders",
        "orders",
        "orders",
        "billing",
        "topic",
        "broker",
        "1",
        "1",
        "0",
        "-1",
        "2147483647",
        "-9223372036854775808",
        "9223372036854775807",
        "99999999999999999999",
        "",
        " ",
        "=",
        "a=",
        "=b",
        "retention.ms=x",
        "producer_byte_rate=NaN",
        "@x",
        "%",
        "%k{hex}",
        "%k,%v",
        @"\x",
        "(",
        "*",
        "..",
        "ü\u001b[2J",
        "start",
        "-5",
        "-999999999w",
        "9999-12-31T23:59:59-14:00",
        "0001-01-01",
        "jsonl",
        "json",
        "read",
        "topic:orders",
        "User:",
        "orders:9",
        "P9999999D",
        "users",
        "topics",
        "SCRAM-SHA-256=[",
        new string('x', 40_000),
    ];

    private static readonly string[] Settings =
    [
        "",
        "=",
        "acks=x",
        "acks=0",
        "linger.ms=-1",
        "batch.size=0",
        "buffer.memory=1",
        "fetch.max.bytes=0",
        "client.id=" + new string('c', 40_000),
        "transactional.id=",
        "group.id=",
        "auto.offset.reset=none",
        "auto.offset.reset=by_duration:P99999999D",
        "compression.level=99",
        "sasl.mechanism=x",
        "queued.max.messages.kbytes=9223372036854775807",
        "isolation.level=read_uncommitted",
    ];

    private static readonly string[] Tools =
    [
        "kafka-topics",
        "kafka-console-consumer",
        "kafka-consumer-groups",
        "kafka-configs",
        "kafka-acls",
        "kafka-delegation-tokens",
        "kafka-broker-api-versions",
        "kafka-reassign-partitions",
        "kafka-leader-election",
        "kafka-metadata-quorum",
        "kafka-features",
        "kafka-get-offsets",
        "kafka-delete-records",
        "kafka-log-dirs",
    ];

    private readonly CommandShell _shell = new();
    private readonly int _seed = int.TryParse(
        Environment.GetEnvironmentVariable("BARNABAS_SEED"),
        CultureInfo.InvariantCulture,
        out var seed
    )
        ? seed
        : 1;
    private string[] _files = [];

    public async ValueTask InitializeAsync()
    {
        await _shell.InitializeAsync();
        await _shell.SucceedAsync($"produce orders {_shell.Save("a\nb\n")}");
        var random = new Random(_seed);
        string[] samples = [Json, "k,v\n", "orders,0,1\n", "client.id=x\nrequest.timeout.ms=30000\n"];
        _files =
        [
            _shell.Folder,
            Path.Join(_shell.Folder, "missing", "file"),
            _shell.Save(""),
            _shell.Save(random.GetItems<byte>([0, 10, 255, 254], 99)),
            .. samples.Select(_shell.Save),
            .. samples.Select(sample => _shell.Save(Corrupt(sample, random))),
        ];
    }

    public ValueTask DisposeAsync() => _shell.DisposeAsync();

    [PeerFact(Need.PrivateNetwork)]
    public async Task Commands_report_invalid_arguments_and_files()
    {
        var random = new Random(_seed);
        var commands = CommandLine
            .CreateRoot()
            .Subcommands.SelectMany(noun =>
                noun.Subcommands.Count == 0
                    ? [([noun.Name], noun)]
                    : noun.Subcommands.Select(verb => (Values: (string[])[noun.Name, verb.Name], Command: verb))
            );

        // These commands have dedicated tests: random arguments could start a server, change a data directory or name another host.
        await CheckAsync(
            commands
                .Where(each => each.Values[0] is not ("start" or "console" or "health" or "cluster"))
                .SelectMany(each =>
                    Enumerable
                        .Range(0, each.Values[0] is "produce" or "consume" ? 60 : 10)
                        .Select(_ => Generate(each.Values, each.Command, random))
                )
        );
    }

    [PeerFact(Need.PrivateNetwork)]
    public async Task Kafka_tools_report_invalid_arguments_and_files()
    {
        var random = new Random(_seed);
        await CheckAsync(
            Tools.SelectMany(name =>
                Enumerable
                    .Range(0, 50)
                    .Select(_ =>
                    {
                        var options = KafkaScriptRunner
                            .Find(name)!
                            .Options.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)
                            .Where(option => option != "bootstrap-server=")
                            .ToArray();
                        string[] start = name switch
                        {
                            "kafka-topics" => [Pick(random, ["--create", "--alter", "--describe"]), "--topic", Pick(random, Values)],
                            "kafka-console-consumer" => ["--timeout-ms", "20", "--topic", "orders"],
                            "kafka-consumer-groups" => ["--reset-offsets", "--group", Pick(random, Values), "--topic", "orders"],
                            "kafka-configs" =>
                            [
                                Pick(random, ["--alter", "--describe"]),
                                Pick(random, ["--topic", "--user"]),
                                Pick(random, Values),
                            ],
                            "kafka-acls" => ["--force"],
                            _ => [],
                        };
                        return (string[])
                            [
                                name,
                                "--bootstrap-server",
                                _shell.Broker.BootstrapServers,
                                .. start,
                                .. random
                                    .GetItems(options, random.Next(1, 3))
                                    .Select(option =>
                                        "--"
                                        + option.TrimEnd('?')
                                        + (
                                            !option.Contains('=') ? ""
                                            : IsAddress(option) ? _shell.Broker.BootstrapServers
                                            : Pick(
                                                random,
                                                option.EndsWith("file=", StringComparison.Ordinal)
                                                || option is "command-config=" or "consumer.config="
                                                    ? _files
                                                    : Values
                                            )
                                        )
                                    ),
                            ];
                    })
            )
        );
    }

    [Fact]
    public void Corrupt_json_is_parsed_or_rejected()
    {
        var random = new Random(_seed);
        for (var i = 0; i < 3000; i++)
        {
            var line = Corrupt(Json, random);
            var exception = Record.Exception(() => JsonRecordParser.Parse(line));
            Assert.True(exception is null or FormatException, $"BARNABAS_SEED={_seed}: {Encoding.UTF8.GetString(line)}: {exception}");
        }
    }

    [Fact]
    public Task Empty_path_is_reported_in_plain_words() =>
        CheckAsync([
            ["log", "replay", ""],
            ["log", "verify", ""],
            ["capture", "check", ""],
            ["mirror", "run", ""],
        ]);

    [Fact]
    public void Internal_error_has_a_distinct_exit_code()
    {
        Assert.Equal(CrashHandler.InternalError, CrashHandler.Report(new KeyNotFoundException()));
        Assert.Equal(CommandRunner.BrokenPipe, CrashHandler.Report(new BrokenPipeException()));
    }

    // A random value of such an option would name another host. The network namespace contains any option that this pattern misses.
    private static bool IsAddress(string name) => Regex.IsMatch(name, "HOST:|URL|bootstrap");

    private static string Pick(Random random, string[] values) => values[random.Next(values.Length)];

    private static byte[] Corrupt(string text, Random random)
    {
        var start = random.Next(text.Length);
        var inserted = Pick(random, ["", "null", "[", "{}", "[]", "\"", "1e999", "\\ud800", "\0", ",", "\":1,\"", "true"]);
        return Encoding.UTF8.GetBytes(text[..start] + inserted + text[Math.Min(text.Length, start + random.Next(8))..]);
    }

    private async Task CheckAsync(IEnumerable<string[]> calls)
    {
        var findings = new List<string>();
        foreach (var args in calls.ToList())
        {
            ShellResult? result = null;
            var exception = await Record.ExceptionAsync(async () => result = await InProcessCommands.RunAsync(args));

            var isExpected = result?.Code is 0 or 1 || (args[0] == MigrateCommand.Name && result?.Code == MigrateCommand.Incomplete);

            // "(Parameter '" identifies a .NET argument exception message, which means nothing to a user.
            if (!isExpected || result!.Errors.Contains("   at ") || result.Errors.Contains("(Parameter '"))
            {
                var shown = string.Join(' ', args.Select(arg => $"'{arg[..Math.Min(arg.Length, 60)]}'"));
                findings.Add(
                    $"{shown}: {exception?.ToString() ?? $"{result!.Code} {result.Errors[^Math.Min(result.Errors.Length, 200)..]}"}"
                );
            }
        }

        Assert.True(findings.Count == 0, $"BARNABAS_SEED={_seed}\n{string.Join('\n', findings)}");
    }

    /// <summary>Generates arguments that use the test's broker, write only to the test's directory and do not wait for input.</summary>
    private string[] Generate(string[] words, Command command, Random random)
    {
        var args = new List<string>(words);
        foreach (var argument in command.Arguments)
        {
            args.Add(
                argument.Name == "topic" && random.Next(3) > 0
                    ? "orders"
                    : Pick(random, argument.Name is "file" or "path" ? _files : Values)
            );
        }

        foreach (var option in command.Options)
        {
            args.AddRange(
                option.Name switch
                {
                    _ when IsAddress(option.HelpName ?? "") || IsAddress(option.Name) => [option.Name, _shell.Broker.BootstrapServers],
                    "--folder" => [option.Name, _shell.Folder],
                    "--password-file" => [option.Name, Pick(random, _files)],
                    "--seconds" => [option.Name, "0"],
                    "--exit" => [option.Name],
                    _ when !option.Required && random.Next(command.Options.Count) > 1 => [],
                    "-X" => [option.Name, Pick(random, Settings)],
                    "--command-config" or "--from-config" or "--rules" or "--save" or "--save-java" => [option.Name, Pick(random, _files)],
                    _ => option.ValueType == typeof(bool) ? [option.Name] : (string[])[option.Name, Pick(random, Values)],
                }
            );
        }

        return [.. args];
    }
}
