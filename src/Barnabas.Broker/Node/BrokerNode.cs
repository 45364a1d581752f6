using System.Net;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Faults;
using Barnabas.Broker.Http;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Metrics;
using Barnabas.Broker.Metrics.Prometheus;
using Barnabas.Broker.Network;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Broker.Platform.Sockets;

namespace Barnabas.Broker.Node;

/// <summary>What a node is started with.</summary>
public sealed record BrokerNodeSetup
{
    public required BrokerConfig Config { get; init; }

    /// <summary>Told what an operator should know.</summary>
    public OperatorLog Log { get; init; } = OperatorLog.None;

    /// <summary>The clock of every timeout and timestamp.</summary>
    public SystemClock Clock { get; init; } = SystemClock.Instance;

    /// <summary>Where the directories lie.</summary>
    public IDisk Disk { get; init; } = new FileDisk();

    /// <summary>Faults that a test scripts; null where nothing stands before the handlers.</summary>
    public RequestFaults? Faults { get; init; }

    /// <summary>False for a node whose quorum nobody else may talk to.</summary>
    public bool OpensController { get; init; } = true;

    /// <summary>Puts something between the node and its wire.</summary>
    internal Func<IWire, IWire> Through { get; init; } = static wire => wire;

    /// <summary>Puts something before the handlers of the clients' listeners.</summary>
    internal Func<IRequestHandler, IRequestHandler>? Before { get; init; }
}

/// <summary>
/// A node in this process: gives its <see cref="NodeCore"/> threads, sockets and the system's files, and serves health and metrics. Started and
/// stopped by one caller; everything inside belongs to the loops of its parts.
/// </summary>
public sealed class BrokerNode : IAsyncDisposable
{
    // For clients that do not read their answers, and for disks that are slow to take what is to be acknowledged. Containers are killed
    // 10 s after they were asked to stop, and the logs have to be closed before that. Of real time, whatever the broker's clock says.
    private static readonly TimeSpan DrainMax = TimeSpan.FromSeconds(2);

    private readonly BrokerNodeSetup _setup;
    private readonly IoLoopGroup _group;
    private readonly TaskCompletionSource<Exception> _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private NodeCore? _core;
    private NodeHttp? _http;
    private Task<BrokerMeter>? _meter;
    private bool _stopped;

    private BrokerNode(BrokerNodeSetup setup)
    {
        _setup = setup;
        _group = IoLoopGroup.Acquire(WireOf(setup.Config), setup.Clock, onSlowTurn: (name, us) =>
            setup.Log.Debug("loops", $"a turn of {name} took {us / 1000} ms"));
        _group.Background.Post(new ActionTask(FileReserve.Take));
    }

    /// <summary>The addresses to give to clients; none of a controller without a broker.</summary>
    public IReadOnlyList<HostAndPort> ClientAddresses => _core!.Network.ClientAddresses;

    /// <summary>Where other nodes and tools reach the controller; empty where there is none.</summary>
    public IReadOnlyList<HostAndPort> ControllerAddresses => _core!.Network.ControllerAddresses;

    /// <summary>Where health and metrics are served over HTTP; null for nowhere.</summary>
    public IPEndPoint? HttpEndPoint => _http?.EndPoint;

    /// <summary>The cluster's id.</summary>
    public string ClusterId => _core!.Metadata.ClusterId;

    /// <summary>Completes when the node cannot go on by itself.</summary>
    public Task<Exception> Failed => _failed.Task;

    /// <summary>Starts a node; returns when it answers clients.</summary>
    /// <exception cref="StartupException">Something outside the program keeps it from starting.</exception>
    /// <exception cref="IOException">The disk or an address cannot be used.</exception>
    public static async Task<BrokerNode> StartAsync(BrokerNodeSetup setup)
    {
        var node = new BrokerNode(setup);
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
    /// Has others lead what this node leads, and serves until then: for nodes that stop together, each before the first is disposed of.
    /// </summary>
    public Task LeaveAsync() => Done(_core!.Leave);

    /// <summary>Stops cleanly: finishes what is in flight, flushes, and says so on the disk last.</summary>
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
            await using var drained = new Timer(_ => core.Network.Cut(), null, DrainMax, Timeout.InfiniteTimeSpan);
            await Done(core.Stop).ConfigureAwait(false);
        }

