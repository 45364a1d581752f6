using System.Runtime.CompilerServices;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Conformance.Histories.Mixed.Checks;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Histories.Mixed.Nodes;

/// <summary>
/// The nodes of one cluster, each with two log directories. Its calls and commands are retried, because a fault may interrupt them. Safe
/// for any thread.
/// </summary>
internal sealed class MixedCluster : IDisposable
{
    private readonly RunMonitor _monitor;
    private readonly Admin _admin;

    public MixedCluster(
        string name,
        int count,
        string folder,
        Dictionary<string, string> settings,
        RunMonitor monitor,
        int? ioThreads = null
    )
    {
        _monitor = monitor;
        Store = Directory.CreateDirectory(Path.Combine(folder, $"{name}-store")).FullName;
        int[] httpPorts = [.. Enumerable.Range(0, count).Select(_ => Ports.Take())];
        var brokers = BrokerProcess.StartQuorum(
            count,
            settings,
            getDataFolder: GetFolder,
            getNodeSettings: GetSettings,
            ioThreads: ioThreads
        );
        Nodes = [.. brokers.Select((broker, index) => new MixedNode($"{name}-{index + 1}", index + 1, broker, httpPorts[index], monitor))];
        Bootstrap = string.Join(',', brokers.Select(broker => broker.Bootstrap));
        _admin = new Admin(new AdminOptions { BootstrapServers = Bootstrap, CallTimeout = TimeSpan.FromSeconds(10) });

        string GetFolder(int id) => GetDataFolder(name, id, folder);

        Dictionary<string, string> GetSettings(int id) =>
            new(MixedSettings.CreateReplication(count))
            {
                ["log.dirs"] = string.Join(',', MixedNode.GetLogDirectories(GetFolder(id))),
                ["rsm.config.storage.root"] = Store,
                ["barnabas.http.listen"] = $"127.0.0.1:{httpPorts[id - 1]}",
            };
    }

    public MixedNode[] Nodes { get; }

    public string Bootstrap { get; }

    /// <summary>The directory of the second tier.</summary>
    public string Store { get; }

    /// <summary>Returns the folder with the log directories of a node.</summary>
    public static string GetDataFolder(string name, int id, string folder) => Path.Combine(folder, $"{name}-{id}");

    /// <summary>Repeats an administrative call until it succeeds, and returns its result.</summary>
    public T Call<T>(Func<Admin, Task<T>> call, [CallerArgumentExpression(nameof(call))] string description = "")
    {
        T result = default!;
        Change(async admin => result = await call(admin).ConfigureAwait(false), description);
        return result;
    }

    /// <summary>Repeats an administrative call until it succeeds.</summary>
    public void Change(Func<Admin, Task> call, [CallerArgumentExpression(nameof(call))] string description = "") =>
        _monitor.Until(
            () =>
            {
                try
                {
                    call(_admin).GetAwaiter().GetResult();
                    return true;
                }
                catch (BarnabasException error)
                {
                    _monitor.Note($"retrying after: {error.Message}");
                    return false;
                }
            },
            description
        );

    /// <summary>Creates the topics. A retry omits those that an earlier attempt has created.</summary>
    public void CreateTopics(NewTopic[] topics) =>
        Change(async admin =>
        {
            var existing = (await admin.Topics.ListAsync().ConfigureAwait(false)).Select(topic => topic.Name);
            if (topics.ExceptBy(existing, topic => topic.Name).ToList() is { Count: > 0 } missing)
            {
                await admin.Topics.CreateAsync(missing).ConfigureAwait(false);
            }
        });

    /// <summary>Runs a <c>barnabas</c> command once.</summary>
    public CommandResult TryRun(params string[] arguments)
    {
        var result = Command.Run(Checkout.Program, [.. arguments, "--brokers", Bootstrap]);
        _monitor.Note($"{string.Join(' ', arguments)}: exit code {result.ExitCode} {result.Errors.ReplaceLineEndings(" ")}");
        return result;
    }

    /// <summary>Repeats a <c>barnabas</c> command until it succeeds, and returns its output.</summary>
    public string Run(params string[] arguments)
    {
        CommandResult? result = null;
        _monitor.Until(() => (result = TryRun(arguments)).ExitCode == 0, string.Join(' ', arguments));
        return result!.Text;
    }

    public long GetStartOffset(TopicPartition partition) => Call(admin => admin.Topics.GetBeginningOffsetsAsync([partition]))[partition];

    public long GetEndOffset(TopicPartition partition) => Call(admin => admin.Topics.GetEndOffsetsAsync([partition]))[partition];

    /// <summary>Reads the replica of one node up to the leader's current high watermark.</summary>
    public ReplicaLog ReadReplica(MixedNode node, TopicPartition partition)
    {
        ReplicaLog? log = null;
        _monitor.Until(
            () => (log = ReplicaLog.TryRead(node, partition, GetEndOffset(partition))) is not null,
            $"{partition} on {node.Name}"
        );
        return log!;
    }

    /// <summary>Waits until every node is active and in the ISR of every partition.</summary>
    public void WaitUntilReplicated() =>
        _monitor.Until(() =>
            Call(admin => admin.Cluster.DescribeAsync()).Brokers.Count(broker => !broker.IsFenced) == Nodes.Length
            && Call(admin => admin.Topics.ListAsync())
                .SelectMany(topic => topic.Partitions)
                .All(partition => partition.Leader is not null && partition.Isr.Count == Nodes.Length)
        );

    public void Dispose()
    {
        _admin.Dispose();
        Array.ForEach(Nodes, node => node.Dispose());
    }
}
