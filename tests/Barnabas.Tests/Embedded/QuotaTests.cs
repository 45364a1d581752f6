using Barnabas.Base;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Embedded;

/// <summary>Tests quotas as a client observes them, with a manual clock.</summary>
public sealed class QuotaTests
{
    private const string Produced = "producer_byte_rate",
        Fetched = "consumer_byte_rate",
        Connections = "connection_creation_rate";
    private const int Megabyte = 1_000_000;

    [Fact]
    public async Task Producer_is_limited_to_its_rate_in_the_long_run()
    {
        await using var broker = await ConfiguredBroker.Start("");
        broker.Create("t");
        Set(broker, Produced, 100_000, clientId: "test");
        var (sent, passedMs) = (0L, 0L);
        while (passedMs < 600_000)
        {
            var response = Produce(broker.Client, broker, valueBytes: 50_000);
            sent += 50_000;
            passedMs += await Wait(broker, response.ThrottleTimeMs);
        }

        // The initial burst of ten seconds adds slightly to the rate.
        Assert.InRange(sent / (passedMs / 1000.0), 0.97 * 100_000, 1.03 * 100_000);
    }

    /// <summary>A consumer must not starve if its fetches are larger than its quota.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Consumer_gets_its_rate_even_if_one_fetch_exceeds_it()
    {
        await using var broker = await ConfiguredBroker.Start("");
        broker.Create("t");
        for (var i = 0; i < 60; i++)
        {
            Produce(broker.Client, broker, valueBytes: Megabyte);
        }

        Set(broker, Fetched, Megabyte, clientId: "test");
        var (receivedBytes, offset, passedMs, throttledCount) = (0L, 0L, 0L, 0);
        while (offset < 60)
        {
            var response = broker.Client.Call<FetchResponse>(Fetch(offset, maxBytes: 50 * Megabyte), 12);
            var records = response.Responses.Count == 0 ? null : response.Responses[0].Partitions[0].Records;
            Assert.InRange(records?.Length ?? 0, 0, 10 * Megabyte);

            // As in Kafka, a throttled response is empty, and a response with records is not throttled.
            Assert.Equal(response.ThrottleTimeMs > 0, records is null);
            throttledCount += records is null ? 1 : 0;
            receivedBytes += records?.Length ?? 0;
            offset += records is null ? 0 : Batches(records);
            passedMs += await Wait(broker, response.ThrottleTimeMs);
        }

        Assert.NotEqual(0, throttledCount);
        Assert.InRange(receivedBytes - (20L * Megabyte), passedMs * 900, passedMs * 1_100);
    }

    [Fact]
    public async Task Quota_changes_apply_immediately_and_survive_a_restart()
    {
        await using var broker = await ConfiguredBroker.Start("");
        broker.Create("t");
        Assert.Equal(0, Produce(broker.Client, broker, valueBytes: 200_000).ThrottleTimeMs);
        Set(broker, Produced, 10_000, user: "ANONYMOUS");
        Assert.InRange(Produce(broker.Client, broker, valueBytes: 200_000).ThrottleTimeMs, 10_000, 10_100);
        await Wait(broker, 10_100);

        Set(broker, Produced, Megabyte, user: "ANONYMOUS");
        Assert.Equal(0, Produce(broker.Client, broker, valueBytes: 200_000).ThrottleTimeMs);
        Set(broker, Produced, 5_000, user: "ANONYMOUS");
        await broker.Stop();
        await broker.Start();
        Assert.InRange(Produce(broker.Client, broker, valueBytes: 200_000).ThrottleTimeMs, 29_000, 30_000);
        await Wait(broker, 30_000);

        Set(broker, Produced, null, user: "ANONYMOUS");
        Assert.Equal(0, Produce(broker.Client, broker, valueBytes: 200_000).ThrottleTimeMs);
    }

