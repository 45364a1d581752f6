using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Platform;
using Barnabas.Log;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Protocol.Records.Compression;
using static Barnabas.Tests.Broker.Handlers.PartitionServer;

namespace Barnabas.Tests.Broker.Handlers;

public class ProduceFetchTests
{
    public static TheoryData<TransportKind> Transports =>
        OperatingSystem.IsLinux() ? [TransportKind.Epoll, TransportKind.Sockets] : [TransportKind.Sockets];

    public static TheoryData<TransportKind, short, short> Versions()
    {
        var data = new TheoryData<TransportKind, short, short>();
        foreach (var kind in OperatingSystem.IsLinux() ? new[] { TransportKind.Epoll, TransportKind.Sockets } : [TransportKind.Sockets])
        {
            for (short version = 3; version <= 13; version++)
            {
                data.Add(kind, version, (short)(version + 5));
            }
        }

        return data;
    }

    [Theory, MemberData(nameof(Versions))]
    public async Task Produced_records_are_fetched_in_every_version(TransportKind kind, short produceVersion, short fetchVersion)
    {
        await using var server = new PartitionServer(kind);
        using var client = server.Connect();
        var produced = client.Call<ProduceResponse>(Produce(-1, (0, Batch("a", "b")), (2, Batch("c"))), produceVersion);
        var parts = produced.Responses[0].PartitionResponses;
        Assert.All(parts, p => Assert.Equal(ErrorCode.None, p.ErrorCode));
        Assert.Equal([0L, 0L], parts.Select(p => p.BaseOffset));
        var again = client.Call<ProduceResponse>(Produce(1, (0, Batch("d"))), produceVersion);
        Assert.Equal(2, again.Responses[0].PartitionResponses[0].BaseOffset);

        var fetched = client.Call<FetchResponse>(Fetch(0, (0, 0), (1, 0), (2, 0)), fetchVersion);
        var partitions = fetched.Responses.SelectMany(t => t.Partitions).ToList();
        Assert.Equal([0, 1, 2], partitions.Select(p => p.PartitionIndex));
        Assert.Equal(["a", "b", "d"], Values(partitions[0].Records!));
        Assert.Empty(Values(partitions[1].Records ?? []));
        Assert.Equal(["c"], Values(partitions[2].Records!));
        Assert.Equal(3, partitions[0].HighWatermark);
    }

    /// <summary>With this many partitions, the fetch's first pass takes long enough for records to arrive on the other thread.</summary>
    [Theory, MemberData(nameof(Transports))]
    [Trait("Category", "Slow")]
    public async Task Records_appended_while_a_fetch_is_parking_are_not_missed(TransportKind kind)
    {
        const int Partitions = 200;
        await using var server = new PartitionServer(kind, Partitions);
        using var reader = server.Connect();
        using var writer = server.Connect();
        for (var round = 0; round < 1000; round++)
        {
            var produce = TestClientMessages.Frames(12, Produce(1, (0, Batch("a"))));
            reader.SendMessage(
                Fetch(600_000, [(0, round), .. Enumerable.Range(1, Partitions - 1).Select(partition => (partition, 0L))]),
                12
            );
            Thread.SpinWait(round % 100 * 50);
            writer.Send(produce);
            Assert.Equal(["a"], Values(reader.ReceiveMessage<FetchResponse>(12).Responses[0].Partitions[0].Records!));
            writer.Receive();
        }
    }

    [Theory, MemberData(nameof(Transports))]
    public async Task Fetch_wakes_and_times_out_while_one_of_its_shards_is_blocked(TransportKind kind)
    {
        await using var server = new PartitionServer(kind);
        using var reader = server.Connect();
        using var writer = server.Connect();
        using var blocker = await server.BlockShard(partition: 0);
        Assert.Empty(reader.Call<FetchResponse>(Fetch(10, (0, 0), (1, 0)), 12).Responses[0].Partitions.SelectMany(p => p.Records ?? []));
        reader.SendMessage(Fetch(600_000, (0, 0), (1, 0)), 12);
        writer.Call<ProduceResponse>(Produce(1, (1, Batch("a"))), 12);
        Assert.Equal(["a"], Values(reader.ReceiveMessage<FetchResponse>(12).Responses[0].Partitions[1].Records!));
    }

