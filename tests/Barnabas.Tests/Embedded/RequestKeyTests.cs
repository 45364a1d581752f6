using System.Net;
using System.Net.Sockets;
using Barnabas.Base;
using Barnabas.Broker.Faults;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Embedded;

/// <summary>Tests the keys that limit connections, requests and responses, with a manual clock.</summary>
public sealed class RequestKeyTests
{
    private const sbyte BrokerResource = 4;

    [Fact]
    [ConfigKey("max.connections")]
    public async Task Connections_beyond_the_limit_wait_until_one_closes_or_the_limit_is_raised()
    {
        await using var broker = await ConfiguredBroker.Start("max.connections=1");
        using var second = ConnectAndSend(broker);
        using var third = ConnectAndSend(broker);
        Assert.All(Enumerable.Range(0, 100), _ => Assert.True(Responds(broker.Client)));
        Assert.Equal(0, second.Socket.Available + third.Socket.Available);
        Set(broker, "max.connections", "2");
        Assert.NotNull(second.Receive());
        Assert.All(Enumerable.Range(0, 100), _ => Assert.True(Responds(broker.Client)));
        Assert.Equal(0, third.Socket.Available);
        second.Dispose();
        Assert.NotNull(third.Receive());
    }

    [Theory]
    [InlineData("max.connections.per.ip", "1")]
    [InlineData("max.connections.per.ip.overrides", "127.0.0.1:1")]
    public async Task Per_address_limit_can_be_set_dynamically(string key, string value)
    {
        await using var broker = await ConfiguredBroker.Start("");
        using (var other = ConnectAndSend(broker))
        {
            Assert.NotNull(other.Receive());
        }

        Set(broker, key, value);
        using var rejected = ConnectAndSend(broker);
        Assert.Null(rejected.Receive());
    }

    [Fact]
    [ConfigKey("socket.listen.backlog.size")]
    public async Task Listen_backlog_limits_pending_connections()
    {
        await using var broker = await ConfiguredBroker.Start("max.connections=1 socket.listen.backlog.size=4");
        var sockets = Enumerable.Range(0, 30).Select(_ => new Socket(SocketType.Stream, ProtocolType.Tcp)).ToList();
        var connects = sockets.ConvertAll(s => s.ConnectAsync(IPAddress.Loopback, broker.Broker.Port));
        await Task.WhenAll(connects.Take(4));
        Assert.InRange(connects.Count(c => c.IsCompletedSuccessfully), 4, 6);
        sockets.ForEach(s => s.Dispose());
        await Task.WhenAll(connects.Select(c => c.ContinueWith(t => t.Exception, TaskScheduler.Default)));
    }

    [Fact]
    [ConfigKey("queued.max.requests")]
    public async Task Queued_request_limit_stops_reading_from_sockets()
    {
        await using var broker = await ConfiguredBroker.Start("queued.max.requests=1");
        using var slow = broker.Connect();
        using var other = broker.Connect();
        broker.Broker.Faults.Add(ApiKey.Metadata, new RequestFault { Delay = TimeSpan.FromSeconds(5) });
        slow.SendMessage(new MetadataRequest { Topics = [] }, 9);
        await TestServer.Until(() => broker.Broker.Faults.Pending == 0);

        // The delayed request counts shortly after it starts. From then on, other connections are not read.
        List<TestClient> clients = [other, broker.Client],
            responding = clients;
        Polling.Until(() =>
        {
            responding.ForEach(client => client.SendMessage(new ApiVersionsRequest(), 0));
            responding = clients.FindAll(client => client.Socket.Poll(TimeSpan.FromMilliseconds(100), SelectMode.SelectRead));
            responding.ForEach(client => Assert.NotNull(client.Receive()));
            return responding.Count == 0;
        });
        await broker.AdvanceUntil(() => slow.Socket.Available > 0, TimeSpan.FromSeconds(1));
        Assert.NotNull(slow.Receive());
        Assert.NotNull(other.Receive());
        Assert.NotNull(broker.Client.Receive());
    }

