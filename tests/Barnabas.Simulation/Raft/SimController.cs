using System.Net;
using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.ControllerClient;
using Barnabas.Broker.Handlers;
using Barnabas.Broker.Handlers.Admin;
using Barnabas.Broker.Network;
using Barnabas.Broker.Raft;
using Barnabas.Broker.Raft.ControllerRuntime;
using Barnabas.Broker.Raft.MetadataFetching;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Nodes;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Raft;

/// <summary>
/// A host with one voter: the production quorum driver and listener on a simulated disk, network and loops. Owned by the simulator's
/// thread.
/// </summary>
internal sealed class SimController
{
    private const int Port = 9093,
        MaxBackgroundDelayUs = 20_000;
    private const string ClusterId = "1P25tydhShOuY3Xde4NhoQ",
        DataPath = "/data";
    private readonly QuorumWorld _world;
    private readonly int _id;
    private readonly SimTransport _wire;
    private SimDisk _disk;
    private Voter _self;
    private QuorumDriver? _driver;
    private bool _isReady;

    /// <summary>Creates a host whose disk is formatted with all voters.</summary>
    public SimController(QuorumWorld world, int id)
    {
        (_world, _id, _self) = (world, id, CreateVoter(id));
        _disk = new SimDisk(world.Clock, world.Random.Split());
        _wire = new SimTransport(world.Clock, world.Events, world.Random.Split()) { Peers = world.Network };
        world.Network.Join($"c{id}", _wire);
        Loops = new SimLoops(world.Clock, world.Random.Split(), new Trace());
        QuorumBugs.Prepare(world.Bug, _disk);
        _disk.CreateDirectory(DataPath);
        QuorumFormat.Run(_disk, DataPath, new VoterSet([.. Enumerable.Range(1, QuorumWorld.Size).Select(CreateVoter)]), 1);
        _disk.SyncAll();
    }

    public SimLoops Loops { get; }

    public IPAddress Address => _wire.Address;

    public bool IsUp => _driver is not null;

    public int Epoch => _driver?.Status.LeaderEpoch ?? -1;

    public long EndOffset => _driver?.Status.EndOffset ?? -1;

    public long HighWatermark => _driver?.Status.HighWatermark ?? -1;

    public bool IsLeader => _driver?.Status.IsLeader ?? false;

    /// <summary>The voters that this controller knows.</summary>
    public IEnumerable<ReplicaKey> Voters => _driver?.Status.Voters.Voters.Select(voter => voter.Key) ?? [];

    public ReplicaKey Key => _self.Key;

    /// <summary>The committed metadata that this controller has published.</summary>
    public MetadataImage Image => _driver!.Publisher.Image;

    /// <summary>Starts a process on the existing disk contents.</summary>
    public void Start()
    {
        var threads = new SimThreads(Loops, _world.Clock, MaxBackgroundDelayUs);
        var config = BrokerConfig.FromSettings([KeyValuePair.Create("node.id", $"{_id}")]);
        var live = new LiveConfig(config);
        _driver = new QuorumDriver(
            new QuorumDriverDependencies(
                new MetadataNodeDependencies
                {
                    Disk = _disk,
                    LogDirectory = DataPath,
                    Raft = new RaftSettings(_self, VoterSet.Empty) { Seed = _world.Random.NextUInt64() },
                    Controller = ControllerSettingsFactory.Create(config, live, _world.Random.Split(), ClusterId, _world.Random.NextUuid()),
                    Log = new MetadataLogConfig(SegmentBytes: 4000, SnapshotAfterBytes: 3000, RetentionBytes: 8000),
                    HasPeers = true,
                    Report = message => _world.Faults.Add(message.Split(';')[0]),
                },
                threads.Control,
                threads.Background,
                _world.Clock,
                fault => throw new ViolationException(Invariant.NodeHealthy, $"controller {_id} failed: {fault}")
            )
            {
                Peers = new QuorumPeers(
                    _wire,
                    _world.Random.Split(),
                    ClusterId,
                    [.. Enumerable.Range(1, QuorumWorld.Size).Where(id => id != _id).Select(id => new HostAndPort($"c{id}", Port))],
                    FetchTimeoutMs: 2000,
                    RetryBackoffMs: 20
                )
                {
                    AutoJoin = true,
                },
            }
        );
        _driver.Publisher.Subscribe(_world);
        try
        {
            _driver.Load();
        }
        catch (MalformedException e)
        {
            throw new ViolationException(Invariant.Restartable, e.Message);
        }

        var apis = new HandlerTable(ApiListeners.Controller);
        ApiHandlers.Register(
            apis,
            new AdminContext(_id, ClusterId, _driver, ControllerChannel.Local(_driver), () => live.Broker, (_, _, applied) => applied())
        );
        var driver = _driver;
        apis.Wrap(handler => QuorumBugs.Wrap(_world.Bug, handler, () => driver.Node.Replica.Log.View));
        var log = new NetworkLog(
            (description, fault) =>
                throw new ViolationException(Invariant.NodeHealthy, $"controller {_id} failed in {description}: {fault}")
        );
        new NetworkServer(_wire, [new Loop("network", threads.Control, _world.Clock)], new NetworkLimits(), log).Listen(
            "CONTROLLER",
            new IPEndPoint(_wire.Address, Port),
            apis
        );
        _driver.Start(() => _isReady = true);
    }

