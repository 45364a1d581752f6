using System.Net;
using Barnabas.Base;
using Barnabas.Broker;
using Barnabas.Broker.Faults;
using Barnabas.Messages;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;
using static Barnabas.Tests.Broker.Handlers.PartitionServer;

namespace Barnabas.Tests.Embedded;

public class FaultTests
{
    [Fact]
    public async Task Injected_error_is_returned_once_and_the_request_has_no_effect()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        using var client = Connect(broker);
        var topicId = EmbeddedBrokerTests.CreateTopic(client, "t", partitions: 1);
        broker.Faults.Add(ApiKey.Produce, new RequestFault { Error = ErrorCode.NotLeaderOrFollower });
        var request = ProduceTo(topicId, "lost");
        Assert.Equal(ErrorCode.NotLeaderOrFollower, Send(client, request).ErrorCode);
        var stored = Send(client, ProduceTo(topicId, "kept"));
        Assert.Equal((ErrorCode.None, 0L), (stored.ErrorCode, stored.BaseOffset));
        Assert.Equal(0, broker.Faults.Pending);
    }

    [Fact]
    public async Task Lost_response_takes_effect_but_a_dropped_request_does_not()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        using var client = Connect(broker);
        var topicId = EmbeddedBrokerTests.CreateTopic(client, "t", partitions: 1);
        foreach (
            var fault in new[]
            {
                new RequestFault { LosesResponse = true },
                new RequestFault { DropsConnection = true },
            }
        )
        {
            broker.Faults.Add(ApiKey.Produce, fault);
            using var faultyClient = Connect(broker);
            faultyClient.SendMessage(ProduceTo(topicId, "x"), 13);
            Assert.Null(faultyClient.Receive());
        }

        Assert.Equal(1, Send(client, ProduceTo(topicId, "y")).BaseOffset);
    }

    [Fact]
    public async Task Truncated_response_ends_after_the_given_bytes()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        using var client = Connect(broker);
        broker.Faults.Add(ApiKey.Metadata, new RequestFault { TruncatesResponseAfterBytes = 7 });
        client.SendMessage(new MetadataRequest { Topics = [] }, 9);
        var buffer = new byte[64];
        var count = 0;
        for (var read = client.Socket.Receive(buffer); read > 0; read = client.Socket.Receive(buffer.AsSpan(count)))
        {
            count += read;
        }

        Assert.Equal(7, count);
    }

    [Fact]
    public async Task Delay_blocks_only_its_own_connection()
    {
        var time = new ManualTime();
        await using var broker = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions
            {
                TimeProvider = time,
                Config = new Dictionary<string, string> { ["connections.max.idle.ms"] = "-1" },
            }
        );
        using var slow = Connect(broker);
        using var quick = Connect(broker);
        broker.Faults.Add(ApiKey.Metadata, new RequestFault { Delay = TimeSpan.FromSeconds(5) });
        slow.SendMessage(new MetadataRequest { Topics = [] }, 9);
        await TestServer.Until(() => broker.Faults.Pending == 0);
        quick.Call<MetadataResponse>(new MetadataRequest { Topics = [] }, 9);
        Assert.Equal(0, slow.Socket.Available);
        var response = Task.Run(() => slow.ReceiveMessage<MetadataResponse>(9));

        // The timer is set in a turn that this thread cannot observe, so time advances until it has fired.
        await Polling.Until(() => response.IsCompleted, () => time.Advance(TimeSpan.FromSeconds(5)));
        Assert.NotEmpty((await response).Brokers);
    }

    [Fact]
    public async Task Fault_accepts_an_API_name_and_a_clients_error_enum()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        using var client = Connect(broker);
        broker.Faults.Add("Heartbeat", RequestFault.WithError(ClientsErrorCode.NotCoordinatorForGroup), times: 2);
        Assert.Equal(2, broker.Faults.Pending);
        var response = client.Call<HeartbeatResponse>(new HeartbeatRequest { GroupId = "g", MemberId = "m" }, 4);
        Assert.Equal(ErrorCode.NotCoordinator, response.ErrorCode);

        Assert.Throws<ArgumentException>(() => broker.Faults.Add("Hartbeat", new RequestFault()));
        Assert.Throws<ArgumentException>(() => broker.Faults.Add("12", new RequestFault()));
        Assert.Throws<ArgumentException>(() => RequestFault.WithError(ClientsErrorCode.LocalTimedOut));
    }

    private static TestClient Connect(EmbeddedBroker broker) => new(new IPEndPoint(IPAddress.Loopback, broker.Port));

    private static ProduceRequest ProduceTo(Uuid topicId, string value)
    {
        var request = Produce(-1, (0, Batch(value)));
        request.TopicData[0].TopicId = topicId;
        return request;
    }

    private static ProduceResponse.PartitionProduceResponse Send(TestClient client, ProduceRequest request) =>
        client.Call<ProduceResponse>(request, 13).Responses[0].PartitionResponses[0];

    /// <summary>Imitates a client library's enum, with Kafka's codes for broker errors and negative codes for local errors.</summary>
    private enum ClientsErrorCode
    {
        LocalTimedOut = -185,
        NotCoordinatorForGroup = 16,
    }
}