    [Fact]
    [ConfigKey("queued.max.request.bytes")]
    public async Task Queued_bytes_limit_stops_reading_from_sockets()
    {
        await using var broker = await ConfiguredBroker.Start("queued.max.request.bytes=70000 socket.request.max.bytes=70000");
        using var first = broker.Connect();
        using var second = broker.Connect();
        using var other = broker.Connect();
        var frame = TestClient.Frame(ApiKey.ApiVersions, 0, 1, new byte[60_000]);
        first.Send(frame.AsSpan(0, 50_000));
        second.Send(frame.AsSpan(0, 50_000));

        // Once both partial requests have arrived, other connections are not read.
        do
        {
            other.SendMessage(new ApiVersionsRequest(), 0);
        } while (other.Socket.Poll(TimeSpan.FromMilliseconds(100), SelectMode.SelectRead) && other.Receive() is not null);
        first.Send(frame.AsSpan(50_000));
        second.Send(frame.AsSpan(50_000));
        Assert.NotNull(other.Receive());
    }

    [Fact]
    [ConfigKey("fetch.max.bytes")]
    public async Task Fetch_response_size_is_limited()
    {
        await using var broker = await ConfiguredBroker.Start("fetch.max.bytes=3000");
        broker.Create("t");
        for (var i = 0; i < 10; i++)
        {
            broker.Produce("t", valueBytes: 1000);
        }

        Assert.InRange(Fetch(broker, sessionEpoch: -1).Responses[0].Partitions[0].Records!.Length, 1000, 3000);
    }

    [Fact]
    [ConfigKey("max.incremental.fetch.session.cache.slots")]
    public async Task Number_of_fetch_sessions_is_limited()
    {
        await using var broker = await ConfiguredBroker.Start("max.incremental.fetch.session.cache.slots=1");
        broker.Create("t");
        broker.Produce("t");
        Assert.NotEqual(0, Fetch(broker, sessionEpoch: 0).SessionId);
        Assert.Equal(0, Fetch(broker, sessionEpoch: 0).SessionId);
    }

    [Theory]
    [InlineData("")]
    [InlineData("super.users=User:ANONYMOUS authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")]
    public async Task Follower_evicts_the_fetch_session_of_a_consumer_but_not_of_a_follower(string settings)
    {
        await using var broker = await ConfiguredBroker.Start($"max.incremental.fetch.session.cache.slots=1 {settings}");
        broker.Create("t");
        broker.Produce("t");
        var consumer = Fetch(broker, sessionEpoch: 0).SessionId;
        Assert.NotEqual(0, Fetch(broker, sessionEpoch: 0, replicaId: 7).SessionId);
        Assert.Equal(ErrorCode.FetchSessionIdNotFound, Fetch(broker, sessionEpoch: 1, sessionId: consumer).ErrorCode);
        Assert.Equal(0, Fetch(broker, sessionEpoch: 0).SessionId);
        Assert.Equal(0, Fetch(broker, sessionEpoch: 0, replicaId: 8).SessionId);
    }

    [Fact]
    public async Task Unauthorized_follower_evicts_no_fetch_session()
    {
        await using var broker = await ConfiguredBroker.Start(
            "max.incremental.fetch.session.cache.slots=1 authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
        );
        var consumer = Fetch(broker, sessionEpoch: 0).SessionId;
        Assert.Equal(0, Fetch(broker, sessionEpoch: 0, replicaId: 7).SessionId);
        Assert.Equal(ErrorCode.None, Fetch(broker, sessionEpoch: 1, sessionId: consumer).ErrorCode);
    }

    [Fact]
    [ConfigKey("max.request.partition.size.limit")]
    public async Task DescribeTopicPartitions_page_size_is_limited()
    {
        await using var broker = await ConfiguredBroker.Start("max.request.partition.size.limit=3");
        broker.Create("t", partitions: 5);
        var response = broker.Client.Call<DescribeTopicPartitionsResponse>(
            new DescribeTopicPartitionsRequest { ResponsePartitionLimit = 100, Topics = [new() { Name = "t" }] },
            0
        );
        Assert.Equal(3, response.Topics[0].Partitions.Count);
        Assert.Equal(3, response.NextCursor!.PartitionIndex);
    }

