using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Broker.Handlers;

namespace Barnabas.Tests.Embedded;

/// <summary>Tests batches whose header has a wrong maximum timestamp. The records' timestamps take precedence.</summary>
public sealed class RecordTimeTests
{
    private const int HourMs = 3_600_000;

    public static TheoryData<CompressionType> Codecs => new(Enum.GetValues<CompressionType>());

    [Theory, MemberData(nameof(Codecs))]
    [Trait("Category", "Slow")]
    public async Task Timestamp_lookup_finds_the_record_despite_a_wrong_header(CompressionType codec)
    {
        await using var broker = await ConfiguredBroker.Start("");
        broker.Create("t");
        var newest = broker.NowMs;
        long[] headerTimestamps = [-1, 0, newest - 1_000, newest - 1, newest + 1, newest + 50_000];
        for (var i = 0; i < headerTimestamps.Length; i++)
        {
            Assert.Equal(
                ErrorCode.None,
                broker.Client.Produce("t", 0, Batch(codec, headerTimestamps[i], newest - 1_000, newest)).ErrorCode
            );
        }

        var fetched = broker.Client.Call<FetchResponse>(PartitionServer.Fetch(0, (0, 0)), 12).Responses[0].Partitions[0].Records;
        var headers = Headers(fetched);
        Assert.Equal(headerTimestamps.Length, headers.Count);
        Assert.All(headers, header => Assert.Equal(newest, header.MaxTimestamp));
        Assert.Equal((1L, newest), Find(broker, newest));
        Assert.Equal((-1L, -1L), Find(broker, newest + 1));
    }

    [Fact]
    public async Task Recent_record_is_retained_despite_an_old_header_timestamp()
    {
        await using var broker = await ConfiguredBroker.Start("log.initial.task.delay.ms=1000 log.retention.check.interval.ms=1000");
        broker.Create("kept", $"retention.ms={HourMs}");
        broker.Create("old", $"retention.ms={HourMs}");
        var (old, now) = (broker.NowMs - (2 * HourMs), broker.NowMs);
        Assert.Equal(ErrorCode.None, broker.Client.Produce("kept", 0, Batch(CompressionType.Gzip, old, old, now)).ErrorCode);
        Assert.Equal(ErrorCode.None, broker.Client.Produce("old", 0, Batch(CompressionType.Gzip, old, old, old)).ErrorCode);

        // One retention pass checks both topics, in name order.
        var passed = await broker.AdvanceUntil(() => broker.Earliest("old") == 2, TimeSpan.FromSeconds(1), paceMs: 10);
        Assert.True(passed.TotalMilliseconds < HourMs, "the test's clock advanced faster than the broker could follow");
        Assert.Equal(0, broker.Earliest("kept"));
    }

    private static byte[] Batch(CompressionType codec, long headerTimestampMs, params long[] timestampsMs)
    {
        using var writer = new ByteWriter();
        using var builder = new RecordBatchBuilder(writer);
        builder.Begin(new BatchOptions { Compression = codec });
        foreach (var timestampMs in timestampsMs)
        {
            builder.Append(timestampMs, default, "value"u8);
        }

        builder.End();
        var batch = writer.Written.ToArray();
        BatchStamp.SetMaxTimestamp(batch, TimestampType.CreateTime, headerTimestampMs);
        return batch;
    }

    private static List<RecordBatchHeader> Headers(ReadOnlySpan<byte> batches)
    {
        var headers = new List<RecordBatchHeader>();
        while (RecordBatchHeader.TryRead(batches, out var header))
        {
            headers.Add(header);
            batches = batches[(int)header.SizeBytes..];
        }

        return headers;
    }

    private static (long Offset, long TimestampMs) Find(ConfiguredBroker broker, long timestampMs)
    {
        var part = broker
            .Client.Call<ListOffsetsResponse>(
                new ListOffsetsRequest
                {
                    ReplicaId = -1,
                    Topics = [new() { Name = "t", Partitions = [new() { CurrentLeaderEpoch = -1, Timestamp = timestampMs }] }],
                },
                7
            )
            .Topics[0]
            .Partitions[0];
        return (part.Offset, part.Timestamp);
    }
}
