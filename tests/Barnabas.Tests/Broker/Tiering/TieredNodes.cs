using System.Text.RegularExpressions;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Messages;
using Barnabas.Operations.Diagnosis;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.App.Commands;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Mirroring;

namespace Barnabas.Tests.Broker.Tiering;

/// <summary>The base of tests with a store, a first node, and any further nodes. Owned by its test.</summary>
public abstract class TieredNodes : IAsyncDisposable
{
    private protected const string MetadataTopic = "__remote_log_metadata";
    private protected const string OneMetadataReplica = "rlmm.config.remote.log.metadata.topic.replication.factor=1";
    private protected const string NoLeaderRecovery = "barnabas.tier.leader.recovery.enable=false";
    private protected const long HourMs = 3_600_000;

    private readonly TempFolder _folder = new();
    private readonly List<TestNode> _nodes = [];
    private readonly int _controllerPort = Ports.Take();
    private Admin? _admin;

    private protected TieredNodes()
    {
        Directory.CreateDirectory(Root);
        Node = CreateNode($"listeners=PLAINTEXT://127.0.0.1:{Ports.Take()},CONTROLLER://127.0.0.1:{_controllerPort}");
        Node.OpensController = true;
        Node.WrapStore = Store.Wrap;
    }

    /// <summary>The options of the first batch of an idempotent producer.</summary>
    private protected static BatchOptions Idempotent =>
        new()
        {
            ProducerId = 7,
            ProducerEpoch = 0,
            BaseSequence = 0,
        };

    private protected TestNode Node { get; }

    /// <summary>The first node's store.</summary>
    private protected FaultyStore Store { get; } = new();

    private protected string Root => _folder.At("store");

    private protected Admin Admin => _admin ??= new(new AdminOptions { BootstrapServers = $"127.0.0.1:{Node.Port}", RetryBackoffMs = 10 });

    /// <summary>Partition 0 of the topic "t" on the first node.</summary>
    private protected TieredPartition Partition => GetPartition("t");

    private protected string BrokerSettings =>
        $"remote.log.storage.system.enable=true rsm.config.storage.root={Root} remote.log.manager.task.interval.ms=20 "
        + "rlmm.config.remote.log.metadata.topic.num.partitions=1 log.initial.task.delay.ms=0 log.retention.check.interval.ms=50 "
        + "transaction.state.log.num.partitions=1 share.coordinator.state.topic.num.partitions=1 remote.fetch.max.wait.ms=1 "
        + "barnabas.tier.deleted.topic.retention.ms=0";