    [Theory]
    [InlineData("log.message.timestamp.before.max.ms=1000", "", -1001)]
    [InlineData("", "message.timestamp.before.max.ms=1000", -1001)]
    [InlineData("log.message.timestamp.after.max.ms=1000", "", 1001)]
    [InlineData("", "message.timestamp.after.max.ms=1000", 1001)]
    [ConfigKey("log.message.timestamp.before.max.ms")]
    [ConfigKey("message.timestamp.before.max.ms")]
    [ConfigKey("log.message.timestamp.after.max.ms")]
    [ConfigKey("message.timestamp.after.max.ms")]
    public async Task Record_timestamps_outside_the_bounds_are_rejected(string brokerSetting, string topicSetting, int beyondMs)
    {
        await using var broker = await ConfiguredBroker.Start(brokerSetting);
        broker.Create("t", topicSetting);
        broker.Create("wide", "message.timestamp.before.max.ms=5000 message.timestamp.after.max.ms=5000");
        Assert.Equal(ErrorCode.InvalidTimestamp, broker.Produce("t", timestampMs: broker.NowMs + beyondMs).ErrorCode);
        Assert.Equal(ErrorCode.None, broker.Produce("t", timestampMs: broker.NowMs + beyondMs - Math.Sign(beyondMs)).ErrorCode);
        Assert.Equal(ErrorCode.None, broker.Produce("wide", timestampMs: broker.NowMs + beyondMs).ErrorCode);
    }

    [Fact]
    [ConfigKey("barnabas.produce.check")]
    public async Task Compressed_batches_are_validated_unless_the_check_is_header()
    {
        await using var broker = await ConfiguredBroker.Start("");
        broker.Create("t");
        var corrupt = ConfiguredBroker.Batch(100, broker.NowMs, new BatchOptions { Compression = CompressionType.Lz4 });
        corrupt.AsSpan(RecordBatchHeader.HeaderBytes).Fill(0x55);
        BatchStamp.SetCrc(corrupt);
        Assert.Equal(ErrorCode.UnknownServerError, broker.Client.Produce("t", 0, corrupt).ErrorCode);
        Set(broker, "barnabas.produce.check", "header");
        Assert.Equal(ErrorCode.None, broker.Client.Produce("t", 0, corrupt).ErrorCode);
    }

    [Theory]
    [InlineData("max.decompressed.message.bytes=1000", "")]
    [InlineData("barnabas.produce.check=header", "max.decompressed.message.bytes=1000")]
    [ConfigKey("max.decompressed.message.bytes")]
    public async Task Compressed_batch_with_an_oversized_record_is_rejected(string brokerSetting, string topicSetting)
    {
        await using var broker = await ConfiguredBroker.Start(brokerSetting);
        broker.Create("t", topicSetting);
        var zstd = new BatchOptions { Compression = CompressionType.Zstd };
        Assert.Equal(
            [ErrorCode.None, ErrorCode.None, ErrorCode.InvalidRecord],
            new[]
            {
                broker.Produce("t", valueBytes: 5_000),
                broker.Produce("t", valueBytes: 900, options: zstd),
                broker.Produce("t", valueBytes: 5_000, options: zstd),
            }.Select(response => response.ErrorCode)
        );
    }

    private static void Set(ConfiguredBroker broker, string key, string value)
    {
        var response = broker.Client.Call<IncrementalAlterConfigsResponse>(
            new IncrementalAlterConfigsRequest
            {
                Resources =
                [
                    new()
                    {
                        ResourceType = BrokerResource,
                        ResourceName = "1",
                        Configs = [new() { Name = key, Value = value }],
                    },
                ],
            },
            1
        );
        Assert.Equal(ErrorCode.None, response.Responses[0].ErrorCode);
    }

    private static FetchResponse Fetch(ConfiguredBroker broker, int sessionEpoch, int sessionId = 0, int replicaId = -1)
    {
        var request = PartitionServer.Fetch(maxWaitMs: 0, (0, 0));
        (request.SessionEpoch, request.SessionId, request.ReplicaId) = (sessionEpoch, sessionId, replicaId);
        return broker.Client.Call<FetchResponse>(request, 12);
    }

    private static TestClient ConnectAndSend(ConfiguredBroker broker)
    {
        var client = broker.Connect();
        client.SendMessage(new ApiVersionsRequest(), 0);
        return client;
    }

    private static bool Responds(TestClient client)
    {
        client.SendMessage(new ApiVersionsRequest(), 0);
        return client.Receive() is not null;
    }
}
