using System.Globalization;
using System.Net;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Handlers.Fetching;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Liveness;
using Barnabas.Simulation.Nodes;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Clusters;

/// <summary>
/// A simulated host that runs one node of the cluster, which can be started, stopped and crashed. Owned by the simulator's thread.
/// </summary>
internal sealed class ClusterHost
{
    public const string Drift = "clock drift",
        CrashDuringIo = "crash during disk I/O";

    /// <summary>The broker session timeout.</summary>
    public const int SessionMs = 2000;

    /// <summary>The time after which a broker with a hung thread closes its connections.</summary>
    public const int StallTimeoutMs = 1500;

    /// <summary>The default segment size of every topic.</summary>
    public const int SegmentBytes = 3_000;

    /// <summary>The port of the SASL_SSL listener, in clusters that have one.</summary>
    public const int SaslPort = 9094;

    /// <summary>The lifetime of a SASL session before reauthentication.</summary>
    private const int SaslSessionMs = 1000;

    /// <summary>The maximum clock drift: 10%, far more than real clocks have, so that it takes effect within seconds.</summary>
    private const int MaxDriftPpm = 100_000;

    private const long MaxDrainUs = 2_000_000;
    private readonly WholeClusterWorld _world;
    private readonly SimEnvironment _host;

    public ClusterHost(WholeClusterWorld world, int id)
    {
        (_world, Id) = (world, id);
        var drifts = world.Random.Chance(0.5);
        Clock = new SimClock(world.Clock, drifts ? world.Random.Next(2 * MaxDriftPpm) - MaxDriftPpm : 0);
        TrustedTime = new TrustedTime(Clock);
        if (drifts)
        {
            world.Faults.Add(Drift);
        }

        Disk = new SimDisk(Clock, world.Random.Split(), world.IsWindows);
        WholeClusterBugs.Prepare(world.Bug, Disk);
        Wire = new SimTransport(world.Clock, world.Events, world.Random.Split()) { Peers = world.Network };
        world.Network.Join(world.GetHostName(id), Wire);
        Loops = new SimLoops(Clock, world.Random.Split(), world.Trace);
        var host = new SimEnvironment
        {
            Clock = Clock,
            Disk = Disk,
            Wire = Wire,
            Loops = Loops,
            Randomness = world.Random.Split(),
            Config = CreateConfig(id, world),
            MemoryBytes = world.Shape.MemoryBytes,
            HasPeers = true,
            Store = world.Store,
            WrapControllerHandler = (node, handler) => WholeClusterBugs.WrapControllerHandler(world.Bug, node, handler),
        };
        _host = host with
        {
            Shape = host.Shape with
            {
                Log = log => log with { SegmentBytes = world.Shape.SegmentBytes, IndexIntervalBytes = 300 },
                MoveChunkBytes = world.Shape.MoveChunkBytes,
                RemoteChunkBytes = world.Shape.SegmentBytes / 4,
            },
        };
        Array.ForEach(world.Shape.Directories, Disk.CreateDirectory);
        Disk.SyncAll();
    }

    public int Id { get; }

    /// <summary>The host's clocks, which may drift from the world's time.</summary>
    public SimClock Clock { get; }

    /// <summary>Shifts the wall clock, and tracks which times the process may believe.</summary>
    public TrustedTime TrustedTime { get; }

    public SimDisk Disk { get; }

    public SimTransport Wire { get; }

    public SimLoops Loops { get; }

    public IPAddress Address => Wire.Address;

    /// <summary>The node, or null while no process runs.</summary>
    public SimNode? Node { get; private set; }

    /// <summary>The checker of the broker's readers, or null until a broker is ready.</summary>
    public LivenessChecker? Liveness { get; private set; }

    /// <summary>Checks the invariants of this host's cluster after a step that may have changed the host.</summary>
    /// <param name="loop">The name of the loop that has run, if any.</param>
    public void Verify(string loop = "")
    {
        _world.Checker.Verify(this);

        // Readers see a failed directory before its shards have been notified, and the checker does not know that pending message.
        if (!Disk.HasCrashed && !Disk.HasFailedWriteBack)
        {
            Disk.IsInspected = true;
            Liveness?.Verify(loop);
            Disk.IsInspected = false;
        }
    }

    /// <summary>Starts a process on the existing disk contents.</summary>
    public void Start()
    {
        _world.Log($"node {Id} starts");
        TrustedTime.Reset();
        Disk.ReordersWrites |= _world.PowerFaultChance > 0;
        Node = new SimNode(_host, node =>
        {
            _world.Log($"node {Id} is ready");
            node.Apis.Wrap(handler =>
            {
                if (handler is FetchHandler fetches)
                {
                    Liveness = new LivenessChecker(Id, node.Broker, fetches, _world.Faults);
                }

                return WholeClusterBugs.WrapBrokerHandler(_world.Bug, _world.WrapBrokerHandler(handler));
            });
        });
        Node.Start();
    }

