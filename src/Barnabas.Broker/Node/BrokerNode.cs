using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Faults;
using Barnabas.Broker.Healing;
using Barnabas.Broker.Http;
using Barnabas.Broker.Logging;
using Barnabas.Broker.LogManagement.FileCaching;
using Barnabas.Broker.LogManagement.WindowsFiles;
using Barnabas.Broker.Metrics;
using Barnabas.Broker.Metrics.Prometheus;
using Barnabas.Broker.Network;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Broker.Tiering.Stores;
using Barnabas.Cluster.Partitions;
using Barnabas.Protocol.Records.Compression;

namespace Barnabas.Broker.Node;

/// <summary>The options for starting a node.</summary>
public sealed record BrokerNodeOptions
{
    public required BrokerConfig Config { get; init; }

    public OperatorLog Log { get; init; } = OperatorLog.None;

    /// <summary>The clock for all timeouts and timestamps.</summary>
    public SystemClock Clock { get; init; } = SystemClock.Instance;

    /// <summary>The file system of the data directories.</summary>
    public IDisk Disk { get; init; } = new FileDisk();

    /// <summary>Request faults that a test injects; null for none.</summary>
    public RequestFaults? Faults { get; init; }

    /// <summary>Whether the controller listener is opened. Without it, no other node or tool can reach the quorum.</summary>
    public bool OpensController { get; init; } = true;

    /// <summary>Creates the store of the second tier, if tiered storage is enabled.</summary>
    internal Func<BrokerConfig, IDisk, IObjectStore> CreateObjectStore { get; init; } = DirectoryStore.Create;

    /// <summary>Wraps the node's transport.</summary>
    internal Func<ITransport, ITransport> WrapTransport { get; init; } = static transport => transport;

    /// <summary>Wraps the handlers of the broker listeners.</summary>
    internal Func<IRequestHandler, IRequestHandler>? WrapHandler { get; init; }

    /// <summary>Wraps the handlers of the controller listeners, from the end of the startup on.</summary>
    internal Func<IRequestHandler, IRequestHandler>? WrapControllerHandler { get; init; }

    /// <summary>The memory from which limits and caches are sized, or null for that of the process.</summary>
    internal long? MemoryBytes { get; init; }

    /// <summary>Smaller sizes for tests.</summary>
    internal LogOverrides LogOverrides { get; init; } = LogOverrides.None;
}

/// <summary>
/// A node in this process. It runs a <see cref="NodeCore"/> on real threads, sockets and files, and serves health and metrics. One caller
/// starts and stops it; its components are owned by their loops.
/// </summary>
public sealed class BrokerNode : IAsyncDisposable
{
    // How long a shutdown waits for clients that do not read their responses and for slow appends. Containers are killed 10 s after the
    // stop signal, and the logs must be closed before that. Measured in real time, not on the broker's clock.
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(2);

    private readonly BrokerNodeOptions _options;
    private readonly IoLoopGroup _group;
    private readonly CachingDisk _disk;
    private readonly TaskCompletionSource<Exception> _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private NodeCore? _core;
    private MonitoringEndpoints? _http;
    private Task<BrokerMeter>? _meter;
    private bool _stopped;

    private BrokerNode(BrokerNodeOptions options)
    {
        _options = options;
        _disk = new CachingDisk(
            WindowsDisk.WrapIfNeeded(options.Disk),
            (int)(options.Config.LongOrNull("barnabas.log.max.open.files") ?? DescriptorReserve.DefaultMaxOpenFiles)
        )
        {
            LeavesFewDescriptors = static file => file is IKernelFile open && DescriptorReserve.IsHigh(open.Descriptor),
        };
        _group = IoLoopGroup.Acquire(GetTransportKind(options.Config), options.Clock, onSlowTurn: (name, us) =>
            options.Log.Debug("loops", $"a turn of {name} took {us / 1000} ms")
        );
        _group.Background.Post(new ActionTask(DescriptorReserve.EnsureCreated));
    }

    /// <summary>The advertised addresses for clients; empty on a node without the broker role.</summary>
    public IReadOnlyList<HostAndPort> ClientAddresses => _core!.Network.ClientAddresses;

