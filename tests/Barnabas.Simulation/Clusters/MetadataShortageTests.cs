using Barnabas.Base.Seams;
using Barnabas.Broker.Raft;
using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Clusters;

/// <summary>Tests a broker that cannot store the metadata records that it fetches.</summary>
public sealed class MetadataShortageTests
{
    private readonly WholeClusterWorld _world = new(0, cutsPowerOfAll: false, ClusterKind.DedicatedControllers);
    private readonly ClusterHost _broker;

    public MetadataShortageTests()
    {
        _world.Bootstrap();
        _broker = _world.Hosts[0];
        _world.RunUntil(() => _broker.Node!.IsOpen, "the broker is ready");
        _world.RunFor(1_000);
        _broker.Disk.Rewrites = (path, bytes) =>
            path.EndsWith(".log", StringComparison.Ordinal) && IsFull ? throw new DiskFullException("full", 28) : bytes;
        _world.CreateTopic("t", 1);
    }

    private bool IsFull { get; set; } = true;

    [Fact]
    public void Broker_catches_up_after_a_short_shortage()
    {
        _world.RunFor((int)MetadataWriteRetry.MaxWaitMs / 2);
        Assert.Null(_broker.Node!.Image.Topics.Find("t"));
        IsFull = false;
        _world.RunUntil(() => _broker.Node.Image.Topics.Find("t") is not null, "the broker has the topic");
        _world.RunFor((int)MetadataWriteRetry.MaxWaitMs);
    }

    [Fact]
    public void Broker_exits_instead_of_serving_outdated_metadata()
    {
        Assert.Throws<ViolationException>(() => _world.RunFor((int)MetadataWriteRetry.MaxWaitMs * 2));
        Assert.IsType<DiskFullException>(_broker.Node!.Failure);
    }
}
