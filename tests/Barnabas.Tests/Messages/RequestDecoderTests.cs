using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Messages.Wire;

namespace Barnabas.Tests.Messages;

public sealed class RequestDecoderTests
{
    [Fact]
    public void Golden_requests_round_trip_through_a_frame() =>
        GoldenLine.ForEach(line =>
        {
            if (!line.Schema.EndsWith("Request", StringComparison.Ordinal))
            {
                return;
            }

            var key = (ApiKey)MessageTable.Find(line.Schema)!.Key;
            using var writer = new ByteWriter();
            FrameCodec.WriteRequestHeader(writer, key, line.Version, 77, "clïent");
            writer.WriteSpan(line.Bytes);
            var header = RequestDecoder.Decode(writer.Written, out var body);
            Assert.Equal(key, header.Api!.Key);
            Assert.Equal(77, header.CorrelationId);
            Assert.Equal("clïent"u8.ToArray(), header.GetClientId(writer.Written).ToArray());
            Assert.Equal(line.Bytes, MessageCodec.Encode(body!, line.Version));
        });

    [Fact]
    public void Unknown_version_decodes_without_a_body()
    {
        using var writer = new ByteWriter();
        FrameCodec.WriteRequestHeader(writer, ApiKey.ApiVersions, 99, 5, null);
        var header = RequestDecoder.Decode(writer.Written, out var body);
        Assert.Null(body);
        Assert.Equal(99, header.Version);
        Assert.Equal(-1, header.ClientIdLength);
        Assert.Equal(5, header.CorrelationId);
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(4)]
    [InlineData(95)]
    public void Unknown_API_key_is_malformed(short key)
    {
        using var writer = new ByteWriter();
        writer.WriteInt16(key);
        writer.Take(20).Clear();
        var frame = writer.Written.ToArray();
        Assert.Null(RequestDecoder.ReadHeader(frame).Api);
        Assert.Throws<MalformedException>(() => RequestDecoder.Decode(frame, out _));
    }

    [Fact]
    public void ApiVersions_response_always_uses_header_version_0()
    {
        Assert.Equal(0, ApiTable.Get(ApiKey.ApiVersions).ResponseHeaderVersion(4));
        Assert.Equal(2, ApiTable.Get(ApiKey.ApiVersions).RequestHeaderVersion(4));
        Assert.Equal(1, ApiTable.Get(ApiKey.Metadata).ResponseHeaderVersion(9));
        Assert.Equal(0, ApiTable.Get(ApiKey.SaslHandshake).ResponseHeaderVersion(1));
    }

    [Fact]
    public void Response_round_trips_through_a_frame()
    {
        using var writer = new ByteWriter();
        FrameCodec.WriteResponse(writer, new MetadataResponse { ControllerId = 3 }, 12, 9);
        var response = FrameCodec.DecodeResponse<MetadataResponse>(writer.Written, 12, out var correlationId);
        Assert.Equal((3, 9), (response.ControllerId, correlationId));
    }

    [Fact]
    public void Field_missing_from_a_version_is_rejected_unless_ignorable()
    {
        Assert.Throws<UnsupportedVersionException>(() => MessageCodec.Encode(new MetadataRequest { AllowAutoTopicCreation = false }, 3));
        Assert.Throws<UnsupportedVersionException>(() => MessageCodec.Encode(new MetadataRequest { Topics = null }, 0));
        MessageCodec.Encode(new MetadataResponse { ThrottleTimeMs = 5 }, 2);
    }

    [Fact]
    public void Unknown_tags_are_preserved()
    {
        var request = new MetadataRequest { UnknownTags = [new UnknownTag(3, [1, 2]), new UnknownTag(900, [])] };
        var bytes = MessageCodec.Encode(request, 12);
        var again = MessageCodec.Decode<MetadataRequest>(bytes, 12);
        Assert.Equal(request.UnknownTags.Select(tag => tag.Tag), again.UnknownTags!.Select(tag => tag.Tag));
        Assert.Equal(bytes, MessageCodec.Encode(again, 12));
    }

    [Fact]
    public void Unknown_tags_coexist_with_known_tags()
    {
        var response = new FetchResponse { NodeEndpoints = [new() { NodeId = 1 }], UnknownTags = [new UnknownTag(7, [9])] };
        var again = MessageCodec.Decode<FetchResponse>(MessageCodec.Encode(response, 16), 16);
        Assert.Single(again.NodeEndpoints);
        Assert.Equal([9], again.UnknownTags![0].Bytes);
    }

    [Fact]
    public void Array_and_tag_counts_beyond_the_limits_are_rejected()
    {
        var assignment = new ConsumerProtocolAssignment { AssignedPartitions = [new() { Partitions = [.. new int[Codec.MaxArrayCount]] }] };
        MessageCodec.Decode<ConsumerProtocolAssignment>(MessageCodec.Encode(assignment, 0), 0);
        assignment.AssignedPartitions[0].Partitions.Add(0);
        Assert.Throws<MalformedException>(() => MessageCodec.Decode<ConsumerProtocolAssignment>(MessageCodec.Encode(assignment, 0), 0));

        var tags = Enumerable.Range(0, Codec.MaxTagCount).Select(tag => new UnknownTag((uint)tag, []));
        var request = new MetadataRequest { UnknownTags = [.. tags] };
        MessageCodec.Decode<MetadataRequest>(MessageCodec.Encode(request, 12), 12);
        request.UnknownTags.Add(new UnknownTag(uint.MaxValue, []));
        Assert.Throws<MalformedException>(() => MessageCodec.Decode<MetadataRequest>(MessageCodec.Encode(request, 12), 12));
    }
}
