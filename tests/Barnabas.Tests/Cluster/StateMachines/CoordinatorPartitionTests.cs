using Barnabas.Cluster.StateMachines;

namespace Barnabas.Tests.Cluster.StateMachines;

/// <summary>Checks the mapping from IDs to coordinator partitions, which uses Java's string hash.</summary>
public sealed class CoordinatorPartitionTests
{
    [Theory]
    [InlineData("st472705", 42)]
    [InlineData("", 0)]
    [InlineData("polygenelubricants", 0)] // its hash is int.MinValue, which has no absolute value
    public void A_name_lives_where_Java_puts_it(string name, int partition) => Assert.Equal(partition, CoordinatorPartition.Of(name, 50));
}
