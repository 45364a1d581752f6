using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform;
using Barnabas.Log;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using static Barnabas.Tests.Broker.Handlers.PartitionServer;

namespace Barnabas.Tests.Broker.Handlers;

/// <summary>Tests when a fetch waits for more data: never if it is segments behind, and always if only empty offsets follow.</summary>
public sealed class FetchWaitTests
{
    private const int LongerThanTheTest = 600_000;
    private static readonly LogConfig SmallSegments = LogConfig.Default with { SegmentBytes = 200 };

    [Fact]
    public async Task Fetch_that_is_segments_behind_does_not_wait_for_min_bytes()
    {
        await using var server = new PartitionServer(IoLoopGroup.DefaultKind, config: SmallSegments);
        using var client = server.Connect();
        for (var i = 0; i < 6; i++)
        {
            client.Call<ProduceResponse>(Produce(1, (0, Batch(new string('v', 100)))), 9);
        }

        for (var offset = 0; offset < 5; offset++)
        {
            var request = Fetch(LongerThanTheTest, (0, offset));
            request.MinBytes = 1 << 20;
            request.Topics[0].Partitions[0].PartitionMaxBytes = 100;
            Assert.Single(Values(client.Call<FetchResponse>(request, 12).Responses[0].Partitions[0].Records!));
        }
    }

    [Fact]
    public async Task Fetch_with_a_partition_limit_of_zero_does_not_wait_if_a_batch_is_available()
    {
        await using var server = new PartitionServer(IoLoopGroup.DefaultKind);
        using var client = server.Connect();
        client.Call<ProduceResponse>(Produce(1, (0, Batch("v"))), 9);
        var request = Fetch(LongerThanTheTest, (0, 0));
        request.Topics[0].Partitions[0].PartitionMaxBytes = 0;

        Assert.Single(Values(client.Call<FetchResponse>(request, 12).Responses[0].Partitions[0].Records!));
    }

    [Theory, InlineData(true, true, 0), InlineData(true, false, 1), InlineData(false, true, 1)]
    public async Task ApiVersions_ends_the_wait_of_a_follower_but_not_of_a_consumer(bool isFollower, bool sendsApiVersions, int records)
    {
        await using var server = new PartitionServer(IoLoopGroup.DefaultKind);
        using var client = server.Connect();
        var fetch = Fetch(LongerThanTheTest, (0, 0));
        fetch.ReplicaState.ReplicaId = isFollower ? 2 : -1;

        // The requests of one connection take effect in order, so only a fetch that keeps waiting returns the record.
        client.SendMessage(fetch, 16);
        if (sendsApiVersions)
        {
            client.SendMessage(new ApiVersionsRequest(), 0);
        }

        client.SendMessage(Produce(1, (0, Batch("v"))), 9);
        var partition = client.ReceiveMessage<FetchResponse>(16).Responses[0].Partitions[0];
        Assert.Equal((ErrorCode.None, records), (partition.ErrorCode, Values(partition.Records!).Count));
    }

    [Fact]
    public async Task Fetch_before_an_offset_gap_waits_for_later_records()
    {
        await using var server = new PartitionServer(IoLoopGroup.DefaultKind, config: SmallSegments);
        using var writer = server.Connect();
        writer.Call<ProduceResponse>(Produce(1, (0, Batch("first"))), 9);

        // This is the state after a compaction: offsets 1 to 99 have no records, and an open transaction starts in the next segment.
        var open = GC.AllocateArray<byte>(1000, pinned: true);
        var batch = Batch(
            new BatchOptions
            {
                BaseOffset = 100,
                PartitionLeaderEpoch = 0,
                ProducerId = 7,
                ProducerEpoch = 0,
                BaseSequence = 0,
                IsTransactional = true,
            },
            new string('v', 150)
        );
        batch.CopyTo(open, 0);
        await server.OnShard(0, replica =>
        {
            Assert.Equal(ErrorCode.None, AppendVerbatim(replica.Log, open, batch.Length));
            replica.Touch();
        });
        using var reader = server.Connect();
        for (var round = 0; round < 50; round++)
        {
            var request = Fetch(LongerThanTheTest, (0, 1), (1, round));
            request.IsolationLevel = 1;
            reader.SendMessage(request, 12);
            writer.Call<ProduceResponse>(Produce(1, (1, Batch($"v{round}"))), 9);
            var partitions = reader.ReceiveMessage<FetchResponse>(12).Responses[0].Partitions;
            Assert.Equal((100, ErrorCode.None), (partitions[0].LastStableOffset, partitions[0].ErrorCode));
            Assert.Equal([$"v{round}"], Values(partitions[1].Records!));
        }
    }

    private static unsafe ErrorCode AppendVerbatim(PartitionLog log, byte[] pinned, int length)
    {
        fixed (byte* start = pinned)
        {
            return log.AppendVerbatim(new BytePiece(start, length), nowMs: 0).ErrorCode;
        }
    }
}
