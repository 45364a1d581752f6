using System.Net;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Cluster.Raft;
using Barnabas.Log.Journal;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Nodes;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Operators;

/// <summary>
/// A host whose directories and settings an operator changes. Its node may refuse to start or may exit, but must not lose data. Owned by
/// the world.
/// </summary>
internal sealed class OperatedHost
{
    private static readonly string[] CorruptionReports = [" is damaged", nameof(CorruptLogException), nameof(MalformedException)];

    private readonly OperatorWorld _world;
    private readonly SimDisk _disk;
    private readonly SimTransport _wire;

    // The acknowledged records and committed topics that the disk held at the last check.
    private HashSet<string> _held = [];

    public OperatedHost(OperatorWorld world, int id, Dictionary<string, string> settings, string[] directories)
    {
        (_world, Id, Settings, Directories) = (world, id, settings, directories);
        _disk = new SimDisk(world.Clock, world.Random.Split());
        _wire = new SimTransport(world.Clock, world.Events, world.Random.Split()) { Peers = world.Network };
        world.Network.Join(Host, _wire);
        Loops = new SimLoops(world.Clock, world.Random.Split(), world.Trace);
        Array.ForEach(directories, path => DirectoryCopy.Empty.Restore(_disk, path));
    }

    public int Id { get; }

    public string Host => $"n{Id}";

    /// <summary>The configuration of the next start.</summary>
    public Dictionary<string, string> Settings { get; set; }

    /// <summary>The CLUSTER_ID of the next start, or null.</summary>
    public string? ClusterId { get; set; }

    /// <summary>All directories. The first holds the metadata.</summary>
    public string[] Directories { get; }

    public SimLoops Loops { get; }

    public SimDisk Disk => _disk;

    /// <summary>Whether the test corrupts files, so that the node may report failed reads.</summary>
    public bool HasCorruption { get; set; }

    public IPAddress Address => _wire.Address;

    /// <summary>The node, or null while no process runs.</summary>
    public SimNode? Node { get; private set; }

    public bool IsOpen => Node is { IsOpen: true };

    public bool IsBroker => Settings["process.roles"].Contains("broker", StringComparison.Ordinal);

    public bool IsController => Settings["process.roles"].Contains("controller", StringComparison.Ordinal);

    /// <summary>The messages with which processes exited or refused to start, oldest first.</summary>
    public List<string> Exits { get; } = [];

    /// <summary>Starts the process unless it is running.</summary>
    public void Start()
    {
        if (Node is not null)
        {
            return;
        }

        _world.Log($"node {Id} starts");
        var config = ConfigLoader.Load(
            new ConfigInputs { Flags = Settings, Environment = ClusterId is null ? [] : [new("CLUSTER_ID", ClusterId)] }
        );
        var stateMachine = new SimEnvironment
        {
            Clock = _world.Clock,
            Disk = _disk,
            Wire = _wire,
            Loops = Loops,
            Randomness = _world.Random.Split(),
            Config = config,
            HasPeers = true,
        };
        Supervise(() =>
        {
            Node = new SimNode(_world.TakesSnapshots ? stateMachine : stateMachine with { Shape = new() }, _ =>
                _world.Log($"node {Id} is ready")
            );
            Node.Start();
        });
    }

    /// <summary>Ends the process, if it runs. Only a node that has completed its start can stop cleanly.</summary>
    public void Stop(bool isClean)
    {
        if (Node is not { } node)
        {
            return;
        }

        _world.Log($"node {Id} {(isClean && node.IsOpen ? "stops" : "is killed")}");
        if (isClean && node.IsOpen)
        {
            node.Stop();
            _world.Events.After(2_000_000, node.AbortConnections);
            _world.Require(() => node.IsStopped || Node is null, $"node {Id} stops");
        }

        End();
    }

    /// <summary>Runs one turn of the process.</summary>
    public void RunTurn() => Supervise(() => Loops.RunOne(_ => { }));

    public DirectoryCopy[] Copy() => Array.ConvertAll(Directories, path => DirectoryCopy.Take(_disk, path));

    /// <summary>Replaces directories while the process is down. A null entry keeps that directory.</summary>
    public void Replace(params DirectoryCopy?[] copies)
    {
        Check();
        for (var i = 0; i < copies.Length; i++)
        {
            copies[i]?.Restore(_disk, Directories[i]);
        }

        _held = FindHeld();
    }

    /// <summary>Verifies that the disk still holds every acknowledged record and committed topic that it held at the last check.</summary>
    public void Check()
    {
        var held = FindHeld();
        var lost = _held.Except(held).Order(StringComparer.Ordinal).ToList();
        Invariant.LogDurable.Require(lost.Count == 0, $"node {Id} has deleted or hidden {string.Join(", ", lost)}");
        _held = held;
    }

    /// <summary>Lets the next check pass, whatever the node has removed.</summary>
    public void AllowLoss() => _held = [];

    /// <summary>Whether the record was in a partition directory, or in the shared journal for one, at the last check.</summary>
    public bool Holds(string value) => _held.Contains(value);

    private HashSet<string> FindHeld()
    {
        var files = Copy().SelectMany(copy => copy.Files).ToLookup(file => Path.GetDirectoryName(file.Path)!, file => file.Bytes);
        bool Has(string directory, byte[] bytes) => files[directory].Any(file => file.AsSpan().IndexOf(bytes) >= 0);
        bool HasRecord(string directory, byte[] bytes) =>
            Has(directory, bytes) || (files.Contains(directory) && Has(JournalFormat.DirectoryName, bytes));
        return
        [
            .. _world
                .Acknowledged.Where(record => HasRecord($"{record.Topic}-{record.Partition}", record.Bytes))
                .Select(record => record.Value),
            .. _world.Topics.Where(topic => Has(MetadataLog.DirectoryName, topic.IdBytes)).Select(topic => $"the metadata of {topic}"),
        ];
    }

    private void Supervise(Action action)
    {
        Exception? exit;
        try
        {
            action();
            Node?.TrackReplicas();
            exit = Node?.Failure;
        }
        catch (Exception e) when (e is StartupException or IOException or SimCrashException)
        {
            exit = e;
        }

        var error = Node?.HandlerErrors.FirstOrDefault(message =>
            !HasCorruption || !Array.Exists(CorruptionReports, text => message.Contains(text, StringComparison.Ordinal))
        );
        Invariant.NodeHealthy.Require(error is null, $"node {Id}: a handler failed: {error}");
        if (exit is not null)
        {
            _world.Log($"node {Id} exits: {exit.Message}");
            _world.Faults.Add(OperatorWorld.StartRejected);
            Exits.Add(exit.Message);
            End();
        }
    }

    private void End()
    {
        foreach (var message in Exits.TakeLast(1).Concat(Node?.Warnings ?? []))
        {
            Invariant.SafeAdvice.Require(
                !message.Contains("empty directory", StringComparison.Ordinal),
                $"node {Id} advises wiping: {message}"
            );
        }

        Node = null;
        _wire.ResetAll();
        Loops.Clear();
        _disk.Restart(isPowerLoss: _disk.HasCrashed);
        Check();
    }
}
