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
/// A host with one voter: the production quorum driver and listener on a simulated disk, network and loops. Owned by the world.
/// </summary>
internal sealed class SimController
{
    private const int Port = 9093, BackgroundDelayUsMax = 20_000;
    private const string Cluster = "1P25tydhShOuY3Xde4NhoQ", Place = "/data";
    private readonly QuorumWorld _world;
    private readonly int _id;
    private readonly SimWire _wire;
    private SimDisk _disk;
    private Voter _self;
    private QuorumDriver? _driver;

    /// <summary>Creates a host whose disk is formatted with all voters.</summary>
    public SimController(QuorumWorld world, int id)
    {
        (_world, _id, _self) = (world, id, VoterOf(id));
        _disk = new SimDisk(world.Clock, world.Random.Split());
        _wire = new SimWire(world.Clock, world.Events, world.Random.Split()) { Peers = world.Network };
        world.Network.Join($"c{id}", _wire);
        Loops = new SimLoops(world.Clock, world.Random.Split(), new Trace());
        QuorumBugs.Prepare(world.Bug, _disk);
        _disk.CreateDirectory(Place);
        QuorumFormat.Run(_disk, Place, new VoterSet([.. Enumerable.Range(1, QuorumWorld.Size).Select(VoterOf)]), 1);
        _disk.SyncAll();
    }

    public SimLoops Loops { get; }

    public IPAddress Address => _wire.Address;

    public bool IsUp => _driver is not null;

    public int Epoch => _driver?.Status.LeaderEpoch ?? -1;

    public long EndOffset => _driver?.Status.EndOffset ?? -1;

    public long HighWatermark => _driver?.Status.HighWatermark ?? -1;

    public bool Leads => _driver?.Status.IsLeader ?? false;

    /// <summary>The voters that this controller knows.</summary>
    public IEnumerable<ReplicaKey> Voters => _driver?.Status.Voters.Voters.Select(voter => voter.Key) ?? [];

    public ReplicaKey Key => _self.Key;

    /// <summary>The committed metadata that this controller has published.</summary>
    public MetadataImage Image => _driver!.Publisher.Image;

    /// <summary>Starts a process on the existing disk contents.</summary>
    public void Start()
    {
        var threads = new SimThreads(Loops, _world.Clock, BackgroundDelayUsMax);
        var config = BrokerConfig.Of([KeyValuePair.Create("node.id", $"{_id}")]);
        var live = new LiveConfig(config);
        _driver = new QuorumDriver(new QuorumDriverSetup(
            new MetadataNodeSetup
            {
                Disk = _disk,
                LogDirectory = Place,
                Raft = new RaftSetup(_self, VoterSet.Empty) { Seed = _world.Random.NextUInt64() },
                Controller = NodeController.Settings(config, live, _world.Random.Split(), Cluster, _world.Random.NextUuid()),
                Log = new MetadataLogConfig(SegmentBytes: 4000, SnapshotAfterBytes: 3000, RetentionBytes: 8000),
                HasPeers = true,
            },
            threads.Control,
            threads.Background,
            _world.Clock,
            fault => throw new ViolationException(Invariant.NodeHealthy, $"controller {_id} failed: {fault}"))
        {
            Peers = new QuorumPeers(
                _wire,
                _world.Random.Split(),
                Cluster,
                [.. Enumerable.Range(1, QuorumWorld.Size).Where(id => id != _id).Select(id => new HostAndPort($"c{id}", Port))],
                FetchTimeoutMs: 2000,
                RetryBackoffMs: 20)
            {
                JoinsVoters = true,
            },
        });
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
        ApiHandlers.Serve(apis, new AdminContext(
            _id, Cluster, _driver, ControllerChannel.Here(_driver), () => live.Broker, (_, applied) => applied()));
        var driver = _driver;
        apis.Wrap(handler => QuorumBugs.Wrap(_world.Bug, handler, () => driver.Node.Replica.Log.View));
        var told = new NetworkLog((what, fault) => throw new ViolationException(Invariant.NodeHealthy, $"controller {_id} failed in {what}: {fault}"));
        new NetworkServer(_wire, [new Loop("network", threads.Control, _world.Clock)], new NetworkLimits(), told)
            .Listen("CONTROLLER", new IPEndPoint(_wire.Address, Port), apis);
        _driver.Start(() => { });
    }

    /// <summary>Returns the committed batches that are still in the log, by base offset.</summary>
    public SortedDictionary<long, byte[]> Committed()
    {
        var found = new SortedDictionary<long, byte[]>();
        _disk.IsLookedAt = true;
        var directory = Path.Join(Place, MetadataLog.DirectoryName);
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

        _disk.IsLookedAt = false;
        return found;
    }

    /// <summary>Crashes the process, optionally with a power loss.</summary>
    public void Kill(bool isPowerCut)
    {
        _driver = null;
        _wire.ResetAll();
        Loops.Clear();
        _disk.Restart(isPowerCut);
    }

    /// <summary>Gives the stopped host an empty disk.</summary>
    public void Wipe()
    {
        _self = _self with { Key = _self.Key with { DirectoryId = _world.Random.NextUuid() } };
        _disk = new SimDisk(_world.Clock, _world.Random.Split());
        _disk.CreateDirectory(Place);
        _disk.SyncAll();
    }

    /// <summary>Asks this controller, which must be the leader, to remove a voter.</summary>
    public void Remove(ReplicaKey voter, Action<ErrorCode> done) => ControllerChannel.Here(_driver!).Ask<RemoveRaftVoterResponse>(
        new RemoveRaftVoterRequest { ClusterId = Cluster, VoterId = voter.Id, VoterDirectoryId = voter.DirectoryId },
        0,
        long.MaxValue,
        (error, answer) => done(answer?.ErrorCode ?? error));

    /// <summary>Sets a group configuration, a change that needs no brokers.</summary>
    public void SetGroup(string group, Action<ErrorCode> done)
    {
        var request = new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = (sbyte)ConfigKind.Group, ResourceName = group, Configs = [new() { Name = "consumer.session.timeout.ms", Value = "50000" }],
                },
            ],
        };
        ControllerChannel.Here(_driver!).Ask<IncrementalAlterConfigsResponse>(
            request, 1, long.MaxValue, (error, answer) => done(error == ErrorCode.None ? answer!.Responses[0].ErrorCode : error));
    }

    private static Voter VoterOf(int id) =>
        new(new ReplicaKey(id, new Uuid(7, (ulong)id)), [new VoterEndpoint("CONTROLLER", $"c{id}", Port)], 0, 1);
}
