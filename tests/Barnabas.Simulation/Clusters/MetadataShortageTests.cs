using Barnabas.Base.Seams;
using Barnabas.Broker.Raft;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Clusters;

/// <summary>Tests nodes that cannot store their metadata.</summary>
public sealed class MetadataShortageTests
{
    private readonly WholeClusterWorld _world = new(0, cutsPowerOfAll: false, ClusterKind.DedicatedControllers);
    private readonly ClusterHost _broker,
        _active;

    public MetadataShortageTests()
    {
        _world.Bootstrap();
        _broker = _world.Hosts[0];
        _world.RunUntil(() => _world.Hosts.All(host => host.Node!.IsOpen), "the nodes are ready");
        _world.RunFor(1_000);
        _active = _world.Hosts.Single(host => host.Node!.QuorumLeaderEpoch is not null);
    }

    [Fact]
    public void Broker_catches_up_after_a_short_shortage()
    {
        FillDisk(_broker, ".log");
        _world.CreateTopic("t", 1);
        _world.RunFor(MetadataWriteRetry.MaxWaitMs / 2);
        Assert.Null(_broker.Node!.Image.Topics.Find("t"));
        _broker.Disk.Rewrites = (_, bytes) => bytes;
        _world.RunUntil(() => _broker.Node.Image.Topics.Find("t") is not null, "the broker has the topic");
        _world.RunFor(MetadataWriteRetry.MaxWaitMs);
    }

    [Fact]
    public void Broker_exits_instead_of_serving_outdated_metadata()
    {
        FillDisk(_broker, ".log");
        _world.CreateTopic("t", 1);
        AssertExits(_broker);
    }

    [Fact]
    public void Node_exits_if_it_cannot_store_the_result_of_an_election()
    {
        FillDisk(_broker, "quorum-state.tmp");
        _active.Stop(StopKind.ProcessCrash);
        AssertExits(_broker);
    }

    [Fact]
    public void New_leader_steps_down_if_it_cannot_begin_its_epoch()
    {
        var others = _world.Hosts.TakeLast(_world.Size).Where(host => host != _active).ToList();
        others.ForEach(host => FillDisk(host, ".log"));
        _active.Stop(StopKind.ProcessCrash);
        _world.RunUntil(() => others.Exists(IsWaiting), "a controller is elected");
        Assert.Null(others.First(IsWaiting).Node!.QuorumLeaderEpoch);

        others.ForEach(host => host.Disk.Rewrites = (_, bytes) => bytes);
        _world.CreateTopic("t", 1);

        static bool IsWaiting(ClusterHost host) =>
            host.Node!.Warnings.Any(line => line.Contains("cannot change the metadata log", StringComparison.Ordinal));
    }

    private static void FillDisk(ClusterHost host, string suffix) =>
        host.Disk.Rewrites = (path, bytes) =>
            path.EndsWith(suffix, StringComparison.Ordinal) ? throw new DiskFullException("full", 28) : bytes;

    private void AssertExits(ClusterHost host)
    {
        _world.RunFor(MetadataWriteRetry.MaxWaitMs / 2);
        Assert.Throws<ViolationException>(() => _world.RunFor(MetadataWriteRetry.MaxWaitMs * 2));
        Assert.IsType<DiskFullException>(host.Node!.Failure);
    }
}