    /// <summary>Ends the process. A clean shutdown runs the simulation until it completes.</summary>
    public void Stop(StopKind kind)
    {
        _world.Faults.Add($"{kind}");
        _world.Log($"node {Id} exits: {kind}");

        // A node that starts or shuts down reports a shortage by exiting.
        Disk.Shortage = null;
        if (kind == StopKind.Clean)
        {
            var node = Node!;
            node.Stop();
            _world.Events.After(MaxDrainUs, node.AbortConnections);
            _world.RunUntil(() => node.IsStopped, $"node {Id} stops");
        }

        Node?.FreeColdBlocks();
        Node = null;
        Liveness = null;
        Wire.ResetAll();
        Loops.Clear();
        Disk.Restart(kind == StopKind.PowerLoss);
    }

    /// <summary>
    /// Crashes the process before or during one of its next disk operations, within one second. Starts the process first if necessary.
    /// </summary>
    public void CrashDuringDiskIo(StopKind kind)
    {
        Disk.CrashAtOperation = Disk.Operations + 1 + _world.Random.Next(Node is null ? 250 : 30);
        try
        {
            if (Node is null)
            {
                Start();
            }

            _world.RunUnderLoad(1000, () => Disk.HasCrashed);
        }
        catch (SimCrashException) when (Disk.HasCrashed) { }

        if (Disk.HasCrashed)
        {
            _world.Faults.Add(CrashDuringIo);
        }

        _world.RunUnderLoad(0);
        Stop(kind);
    }

    /// <summary>Lets a node that is open lack disk space or file descriptors for some seconds.</summary>
    public void BeginShortage(Randomness random, StorageBug bug)
    {
        if (Node is not { IsOpen: true })
        {
            return;
        }

        var shortage = new DiskShortage(random, hasDescriptorLimit: !_world.IsWindows, (kind, call) =>
        {
            _world.LastShortageUs = _world.Clock.MonotonicUs;
            _world.Faults.Add(kind);
            _world.Log($"node {Id}: {kind}: {call}");
        }) { Bug = bug };
        _world.LastShortageUs = _world.Clock.MonotonicUs;
        Disk.BeginShortage(shortage, _world.Events, 4_000);
    }

    /// <summary>Replaces the disk with an empty one. No process may be running.</summary>
    public void LoseDisk()
    {
        _world.Faults.Add("lost disk");
        _world.Log($"node {Id} loses its disk");
        _world.Checker.Durability.OnDiskLost(this);
        Array.ForEach(_world.Shape.Directories, Disk.DeleteDirectory);
        Array.ForEach(_world.Shape.Directories, Disk.CreateDirectory);
        Disk.SyncAll();
    }

    /// <summary>Checks the node's health after a step.</summary>
    public void CheckHealth()
    {
        if (Node is { } node)
        {
            node.TrackReplicas();
            Invariant.NodeHealthy.Require(
                node.HandlerErrors.Count == 0,
                $"node {Id}: a handler failed: {node.HandlerErrors.FirstOrDefault()}"
            );

            // A failed sync stops the node or takes its directory offline.
            if (Disk.HasFailedWriteBack)
            {
                return;
            }

            Invariant.NodeHealthy.Require(node.Failure is null, $"node {Id} failed: {node.Failure}");
            foreach (var directory in node.IsOpen && node.Broker is { } broker ? broker.Logs.Directories.All : [])
            {
                Invariant.NodeHealthy.Require(directory.IsOnline, $"node {Id} takes a directory offline: {directory.Health.Failure}");
            }
        }
    }

    private static string FormatListeners(int id, WholeClusterWorld world, Func<int, string> getHostName)
    {
        var (clients, controller) = ($"PLAINTEXT://{getHostName(id)}:9092", $"CONTROLLER://{getHostName(id)}:9093");
        return world.Kind == ClusterKind.Authenticated ? $"{clients},{controller},LOGIN://{getHostName(id)}:{SaslPort}"
            : world.Kind != ClusterKind.DedicatedControllers ? $"{clients},{controller}"
            : id > world.Size ? controller
            : clients;
    }