    /// <summary>The advertised addresses of the controller listeners; empty if there are none.</summary>
    public IReadOnlyList<HostAndPort> ControllerAddresses => _core!.Network.ControllerAddresses;

    /// <summary>The address of the health and metrics endpoints; null if they are disabled.</summary>
    public IPEndPoint? HttpEndPoint => _http?.EndPoint;

    public string ClusterId => _core!.Metadata.ClusterId;

    /// <summary>The components, for the services that run in this process.</summary>
    internal NodeCore Core => _core!;

    /// <summary>Whether the broker counts the traffic of its topics, for metrics or statistics.</summary>
    internal bool CountsTraffic => _core!.Broker?.Statistics.Sources.Traffic.IsEnabled == true;

    /// <summary>The replicas of a node that is a broker.</summary>
    internal ReplicaTable Replicas => _core!.Broker!.Logs.Replicas.Table;

    /// <summary>Completes with the cause when the node has a fatal failure.</summary>
    public Task<Exception> Failed => _failed.Task;

    /// <inheritdoc cref="NodeCore.ShutdownError"/>
    internal IOException? ShutdownError => _core?.ShutdownError;

    /// <summary>Starts a node, and completes when it accepts clients.</summary>
    /// <exception cref="StartupException">The configuration or the stored data prevents the startup.</exception>
    /// <exception cref="IOException">A disk failed, or a listener cannot be bound.</exception>
    public static async Task<BrokerNode> StartAsync(BrokerNodeOptions options)
    {
        var node = new BrokerNode(options);
        try
        {
            await node.StartAsync().ConfigureAwait(false);
            return node;
        }
        catch
        {
            await node.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Moves leadership to other brokers and serves clients until then. When several nodes stop together, call it on each before disposing
    /// any.
    /// </summary>
    public Task LeaveAsync() => RunAsync(_core!.Leave);

    /// <summary>Shuts down cleanly: completes the requests in flight, flushes, and writes the clean shutdown markers last.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_stopped)
        {
            return;
        }

        _stopped = true;
        if (_http is not null)
        {
            await _http.DisposeAsync().ConfigureAwait(false);
        }

        if (_meter is not null)
        {
            (await _meter.ConfigureAwait(false)).Dispose();
        }

        if (_core is { } core)
        {
            await using var drainTimer = new Timer(_ => core.Network.AbortConnections(), null, DrainTimeout, Timeout.InfiniteTimeSpan);
            await RunAsync(core.Stop).ConfigureAwait(false);
        }

        _disk.Dispose();
        _group.Dispose();
    }

    /// <summary>
    /// Releases all resources without a clean shutdown, for a node that a test has killed, so that its disk and network fail.
    /// </summary>
    internal async Task AbandonAsync(Exception cause)
    {
        _core!.Abandon(cause);
        _core.Network.AbortConnections();
        await DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Returns why the started node is not ready, or null if it is. Any thread may call it.</summary>
    internal string? FindNotReadyReason() => GetNotReadyReason(_core!);

    /// <summary>Returns the current certificates of a listener, or null if it does not use TLS.</summary>
    internal Security.Tls.ListenerTls? FindTls(ListenerConfig listener) => _core!.Tls?.Find(listener);

    private static TransportKind GetTransportKind(BrokerConfig config) =>
        config.Text("barnabas.network.transport") switch
        {
            "epoll" when OperatingSystem.IsLinux() => TransportKind.Epoll,
            "epoll" => throw new StartupException(
                "barnabas.network.transport=epoll requires Linux; remove the setting, or set barnabas.network.transport=sockets"
            ),
            "sockets" => TransportKind.Sockets,
            _ => IoLoopGroup.DefaultKind,
        };

    private static Task RunAsync(Action<Action> begin)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        begin(done.SetResult);
        return done.Task;
    }

    private async Task StartAsync()
    {
        StoredRecords.FitToHeap(ProcessSizes.MemoryBytes);
        var core = _core = new NodeCore(
            new NodeDependencies
            {
                Config = _options.Config,
                Log = _options.Log,
                Clock = _options.Clock,
                Disk = _disk,
                Transport = _options.WrapTransport(_group.Kind == TransportKind.Epoll ? new EpollTransport() : new SocketTransport()),
                Threads = _group,
                ForEach = BlockingWork.ForEach,
                Randomness = new Randomness((ulong)Random.Shared.NextInt64()),
                Failed = cause => _failed.TrySetResult(cause),
                OpensController = _options.OpensController,
                CheckProcessCapacity = ProcessCapacity.CheckNewPartitions,
                IsLowOnMemory = static () => MemoryMonitor.IsLow,
                MemoryBytes = _options.MemoryBytes ?? ProcessSizes.MemoryBytes,
                ColdPages = HugePages.AreAvailable ? new HugePages() : null,
                Opening = WrapHandlers,
                CreateObjectStore = () => _options.CreateObjectStore(_options.Config, _options.Disk),
                LogOverrides = _options.LogOverrides,
            }
        );
        var changes = new PartitionChanges(_options.Config.NodeId, _options.Clock, () => core.Metadata.Driver.Status.IsLeader);
        _http = MonitoringEndpoints.Open(_options.Config, core.Network.Loops, changes, _options.Log);
        await RunAsync(core.Join).ConfigureAwait(false);
        core.Load();
        await RunAsync(done => core.Start(done, _http?.Changes)).ConfigureAwait(false);
        if (core.Failure is { } failure)
        {
            throw failure;
        }

        string? CheckReadiness() => GetNotReadyReason(core);
        _http?.OnStarted(CreateMetricsPage(core, _http), CheckReadiness, new SyncCheck(core, CheckReadiness).CheckAsync);

        // The instruments are created while the first requests are served. Nothing is lost, because the loops count from the first request
        // on.
        _meter = Task.Run(() =>
            new BrokerMeter(_options.Config.NodeId, core.Network.Totals, _group, () =>
                core.Broker?.Logs.Replicas.Table.Snapshot().Count ?? 0
            )
        );
    }

    private void WrapHandlers(NodeCore core)
    {
        if (_options.Faults is { } faults)
        {
            core.Network.BrokerApis.Wrap(handler => new FaultInjectingHandler(handler, faults));
        }

        if (_options.WrapHandler is { } wrap)
        {
            core.Network.BrokerApis.Wrap(wrap);
        }

        if (_options.WrapControllerHandler is { } wrapController)
        {
            core.Network.ControllerApis.Wrap(wrapController);
        }
    }

    private MetricsPage CreateMetricsPage(NodeCore core, MonitoringEndpoints http) =>
        new(
            new MetricsDependencies(
                _options.Config.NodeId,
                ClusterId,
                _options.Clock,
                core.Network.Totals,
                _group,
                core.Metadata.Driver,
                http.Changes
            )
            {
                Audit = core.Audit,
                Failures = core.ContainedFailures,
                Files = _disk,
                Quotas = core.Network.Quotas,
                Tls = core.Tls,
                Directories = [.. core.Metadata.Directories.Logs.Append(core.Metadata.Directories.Metadata).DistinctBy(each => each.Path)],
                Broker = core.Broker is { } broker
                    ? new BrokerMetricsDependencies(
                        broker.Logs.Replicas.Table,
                        broker.Logs.Directories,
                        broker.Coordinators.Groups,
                        broker.Statistics.Sources.Traffic,
                        broker.Statistics.Sources.Leaders
                    )
                    {
                        CountRecovering = () => broker.Logs.RecoveringCount,
                        Conditions = broker.Conditions,
                        Journals = broker.Logs.Journals,
                        Shares = broker.Shares,
                        Tiering = broker.Tiering,
                        ShareCoordinators = broker.Coordinators.Shares,
                    }
                    : null,
            }
        );

    private string? GetNotReadyReason(NodeCore core)
    {
        var driver = core.Metadata.Driver;
        if (core.Failure is not null)
        {
            return "the broker has failed and is exiting";
        }

        if (core.Broker?.Healing.Condition == NodeCondition.Stalled)
        {
            return "a disk operation or a thread hangs";
        }

        if (driver.Status.ActiveControllerId < 0)
        {
            return "there is no active controller";
        }

        return _options.Config.HasBroker && !driver.Publisher.Image.IsActive(_options.Config.NodeId) ? "the broker is fenced" : null;
    }
}