    [Theory, MemberData(nameof(Transports))]
    public async Task Parked_fetch_is_woken_by_a_produce(TransportKind kind)
    {
        await using var server = new PartitionServer(kind);
        using var reader = server.Connect();
        using var writer = server.Connect();
        for (var round = 0; round < 200; round++)
        {
            reader.SendMessage(Fetch(30_000, (0, round), (1, 0), (2, 0)), 12);
            var value = $"v{round}";
            writer.Call<ProduceResponse>(Produce(round % 2 == 0 ? (short)1 : (short)-1, (0, Batch(value))), 9);
            var partitions = reader.ReceiveMessage<FetchResponse>(12).Responses[0].Partitions[0];
            Assert.Equal([value], Values(partitions.Records!));
        }
    }

    [Theory, MemberData(nameof(Transports))]
    public async Task Fetch_without_new_records_responds_after_max_wait(TransportKind kind)
    {
        await using var server = new PartitionServer(kind);
        using var client = server.Connect();
        var fetched = client.Call<FetchResponse>(Fetch(20, (0, 0), (1, 0)), 13);
        Assert.All(fetched.Responses[0].Partitions, p => Assert.Equal(ErrorCode.None, p.ErrorCode));
    }

    [Theory, MemberData(nameof(Transports))]
    public async Task Disconnect_while_parked_leaves_no_state(TransportKind kind)
    {
        await using var server = new PartitionServer(kind);
        for (var round = 0; round < 20; round++)
        {
            using (var reader = server.Connect())
            {
                reader.SendMessage(Fetch(60_000, (0, round), (1, 0), (2, 0)), 12);
            }

            using var writer = server.Connect();
            writer.Call<ProduceResponse>(Produce(1, (0, Batch("x"))), 9);
        }

        Assert.Empty(server.NetworkFaults);
        await server.OnShard(0, r => Assert.Equal(20, r.View.LogEndOffset));
    }

    [Theory, MemberData(nameof(Transports))]
    public async Task Incremental_fetch_returns_only_changed_partitions(TransportKind kind)
    {
        await using var server = new PartitionServer(kind);
        using var client = server.Connect();
        var first = Fetch(0, (0, 0), (1, 0), (2, 0));
        first.SessionEpoch = 0;
        var opened = client.Call<FetchResponse>(first, 13);
        Assert.NotEqual(0, opened.SessionId);
        Assert.Equal(3, opened.Responses[0].Partitions.Count);

        client.Call<ProduceResponse>(Produce(1, (1, Batch("n"))), 9);
        var next = new FetchRequest
        {
            SessionId = opened.SessionId,
            SessionEpoch = 1,
            MaxWaitMs = 30_000,
            MinBytes = 1,
            MaxBytes = 1 << 20,
        };
        var incremental = client.Call<FetchResponse>(next, 13);
        Assert.Equal([1], incremental.Responses.SelectMany(t => t.Partitions).Select(p => p.PartitionIndex));

        next.SessionEpoch = 7;
        Assert.Equal(ErrorCode.InvalidFetchSessionEpoch, client.Call<FetchResponse>(next, 13).ErrorCode);
        next.SessionId++;
        Assert.Equal(ErrorCode.FetchSessionIdNotFound, client.Call<FetchResponse>(next, 13).ErrorCode);
    }