        _group.Dispose();
    }

    /// <summary>Lets go of everything and finishes nothing: for a node whose disk and wire are gone.</summary>
    internal async Task AbandonAsync(Exception cause)
    {
        _core!.Abandon(cause);
        _core.Network.Cut();
        await DisposeAsync().ConfigureAwait(false);
    }

    private static WireKind WireOf(BrokerConfig config) => config.Text("barnabas.network.transport") switch
    {
        "epoll" when OperatingSystem.IsLinux() => WireKind.Epoll,
        "epoll" => throw new StartupException("barnabas.network.transport=epoll needs Linux; leave it out, or set barnabas.network.transport=sockets"),
        "sockets" => WireKind.Sockets,
        _ => IoLoopGroup.DefaultKind,
    };

    private static Task Done(Action<Action> begin)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        begin(done.SetResult);
        return done.Task;
    }

    private async Task StartAsync()
    {
        var core = _core = new NodeCore(new NodeCoreSetup
        {
            Config = _setup.Config,
            Log = _setup.Log,
            Clock = _setup.Clock,
            Disk = _setup.Disk,
            Wire = _setup.Through(_group.Kind == WireKind.Epoll ? new EpollWire() : new SocketWire()),
            Threads = _group,
            Randomness = new Randomness((ulong)Random.Shared.NextInt64()),
            Failed = cause => _failed.TrySetResult(cause),
            OpensController = _setup.OpensController,
            JudgeProcess = ProcessRoom.Judge,
            LacksMemory = static () => MemoryWatch.IsShort,
            MemoryBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes,
            Opening = AddFaults,
        });
        _http = NodeHttp.Open(_setup.Config, core.Network.Loops, _setup.Log);
        await Done(core.Join).ConfigureAwait(false);
        core.Load();
        await Done(done => core.Start(done, _http?.Traffic, _http?.Changes)).ConfigureAwait(false);
        if (core.Failure is { } failure)
        {
            throw failure;
        }

        _http?.Started(MetricsOf(core, _http), () => Problem(core));

        // Instruments are made beside the first answers: nothing is lost, as the loops count from the first request on.
        _meter = Task.Run(() => new BrokerMeter(
            _setup.Config.NodeId, core.Network.Totals, _group, () => core.Broker?.Logs.Replicas.Table.Snapshot().Count ?? 0));
    }

    private void AddFaults(NodeCore core)
    {
        if (_setup.Faults is { } faults)
        {
            core.Network.BrokerApis.Wrap(handler => new FaultyHandler(handler, faults));
        }

        if (_setup.Before is { } before)
        {
            core.Network.BrokerApis.Wrap(before);
        }
    }

    private MetricsPage MetricsOf(NodeCore core, NodeHttp http) => new(new MetricsParts(
        _setup.Config.NodeId, ClusterId, _setup.Clock, core.Network.Totals, _group, core.Metadata.Driver, http.Changes)
    {
        Audit = core.Audit,
        Quotas = core.Network.Quotas,
        Authorities = core.Authorities,
        Hosted = core.Broker is { } broker
            ? new HostedParts(
                broker.Logs.Replicas.Table, broker.Logs.Directories, broker.Coordinators.Groups, http.Traffic,
                new RemoteLeaders(broker.MetricsConnections))
            : null,
    });

    private string? Problem(NodeCore core)
    {
        var driver = core.Metadata.Driver;
        return core.Failure is not null ? "the broker has failed, and ends"
            : driver.Status.LeaderId < 0 ? "there is no active controller"
            : _setup.Config.HasBroker && !driver.Publisher.Image.IsActive(_setup.Config.NodeId) ? "the controller keeps the broker fenced"
            : null;
    }
}
