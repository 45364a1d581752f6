using Barnabas.Base;

namespace Barnabas.Tests.Broker.Handlers.Partitions;

/// <summary>Tests the protection of the coordinators' internal topics.</summary>
public sealed class InternalTopicTests
{
    [Theory]
    [InlineData("__consumer_offsets"), InlineData("__transaction_state")]
    public async Task Produce_to_an_internal_topic_is_rejected(string topic)
    {
        await using var node = await TestNode.Start();
        node.CreateTopic(topic, partitions: 1);
        using var client = node.Connect();
        Assert.Equal(ErrorCode.InvalidTopicException, client.Produce(topic, 0, PartitionServer.Batch("v")).ErrorCode);
    }
}
