using System.Text;
using Barnabas.App;
using Barnabas.App.KafkaScripts;
using Barnabas.App.Output;
using Barnabas.App.Records;
using Barnabas.Client;
using Barnabas.Client.Administering;

namespace Barnabas.Tests.App.Commands;

/// <summary>Runs commands in the test process, which is much faster than starting the program. Standard output is not captured.</summary>
internal static class InProcessCommands
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(120);
    private static readonly AsyncLocal<StringBuilder?> Errors = new();

    static InProcessCommands() => Console.SetError(new RoutingWriter(Console.Error));

    /// <summary>Runs a command against the shell's broker. The line is split at spaces.</summary>
    public static Task<ShellResult> CallAsync(this CommandShell shell, string line, params string[] extraArguments) =>
        RunAsync([.. line.Split(' '), .. extraArguments, "--bootstrap-server", shell.Broker.BootstrapServers]);

    /// <summary>Runs a command that must succeed, and returns what it wrote to standard error.</summary>
    public static async Task<string> SucceedAsync(this CommandShell shell, string line, params string[] extraArguments)
    {
        var result = await shell.CallAsync(line, extraArguments);
        Assert.True(result.Code == 0, $"{line}: {result.Errors}");
        return result.Errors;
    }

    /// <summary>Runs a command. The result contains standard output only for Kafka's tools, the help and the cluster commands.</summary>
    public static async Task<ShellResult> RunAsync(string[] args)
    {
        var errors = Errors.Value = new StringBuilder();
        using var output = new StringWriter { NewLine = "\n" };
        using var timeout = new CancellationTokenSource(Timeout);
        var code = await (
            KafkaScriptRunner.Find(args[0]) is { } tool
                ? tool.RunAsync(args[1..], output, timeout.Token)
                : CommandLine.RunAsync(args, output, timeout.Token)
        );
        return new ShellResult(code, output.ToString(), errors.ToString());
    }

    /// <summary>Runs a command that blocks its thread anyway, such as <c>health</c> and the <c>cluster</c> commands.</summary>
    public static ShellResult Run(params string[] args) => RunAsync(args).GetAwaiter().GetResult();

    /// <summary>Creates an admin client of the shell's broker.</summary>
    public static Admin CreateAdmin(this CommandShell shell) => new(new AdminOptions { BootstrapServers = shell.Broker.BootstrapServers });

    /// <summary>Writes a file with a unique name, and returns its path.</summary>
    public static string Save(this CommandShell shell, byte[] content)
    {
        var path = Path.Join(shell.Folder, $"{Guid.NewGuid():N}.txt");
        File.WriteAllBytes(path, content);
        return path;
    }

    /// <inheritdoc cref="Save(CommandShell, byte[])"/>
    public static string Save(this CommandShell shell, string content) => shell.Save(Encoding.UTF8.GetBytes(content));

    /// <summary>Creates a topic with a unique name, and writes the numbers from 0 to its partitions round-robin.</summary>
    public static async Task<string> CreateTopicAsync(this CommandShell shell, int partitions = 1, int records = 0)
    {
        var topic = $"t{Guid.NewGuid():N}";
        await shell.SucceedAsync($"topic create {topic} -p {partitions}");
        var lines = string.Concat(Enumerable.Range(0, records).Select(i => $"{i % partitions} {i}\n"));
        await (records > 0 ? shell.SucceedAsync($"produce {topic} {shell.Save(lines)} -f", "%p %v") : Task.CompletedTask);
        return topic;
    }

    /// <summary>Returns the committed offsets of a group, ordered by partition.</summary>
    public static async Task<List<long>> GetCommittedOffsetsAsync(this CommandShell shell, string group)
    {
        await using var admin = shell.CreateAdmin();
        return [.. (await admin.Groups.GetOffsetsAsync(group)).OrderBy(each => each.Key).Select(each => each.Value.Offset)];
    }

    /// <summary>Returns the committed records of a topic, ordered by partition and offset, as <c>key=value headers</c>.</summary>
    public static async Task<List<string>> ReadAllAsync(this CommandShell shell, string topic, bool withPartition = false)
    {
        await using var admin = shell.CreateAdmin();
        await using var consumer = new Consumer<byte[]?, byte[]?>(
            new ConsumerOptions
            {
                BootstrapServers = shell.Broker.BootstrapServers,
                OffsetReset = OffsetReset.Earliest,
                MaxFetchWaitMs = 10,
            }
        );
        TopicInfo info = await admin.Topics.DescribeAsync(topic);
        TopicPartition[] partitions = [.. info.Partitions.Select(each => new TopicPartition(topic, each.Partition))];
        consumer.Assign(partitions);
        var records = new List<(int Partition, string Text)>();
        var reader = new BoundedReader(consumer, admin, await LastRecords.GetEndOffsetsAsync(consumer, partitions, default), null);
        await foreach (var record in reader.ReadAsync(default))
        {
            var headers = record.Headers.ToArray().Select(header => $" {header.Key}:{Format(header.Value)}");
            records.Add((record.Partition.Partition, $"{Format(record.Key)}={Format(record.Value)}{string.Concat(headers)}"));
        }

        return
        [
            .. records
                .OrderBy(record => record.Partition)
                .Select(record => withPartition ? $"{record.Partition} {record.Text}" : record.Text),
        ];
    }

    private static string Format(byte[]? bytes) => bytes is null ? "null" : Terminal.Escape(bytes);

    /// <summary>Routes standard error to the test that runs the command, because tests run concurrently.</summary>
    private sealed class RoutingWriter(TextWriter original) : TextWriter
    {
        public override Encoding Encoding => Encoding.UTF8;

        public override void Write(char value)
        {
            if (Errors.Value?.Append(value) is null)
            {
                original.Write(value);
            }
        }
    }
}
