using System.Globalization;
using System.Net;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Nodes;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Clusters;

/// <summary>A simulated host that runs one node of the cluster, which can be started, stopped and crashed. Owned by the world.</summary>
internal sealed class ClusterMachine
{
    public const string Drift = "clock drift", DeathAtWork = "crash during disk I/O";

    /// <summary>The broker session timeout.</summary>
    public const int SessionMs = 2000;

    /// <summary>The port of the SASL_SSL listener, in clusters that have one.</summary>
    public const int LoginPort = 9094;

    /// <summary>The lifetime of a SASL session before reauthentication.</summary>
    private const int LoginMs = 1000;

    /// <summary>The maximum clock drift: 10%, far more than real clocks have, so that it takes effect within seconds.</summary>
    private const int DriftPpmMax = 100_000;

    private const long DrainUsMax = 2_000_000;
    private readonly WholeClusterWorld _world;
    private readonly SimMachine _machine;

    public ClusterMachine(WholeClusterWorld world, int id)
    {
        (_world, Id) = (world, id);
        var drifts = world.Random.Chance(0.5);
        Clock = new SimClock(world.Clock, drifts ? world.Random.Next(2 * DriftPpmMax) - DriftPpmMax : 0);
        if (drifts)
        {
            world.Faults.Add(Drift);
        }

        Disk = new SimDisk(Clock, world.Random.Split());
        WholeClusterBugs.Prepare(world.Bug, Disk);
        Wire = new SimWire(world.Clock, world.Events, world.Random.Split()) { Peers = world.Network };
        world.Network.Join(HostOf(id), Wire);
        Loops = new SimLoops(Clock, world.Random.Split(), world.Trace);
        var machine = new SimMachine
        {
            Clock = Clock,
            Disk = Disk,
            Wire = Wire,
            Loops = Loops,
            Randomness = world.Random.Split(),
            Config = ConfigOf(id, world),
            HasPeers = true,
            BeforeController = (node, handler) => WholeClusterBugs.BeforeController(world.Bug, node, handler),
        };
        _machine = machine with { Shape = machine.Shape with { Log = log => log with { SegmentBytes = 3_000, IndexIntervalBytes = 300 } } };
        Disk.CreateDirectory(SimMachine.DataPath);
        Disk.SyncAll();
    }

    public int Id { get; }

    /// <summary>The host's clocks, which may drift from the world's time.</summary>
    public SimClock Clock { get; }

    public SimDisk Disk { get; }

    public SimWire Wire { get; }

    public SimLoops Loops { get; }

    public IPAddress Address => Wire.Address;

    /// <summary>The node, or null while no process runs.</summary>
    public SimNode? Node { get; private set; }

    public static string HostOf(int id) => $"n{id}";

    /// <summary>Starts a process on the existing disk contents.</summary>
    public void Start()
    {
        _world.Say($"node {Id} starts");
        Node = new SimNode(_machine, node =>
        {
            _world.Say($"node {Id} is ready");
            node.Apis.Wrap(handler => WholeClusterBugs.BeforeBroker(_world.Bug, handler));
        });
        Node.Start();
    }

    /// <summary>Ends the process. A clean shutdown runs the simulation until it completes.</summary>
    public void Stop(StopKind kind)
    {
        _world.Faults.Add($"{kind}");
        _world.Say($"node {Id} exits: {kind}");
        if (kind == StopKind.Clean)
        {
            var node = Node!;
            node.Stop();
            _world.Events.After(DrainUsMax, node.Cut);
            _world.Until(() => node.IsStopped, $"node {Id} stops");
        }

        Node = null;
        Wire.ResetAll();
        Loops.Clear();
        Disk.Restart(kind == StopKind.PowerLoss);
    }

    /// <summary>
    /// Crashes the process before or during one of its next disk operations, within one second. Starts the process first if necessary.
    /// </summary>
    public void DieAtWork(StopKind kind)
    {
        Disk.DiesAtOperation = Disk.Operations + 1 + _world.Random.Next(Node is null ? 250 : 30);
        try
        {
            if (Node is null)
            {
                Start();
            }

            _world.Hurry(1000, () => Disk.HasDied);
        }
        catch (SimCrashException) when (Disk.HasDied)
        {
        }

        if (Disk.HasDied)
        {
            _world.Faults.Add(DeathAtWork);
        }

        _world.Hurry(0);
        Stop(kind);
    }