    private static BrokerConfig CreateConfig(int id, WholeClusterWorld world)
    {
        var (kind, size) = (world.Kind, world.Size);
        var hasDedicatedControllers = kind == ClusterKind.DedicatedControllers;
        var controllers = Enumerable.Range(hasDedicatedControllers ? size + 1 : 1, size);
        return ConfigLoader.Load(
            new ConfigInputs
            {
                Flags =
                [
                    KeyValuePair.Create(
                        "process.roles",
                        !hasDedicatedControllers ? "broker,controller"
                            : id > size ? "controller"
                            : "broker"
                    ),
                    KeyValuePair.Create("node.id", id.ToString(CultureInfo.InvariantCulture)),
                    KeyValuePair.Create("log.dirs", string.Join(',', world.Shape.Directories)),
                    KeyValuePair.Create("barnabas.log.recovery.background", id % 2 == 0 ? "on" : "off"),
                    KeyValuePair.Create("listeners", FormatListeners(id, world, _ => "127.0.0.1")),
                    KeyValuePair.Create("advertised.listeners", FormatListeners(id, world, world.GetHostName)),
                    kind == ClusterKind.DynamicQuorum
                        ? KeyValuePair.Create(
                            "controller.quorum.bootstrap.servers",
                            string.Join(',', controllers.Select(id => $"{world.GetHostName(id)}:9093"))
                        )
                        : KeyValuePair.Create(
                            "controller.quorum.voters",
                            string.Join(',', controllers.Select(id => $"{id}@{world.GetHostName(id)}:9093"))
                        ),
                    KeyValuePair.Create("controller.quorum.auto.join.enable", kind == ClusterKind.DynamicQuorum ? "true" : "false"),
                    KeyValuePair.Create("broker.session.timeout.ms", SessionMs.ToString(CultureInfo.InvariantCulture)),
                    KeyValuePair.Create("broker.heartbeat.interval.ms", "200"),
                    KeyValuePair.Create("min.insync.replicas", "2"),
                    KeyValuePair.Create("barnabas.healing.stall.timeout.ms", $"{StallTimeoutMs}"),
                    .. world.MaxLagMs is { } maxLagMs
                        ? [KeyValuePair.Create("replica.lag.time.max.ms", $"{maxLagMs}")]
                        : Array.Empty<KeyValuePair<string, string>>(),
                    KeyValuePair.Create("group.consumer.min.session.timeout.ms", "3000"),
                    KeyValuePair.Create("group.consumer.session.timeout.ms", "3000"),
                    KeyValuePair.Create("group.consumer.min.heartbeat.interval.ms", "500"),
                    KeyValuePair.Create("group.consumer.heartbeat.interval.ms", "500"),
                    KeyValuePair.Create("group.consumer.assignment.interval.ms", "100"),
                    KeyValuePair.Create("offsets.topic.num.partitions", "1"),
                    KeyValuePair.Create("offsets.topic.replication.factor", "3"),
                    KeyValuePair.Create("transaction.max.timeout.ms", $"{ClusterProducer.TimeoutMs}"),
                    KeyValuePair.Create("transaction.state.log.num.partitions", "2"),
                    KeyValuePair.Create("transaction.state.log.replication.factor", "3"),
                    KeyValuePair.Create("transaction.state.log.min.isr", "2"),
                    .. kind == ClusterKind.Authenticated ? GetSecuritySettings() : [],
                    .. world.Settings,
                ],
            }
        );
    }

    private static IEnumerable<KeyValuePair<string, string>> GetSecuritySettings()
    {
        foreach (var setting in ClusterCertificate.Settings)
        {
            yield return setting;
        }

        yield return KeyValuePair.Create("listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT,LOGIN:SASL_SSL");
        yield return KeyValuePair.Create("listener.name.login.ssl.client.auth", "required");
        yield return KeyValuePair.Create("inter.broker.listener.name", "LOGIN");
        yield return KeyValuePair.Create("sasl.mechanism.inter.broker.protocol", "PLAIN");
        yield return KeyValuePair.Create("sasl.mechanism.controller.protocol", "PLAIN");
        yield return KeyValuePair.Create("sasl.enabled.mechanisms", "PLAIN");
        foreach (var listener in (string[])["login", "controller"])
        {
            yield return KeyValuePair.Create(
                $"listener.name.{listener}.plain.sasl.jaas.config",
                "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"node\" password=\"pw\" "
                    + $"user_node=\"pw\" user_{CountingSaslMechanism.User}=\"{CountingSaslMechanism.Password}\";"
            );
            yield return KeyValuePair.Create(
                $"listener.name.{listener}.plain.connections.max.reauth.ms",
                SaslSessionMs.ToString(CultureInfo.InvariantCulture)
            );
        }
    }
}
