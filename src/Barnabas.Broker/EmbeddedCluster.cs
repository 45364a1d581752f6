using System.ComponentModel;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Embedding;
using Barnabas.Broker.Faults;
using Barnabas.Broker.LocalCluster;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Platform;

namespace Barnabas.Broker;

/// <summary>Options of an <see cref="EmbeddedCluster"/>. By default, the nodes use free loopback ports and a temporary directory.</summary>
public sealed record EmbeddedClusterOptions
{
    /// <summary>
    /// The directory that holds one subdirectory per node. It is kept after disposal, and can be reopened with the same number of nodes.
    /// Null, the default, uses a temporary directory that is deleted on disposal.
    /// </summary>
    public string? DataDirectory { get; init; }

    /// <summary>The clock for the timestamps and timeouts of all nodes. The default is the system clock.</summary>
    /// <remarks>With a custom provider, elections also need the clock to advance. Set <see cref="UseRealTimeTimeouts"/>, or keep advancing
    /// the clock while you await a start, restart, stop or leader change. Then use steps of a few milliseconds, not much faster than real
    /// time, or the nodes time each other out.</remarks>
    public TimeProvider TimeProvider { get; init; } = TimeProvider.System;

    /// <summary>
    /// Whether timeouts also elapse in real time while a custom <see cref="TimeProvider"/> is not advanced. The cluster then starts without
    /// a step of the clock, and recovers from a step of any size. Timestamps and the due times of delayed records still follow only the
    /// provider. The default is false.
    /// </summary>
    public bool UseRealTimeTimeouts { get; init; }

    /// <summary>
    /// Broker configuration keys, such as <c>num.partitions</c>, for every node. The defaults are
    /// <c>broker.session.timeout.ms=3000</c> and, with several nodes, a replication factor of 3 and <c>min.insync.replicas=2</c>.
    /// </summary>
    public IReadOnlyDictionary<string, string> Config { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// The stream that receives the log of all nodes, with the node ID on each line. Null, the default, discards the log.
    /// </summary>
    public Stream? LogOutput { get; init; }
}

/// <summary>
/// A cluster of real nodes inside this process, which a test can stop, kill and isolate. Each node is a broker and a controller. Node IDs
/// start at 1.
/// </summary>
/// <remarks>Owned by the caller that starts and disposes it. Calls for different nodes may overlap; calls for the same node must
/// not.</remarks>
public sealed class EmbeddedCluster : IAsyncDisposable
{
    private static readonly TimeSpan ShutdownTimeout = TimeSpan.FromSeconds(5);

    private readonly ClusterNode[] _nodes;
    private readonly NetworkPartitions _partitions;
    private readonly bool _isTemporary,
        _hasCustomClock;

    private EmbeddedCluster(LocalClusterPlan plan, EmbeddedClusterOptions options, string dataDirectory)
    {
        ClusterId = plan.ClusterId;
        DataDirectory = dataDirectory;
        _isTemporary = options.DataDirectory is null;
        _partitions = new NetworkPartitions(plan.Nodes);
        _hasCustomClock = !ReferenceEquals(options.TimeProvider, TimeProvider.System);
        var clock = RealTimeTimeouts.CreateClock(options.TimeProvider, options.UseRealTimeTimeouts);
        var log = options.LogOutput is { } output
            ? new OperatorLog(output, isJson: false, LogLevel.Info, options.TimeProvider)
            : OperatorLog.None;
        _nodes =
        [
            .. plan.Nodes.Select(node => new ClusterNode(
                node,
                ConfigLoader.Load(
                    new ConfigInputs
                    {
                        Flags = [.. Defaults, .. _isTemporary ? TemporaryDefaults : [], .. options.Config, .. node.Settings],
                        Environment = [new("CLUSTER_ID", plan.ClusterId)],
                        IsStrict = true,
                    }
                ),
                _partitions,
                clock,
                log.ForNode(node.Id)
            )),
        ];
    }

    /// <summary>The addresses of all nodes, including stopped ones, for a client's <c>bootstrap.servers</c>.</summary>
    public string BootstrapServers => string.Join(',', _nodes.Select(node => node.Plan.Client));

    /// <summary>The path of the directory that holds the data of all nodes.</summary>
    public string DataDirectory { get; }

    /// <summary>The cluster ID.</summary>
    public string ClusterId { get; }

    internal IReadOnlyList<ClusterNode> Nodes => _nodes;

    // Short timeouts let a test observe a failover quickly.
    private static KeyValuePair<string, string>[] Defaults =>
        [new("broker.session.timeout.ms", "3000"), new("broker.heartbeat.interval.ms", "500")];

    // Nothing reads a temporary directory after a power failure.
    private static KeyValuePair<string, string>[] TemporaryDefaults => [new("barnabas.flush.on.ack", "false")];

