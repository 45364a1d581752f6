using Barnabas.Cluster.Metadata;
using Barnabas.Tests.Cluster.LogManagement.Moves;
using Barnabas.Tests.Cluster.Metadata;

namespace Barnabas.Tests.Cluster.Partitions;

/// <summary>Checks metadata changes that arrive before a replica's shard has applied the previous one.</summary>
public sealed class ReplicaConfigOrderTests
{
    [Fact]
    public void Partition_change_keeps_the_configuration_change_before_it()
    {
        using var fixture = new MovesFixture();
        var topic = fixture.CreateTopic("t");
        fixture.Config = fixture.Config with { RetentionMs = -1 };
        fixture.Publish(Records.Config(ConfigKind.Topic, "t", "retention.ms", "-1"));
        fixture.Publish(Records.Change(topic, 0, change => change.Isr = [1]));
        fixture.Pump();
        Assert.Equal(-1, fixture.Find()!.State.Config.RetentionMs);
    }
}
