using Barnabas.Base;
using Barnabas.Broker.Handlers;
using Barnabas.Broker.Network;
using Barnabas.Broker.Platform;
using Barnabas.Messages;
using Barnabas.Tests.Broker.Handlers;

namespace Barnabas.Tests.Broker.Network;

/// <summary>Tests ApiVersions on both transports.</summary>
public sealed class ApiVersionsTests
{
    private static readonly FeatureView Features = new(
        [new SupportedFeatureLevels("metadata.version", 7, 30), new SupportedFeatureLevels("kraft.version", 0, 1)],
        [new FinalizedFeatureLevel("metadata.version", 30)],
        4
    );

    public static TheoryData<TransportKind> Kinds => Transports.Kinds;

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Every_version_lists_the_registered_APIs(TransportKind kind)
    {
        await using var server = new TestServer(kind, Table());
        using var client = server.Connect();
        for (short version = 0; version <= 5; version++)
        {
            var response = Send(client, version, "test", "1.0");
            Assert.Equal(ErrorCode.None, response.ErrorCode);
            Assert.Equal([(0, 0, 13), (18, 0, 5)], response.ApiKeys.Select(Range));
            var names = response.SupportedFeatures.Select(feature => feature.Name);
            Assert.Equal(
                version < 3 ? []
                    : version == 3 ? ["metadata.version"]
                    : ["metadata.version", "kraft.version"],
                names
            );
            Assert.Equal(version < 3 ? -1 : 4, response.FinalizedFeaturesEpoch);
        }
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Unknown_version_gets_a_version_0_error_response(TransportKind kind)
    {
        await using var server = new TestServer(kind, Table());
        using var client = server.Connect();
        client.Send(TestClient.Frame(ApiKey.ApiVersions, 99, 7, [1, 2, 3]));
        var reply = client.Receive();
        Assert.Equal(7, TestClient.GetCorrelationId(reply));
        var response = MessageCodec.Decode<ApiVersionsResponse>(reply.AsSpan(4), 0);
        Assert.Equal(ErrorCode.UnsupportedVersion, response.ErrorCode);
        Assert.Equal([(18, 0, 5)], response.ApiKeys.Select(Range));
    }

    [Theory]
    [InlineData("", "1")]
    [InlineData("-a", "1")]
    [InlineData("a", "1.")]
    [InlineData("a b", "1")]
    public async Task Invalid_client_software_name_or_version_is_rejected(string name, string softwareVersion)
    {
        await using var server = new TestServer(TransportKind.Sockets, Table());
        using var client = server.Connect();
        Assert.Equal(ErrorCode.InvalidRequest, Send(client, 3, name, softwareVersion).ErrorCode);
        Assert.Equal(ErrorCode.None, Send(client, 3, "apache-kafka-java", "4.3.1").ErrorCode);
    }

    [Fact]
    public async Task Wrong_cluster_or_node_id_requires_a_rebootstrap()
    {
        var broker = TestServer.Table(new ApiVersionsHandler(() => Features, "here", 1));
        await using var server = new TestServer(TransportKind.Sockets, broker);
        using var client = server.Connect();
        ErrorCode SendWithIdentity(string? cluster, int node) =>
            client
                .Call<ApiVersionsResponse>(
                    new ApiVersionsRequest
                    {
                        ClientSoftwareName = "a",
                        ClientSoftwareVersion = "1",
                        ClusterId = cluster,
                        NodeId = node,
                    },
                    5
                )
                .ErrorCode;
        Assert.Equal([ErrorCode.None, ErrorCode.None], [SendWithIdentity(null, -1), SendWithIdentity("here", 1)]);
        Assert.Equal(
            [ErrorCode.RebootstrapRequired, ErrorCode.RebootstrapRequired],
            [SendWithIdentity("there", 1), SendWithIdentity("here", 2)]
        );
        Assert.Equal([ErrorCode.InvalidRequest, ErrorCode.InvalidRequest], [SendWithIdentity("here", -1), SendWithIdentity(null, 1)]);
    }

    private static (int, int, int) Range(ApiVersionsResponse.ApiVersion api) => (api.ApiKey, api.MinVersion, api.MaxVersion);

    private static ApiVersionsResponse Send(TestClient client, short version, string name, string softwareVersion)
    {
        var request = new ApiVersionsRequest();
        if (version >= 3)
        {
            request.ClientSoftwareName = name;
            request.ClientSoftwareVersion = softwareVersion;
        }

        client.Send(TestClient.Frame(ApiKey.ApiVersions, version, version, MessageCodec.Encode(request, version)));
        var reply = client.Receive();
        Assert.Equal(version, TestClient.GetCorrelationId(reply));
        return MessageCodec.Decode<ApiVersionsResponse>(reply.AsSpan(4), version);
    }

    private static HandlerTable Table() => TestServer.Table(new ApiVersionsHandler(() => Features), new EchoHandler(ApiKey.Produce));
}