    [Fact]
    public async Task Pipelined_request_waits_for_the_throttle_time()
    {
        await using var broker = await ConfiguredBroker.Start("");
        broker.Create("t");
        Set(broker, Produced, 100, clientId: "test");
        var request = PartitionServer.Produce(1, (0, ConfiguredBroker.Batch(valueBytes: 2_000, broker.NowMs, new BatchOptions())));
        broker.Client.Send(TestClientMessages.Frames(9, request, request));
        var waitMs = broker.Client.ReceiveMessage<ProduceResponse>(9).ThrottleTimeMs;
        Assert.Equal(1, broker.Broker.Running!.Replicas.Find("t", 0)!.View.LogEndOffset);
        await broker.AdvanceUntil(() => broker.Client.Socket.Available > 0, TimeSpan.FromMilliseconds(waitMs));
        Assert.Equal(1, broker.Client.ReceiveMessage<ProduceResponse>(9).Responses[0].PartitionResponses[0].BaseOffset);
    }

    [Fact]
    public async Task Fetch_session_continues_after_a_throttled_fetch()
    {
        await using var broker = await ConfiguredBroker.Start("");
        broker.Create("t");
        Produce(broker.Client, broker, valueBytes: 50_000);
        Set(broker, Fetched, 1_000, clientId: "test");
        var first = broker.Client.Call<FetchResponse>(Fetch(0, sessionEpoch: 0), 12);
        Assert.NotEqual(0, first.SessionId);
        var second = broker.Client.Call<FetchResponse>(Fetch(0, sessionEpoch: 1, first.SessionId), 12);
        Assert.Equal((first.SessionId, 0, ErrorCode.None), (second.SessionId, second.Responses.Count, second.ErrorCode));
        Assert.InRange(second.ThrottleTimeMs, 30_000, 30_000);
        await Wait(broker, 60_000);
        var third = broker.Client.Call<FetchResponse>(Fetch(0, sessionEpoch: 2, first.SessionId), 12);
        Assert.Equal(ErrorCode.None, third.ErrorCode);
        Assert.NotEmpty(third.Responses[0].Partitions[0].Records!);

        // A throttled fetch does not create a new session.
        var throttled = broker.Client.Call<FetchResponse>(Fetch(0, sessionEpoch: 0), 12);
        Assert.Equal((0, 0, ErrorCode.None), (throttled.SessionId, throttled.Responses.Count, throttled.ErrorCode));
        Assert.NotEqual(0, throttled.ThrottleTimeMs);
    }

    [Fact]
    public async Task Followers_are_not_throttled_by_client_quotas()
    {
        await using var broker = await ConfiguredBroker.Start("");
        broker.Create("t");
        Produce(broker.Client, broker, valueBytes: 50_000);
        Set(broker, Fetched, 10, clientId: "test");
        Set(broker, "request_percentage", 0.0001, clientId: "test");
        for (var i = 0; i < 3; i++)
        {
            var request = Fetch(0);
            request.ReplicaId = 1;
            Assert.Equal(0, broker.Client.Call<FetchResponse>(request, 12).ThrottleTimeMs);
        }
    }

    /// <summary>
    /// Decompression is the most expensive work that a client can cause. In this test, time advances only on background threads.
    /// </summary>
    [Theory]
    [InlineData(ApiKey.Produce), InlineData(ApiKey.ListOffsets), InlineData(ApiKey.DescribeLogDirs)]
    public async Task Background_work_counts_toward_the_request_time_quota(ApiKey api)
    {
        await using var broker = await ConfiguredBroker.Start("");
        broker.Create("t");
        Set(broker, "request_percentage", 0.001, clientId: "test");
        var clockReads = 0;
        broker.Time.Ahead = () =>
            TimeSpan.FromMilliseconds(
                Thread.CurrentThread.Name?.StartsWith("background", StringComparison.Ordinal) == true
                    ? Interlocked.Increment(ref clockReads)
                    : 0
            );
        Assert.Equal(0, Produce(broker.Client, broker, valueBytes: 100).ThrottleTimeMs);
        var waitMs = api switch
        {
            ApiKey.Produce => Produce(broker.Client, broker, valueBytes: 5 * Megabyte, CompressionType.Gzip).ThrottleTimeMs,
            ApiKey.ListOffsets => broker
                .Client.Call<ListOffsetsResponse>(
                    new ListOffsetsRequest
                    {
                        ReplicaId = -1,
                        Topics = [new() { Name = "t", Partitions = [new() { CurrentLeaderEpoch = -1, Timestamp = 1 }] }],
                    },
                    7
                )
                .ThrottleTimeMs,
            _ => broker.Client.Call<DescribeLogDirsResponse>(new DescribeLogDirsRequest { Topics = null }, 4).ThrottleTimeMs,
        };
        Assert.True(waitMs >= 1_000, $"{waitMs}");
    }