    /// <summary>Replaces the disk with an empty one. No process may be running.</summary>
    public void LoseDisk()
    {
        _world.Faults.Add("lost disk");
        _world.Say($"node {Id} loses its disk");
        Disk.DeleteDirectory(SimMachine.DataPath);
        Disk.CreateDirectory(SimMachine.DataPath);
        Disk.SyncAll();
    }

    /// <summary>Checks the node's health after a step.</summary>
    public void Look()
    {
        if (Node is { } node)
        {
            node.Watch();
            Invariant.NodeHealthy.Require(node.Bugs.Count == 0, $"node {Id}: a handler failed: {node.Bugs.FirstOrDefault()}");
            Invariant.NodeHealthy.Require(node.Failure is null, $"node {Id} failed: {node.Failure}");
        }
    }

    private static string Listeners(int id, WholeClusterWorld world, Func<int, string> hostOf)
    {
        var (clients, controller) = ($"PLAINTEXT://{hostOf(id)}:9092", $"CONTROLLER://{hostOf(id)}:9093");
        return world.Kind == ClusterKind.LoggedIn ? $"{clients},{controller},LOGIN://{hostOf(id)}:{LoginPort}" : world.Kind != ClusterKind.Apart ? $"{clients},{controller}" : id > world.Size ? controller : clients;
    }

    private static BrokerConfig ConfigOf(int id, WholeClusterWorld world)
    {
        var (kind, size) = (world.Kind, world.Size);
        var isApart = kind == ClusterKind.Apart;
        var controllers = Enumerable.Range(isApart ? size + 1 : 1, size);
        return ConfigLoader.Load(new ConfigInputs
        {
            Flags =
            [
                KeyValuePair.Create("process.roles", !isApart ? "broker,controller" : id > size ? "controller" : "broker"),
                KeyValuePair.Create("node.id", id.ToString(CultureInfo.InvariantCulture)),
                KeyValuePair.Create("log.dirs", SimMachine.DataPath),
                KeyValuePair.Create("listeners", Listeners(id, world, _ => "127.0.0.1")),
                KeyValuePair.Create("advertised.listeners", Listeners(id, world, HostOf)),
                kind == ClusterKind.Unnamed
                    ? KeyValuePair.Create("controller.quorum.bootstrap.servers", string.Join(',', controllers.Select(id => $"{HostOf(id)}:9093")))
                    : KeyValuePair.Create("controller.quorum.voters", string.Join(',', controllers.Select(id => $"{id}@{HostOf(id)}:9093"))),
                KeyValuePair.Create("controller.quorum.auto.join.enable", kind == ClusterKind.Unnamed ? "true" : "false"),
                KeyValuePair.Create("broker.session.timeout.ms", SessionMs.ToString(CultureInfo.InvariantCulture)),
                KeyValuePair.Create("broker.heartbeat.interval.ms", "200"),
                KeyValuePair.Create("min.insync.replicas", "2"),
                KeyValuePair.Create("replica.lag.time.max.ms", world.LagMsMax.ToString(CultureInfo.InvariantCulture)),
                KeyValuePair.Create("group.consumer.min.session.timeout.ms", "3000"),
                KeyValuePair.Create("group.consumer.session.timeout.ms", "3000"),
                KeyValuePair.Create("group.consumer.min.heartbeat.interval.ms", "500"),
                KeyValuePair.Create("group.consumer.heartbeat.interval.ms", "500"),
                KeyValuePair.Create("group.consumer.assignment.interval.ms", "100"),
                KeyValuePair.Create("offsets.topic.num.partitions", "1"),
                KeyValuePair.Create("offsets.topic.replication.factor", "3"),
                KeyValuePair.Create("transaction.state.log.num.partitions", "2"),
                KeyValuePair.Create("transaction.state.log.replication.factor", "3"),
                KeyValuePair.Create("transaction.state.log.min.isr", "2"),
                .. kind == ClusterKind.LoggedIn ? Logins() : [],
            ],
        });
    }

    private static IEnumerable<KeyValuePair<string, string>> Logins()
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
                $"listener.name.{listener}.plain.sasl.jaas.config", "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"node\" password=\"pw\" "
                + $"user_node=\"pw\" user_{CountedLogin.User}=\"{CountedLogin.Password}\";");
            yield return KeyValuePair.Create($"listener.name.{listener}.plain.connections.max.reauth.ms", LoginMs.ToString(CultureInfo.InvariantCulture));
        }
    }
}
