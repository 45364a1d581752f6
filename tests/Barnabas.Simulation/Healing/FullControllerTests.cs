using Barnabas.Base.Seams;
using Barnabas.Messages;
using Barnabas.Simulation.Clusters;

namespace Barnabas.Simulation.Healing;

/// <summary>Tests an active controller whose metadata disk is full.</summary>
public sealed class FullControllerTests
{
    [Fact]
    public void Active_controller_resigns_if_the_others_have_space()
    {
        var (world, active) = Start(ClusterKind.DedicatedControllers);
        RejectOneChange(world, active);
        Assert.Null(active.Node!.QuorumLeaderEpoch);

        // As a follower, the node exits unless it can store the log again soon.
        active.Disk.Rewrites = (_, bytes) => bytes;
        world.CreateTopic("accepted", 1);
        Assert.Single(world.Hosts, host => host != active && host.Node!.QuorumLeaderEpoch is not null);
    }

    [Fact]
    public void Active_controller_stays_if_another_voter_lacks_space_too()
    {
        var (world, active) = Start(ClusterKind.Combined);
        LastingFaults.Begin(world, world.Hosts.First(host => host != active), LastingFault.LowSpace);
        world.RunFor(10_000);
        var epoch = active.Node!.QuorumLeaderEpoch;
        Assert.NotNull(epoch);
        RejectOneChange(world, active);
        Assert.Equal(epoch, active.Node.QuorumLeaderEpoch);
    }

    private static (WholeClusterWorld World, ClusterHost Active) Start(ClusterKind kind)
    {
        var world = new WholeClusterWorld(0, cutsPowerOfAll: false, kind);
        world.Bootstrap();
        world.RunUntil(() => world.Hosts.All(host => host.Node!.IsOpen), "the nodes are ready");
        world.CreateTopic();
        world.AwaitTopic();
        return (world, world.Hosts.Single(host => host.Node!.QuorumLeaderEpoch is not null));
    }

    private static void RejectOneChange(WholeClusterWorld world, ClusterHost active)
    {
        var hasFailed = false;
        active.Disk.Rewrites = (path, bytes) =>
        {
            var isMetadata = path.Contains("__cluster_metadata", StringComparison.Ordinal) && Path.GetExtension(path) == ".log";
            hasFailed |= isMetadata;
            return isMetadata ? throw new DiskFullException("full", 28) : bytes;
        };
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = "rejected",
            NumPartitions = 1,
            ReplicationFactor = 1,
        };
        world.Send<CreateTopicsResponse>(new CreateTopicsRequest { TimeoutMs = 100, Topics = [topic] }, node: 1, port: 9092, _ => { });
        world.RunUntil(() => hasFailed, "a write of the metadata log fails");
    }
}