    [Theory]
    [InlineData("quota.window.num=11", 10_000)]
    [InlineData("quota.window.num=3", 2_000)]
    [InlineData("quota.window.num=3 quota.window.size.seconds=5", 10_000)]
    [InlineData("quota.window.num=1 quota.window.size.seconds=4", 4_000)]
    [ConfigKey("quota.window.num")]
    [ConfigKey("quota.window.size.seconds")]
    public async Task Burst_size_follows_the_quota_window(string settings, int burstMs)
    {
        await using var broker = await ConfiguredBroker.Start(settings);
        broker.Create("t");
        Set(broker, Produced, 10_000, clientId: "test");
        Assert.InRange(Produce(broker.Client, broker, valueBytes: 120_000).ThrottleTimeMs, 12_000 - burstMs, 12_100 - burstMs);
    }

    [Theory]
    [InlineData("", 11)]
    [InlineData("controller.quota.window.num=3 controller.quota.window.size.seconds=2", 6)]
    [ConfigKey("controller.quota.window.num")]
    [ConfigKey("controller.quota.window.size.seconds")]
    public async Task Partition_mutations_beyond_the_quota_are_rejected_with_a_throttle_time(string settings, int burst)
    {
        await using var broker = await ConfiguredBroker.Start(settings);
        Set(broker, "controller_mutation_rate", 1, clientId: "test");
        Assert.Equal((ErrorCode.None, 0), Create(broker, "a", burst));
        Assert.Equal((ErrorCode.None, 0), Create(broker, "b", 5));
        Assert.Equal((ErrorCode.ThrottlingQuotaExceeded, 5_000), Create(broker, "c", 1));
        await WaitForController(broker, 5_000);
        Assert.Equal((ErrorCode.None, 0), Create(broker, "c", 1));

        var deleted = broker.Client.Call<DeleteTopicsResponse>(
            new DeleteTopicsRequest { TimeoutMs = 30_000, Topics = [new() { Name = "b" }] },
            6
        );
        Assert.Equal((ErrorCode.ThrottlingQuotaExceeded, 1_000), (deleted.Responses[0].ErrorCode, deleted.ThrottleTimeMs));
        await WaitForController(broker, 1_000);
        deleted = broker.Client.Call<DeleteTopicsResponse>(
            new DeleteTopicsRequest { TimeoutMs = 30_000, Topics = [new() { Name = "b" }] },
            6
        );
        Assert.Equal((ErrorCode.None, 0), (deleted.Responses[0].ErrorCode, deleted.ThrottleTimeMs));
        var added = broker.Client.Call<CreatePartitionsResponse>(
            new CreatePartitionsRequest
            {
                TimeoutMs = 30_000,
                Topics =
                [
                    new()
                    {
                        Name = "c",
                        Count = 3,
                        Assignments = null,
                    },
                ],
            },
            3
        );
        Assert.Equal((ErrorCode.ThrottlingQuotaExceeded, 5_000), (added.Results[0].ErrorCode, added.ThrottleTimeMs));
    }

