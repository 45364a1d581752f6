using Barnabas.App;
using Barnabas.Broker;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands;

/// <summary>Three nodes with a static quorum, on which a test runs the <c>barnabas cluster</c> commands. Owned by that test.</summary>
internal sealed class OperatedCluster(EmbeddedCluster nodes) : IAsyncDisposable
{
    public const int RecordsPerPartition = 4;

    public EmbeddedCluster Nodes => nodes;

    public Admin Admin { get; } = new(new AdminOptions { BootstrapServers = nodes.BootstrapServers });

    /// <summary>The nodes that <see cref="StopAsync"/> has stopped.</summary>
    public HashSet<int> Stopped { get; } = [];

    public static async Task<OperatedCluster> StartAsync(params KeyValuePair<string, string>[] settings)
    {
        // With one batch per fetch, a low throttle holds a move for minutes. The long session keeps a stalled host from fencing a broker.
        var config = new Dictionary<string, string>(settings)
        {
            ["replica.fetch.max.bytes"] = "1",
            ["min.insync.replicas"] = "1",
            ["broker.session.timeout.ms"] = "60000",
            ["auto.leader.rebalance.enable"] = "false",
        };
        return new(await EmbeddedCluster.StartAsync(options: new EmbeddedClusterOptions { Config = config }));
    }

    /// <summary>Creates a topic with the given replicas of each partition, such as <c>1:2,2:3</c>, and fills it if asked to.</summary>
    public async Task CreateTopicAsync(string name, string assignment, bool isFilled = false)
    {
        var replicas = assignment.Split(',').Select(IReadOnlyList<int> (each) => [.. each.Split(':').Select(int.Parse)]).ToList();
        await Admin.Topics.CreateAsync(new NewTopic(name) { ReplicaAssignment = replicas });
        await using var producer = new Producer<byte[]?, byte[]>(new ProducerOptions { BootstrapServers = nodes.BootstrapServers });
        for (var i = 0; isFilled && i < replicas.Count * RecordsPerPartition; i++)
        {
            await producer.SendAsync(new ProduceRecord<byte[]?, byte[]>(name, null, new byte[300_000]) { Partition = i % replicas.Count });
        }

        await AssertReplicasAsync(name, assignment);
    }

    public Task<ShellResult> RunAsync(string line) => InProcessCommands.RunAsync(GetArguments(line));

    /// <summary>Runs a command until it has the expected exit code and text, because the broker that it asks may lag.</summary>
    public async Task<string> ExpectAsync(string line, string expected, int code = 0)
    {
        ShellResult? result = null;
        try
        {
            await Polling.Until(
                () => result?.Code == code && (result.Output + result.Errors).Contains(expected, StringComparison.Ordinal),
                async () => result = await RunAsync(line)
            );
        }
        catch (Exception)
        {
            Assert.Fail($"{line}: expected exit code {code} and '{expected}', but got {result}");
        }

        return result!.Output + result.Errors;
    }

    /// <summary>Starts a command that the test interrupts.</summary>
    public Task<int> Start(string line, CancellationToken interrupt) =>
        CommandLine.RunAsync(GetArguments(line), TextWriter.Null, interrupt);

    /// <summary>Waits until every running broker reports these replicas for a topic.</summary>
    public Task AssertReplicasAsync(string topic, string assignment) =>
        WaitAsync(topic, partitions =>
            string.Join(',', partitions.Select(partition => string.Join(':', partition.Replicas))) == assignment
        );

    /// <summary>Waits until the partitions of a topic meet a condition on every running broker.</summary>
    public async Task WaitAsync(string topic, Predicate<IReadOnlyList<PartitionInfo>> condition)
    {
        foreach (var node in Enumerable.Range(1, 3).Except(Stopped))
        {
            await using var admin = new Admin(new AdminOptions { BootstrapServers = $"127.0.0.1:{nodes.GetPort(node)}" });
            await UntilAsync(async () => (await admin.Topics.ListAsync()).Any(each => each.Name == topic && condition(each.Partitions)));
        }
    }

    /// <summary>Waits until the throttle settings of a topic and of the running brokers are exactly these.</summary>
    public Task AssertThrottlesAsync(string topic, params string[] expected) =>
        UntilAsync(async () =>
        {
            var found = new List<string>();
            foreach (
                var resource in Enumerable.Range(1, 3).Except(Stopped).Select(ConfigResource.Broker).Append(ConfigResource.Topic(topic))
            )
            {
                found.AddRange(
                    (await Admin.Configs.DescribeAsync(resource))
                        .Where(entry => entry.Source is ConfigSource.Broker or ConfigSource.Topic && entry.Name.Contains("throttled"))
                        .Select(entry => $"{resource.Name} {entry.Name}={entry.Value}")
                );
            }

            return found.SequenceEqual(expected);
        });

    public Task StopAsync(int node) => Stopped.Add(node) ? nodes.StopAsync(node) : Task.CompletedTask;

    public static async Task UntilAsync(Func<Task<bool>> condition)
    {
        var isMet = await condition();
        await Polling.Until(
            () => isMet,
            async () =>
            {
                await Task.Delay(20);
                isMet = await condition();
            }
        );
    }

    public async ValueTask DisposeAsync()
    {
        await Admin.DisposeAsync();
        await Task.WhenAll(Enumerable.Range(1, 3).Except(Stopped).Select(nodes.KillAsync));
        await nodes.DisposeAsync();
    }

    private string[] GetArguments(string line) => ["cluster", .. line.Split(' '), "--brokers", nodes.BootstrapServers];
}
