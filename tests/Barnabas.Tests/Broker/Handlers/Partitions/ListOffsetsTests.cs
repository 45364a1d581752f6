using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Broker.Handlers.Partitions;

/// <summary>Tests ListOffsets on a whole node. The expected responses are those of Apache Kafka 4.3.1.</summary>
public sealed class ListOffsetsTests : IAsyncLifetime
{
    private const long T = 1_700_000_000_000;
    private TestNode _node = null!;
    private TestClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _node = await TestNode.Start("log.retention.ms=-1");
        _node.CreateTopic("t", partitions: 3);
        _client = _node.Connect();
    }

    public async ValueTask DisposeAsync()
    {
        _client.Dispose();
        await _node.DisposeAsync();
    }

    [Theory]
    [InlineData(1), InlineData(2), InlineData(3), InlineData(4), InlineData(5), InlineData(6)]
    [InlineData(7), InlineData(8), InlineData(9), InlineData(10), InlineData(11)]
    public void Every_version_serves_the_special_timestamps_that_it_supports(short version)
    {
        Fill();
        var epoch = version >= 4 ? 0 : -1;
        Assert.Equal((ErrorCode.None, -1, 8, epoch), ListOffsets(version, -1));
        Assert.Equal((ErrorCode.None, -1, 0, epoch), ListOffsets(version, -2));
        Assert.Equal((ErrorCode.None, T, 0, epoch), ListOffsets(version, 0));
        Assert.Equal((ErrorCode.None, T + 1000, 1, epoch), ListOffsets(version, T + 501));
        Assert.Equal((ErrorCode.None, T + 2000, 3, epoch), ListOffsets(version, T + 1001));
        Assert.Equal((ErrorCode.None, -1, -1, -1), ListOffsets(version, T + 2001));
        var rejected = (ErrorCode.UnsupportedVersion, -1L, -1L, -1);
        Assert.Equal(version < 7 ? rejected : (ErrorCode.None, T + 2000, 3, 0), ListOffsets(version, -3));
        Assert.Equal(version < 8 ? rejected : (ErrorCode.None, -1, 0, 0), ListOffsets(version, -4));
        Assert.Equal(version < 9 ? rejected : (ErrorCode.None, -1, -1, -1), ListOffsets(version, -5));
        Assert.Equal(version < 11 ? rejected : (ErrorCode.None, -1, -1, -1), ListOffsets(version, -6));
        Assert.Equal(rejected, ListOffsets(version, -7));
    }

    [Fact]
    public void Empty_log_has_start_and_end_offsets_but_no_timestamps()
    {
        Assert.Equal((ErrorCode.None, -1, 0, 0), ListOffsets(11, -1));
        Assert.Equal((ErrorCode.None, -1, 0, 0), ListOffsets(11, -2));
        Assert.Equal((ErrorCode.None, -1, -1, -1), ListOffsets(11, -3));
        Assert.Equal((ErrorCode.None, -1, -1, -1), ListOffsets(11, 5));
    }

    [Theory]
    [InlineData(-2, ErrorCode.FencedLeaderEpoch), InlineData(1, ErrorCode.UnknownLeaderEpoch), InlineData(0, ErrorCode.None)]
    public void Leader_epoch_is_validated(int epoch, ErrorCode expected)
    {
        Assert.Equal(expected, ListOffsets(11, -1, epoch: epoch).Error);
        Assert.Equal(expected, ListOffsets(11, -3, epoch: epoch).Error);
        Assert.Equal(expected, ListOffsets(11, T, epoch: epoch).Error);
    }

    [Fact]
    public void Duplicate_partition_is_rejected_without_affecting_others()
    {
        var response = ListOffsets(Request("t", (0, -1), (0, -2), (1, -1)), 6);
        Assert.Equal(
            [(0, ErrorCode.InvalidRequest), (1, ErrorCode.None)],
            response.Topics.Single().Partitions.Select(p => (p.PartitionIndex, p.ErrorCode))
        );
        var duplicate = Request("t", (2, -9));
        duplicate.Topics.AddRange(Request("t", (2, -1), (1, -1)).Topics);
        Assert.Equal(
            [ErrorCode.InvalidRequest, ErrorCode.None],
            ListOffsets(duplicate, 6).Topics.Single().Partitions.Select(p => p.ErrorCode)
        );
    }

    [Fact]
    public void Unknown_topic_or_partition_returns_an_error()
    {
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, ListOffsets(11, -1, topic: "nope").Error);
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, ListOffsets(11, T, topic: "no pe").Error);
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, ListOffsets(11, -1, partition: 3).Error);
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, ListOffsets(11, -1, partition: -1).Error);
        Assert.Equal(ErrorCode.UnsupportedVersion, ListOffsets(11, -9, topic: "nope").Error);
        Assert.Empty(ListOffsets(Request("t"), 11).Topics);
    }

    [Theory]
    [InlineData(-2), InlineData(-1), InlineData(0), InlineData(1), InlineData(7)]
    public void Any_replica_id_gets_the_same_offset_as_a_consumer(int replicaId)
    {
        Fill();
        var request = Request("t", (0, -1));
        request.ReplicaId = replicaId;
        Assert.Equal(8, ListOffsets(request, 6).Topics[0].Partitions[0].Offset);
    }

    [Theory]
    [InlineData(0, ErrorCode.None), InlineData(1, ErrorCode.None), InlineData(2, ErrorCode.UnknownServerError)]
    public void Unknown_isolation_level_is_an_error(sbyte isolationLevel, ErrorCode expected)
    {
        var request = Request("t", (0, -1), (1, -3), (9, -1));
        request.IsolationLevel = isolationLevel;
        var errors = ListOffsets(request, 7).Topics[0].Partitions.Select(p => p.ErrorCode).ToList();
        Assert.Equal([expected, expected, expected == ErrorCode.None ? ErrorCode.UnknownTopicOrPartition : expected], errors);
    }

    [Fact]
    public void Request_with_several_timestamp_lookups_returns_all_results()
    {
        Fill();
        var request = Request("t", [.. Enumerable.Range(0, 3).Select(i => (i, T + 1))]);
        var response = ListOffsets(request, 11).Topics[0].Partitions;
        Assert.Equal([1L, -1, -1], response.Select(p => p.Offset));
    }

    [Theory]
    [InlineData(CompressionType.None), InlineData(CompressionType.Gzip), InlineData(CompressionType.Lz4)]
    public void Timestamp_lookup_searches_within_batches_and_only_max_timestamp_ignores_the_log_start(CompressionType codec)
    {
        Produce(codec, T + 500, T + 600, T + 550);
        Produce(codec, T + 100);
        Assert.Equal((ErrorCode.None, T + 600, 1, 0), ListOffsets(7, T + 501));
        Assert.Equal((ErrorCode.None, T + 600, 1, 0), ListOffsets(7, -3));
        _client.Call<DeleteRecordsResponse>(
            new DeleteRecordsRequest { Topics = [new() { Name = "t", Partitions = [new() { PartitionIndex = 0, Offset = 2 }] }] },
            2
        );
        Assert.Equal((ErrorCode.None, -1, 2, 0), ListOffsets(7, -2));
        Assert.Equal((ErrorCode.None, T + 550, 2, 0), ListOffsets(7, 0));
        Assert.Equal((ErrorCode.None, T + 600, 1, 0), ListOffsets(7, -3));
    }

    [Fact]
    public void Log_append_time_lookup_returns_the_first_offset_of_the_batch()
    {
        _node.CreateTopic("appended", 1, "message.timestamp.type=LogAppendTime");
        Produce(CompressionType.None, "appended", T, T + 5);
        Produce(CompressionType.None, "appended", T, T + 5);
        var first = ListOffsets(7, T + 3, topic: "appended");
        Assert.Equal((0L, true), (first.Offset, first.Timestamp > T + 5));
        var last = ListOffsets(7, -3, topic: "appended");
        Assert.Equal(last.Timestamp == first.Timestamp ? 0 : 2, last.Offset);
    }

    private static ListOffsetsRequest Request(string topic, params (int Partition, long Timestamp)[] partitions) =>
        new()
        {
            ReplicaId = -1,
            Topics =
            [
                new()
                {
                    Name = topic,
                    Partitions =
                    [
                        .. partitions.Select(p => new ListOffsetsRequest.ListOffsetsPartition
                        {
                            PartitionIndex = p.Partition,
                            Timestamp = p.Timestamp,
                            CurrentLeaderEpoch = -1,
                        }),
                    ],
                },
            ],
        };

    private (ErrorCode Error, long Timestamp, long Offset, int Epoch) ListOffsets(
        short version,
        long timestamp,
        int epoch = -1,
        string topic = "t",
        int partition = 0
    )
    {
        var request = Request(topic, (partition, timestamp));
        request.Topics[0].Partitions[0].CurrentLeaderEpoch = epoch;
        var response = ListOffsets(request, version).Topics[0].Partitions[0];
        return (response.ErrorCode, response.Timestamp, response.Offset, response.LeaderEpoch);
    }

    private ListOffsetsResponse ListOffsets(ListOffsetsRequest request, short version) =>
        _client.Call<ListOffsetsResponse>(request, version);

    private void Fill()
    {
        Produce(CompressionType.None, T, T + 1000, T + 500);
        Produce(CompressionType.None, T + 2000, T + 2000, T + 1500);
        Produce(CompressionType.None, T + 100);
        Produce(CompressionType.None, T + 2000);
    }

    private void Produce(CompressionType codec, params long[] timestamps) => Produce(codec, "t", timestamps);

    private void Produce(CompressionType codec, string topic, params long[] timestamps)
    {
        using var writer = new ByteWriter();
        using var builder = new RecordBatchBuilder(writer);
        builder.Begin(new BatchOptions { Compression = codec });
        foreach (var timestamp in timestamps)
        {
            builder.Append(timestamp, default, "v"u8);
        }

        builder.End();
        Assert.Equal(ErrorCode.None, _client.Produce(topic, 0, writer.Written.ToArray()).ErrorCode);
    }
}
