using System.ComponentModel;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Faults;
using Barnabas.Broker.Faults.Nodes;
using Barnabas.Broker.LocalCluster;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Platform;

namespace Barnabas.Broker;

/// <summary>
/// How an embedded cluster is started. Everything has a default: nodes on free loopback ports, with their data in a temporary directory.
/// </summary>
public sealed record EmbeddedClusterOptions
{
    /// <summary>
    /// Where the data lies, in a folder for each node; null for a temporary directory that is removed at the end. A directory that is given
    /// stays, and can be opened again with as many nodes.
    /// </summary>
    public string? DataDirectory { get; init; }

    /// <summary>
    /// The time of every timestamp and timeout, for all nodes. With a provider of your own nothing happens by the machine's clock, elections
    /// included: advance it also while a start, a restart, a stop of one node or a change of leaders is awaited, in steps of some milliseconds,
    /// and not much faster than real time, or the nodes seem silent to each other.
    /// </summary>
    public TimeProvider TimeProvider { get; init; } = TimeProvider.System;

    /// <summary>
    /// Kafka's own keys, such as <c>num.partitions</c>, for every node. Without others, topics have three replicas, <c>min.insync.replicas</c>
    /// is 2, and a node that is silent for <c>broker.session.timeout.ms</c>=3000 milliseconds is fenced.
    /// </summary>
    public IReadOnlyDictionary<string, string> Config { get; init; } = new Dictionary<string, string>();

    /// <summary>Takes what the nodes would tell their operator, each line with the node's number; null for nothing.</summary>
    public Stream? LogOutput { get; init; }
}

/// <summary>
/// Several real nodes inside this process, each broker and controller, that a test stops, kills and cuts off from each other. They are numbered
/// from 1 on, as clients see them too. Started and disposed of by one caller; calls for different nodes may overlap, those for one may not.
/// </summary>
public sealed class EmbeddedCluster : IAsyncDisposable
{
    private static readonly TimeSpan GiveUp = TimeSpan.FromSeconds(5);

    private readonly ClusterNode[] _nodes;
    private readonly NodeCuts _cuts;
    private readonly bool _isTemporary, _hasOwnTime;

    private EmbeddedCluster(FleetPlan plan, EmbeddedClusterOptions options, string dataDirectory)
    {
        (ClusterId, DataDirectory, _isTemporary) = (plan.ClusterId, dataDirectory, options.DataDirectory is null);
        _cuts = new NodeCuts(plan.Nodes);
        _hasOwnTime = !ReferenceEquals(options.TimeProvider, TimeProvider.System);
        var clock = _hasOwnTime ? new SystemClock(options.TimeProvider) : SystemClock.Instance;
        var log = options.LogOutput is { } output ? new OperatorLog(output, isJson: false, LogLevel.Info, options.TimeProvider) : OperatorLog.None;
        _nodes = [.. plan.Nodes.Select(node => new ClusterNode(node, ConfigLoader.Load(new ConfigInputs
        {
            Flags = [.. Defaults, .. options.Config, .. node.Settings],
            Environment = [new("CLUSTER_ID", plan.ClusterId)],
            IsStrict = true,
        }), _cuts, clock, log.Of(node.Id)))];
    }

    /// <summary>What a client takes as <c>bootstrap.servers</c>: host and port of every node, whether it runs or not.</summary>
    public string BootstrapServers => string.Join(',', _nodes.Select(node => node.Plan.Client));

    /// <summary>Where the data lies.</summary>
    public string DataDirectory { get; }

    /// <summary>The id of the cluster.</summary>
    public string ClusterId { get; }

    // Who kills a node in a test wants to see what comes of it soon.
    private static KeyValuePair<string, string>[] Defaults =>
        [new("broker.session.timeout.ms", "3000"), new("broker.heartbeat.interval.ms", "500")];

    /// <summary>Starts a cluster; returns when every node answers clients.</summary>
    /// <param name="nodes">How many: 1, 3 or 5.</param>
    /// <param name="options">How; null for the defaults.</param>
    /// <exception cref="ArgumentOutOfRangeException">There cannot be so many nodes.</exception>
    /// <exception cref="StartupException">A setting is wrong, or of a single node, or the directory is not this cluster's to use.</exception>
    /// <exception cref="IOException">The disk or a port cannot be used.</exception>
    public static async Task<EmbeddedCluster> StartAsync(int nodes = 3, EmbeddedClusterOptions? options = null)
    {
        if (!FleetPlan.IsCount(nodes))
        {
            throw new ArgumentOutOfRangeException(nameof(nodes), nodes, $"there can be {FleetPlan.Counts} nodes");
        }

        options ??= new EmbeddedClusterOptions();
        var directory = options.DataDirectory ?? Path.Join(Path.GetTempPath(), "barnabas-" + Path.GetRandomFileName());
        try
        {
            var config = ConfigLoader.Load(new ConfigInputs
            {
                Flags = options.Config,
                Data = directory,
                Listen = options.Config.ContainsKey("listeners") ? null : "0",
                IsStrict = true,
            });
            var cluster = new EmbeddedCluster(FleetPlan.Make(config, nodes), options, directory);
            await cluster.StartAsync().ConfigureAwait(false);
            return cluster;
        }
        catch when (options.DataDirectory is null)
        {
            Remove(directory);
            throw;
        }
    }