    [Theory, MemberData(nameof(Transports))]
    public async Task Invalid_requests_return_their_error(TransportKind kind)
    {
        await using var server = new PartitionServer(kind);
        using var client = server.Connect();
        var unknown = Produce(1, (9, Batch("x")));
        Assert.Equal(
            ErrorCode.UnknownTopicOrPartition,
            client.Call<ProduceResponse>(unknown, 9).Responses[0].PartitionResponses[0].ErrorCode
        );
        Assert.Equal(
            ErrorCode.UnknownTopicOrPartition,
            client.Call<ProduceResponse>(unknown, 13).Responses[0].PartitionResponses[0].ErrorCode
        );
        unknown.TopicData[0].TopicId = new Uuid(1, 1);
        Assert.Equal(ErrorCode.UnknownTopicId, client.Call<ProduceResponse>(unknown, 13).Responses[0].PartitionResponses[0].ErrorCode);
        Assert.Equal(
            ErrorCode.InvalidRequiredAcks,
            client.Call<ProduceResponse>(Produce(5, (0, Batch("x"))), 9).Responses[0].PartitionResponses[0].ErrorCode
        );
        Assert.Equal(
            ErrorCode.InvalidRecord,
            client.Call<ProduceResponse>(Produce(5, (0, [])), 9).Responses[0].PartitionResponses[0].ErrorCode
        );
        var bad = Batch("x");
        bad[^1] ^= 1;
        Assert.Equal(
            ErrorCode.CorruptMessage,
            client.Call<ProduceResponse>(Produce(1, (0, bad)), 9).Responses[0].PartitionResponses[0].ErrorCode
        );
        Assert.Equal(ErrorCode.OffsetOutOfRange, client.Call<FetchResponse>(Fetch(1000, (0, 5)), 12).Responses[0].Partitions[0].ErrorCode);
        var stale = Fetch(1000, (0, 0));
        stale.Topics[0].Partitions[0].CurrentLeaderEpoch = 3;
        Assert.Equal(ErrorCode.UnknownLeaderEpoch, client.Call<FetchResponse>(stale, 12).Responses[0].Partitions[0].ErrorCode);
    }

