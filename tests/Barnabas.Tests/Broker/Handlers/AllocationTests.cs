using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Broker.Handlers;

/// <summary>Measures the allocations of a whole node for produce and fetch: none per record, and almost none per request.</summary>
[Collection(nameof(WholeProcess))]
[Trait("Category", "Slow")]
public sealed class AllocationTests : IAsyncLifetime
{
    private const int WarmupRequests = 2_000;
    private const int MeasuredRequests = 4_000;
    private const int MaxBytesPerRequest = 400;
    private TestNode _node = null!;
    private TestClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _node = await TestNode.Start();
        _node.CreateTopic("t");
        _client = _node.Connect();
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await _node.DisposeAsync();
    }

    [Theory]
    [InlineData(1, 1), InlineData(1, 500), InlineData(-1, 1), InlineData(-1, 500)]
    public void Produce_allocates_almost_nothing(short acks, int records)
    {
        var request = PartitionServer.Produce(acks, (0, Batch(records)));
        AssertAllocatesLittle(ApiKey.Produce, 9, MessageCodec.Encode(request, 9));
    }

    [Theory]
    [InlineData(1, -1), InlineData(500, -1), InlineData(500, 0)]
    public void Fetch_allocates_almost_nothing(int records, int sessionEpoch)
    {
        Assert.Equal(ErrorCode.None, _client.Produce("t", 0, Batch(records)).ErrorCode);
        var request = PartitionServer.Fetch(0, (0, 0));
        request.SessionEpoch = sessionEpoch;
        if (sessionEpoch >= 0)
        {
            // The session fetches the same records repeatedly, like a consumer that seeks.
            request.SessionId = _client.Call<FetchResponse>(request, 12).SessionId;
            request.SessionEpoch = 1;
        }

        AssertAllocatesLittle(ApiKey.Fetch, 12, MessageCodec.Encode(request, 12), sessionEpochOffset: sessionEpoch >= 0 ? 21 : -1);
    }

    private static byte[] Batch(int records) => PartitionServer.Batch([.. Enumerable.Repeat("twenty bytes or so..", records)]);

    private void AssertAllocatesLittle(ApiKey key, short version, byte[] body, int sessionEpochOffset = -1)
    {
        var frame = TestClient.Frame(key, version, 1, body);
        var epochOffset = frame.Length - body.Length + sessionEpochOffset;
        var reply = new byte[1 << 20];
        var before = 0L;
        for (var i = 0; i < WarmupRequests + MeasuredRequests; i++)
        {
            if (i == WarmupRequests)
            {
                before = GC.GetTotalAllocatedBytes(precise: true);
            }

            if (sessionEpochOffset >= 0)
            {
                System.Buffers.Binary.BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(epochOffset), i + 1);
            }

            _client.Send(frame);
            Receive(reply);
        }

        var perRequest = (GC.GetTotalAllocatedBytes(precise: true) - before) / (double)MeasuredRequests;
        Assert.True(perRequest < MaxBytesPerRequest, $"{perRequest:F0} bytes allocated per request");
    }

    private void Receive(byte[] reply)
    {
        Fill(reply.AsSpan(0, 4));
        Fill(reply.AsSpan(0, System.Buffers.Binary.BinaryPrimitives.ReadInt32BigEndian(reply)));
    }

    private void Fill(Span<byte> bytes)
    {
        while (bytes.Length > 0)
        {
            // An assertion here would allocate.
            bytes = bytes[_client.Socket.Receive(bytes)..];
        }
    }
}
