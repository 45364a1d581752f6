using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Config;
using Barnabas.Broker.Platform;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Broker.Platform.Sockets;
using Barnabas.Broker.Raft;
using Barnabas.Broker.Raft.MetadataFetching;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Shared;
using Barnabas.Tests.Cluster.Controller;

namespace Barnabas.Tests.Broker.Raft;

/// <summary>An observer that replicates a controller's metadata log over real sockets. Owned by its test.</summary>
internal sealed class Observer : IDisposable
{
    private readonly IoLoopGroup _group = IoLoopGroup.Acquire(IoLoopGroup.DefaultKind, SystemClock.Instance);
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<Exception> _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Starts on a directory, which may be empty.</summary>
    public Observer(string directory, string clusterId, params int[] ports)
    {
        Directory = directory;
        using var settings = new QuorumFixture();
        Driver = new QuorumDriver(
            new QuorumDriverDependencies(
                new MetadataNodeDependencies
                {
                    Disk = new FileDisk(),
                    LogDirectory = directory,
                    Raft = new RaftSettings(new Voter(new ReplicaKey(2, new Uuid(7, 7)), [], 0, 1), VoterSet.Empty),
                    Controller = settings.Settings,
                    HasPeers = true,
                },
                _group.Control,
                _group.BackgroundLoops,
                SystemClock.Instance,
                _failed.SetResult
            )
            {
                Peers = new QuorumPeers(
                    _group.Kind == TransportKind.Epoll ? new EpollTransport() : new SocketTransport(),
                    new Randomness(1),
                    clusterId,
                    [.. ports.Select(port => new HostAndPort("127.0.0.1", port))],
                    FetchTimeoutMs: 2_000,
                    RetryBackoffMs: 20
                ),
            }
        );
        Driver.Load();
        Driver.Start(_ready.SetResult);
    }

    public QuorumDriver Driver { get; }

    public string Directory { get; }

    public MetadataImage Image => Driver.Publisher.Image;

    /// <summary>The bytes of the first log segment on disk.</summary>
    public byte[] Log => ReadLog(Directory);

    /// <summary>Completes with the observer's fatal failure.</summary>
    public Task<Exception> Failed => _failed.Task.WaitAsync(Polling.Limit);

    public static byte[] ReadLog(string directory) =>
        File.ReadAllBytes(Path.Join(directory, MetadataLog.DirectoryName, "00000000000000000000.log"));

    /// <summary>Waits until the observer has everything that was committed when it started.</summary>
    public async Task CatchUp()
    {
        await Task.WhenAny(_ready.Task, _failed.Task).WaitAsync(Polling.Limit);
        Assert.False(_failed.Task.IsCompleted, _failed.Task.IsCompleted ? _failed.Task.Result.ToString() : "");
    }

    public async Task Stop()
    {
        var stopped = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Driver.Stop(stopped.SetResult);
        await stopped.Task.WaitAsync(Polling.Limit);
    }

    public void Dispose() => _group.Dispose();
}
