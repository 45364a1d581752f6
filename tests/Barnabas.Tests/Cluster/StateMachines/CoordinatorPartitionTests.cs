using Barnabas.Cluster.StateMachines;

namespace Barnabas.Tests.Cluster.StateMachines;

/// <summary>Checks the mapping from IDs to coordinator partitions, which uses Java's string hash.</summary>
public sealed class CoordinatorPartitionTests
{
    [Theory]
    [InlineData("st472705", 42)]
    [InlineData("", 0)]
    [InlineData("polygenelubricants", 0)] // its hash is int.MinValue, which has no absolute value
    public void Id_maps_to_the_same_partition_as_in_Kafka(string name, int partition) =>
        Assert.Equal(partition, CoordinatorPartition.GetPartition(name, 50));
}