    [Theory, MemberData(nameof(Transports))]
    public async Task Duplicate_idempotent_batch_returns_the_original_offset(TransportKind kind)
    {
        await using var server = new PartitionServer(kind);
        using var client = server.Connect();
        var options = new BatchOptions
        {
            ProducerId = 4,
            ProducerEpoch = 0,
            BaseSequence = 0,
        };
        var batch = Batch(options, "a", "b");
        for (var i = 0; i < 2; i++)
        {
            var part = client.Call<ProduceResponse>(Produce(-1, (0, batch)), 9).Responses[0].PartitionResponses[0];
            Assert.Equal((ErrorCode.None, 0L), (part.ErrorCode, part.BaseOffset));
        }

        var gap = client.Call<ProduceResponse>(Produce(-1, (0, Batch(options with { BaseSequence = 9 }, "c"))), 9);
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, gap.Responses[0].PartitionResponses[0].ErrorCode);
    }

    [Theory, MemberData(nameof(Transports))]
    [Trait("Category", "Slow")]
    public async Task Gigabyte_batch_is_decompressed_in_the_background_without_blocking_others(TransportKind kind)
    {
        await using var server = new PartitionServer(kind, decompresses: true);
        using var held = new ManualResetEventSlim();
        server.SlowBatchLoop.Post(new ActionTask(() => held.Wait(TimeSpan.FromMinutes(2))));
        using var sender = server.Connect();
        sender.SendMessage(Produce(-1, (0, DecompressionBomb.Create(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()))), 9);

        // Use enough connections to reach every I/O loop, each sending its own compressed batches.
        var batch = Batch(new BatchOptions { Compression = CompressionType.Gzip }, "a", "b");
        for (var i = 0; i < 4; i++)
        {
            using var other = server.Connect();
            for (var turn = 0; turn < 10; turn++)
            {
                var part = other.Call<ProduceResponse>(Produce(-1, (1, batch)), 9).Responses[0].PartitionResponses[0];
                Assert.Equal((ErrorCode.None, 2L * ((10 * i) + turn)), (part.ErrorCode, part.BaseOffset));
            }
        }

        Assert.Equal(0, sender.Socket.Available);
        held.Set();
        var response = sender.ReceiveMessage<ProduceResponse>(9).Responses[0].PartitionResponses[0];
        Assert.Equal((ErrorCode.None, 0L), (response.ErrorCode, response.BaseOffset));
    }

    [Theory, MemberData(nameof(Transports))]
    public async Task Compressed_batch_is_stored_compressed_when_validation_decompresses_it(TransportKind kind)
    {
        await using var server = new PartitionServer(kind, decompresses: true);
        using var client = server.Connect();
        var batch = Batch(new BatchOptions { Compression = CompressionType.Gzip }, "a", "b");
        var part = client.Call<ProduceResponse>(Produce(-1, (0, batch)), 9).Responses[0].PartitionResponses[0];
        Assert.Equal(ErrorCode.None, part.ErrorCode);
        var fetched = client.Call<FetchResponse>(Fetch(0, (0, 0)), 12).Responses[0].Partitions[0];
        Assert.True(RecordBatchHeader.TryRead(fetched.Records, out var header));
        Assert.Equal((2, CompressionType.Gzip), (header.RecordCount, header.Compression));
    }

    [Theory, MemberData(nameof(Transports))]
    public async Task Acks_all_waits_for_the_flush_with_flush_on_ack(TransportKind kind)
    {
        await using var server = new PartitionServer(kind, config: LogConfig.Default with { FlushOnAck = true });
        using var client = server.Connect();
        for (var i = 0; i < 20; i++)
        {
            var part = client.Call<ProduceResponse>(Produce(-1, (0, Batch("a"))), 9).Responses[0].PartitionResponses[0];
            Assert.Equal((ErrorCode.None, (long)i), (part.ErrorCode, part.BaseOffset));
            await server.OnShard(0, r => Assert.True(r.Log.DurableEndOffset > i));
        }
    }

    [Theory]
    [InlineData(1, -1)]
    [InlineData(1, 1)]
    [InlineData(3, -1)]
    [InlineData(3, 1)]
    public async Task Fewer_than_flush_messages_records_are_acknowledged_unflushed(int flushMessages, short acks)
    {
        await using var server = new PartitionServer(TransportKind.Epoll, config: LogConfig.Default with { FlushMessages = flushMessages });
        using var client = server.Connect();
        for (var i = 0; i < 20; i++)
        {
            var part = client.Call<ProduceResponse>(Produce(acks, (0, Batch("a"))), 9).Responses[0].PartitionResponses[0];
            Assert.Equal((ErrorCode.None, (long)i), (part.ErrorCode, part.BaseOffset));
            var unflushed = long.MaxValue;
            await server.OnShard(0, r => unflushed = r.Log.LogEndOffset - r.Log.DurableEndOffset);
            Assert.InRange(unflushed, 0, flushMessages - 1);
        }
    }

    [Theory, MemberData(nameof(Transports))]
    public async Task Isr_below_the_minimum_rejects_only_acks_all(TransportKind kind)
    {
        await using var server = new PartitionServer(kind, config: LogConfig.Default with { MinInsyncReplicas = 2 });
        using var client = server.Connect();
        var rejected = client.Call<ProduceResponse>(Produce(-1, (0, Batch("a"))), 9).Responses[0].PartitionResponses[0];
        Assert.Equal((ErrorCode.NotEnoughReplicas, -1L), (rejected.ErrorCode, rejected.BaseOffset));
        var accepted = client.Call<ProduceResponse>(Produce(1, (0, Batch("a"))), 9).Responses[0].PartitionResponses[0];
        Assert.Equal(ErrorCode.None, accepted.ErrorCode);
    }

    [Theory, MemberData(nameof(Transports))]
    public async Task Acks_all_times_out_when_a_follower_does_not_fetch(TransportKind kind)
    {
        await using var server = new PartitionServer(kind);
        await server.OnShard(0, r => r.UpdateState(r.State with { Isr = [1, 2], PartitionEpoch = 1 }));
        using var client = server.Connect();
        var request = Produce(-1, (0, Batch("a")), (1, Batch("b")));
        request.TimeoutMs = 50;
        var parts = client.Call<ProduceResponse>(request, 9).Responses[0].PartitionResponses;
        Assert.Equal([ErrorCode.RequestTimedOut, ErrorCode.None], parts.Select(p => p.ErrorCode));

        // Unreplicated records are not visible to consumers.
        var fetched = client.Call<FetchResponse>(Fetch(0, (0, 0)), 12).Responses[0].Partitions[0];
        Assert.Equal(0, fetched.HighWatermark);
        Assert.Empty(fetched.Records ?? []);
    }
}
