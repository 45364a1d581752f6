using Barnabas.Broker.ShareState;
using Barnabas.Cluster.ShareState;
using Barnabas.Messages;

namespace Barnabas.Tests.Broker.Shares;

/// <summary>The tagged field that Barnabas adds to ReadShareGroupState.</summary>
public sealed class ReadStateWireTests
{
    [Fact]
    public void Valid_end_offset_of_each_partition_survives_encoding()
    {
        long?[] offsets = [4, null, 0, -1, long.MaxValue];
        var wire = new ReadStateWire();
        var requests = offsets.Select((offset, i) => ShareStateRequest.Read(new("g", new(7, 7), i), 3) with { ValidEndOffset = offset });
        var bytes = MessageCodec.Encode(wire.CreateRequest("g", requests.GroupBy(request => request.Key.TopicId)), 0);

        var received = Assert.Single(wire.ReadRequests(MessageCodec.Decode<ReadShareGroupStateRequest>(bytes, 0)));
        Assert.Equal(offsets, received.Select(request => request.ValidEndOffset));
    }
}
