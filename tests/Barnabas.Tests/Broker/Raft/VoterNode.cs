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
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Broker.Raft;
using Barnabas.Broker.Raft.ControllerRuntime;
using Barnabas.Broker.Raft.MetadataFetching;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Raft;

/// <summary>A controller in a multi-node quorum, over real sockets and files. Owned by its test.</summary>
internal sealed class VoterNode : IAsyncDisposable
{
    private readonly IoLoopGroup _group = IoLoopGroup.Acquire(IoLoopGroup.DefaultKind, SystemClock.Instance);
    private readonly TaskCompletionSource<Exception> _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly NetworkServer _server;

    /// <summary>Starts on a directory, formatting it with these voters if it is new.</summary>
    public VoterNode(string directory, string clusterId, VoterSet voters, int id)
    {
        var self = voters.Voters.Single(voter => voter.Key.Id == id);
        var disk = new FileDisk();
        if (!Directory.Exists(directory))
        {
            Directory.CreateDirectory(directory);
            QuorumFormat.Run(disk, directory, voters, SystemClock.Instance.WallMs);
        }

        ITransport transport = _group.Kind == TransportKind.Epoll ? new EpollTransport() : new SocketTransport();
        var config = BrokerConfig.FromSettings([KeyValuePair.Create("node.id", $"{id}")]);
        var live = new LiveConfig(config);
        Driver = new QuorumDriver(
            new QuorumDriverDependencies(
                new MetadataNodeDependencies
                {
                    Disk = disk,
                    LogDirectory = directory,
                    Raft = new RaftSettings(self, VoterSet.Empty) { Seed = (ulong)id },
                    Controller = ControllerSettingsFactory.Create(
                        config,
                        live,
                        new Randomness((ulong)id),
                        clusterId,
                        new Uuid(1, (ulong)id)
                    ),
                    HasPeers = true,
                },
                _group.Control,
                _group.BackgroundLoops,
                SystemClock.Instance,
                exception => _failed.TrySetResult(exception)
            )
            {
                Peers = new QuorumPeers(
                    transport,
                    new Randomness((ulong)id),
                    clusterId,
                    [.. voters.Voters.Where(voter => voter != self).Select(voter => new HostAndPort("127.0.0.1", voter.Endpoints[0].Port))],
                    FetchTimeoutMs: 2000,
                    RetryBackoffMs: 20
                ),
            }
        );
        Driver.Load();
        var apis = new HandlerTable(ApiListeners.Controller);
        ApiHandlers.Register(
            apis,
            new AdminContext(id, clusterId, Driver, ControllerChannel.Local(Driver), () => live.Broker, (_, _, applied) => applied())
        );
        var loop = new Loop("network-control", _group.Control, SystemClock.Instance);
        _server = new NetworkServer(
            transport,
            [loop],
            new NetworkLimits(),
            new NetworkLog((_, exception) => _failed.TrySetResult(exception))
        );
        _server.Listen("CONTROLLER", new IPEndPoint(IPAddress.Loopback, self.Endpoints[0].Port), apis);
        Driver.Start(() => { });
    }

    public QuorumDriver Driver { get; }

    /// <summary>The leader that this node knows, or -1. Fails the test if the node has failed.</summary>
    public int Leader
    {
        get
        {
            Assert.False(_failed.Task.IsCompleted, _failed.Task.IsCompleted ? _failed.Task.Result.ToString() : "");
            return Driver.Status.LeaderId;
        }
    }

    /// <summary>Returns whether the group's configuration is committed on this node.</summary>
    public bool Has(string group) =>
        Driver.Publisher.Image.Configs.Find(new ConfigResource(ConfigKind.Group, group), "consumer.session.timeout.ms") is not null;

    public async ValueTask DisposeAsync()
    {
        var stopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Driver.Stop(stopped.SetResult);
        await stopped.Task.WaitAsync(Polling.Limit);
        var closed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _server.Stop(closed.SetResult);
        _server.AbortConnections();
        await closed.Task.WaitAsync(Polling.Limit);
        _group.Dispose();
    }
}