    /// <summary>The port on which a node listens for clients, whether it runs or not.</summary>
    /// <exception cref="ArgumentOutOfRangeException">There is no such node.</exception>
    public int GetPort(int node) => Find(node).Plan.Client.Port;

    /// <summary>Scripts faults for the requests that clients and other nodes will send to a node.</summary>
    /// <exception cref="ArgumentOutOfRangeException">There is no such node.</exception>
    public RequestFaults GetFaults(int node) => Find(node).Faults;

    /// <summary>Stops a node cleanly: others lead before it goes. Nothing for one that does not run.</summary>
    /// <exception cref="ArgumentOutOfRangeException">There is no such node.</exception>
    public Task StopAsync(int node) => Find(node).StopAsync();

    /// <summary>
    /// Ends a node as if its process had been killed: it answers nobody any more, tells nobody, and neither flushes nor closes its files cleanly.
    /// What it had written stays. Nothing for one that does not run.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">There is no such node.</exception>
    public Task KillAsync(int node) => Find(node).KillAsync();

    /// <summary>
    /// Starts a node again that was stopped or killed, on its ports and its data; one that runs is stopped cleanly first. Returns when it answers
    /// clients, for which most of the nodes have to run: after the loss of more, restart several at once.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">There is no such node.</exception>
    /// <exception cref="IOException">The disk or a port cannot be used.</exception>
    public async Task RestartAsync(int node)
    {
        var found = Find(node);
        await found.StopAsync().ConfigureAwait(false);
        await found.StartAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Cuts a node off from others, or from all when none are named, until <see cref="Heal"/>: their connections break, and new ones too. Clients
    /// still reach every node.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">There is no such node.</exception>
    public void Isolate(int node, params int[] others)
    {
        var from = others.Length > 0 ? others.Select(Find) : _nodes.Where(other => other.Plan.Id != node);
        foreach (var other in from.ToList())
        {
            _cuts.Add(Find(node).Plan.Id, other.Plan.Id);
        }
    }

    /// <summary>Takes back every cut.</summary>
    public void Heal() => _cuts.Clear();

    /// <summary>Stops all nodes cleanly; nothing of them is left but a directory that was given.</summary>
    public async ValueTask DisposeAsync()
    {
        // Before the first controller goes, without which the last ones could not. On a clock that nobody advances it would never come to that.
        var left = Task.WhenAll(_nodes.Select(node => node.LeaveAsync()));
        await Task.WhenAny(left, Task.Delay(_hasOwnTime ? TimeSpan.Zero : GiveUp)).ConfigureAwait(false);
        await Task.WhenAll(_nodes.Select(node => node.StopAsync())).ConfigureAwait(false);
        if (_isTemporary)
        {
            Remove(DataDirectory);
        }
    }

    private static void Remove(string directory)
    {
        if (Directory.Exists(directory))
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    private async Task StartAsync()
    {
        Task[] starts = [.. _nodes.Select(node => node.StartAsync())];
        try
        {
            await foreach (var start in Task.WhenEach(starts).ConfigureAwait(false))
            {
                await start.ConfigureAwait(false);
            }
        }
        catch
        {
            // The others may wait for it in vain.
            await Task.WhenAny(Task.WhenAll(_nodes.Zip(starts, EndAsync)), Task.Delay(GiveUp)).ConfigureAwait(false);
            throw;
        }
    }

    private static async Task EndAsync(ClusterNode node, Task start)
    {
        await start.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await node.KillAsync().ConfigureAwait(false);
    }

    private ClusterNode Find(int node) => node >= 1 && node <= _nodes.Length ? _nodes[node - 1]
        : throw new ArgumentOutOfRangeException(nameof(node), node, $"the nodes are 1 to {_nodes.Length}");

    /// <summary>The former name of <see cref="GetPort"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int PortOf(int node) => GetPort(node);

    /// <summary>The former name of <see cref="GetFaults"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public RequestFaults FaultsOf(int node) => GetFaults(node);

    /// <summary>The former name of <see cref="Isolate"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Cut(int node, params int[] others) => Isolate(node, others);

    /// <summary>The former name of <see cref="Heal"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Mend() => Heal();
}