    /// <summary>Request versions that predate THROTTLING_QUOTA_EXCEEDED succeed, and are throttled afterward.</summary>
    [Fact]
    public async Task Old_clients_exceed_the_mutation_quota_and_are_throttled()
    {
        await using var broker = await ConfiguredBroker.Start("");
        Set(broker, "controller_mutation_rate", 1, clientId: "test");
        Assert.Equal((ErrorCode.None, 4_000), Create(broker, "a", 15, version: 5));
        await WaitForController(broker, 4_000);
        Assert.Equal((ErrorCode.None, 1_000), Create(broker, "b", 1, version: 5));
    }

    /// <summary>This simulates all clients reconnecting after a broker restart.</summary>
    [Fact]
    [ConfigKey("max.connection.creation.rate")]
    [Trait("Category", "Slow")]
    public async Task Thousand_simultaneous_connections_are_all_accepted_at_the_configured_rate()
    {
        await using var broker = await ConfiguredBroker.Start("max.connection.creation.rate=50 socket.listen.backlog.size=1000");
        var clients = new List<TestClient>();
        for (var i = 0; i < 1_000; i++)
        {
            clients.Add(broker.Connect());
            clients[^1].SendMessage(new ApiVersionsRequest(), 0);
        }

        // The burst covers ten seconds, and one more connection is accepted before the listener pauses. The broker already has one client.
        await TestServer.Until(() => CountServed(clients) == 500);
        var passed = await broker.AdvanceUntil(() => CountServed(clients) == 1_000, TimeSpan.FromMilliseconds(100), paceMs: 1);
        Assert.True(passed >= TimeSpan.FromSeconds(9.9), $"{passed}");
        clients.ForEach(client => Assert.NotNull(client.Receive()));
        clients.ForEach(client => client.Dispose());
    }

    [Fact]
    public async Task Address_over_its_connection_rate_is_delayed_and_then_served()
    {
        await using var broker = await ConfiguredBroker.Start("");
        Set(broker, Connections, 1, ip: "127.0.0.1");
        var clients = Enumerable.Range(0, 13).Select(_ => broker.Connect()).ToList();
        clients.ForEach(client => client.SendMessage(new ApiVersionsRequest(), 0));
        await TestServer.Until(() => CountServed(clients) == 10);
        var passed = await broker.AdvanceUntil(() => CountServed(clients) == 13, TimeSpan.FromMilliseconds(100), paceMs: 1);
        Assert.True(passed >= TimeSpan.FromSeconds(2.9), $"{passed}");
        clients.ForEach(client => client.Dispose());
    }

    [Fact]
    public async Task Connections_that_would_wait_over_five_seconds_are_closed()
    {
        await using var broker = await ConfiguredBroker.Start("");
        Set(broker, Connections, 1, ip: null, isDefault: true);
        var clients = Enumerable.Range(0, 20).Select(_ => broker.Connect()).ToList();
        await TestServer.Until(() => clients.Count(client => client.Socket.Poll(0, System.Net.Sockets.SelectMode.SelectRead)) == 5);
        clients.ForEach(client => client.Dispose());
    }

    [Fact]
    public async Task Listener_has_its_own_connection_limit()
    {
        await using var node = await TestNode.Start(
            "listeners=PLAINTEXT://127.0.0.1:0,OTHER://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OTHER:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "listener.name.other.max.connections=2"
        );
        var clients = Enumerable.Range(0, 3).Select(_ => node.Connect(1)).ToList();
        clients.ForEach(client => client.SendMessage(new ApiVersionsRequest(), 0));
        await TestServer.Until(() => CountServed(clients) == 2);
        using var elsewhere = node.Connect();
        elsewhere.SendMessage(new ApiVersionsRequest(), 0);
        Assert.NotNull(elsewhere.Receive());
        Assert.Equal(2, CountServed(clients));
        clients.First(client => client.Socket.Available > 0).Dispose();
        await TestServer.Until(() => CountServed(clients.Where(client => client.Socket.Connected)) == 2);
        clients.ForEach(client => client.Dispose());
    }

