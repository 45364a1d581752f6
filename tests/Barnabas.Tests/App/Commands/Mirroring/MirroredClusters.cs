using System.Text.Json;
using Barnabas.Broker;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Client.Reading;
using Barnabas.Operations.Diagnosis;
using Barnabas.Protocol.Records;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands.Mirroring;

/// <summary>One cluster of a test about mirrors, with its commands and clients. Owned by that test.</summary>
internal sealed class Site(EmbeddedCluster nodes) : IAsyncDisposable
{
    public EmbeddedCluster Nodes => nodes;

    public string Address => nodes.BootstrapServers;

    public Admin Admin { get; } = new(new AdminOptions { BootstrapServers = nodes.BootstrapServers });

    public static async Task<Site> StartAsync(params KeyValuePair<string, string>[] settings)
    {
        var config = new Dictionary<string, string>(settings)
        {
            ["offsets.topic.num.partitions"] = "1",
            ["transaction.state.log.num.partitions"] = "1",
            ["group.initial.rebalance.delay.ms"] = "0",
            ["share.coordinator.state.topic.num.partitions"] = "1",
            ["group.share.min.heartbeat.interval.ms"] = "100",
            ["group.share.heartbeat.interval.ms"] = "100",
            ["group.share.assignment.interval.ms"] = "0",
        };
        return new(await EmbeddedCluster.StartAsync(1, new EmbeddedClusterOptions { Config = config }));
    }

    /// <summary>Runs a command against this cluster. The line is split at spaces.</summary>
    public Task<ShellResult> RunAsync(string line) => InProcessCommands.RunAsync([.. line.Split(' '), "--brokers", Address]);

    /// <summary>Runs a command once, asserts its exit code and a text, and returns all of its output.</summary>
    public async Task<string> AssertAsync(string line, string text = "", int code = 0) => Check(line, await RunAsync(line), text, code);

    /// <summary>Repeats a command until it has an exit code and a text, and returns all of its output.</summary>
    public async Task<string> ExpectAsync(string line, string text, int code = 0)
    {
        var result = await RunAsync(line);
        try
        {
            await OperatedCluster.UntilAsync(async () =>
                IsExpected(result, text, code) || IsExpected(result = await RunAsync(line), text, code)
            );
        }
        catch (TimeoutException)
        {
            // The assertion shows the last output.
        }

        return Check(line, result, text, code);
    }

    /// <summary>Returns the rows that a command prints as JSON.</summary>
    public async Task<List<JsonElement>> QueryAsync(string line) =>
        [.. (await RunAsync($"{line} -o jsonl")).Lines.Select(row => JsonDocument.Parse(row).RootElement)];

    /// <summary>Returns what <c>barnabas doctor</c> reports about mirrors.</summary>
    public async Task<string> DiagnoseAsync() =>
        string.Join('\n', (await MirrorDiagnosis.RunAsync(Admin, default)).Select(finding => finding.Message));

    public Producer<string?, string> CreateProducer(string? transactionalId = null) =>
        new(
            new ProducerOptions
            {
                BootstrapServers = Address,
                TransactionalId = transactionalId,
                LingerMs = 0,
                TransactionTimeoutMs = 600_000,
            }
        );

    /// <summary>Writes each value to partition 0, with itself as the key.</summary>
    public async Task WriteAsync(string topic, params string[] values)
    {
        await using var producer = CreateProducer();
        await WriteAsync(producer, topic, values);
    }

    /// <inheritdoc cref="WriteAsync(string, string[])"/>
    public static async Task WriteAsync(Producer<string?, string> producer, string topic, params string[] values)
    {
        foreach (var value in values)
        {
            await producer.SendAsync(new ProduceRecord<string?, string>(topic, value, value) { Partition = 0 });
        }
    }

    /// <summary>Returns the committed values of partition 0, separated by spaces.</summary>
    public async Task<string> ReadAsync(string topic)
    {
        var reader = new TopicReader(Admin, await Admin.Topics.DescribeAsync(topic), readsCommitted: true, Polling.Limit);
        var (range, values) = ((await reader.GetRangesAsync([0], default))[0], new List<string>());
        using var decoder = new BatchDecoder((_, _, reason) => Assert.Fail(reason));
        while (range.Length > 0)
        {
            using var fetched = await reader.FetchAsync(0, range.Start, 1 << 20, default);
            range = range with { Start = decoder.Read(fetched, range, (in record) =>
                {
                    values.Add(System.Text.Encoding.UTF8.GetString(record.Value.Span));
                    return true;
                }) };
        }

        return string.Join(' ', values);
    }

    /// <summary>Waits until partition 0 has exactly these committed values.</summary>
    public Task WaitForValuesAsync(string topic, string values) => OperatedCluster.UntilAsync(async () => await ReadAsync(topic) == values);

