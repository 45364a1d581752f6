using Barnabas.Client.Partitioners;
using Barnabas.Protocol.Records;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Partitioners;

public sealed class KeyPartitionerTests
{
    [Theory]
    [InlineData(KeyHash.Murmur2, "murmur2.txt")]
    [InlineData(KeyHash.Crc32, "crc32.txt")]
    public void Keys_go_to_the_partitions_that_other_clients_choose(KeyHash hash, string recorded)
    {
        var expected = File.ReadAllText(Checkout.At("tests/Barnabas.Client.Tests/Partitioners/" + recorded)).Split(' ').Select(int.Parse);
        Assert.Equal(expected, TestKeys.All().Select(key => KeyPartitioner.GetPartition(key, hash, 997)));
    }

    [Theory]
    [InlineData(KeyHash.Murmur2)]
    [InlineData(KeyHash.Crc32)]
    [InlineData(KeyHash.None)]
    public void Record_without_a_key_has_no_fixed_partition(KeyHash hash) =>
        Assert.Equal(-1, KeyPartitioner.GetPartition(OptionalBytes.Null, hash, 3));

    [Fact]
    public void Key_is_ignored_without_a_key_hash() => Assert.Equal(-1, KeyPartitioner.GetPartition(new byte[] { 1 }, KeyHash.None, 3));
}