    /// <summary>Returns the committed batches that are still in the log, by base offset.</summary>
    public SortedDictionary<long, byte[]> ReadCommitted()
    {
        var found = new SortedDictionary<long, byte[]>();
        _disk.IsInspected = true;
        var directory = Path.Join(DataPath, MetadataLog.DirectoryName);
        foreach (var entry in _disk.List(directory).Where(entry => entry.Name.EndsWith(".log", StringComparison.Ordinal)))
        {
            using var file = _disk.Open(Path.Join(directory, entry.Name), FileOpen.Read);
            var bytes = new byte[file.Length];
            file.Read(bytes, 0);
            for (var at = 0; RecordBatchHeader.TryRead(bytes.AsSpan(at), out var header); at += (int)header.SizeBytes)
            {
                if (header.NextOffset <= _driver!.Status.HighWatermark)
                {
                    found.Add(header.BaseOffset, bytes[at..(at + (int)header.SizeBytes)]);
                }
            }
        }

        _disk.IsInspected = false;
        return found;
    }

    /// <summary>Crashes the process, optionally with a power loss.</summary>
    public void Kill(bool isPowerLoss)
    {
        (_driver, _isReady, _disk.Shortage) = (null, false, null);
        _wire.ResetAll();
        Loops.Clear();
        _disk.Restart(isPowerLoss);
    }

    /// <summary>Lets the process lack disk space or file descriptors for a while, unless it is starting, when it would exit.</summary>
    public void BeginShortage()
    {
        if (_isReady)
        {
            _disk.BeginShortage(
                new DiskShortage(_world.Random.Split(), hasDescriptorLimit: true, (kind, _) => _world.Faults.Add(kind)),
                _world.Events,
                1_500
            );
        }
    }

    /// <summary>Gives the stopped host an empty disk.</summary>
    public void Wipe()
    {
        _self = _self with { Key = _self.Key with { DirectoryId = _world.Random.NextUuid() } };
        _disk = new SimDisk(_world.Clock, _world.Random.Split());
        _disk.CreateDirectory(DataPath);
        _disk.SyncAll();
    }

    /// <summary>Asks this controller, which must be the leader, to remove a voter.</summary>
    public void Remove(ReplicaKey voter, Action<ErrorCode> done) =>
        ControllerChannel
            .Local(_driver!)
            .Send<RemoveRaftVoterResponse>(
                new RemoveRaftVoterRequest
                {
                    ClusterId = ClusterId,
                    VoterId = voter.Id,
                    VoterDirectoryId = voter.DirectoryId,
                },
                0,
                long.MaxValue,
                (error, response) => done(response?.ErrorCode ?? error)
            );

    /// <summary>Sets a group configuration, a change that needs no brokers.</summary>
    public void SetGroupConfig(string group, Action<ErrorCode> done)
    {
        var request = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = (sbyte)ConfigKind.Group,
                    ResourceName = group,
                    Configs = [new() { Name = "consumer.session.timeout.ms", Value = "50000" }],
                },
            ],
        };
        ControllerChannel
            .Local(_driver!)
            .Send<IncrementalAlterConfigsResponse>(request, 1, long.MaxValue, (error, response) =>
                done(error == ErrorCode.None ? response!.Responses[0].ErrorCode : error)
            );
    }

    private static Voter CreateVoter(int id) =>
        new(new ReplicaKey(id, new Uuid(7, (ulong)id)), [new VoterEndpoint("CONTROLLER", $"c{id}", Port)], 0, 1);
}