    /// <summary>Waits until partition 0 has an end offset.</summary>
    public Task WaitForEndAsync(string topic, long end) =>
        OperatedCluster.UntilAsync(async () => (await Admin.Topics.GetEndOffsetsAsync([new(topic, 0)])).Values.Single() == end);

    public Task CommitAsync(string group, string topic, long offset) =>
        Admin.Groups.SetOffsetsAsync(group, new Dictionary<TopicPartition, GroupOffset> { [new(topic, 0)] = new(offset) });

    public async Task<long?> GetOffsetAsync(string group, string topic) =>
        (await Admin.Groups.GetOffsetsAsync(group)).GetValueOrDefault(new(topic, 0))?.Offset;

    /// <summary>Kills the node, and starts it again.</summary>
    public async Task CrashAsync()
    {
        await nodes.KillAsync(1);
        await nodes.RestartAsync(1);
    }

    /// <summary>Restarts the node after a power failure that has lost the batches of partition 0 from an offset on.</summary>
    public async Task LoseRecordsAsync(string topic, long offset)
    {
        await nodes.KillAsync(1);
        var segment = Directory
            .GetFiles(nodes.DataDirectory, $"{0:D20}.log", SearchOption.AllDirectories)
            .Single(file => file.Contains($"{topic}-0", StringComparison.Ordinal));
        var (bytes, length) = (File.ReadAllBytes(segment), 0);
        while (RecordBatchHeader.TryRead(bytes.AsSpan(length), out var header) && header.BaseOffset < offset)
        {
            length += (int)header.SizeBytes;
        }

        File.WriteAllBytes(segment, bytes[..length]);
        await nodes.RestartAsync(1);
    }

    public Task DeleteRecordsAsync(string topic, long before) =>
        Admin.Topics.DeleteRecordsAsync(new Dictionary<TopicPartition, long> { [new(topic, 0)] = before });

    public async ValueTask DisposeAsync()
    {
        await Admin.DisposeAsync();
        await nodes.DisposeAsync();
    }

    private static bool IsExpected(ShellResult result, string text, int code) =>
        result.Code == code && (result.Output + result.Errors).Contains(text, StringComparison.Ordinal);

    private static string Check(string line, ShellResult result, string text, int code)
    {
        var output = result.Output + result.Errors;
        Assert.True(IsExpected(result, text, code), $"{line}: expected exit code {code} and '{text}', but got {result.Code}:\n{output}");
        return output;
    }
}

/// <summary>The base of tests with a source, east, and a target, west. East has the topic <c>orders</c> with the values a and b.</summary>
public abstract class MirroredClusters : IAsyncLifetime
{
    /// <summary>Runs a command without waiting for the producers to be idle.</summary>
    protected const string Now = "--idle-seconds 0 --execute";

    private readonly TempFolder _folder = new();

    private protected Site East { get; private set; } = null!;

    private protected Site West { get; private set; } = null!;

    /// <summary>Further settings of both clusters.</summary>
    protected virtual KeyValuePair<string, string>[] Settings => [];

    public async ValueTask InitializeAsync()
    {
        var sites = await Task.WhenAll(Site.StartAsync(Settings), Site.StartAsync(Settings));
        (East, West) = (sites[0], sites[1]);
        await CreateTopicAsync("orders");
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(West.DisposeAsync().AsTask(), East.DisposeAsync().AsTask());
        _folder.Dispose();
    }

    protected string At(string file) => Path.Join(_folder.Path, file);

    /// <summary>Returns the values in a file of saved records, each with the outcome of its transaction unless it committed.</summary>
    protected IEnumerable<string> ReadTail(string file = "tail.jsonl") =>
        File.ReadLines(At(file))
            .Select(line => JsonDocument.Parse(line).RootElement)
            .Select(row => $"{row.GetProperty("value")}{(row.TryGetProperty("transaction", out var outcome) ? $" {outcome}" : "")}");

    /// <summary>Creates a topic in east with two partitions, and the values a and b in the first.</summary>
    protected async Task CreateTopicAsync(string topic, string options = "")
    {
        await East.AssertAsync($"topic create {topic} -p 2 {options}".TrimEnd());
        await East.WriteAsync(topic, "a", "b");
    }

    /// <summary>Creates a mirror that synchronizes often, and waits until it has no lag.</summary>
    protected async Task MirrorAsync(string topics = "orders", string name = "dr")
    {
        await West.AssertAsync($"mirror create {name} --from PLAINTEXT://{East.Address} --topics {topics}", $"created mirror {name}");
        await West.Admin.Configs.SetAsync(
            ConfigResource.AllBrokers,
            new Dictionary<string, string?> { [$"barnabas.mirror.{name}.sync.interval.ms"] = "50" }
        );
        await OperatedCluster.UntilAsync(async () =>
            (await West.QueryAsync($"mirror status {name}")).TrueForAll(row =>
                row.GetProperty("topic").GetString() is null || $"{row.GetProperty("lag")}" == "0"
            )
        );
    }
}