    public virtual async ValueTask DisposeAsync()
    {
        Store.Heal();
        await CloseAdminAsync();

        foreach (var node in Enumerable.Reverse(_nodes))
        {
            TestContext.Current.TestOutputHelper?.WriteLine(node.Log);
            await node.DisposeAsync();
        }

        _folder.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>Replaces settings for the next startup. They are separated by spaces, and a key without a value is removed.</summary>
    private protected static void Configure(TestNode node, string settings)
    {
        foreach (var (key, value) in MirrorSite.Parse(settings))
        {
            node.Settings.RemoveAll(setting => setting.StartsWith($"{key}=", StringComparison.Ordinal));
            node.Settings.AddRange(value is null ? [] : [$"{key}={value}"]);
        }
    }

    /// <summary>Returns the base offsets of a node's segment files of t-0.</summary>
    private protected static long[] ListLocal(TestNode node) =>
        [.. Directory.GetFiles(node.At("data/t-0"), "*.log").Select(file => long.Parse(Path.GetFileNameWithoutExtension(file))).Order()];

    private protected TestNode CreateNode(string settings = "")
    {
        var node = TestNode.With(["data"], [.. BrokerSettings.Split(' '), "offsets.topic.num.partitions=1"]);
        Configure(node, settings);
        _nodes.Add(node);
        return node;
    }

    /// <summary>Adds a broker with the next ID to the first node's cluster.</summary>
    private protected async Task<TestNode> JoinAsync(string settings = "")
    {
        var node = CreateNode(
            $"process.roles=broker node.id={_nodes.Count + 1} listeners=PLAINTEXT://127.0.0.1:{Ports.Take()} "
                + $"controller.quorum.bootstrap.servers=127.0.0.1:{_controllerPort} broker.heartbeat.interval.ms=100 {settings}"
        );
        await node.Start();
        return node;
    }

    /// <summary>Starts the first node, and creates the tiered topic "t". By default, only its active segment stays local.</summary>
    private protected async Task<Uuid> StartAsync(string topic = "local.retention.bytes=0", string broker = "", int partitions = 1)
    {
        Configure(Node, broker);
        await Node.Start();
        return Node.CreateTopic("t", partitions, $"{TieredPartition.Tiered} {topic}".Trim().Split(' '));
    }

    /// <summary>Starts with the remote segments "ab", "cd" and "ef", and the local segment "g", in each partition.</summary>
    private protected async Task<Uuid> StartWithHistoryAsync(string broker = "", int partitions = 1)
    {
        var id = await StartAsync(broker: broker, partitions: partitions);
        var all = GetPartitions(partitions);
        all.ForEach(partition => partition.Write("abcdefg"));
        Polling.Until(() => all.TrueForAll(partition => partition.LocalStart == 6) && ListLocal(Node) is [6]);
        return id;
    }

    private protected ShellResult Run(string line) => Run(Node, line);

    private protected static ShellResult Run(TestNode node, string line) =>
        InProcessCommands.Run([.. line.Split(' '), "--brokers", $"127.0.0.1:{node.Port}"]);

    /// <summary>Waits until a node reports that it does not own the store, and returns the token in that report.</summary>
    private protected static string AwaitToken(TestNode node) =>
        Assert
            .Single(
                Polling
                    .Retry(() => Regex.Match(Run(node, "tier status").Errors, "checking the store.*--to ([^']+)'"), match => !match.Success)
                    .Groups[1]
                    .Captures
            )
            .Value;

    /// <summary>Makes a running node the owner of the store, and returns the output of the command.</summary>
    private protected static string Transfer(TestNode node)
    {
        var result = RunOffline(node, "transfer", "--to", AwaitToken(node), "--execute");
        Assert.True(result.Code == 0, result.Errors);
        return result.Output;
    }

    private protected async Task CloseAdminAsync()
    {
        await (_admin?.DisposeAsync() ?? default);
        _admin = null;
    }

    private protected async Task RestartAsync()
    {
        await Node.Stop();
        await Node.Start();
    }

    private protected TieredPartition GetPartition(string topic, int index = 0) => new(() => Node.Port, topic, index);

    private protected List<TieredPartition> GetPartitions(int count) => [.. Enumerable.Range(0, count).Select(i => GetPartition("t", i))];

    private protected async Task SetAsync(string settings, string topic = "t")
    {
        await Admin.Configs.SetAsync(ConfigResource.Topic(topic), MirrorSite.Parse(settings));
        ReplicaBarrier.Wait(Node.Port);
    }

    private protected async Task ReassignAsync(params int[] replicas)
    {
        await Admin.Replicas.ReassignAsync(new Dictionary<TopicPartition, IReadOnlyList<int>?> { [new("t", 0)] = replicas });
        AwaitIsr(replicas);
    }

    private protected async Task MoveMetadataAsync(TestNode second)
    {
        await Admin.Replicas.ReassignAsync(new Dictionary<TopicPartition, IReadOnlyList<int>?> { [new(MetadataTopic, 0)] = [2] });
        Assert.Equal(0, new TieredPartition(() => second.Port, MetadataTopic).Start);

        // Commands may read the first node's metadata, which can lag behind that of the new leader.
        Polling.Until(() => Node.Replicas.Find(MetadataTopic, 0) is null);
    }

    private protected void AwaitIsr(params int[] replicas) =>
        Polling.Until(() =>
            Partition
                .Call<MetadataResponse>(new MetadataRequest { Topics = [new() { Name = "t" }] }, 12)
                .Topics[0]
                .Partitions[0]
                .IsrNodes.Order()
                .SequenceEqual(replicas)
        );

    /// <summary>Returns the paths of the segments' objects, by offset.</summary>
    private protected string[] ListObjects(string suffix = "") =>
        [.. Directory.GetFiles(Root, $"00000*{suffix}", SearchOption.AllDirectories).Order(StringComparer.Ordinal)];

    /// <summary>Lets the first node's tasks run several times, before a test asserts that they have done nothing.</summary>
    private protected void AwaitRounds()
    {
        var target = CountRounds() + 10;
        Polling.Until(() => CountRounds() >= target);

        // The periodic check of the store looks up the broker's own proof of access once per round.
        int CountRounds() => Store.Count("FindLength", "barnabas/brokers/1");
    }

    private protected static void AssertFails(string text, ShellResult result) =>
        Assert.True(result.Code == 1 && result.Errors.Contains(text), result.Errors);

    /// <summary>Runs a <c>barnabas tier</c> command with a node's settings in a file.</summary>
    private protected static ShellResult RunOffline(TestNode node, params string[] command)
    {
        File.WriteAllLines(node.At("server.properties"), node.Settings);
        return InProcessCommands.Run(["tier", .. command, node.At("server.properties")]);
    }

    /// <summary>Returns the failures that <c>barnabas doctor</c> reports.</summary>
    private protected string Diagnose() =>
        string.Join('\n', FailureDiagnosis.RunAsync(Admin, default).Result.Where(each => each.IsProblem).Select(each => each.Message));

    private protected void AwaitFailure(string text) => Assert.Contains(text, Polling.Retry(Diagnose, found => !found.Contains(text)));
}
