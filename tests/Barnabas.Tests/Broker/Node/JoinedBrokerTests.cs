using System.Net;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Broker.ControllerClient;
using Barnabas.Cluster.Security;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;
using Barnabas.Tests.Log;

namespace Barnabas.Tests.Broker.Node;

/// <summary>Tests a broker without the controller role that joins another node's cluster in the same process.</summary>
public sealed class JoinedBrokerTests
{
    private readonly int _port = Ports.Take();

    [ConfigKey("controller.quorum.bootstrap.servers")]
    [Fact]
    public async Task Broker_waits_for_the_controller_then_replicates_and_forwards_requests()
    {
        await using var first = TestNode.With(["data"], $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{_port}");
        first.OpensController = true;
        await using var second = CreateBroker();
        var joining = second.Start();
        Polling.Until(() => second.Log.Contains("is waiting for a controller", StringComparison.Ordinal));
        Assert.False(joining.IsCompleted);
        await first.Start();
        await joining.WaitAsync(Polling.Limit);

        using var firstClient = first.Connect();
        using var secondClient = second.Connect();
        Assert.Equal(GetClusterId(firstClient), GetClusterId(secondClient));
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = "both",
            NumPartitions = 2,
            ReplicationFactor = 2,
            Configs = [new() { Name = "min.insync.replicas", Value = "2" }],
        };
        var created = secondClient.Call<CreateTopicsResponse>(new CreateTopicsRequest { TimeoutMs = 30_000, Topics = [topic] }, 7).Topics[
            0
        ];
        Assert.Equal(ErrorCode.None, created.ErrorCode);

        // Each broker leads one partition, and acknowledges a record once the other has replicated it.
        for (var partition = 0; partition < 2; partition++)
        {
            var (index, batch) = (partition, LogFixture.Batch(3, new BatchOptions()));
            var errors = Polling.Retry(
                () =>
                    (TestClient[])[firstClient, secondClient] is var clients
                        ? clients.Select(client => client.Produce("both", index, batch).ErrorCode).ToList()
                        : [],
                codes => !codes.Contains(ErrorCode.None)
            );
            Assert.Equal([ErrorCode.None, ErrorCode.NotLeaderOrFollower], errors.Order());
        }
    }

    [Fact]
    public async Task Envelope_accepts_only_forwardable_requests()
    {
        await using var node = TestNode.With(["data"], $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{_port}");
        node.OpensController = true;
        await node.Start();
        using var controller = new TestClient(new IPEndPoint(IPAddress.Loopback, _port));
        var creation = new CreateTopicsRequest
        {
            TimeoutMs = 30_000,
            Topics =
            [
                new()
                {
                    Name = "a",
                    NumPartitions = 1,
                    ReplicationFactor = 1,
                },
            ],
        };
        var response = Send(controller, creation, 7);
        Assert.Equal(ErrorCode.None, response.ErrorCode);
        var created = FrameCodec.DecodeResponse<CreateTopicsResponse>(response.ResponseData, 7, out var correlationId);
        Assert.Equal((5, "a", ErrorCode.None), (correlationId, created.Topics[0].Name, created.Topics[0].ErrorCode));
        Assert.Equal(ErrorCode.InvalidRequest, Send(controller, new BrokerHeartbeatRequest(), 0).ErrorCode);
        Assert.Equal(ErrorCode.InvalidRequest, Send(controller, new MetadataRequest(), 9).ErrorCode);
        Assert.Equal(ErrorCode.PrincipalDeserializationFailure, Send(controller, creation, 7, principal: [0, 0, 9]).ErrorCode);
    }

    [Fact]
    public async Task Broker_with_invalid_controller_settings_fails_with_advice()
    {
        await using var node = TestNode.With(["data"], "process.roles=broker", "listeners=PLAINTEXT://127.0.0.1:0");
        Assert.Contains("set controller.quorum.bootstrap.servers=host:port", await node.AssertStartupFails(), StringComparison.Ordinal);
        node.Settings.Add("controller.quorum.bootstrap.servers=nonsense");
        Assert.Contains("'nonsense' is not host:port", await node.AssertStartupFails(), StringComparison.Ordinal);
        node.Settings[^1] = $"controller.quorum.bootstrap.servers=127.0.0.1:{_port}";
        node.Settings[1] = $"listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:{_port}";
        Assert.Contains("remove it from listeners", await node.AssertStartupFails(), StringComparison.Ordinal);
    }

    private TestNode CreateBroker() =>
        TestNode.With(
            ["data"],
            "process.roles=broker",
            "node.id=2",
            "listeners=PLAINTEXT://127.0.0.1:0",
            $"controller.quorum.bootstrap.servers=127.0.0.1:{_port}"
        );

    private static string GetClusterId(TestClient client) =>
        client.Call<DescribeClusterResponse>(new DescribeClusterRequest(), 0).ClusterId;

    private static EnvelopeResponse Send(TestClient controller, IMessage request, short version, byte[]? principal = null)
    {
        using var frame = new ByteWriter();
        FrameCodec.WriteRequest(frame, request, version, correlationId: 5, "client");
        var envelope = new EnvelopeRequest
        {
            RequestData = frame.Written.ToArray(),
            RequestPrincipal = principal ?? ForwardedPrincipal.Write(Principal.Anonymous),
            ClientHostAddress = [127, 0, 0, 1],
        };
        return controller.Call<EnvelopeResponse>(envelope, 0);
    }
}