    private static (ErrorCode Error, int ThrottleTimeMs) Create(ConfiguredBroker broker, string topic, int partitions, short version = 7)
    {
        var response = broker.Client.Call<CreateTopicsResponse>(
            new CreateTopicsRequest
            {
                TimeoutMs = 30_000,
                Topics =
                [
                    new()
                    {
                        Name = topic,
                        NumPartitions = partitions,
                        ReplicationFactor = 1,
                    },
                ],
            },
            version
        );
        return (response.Topics[0].ErrorCode, response.ThrottleTimeMs);
    }

    private static int CountServed(IEnumerable<TestClient> clients) => clients.Count(client => client.Socket.Available > 0);

    /// <summary>Advances the clock by a throttle time.</summary>
    private static async Task<int> Wait(ConfiguredBroker broker, int waitMs)
    {
        if (waitMs > 0)
        {
            broker.Time.Advance(TimeSpan.FromMilliseconds(waitMs));
            await Task.Yield();
        }

        return waitMs;
    }

    /// <summary>
    /// Advances the clock, and waits until the controller sees the new time. A turn that has already started keeps the old time.
    /// </summary>
    private static async Task WaitForController(ConfiguredBroker broker, int waitMs)
    {
        await Wait(broker, waitMs);
        broker.Client.Quorum();
    }

    private static ProduceResponse Produce(
        TestClient client,
        ConfiguredBroker broker,
        int valueBytes,
        CompressionType compression = default
    ) =>
        client.Call<ProduceResponse>(
            new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = 30_000,
                TopicData =
                [
                    new()
                    {
                        Name = "t",
                        PartitionData =
                        [
                            new()
                            {
                                Index = 0,
                                Records = ConfiguredBroker.Batch(valueBytes, broker.NowMs, new BatchOptions { Compression = compression }),
                            },
                        ],
                    },
                ],
            },
            9
        );

    private static FetchRequest Fetch(long offset, int sessionEpoch = -1, int sessionId = 0, int maxBytes = int.MaxValue)
    {
        var request = PartitionServer.Fetch(maxWaitMs: 0, (0, offset));
        (request.SessionEpoch, request.SessionId, request.MaxBytes) = (sessionEpoch, sessionId, maxBytes);
        request.Topics.ForEach(topic => topic.Partitions.ForEach(partition => partition.PartitionMaxBytes = maxBytes));
        return request;
    }

    private static int Batches(byte[] records)
    {
        var count = 0;
        for (var at = 0; at + RecordBatchHeader.HeaderBytes <= records.Length; count++)
        {
            at += 12 + System.Buffers.Binary.BinaryPrimitives.ReadInt32BigEndian(records.AsSpan(at + 8));
        }

        return count;
    }

    private static void Set(
        ConfiguredBroker broker,
        string key,
        double? value,
        string? user = null,
        string? clientId = null,
        string? ip = null,
        bool isDefault = false
    )
    {
        var entity = new[] { ("user", user), ("client-id", clientId), ("ip", ip) }
            .Where(part => part.Item2 is not null)
            .Select(part => new AlterClientQuotasRequest.EntityData { EntityType = part.Item1, EntityName = part.Item2 })
            .ToList();
        if (isDefault)
        {
            entity.Add(new() { EntityType = "ip", EntityName = null });
        }

        var response = broker.Client.Call<AlterClientQuotasResponse>(
            new AlterClientQuotasRequest
            {
                Entries =
                [
                    new()
                    {
                        Entity = entity,
                        Ops =
                        [
                            new()
                            {
                                Key = key,
                                Value = value ?? 0,
                                Remove = value is null,
                            },
                        ],
                    },
                ],
            },
            1
        );
        Assert.Equal((ErrorCode.None, null), (response.Entries[0].ErrorCode, response.Entries[0].ErrorMessage));
    }
}