    /// <summary>Starts a cluster, and returns when every node accepts client requests.</summary>
    /// <param name="nodes">The number of nodes: 1, 3 or 5.</param>
    /// <param name="options">The options, or null for the defaults.</param>
    /// <exception cref="ArgumentOutOfRangeException">The number of nodes is not supported.</exception>
    /// <exception cref="StartupException">A setting is invalid or applies only to a single node, or the data directory is locked or belongs
    /// to another cluster.</exception>
    /// <exception cref="IOException">The disk or a port is unavailable.</exception>
    public static async Task<EmbeddedCluster> StartAsync(int nodes = 3, EmbeddedClusterOptions? options = null)
    {
        if (!LocalClusterPlan.IsSupportedCount(nodes))
        {
            throw new ArgumentOutOfRangeException(nameof(nodes), nodes, $"The number of nodes must be {LocalClusterPlan.SupportedCounts}.");
        }

        options ??= new EmbeddedClusterOptions();
        var directory = options.DataDirectory ?? Path.Join(Path.GetTempPath(), "barnabas-" + Path.GetRandomFileName());
        try
        {
            var config = ConfigLoader.Load(
                new ConfigInputs
                {
                    Flags = options.Config,
                    Data = directory,
                    Listen = options.Config.ContainsKey("listeners") ? null : "0",
                    IsStrict = true,
                }
            );
            var cluster = new EmbeddedCluster(LocalClusterPlan.Create(config, nodes), options, directory);
            await cluster.StartAsync().ConfigureAwait(false);
            return cluster;
        }
        catch when (options.DataDirectory is null)
        {
            DeleteDirectory(directory);
            throw;
        }
    }

    /// <summary>Returns the port of a node's client listener, even if the node is stopped.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The node does not exist.</exception>
    public int GetPort(int node) => GetNode(node).Plan.Client.Port;

    /// <summary>Returns the fault injector for the requests that a node receives from clients and from other nodes.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The node does not exist.</exception>
    public RequestFaults GetFaults(int node) => GetNode(node).Faults;

    /// <summary>
    /// Stops a node with a controlled shutdown, which first moves leadership to other nodes. Does nothing if the node is not running.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The node does not exist.</exception>
    public Task StopAsync(int node) => GetNode(node).StopAsync();

    /// <summary>
    /// Stops a node as if its process had been killed: it sends nothing more, and does not flush or cleanly close its files. Data that it
    /// has already written is kept. Does nothing if the node is not running.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The node does not exist.</exception>
    public Task KillAsync(int node) => GetNode(node).KillAsync();

    /// <summary>
    /// Restarts a node with its previous ports and data, and returns when it accepts client requests. A running node is first stopped
    /// cleanly.
    /// </summary>
    /// <remarks>Startup needs a controller quorum. If a majority of the nodes is down, restart several concurrently.</remarks>
    /// <exception cref="ArgumentOutOfRangeException">The node does not exist.</exception>
    /// <exception cref="IOException">The disk or a port is unavailable.</exception>
    public async Task RestartAsync(int node)
    {
        var target = GetNode(node);
        await target.StopAsync().ConfigureAwait(false);
        await target.StartAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Creates a network partition between a node and other nodes until <see cref="Heal"/> is called. Existing and new connections between
    /// them fail. Clients can still reach every node.
    /// </summary>
    /// <param name="node">The ID of the node to isolate.</param>
    /// <param name="others">The nodes that it cannot reach, or none for all other nodes.</param>
    /// <exception cref="ArgumentOutOfRangeException">A node does not exist.</exception>
    public void Isolate(int node, params int[] others)
    {
        var peers = others.Length > 0 ? others.Select(GetNode) : _nodes.Where(other => other.Plan.Id != node);
        foreach (var other in peers.ToList())
        {
            _partitions.Add(GetNode(node).Plan.Id, other.Plan.Id);
        }
    }

    /// <summary>Removes all network partitions.</summary>
    public void Heal() => _partitions.Clear();

    /// <summary>Shuts all nodes down cleanly, and deletes the data directory if that is temporary.</summary>
    public async ValueTask DisposeAsync()
    {
        // Controlled shutdown needs a quorum, so every broker performs it before any controller stops. Do not wait with a custom clock,
        // which may no longer advance.
        var shutdowns = Task.WhenAll(_nodes.Select(node => node.LeaveAsync()));
        await Task.WhenAny(shutdowns, Task.Delay(_hasCustomClock ? TimeSpan.Zero : ShutdownTimeout)).ConfigureAwait(false);
        await Task.WhenAll(_nodes.Select(node => node.StopAsync())).ConfigureAwait(false);
        if (_isTemporary)
        {
            DeleteDirectory(DataDirectory);
        }
    }

    private static void DeleteDirectory(string directory)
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
            // The other nodes may wait forever for the node that failed to start.
            await Task.WhenAny(Task.WhenAll(_nodes.Zip(starts, KillAfterStartAsync)), Task.Delay(ShutdownTimeout)).ConfigureAwait(false);
            throw;
        }
    }

    private static async Task KillAfterStartAsync(ClusterNode node, Task start)
    {
        await start.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await node.KillAsync().ConfigureAwait(false);
    }

    internal ClusterNode GetNode(int node) =>
        node >= 1 && node <= _nodes.Length
            ? _nodes[node - 1]
            : throw new ArgumentOutOfRangeException(nameof(node), node, $"The node ID must be between 1 and {_nodes.Length}.");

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
