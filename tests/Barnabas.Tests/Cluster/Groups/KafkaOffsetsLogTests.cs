using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Cluster.Groups.Records;
using Barnabas.Protocol.Records;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>
/// Uses a <c>__consumer_offsets</c> partition written by Apache Kafka 4.3.1. It contains a static member, clients without groups, a deleted
/// group, a consumer group, a share group, and a committed, an aborted and an open transaction.
/// </summary>
public sealed class KafkaOffsetsLogTests
{
    private static readonly TransactionEndRecord Placeholder = new(-2, false);

    [Fact]
    public void Groups_written_by_Kafka_are_loaded_and_usable()
    {
        var log = GroupFixture.NewLog();
        ForEachRecord(
            (record, header, type) =>
                log.Records.Add(
                    type is { } end
                        ? new GroupRecordCodec().ReadTransactionEnd(header.ProducerId, end == ControlRecordType.Commit)
                        : new GroupRecordCodec().Read(record, header) ?? Placeholder
                )
        );
        Assert.Equal(27, log.EndOffset);
        log.HighWatermark = log.EndOffset;
        var fixture = new GroupFixture(log: log, wallMs: 1_795_260_000_000);

        Assert.Equal(
            [
                "consumer52 consumer consumer Stable",
                "share13 share share Stable",
                "simple23 classic  Empty",
                "static18 classic consumer Stable",
                "txn50 classic  Empty",
            ],
            fixture.List().Select(g => $"{g.GroupId} {g.GroupType} {g.ProtocolType} {g.GroupState}")
        );
        var described = fixture.Describe("static18");
        var member = Assert.Single(described.Members);
        Assert.Equal(("range", "i1"), (described.ProtocolData, member.GroupInstanceId));
        Assert.Equal(("cl", "/127.0.0.1"), (member.ClientId, member.ClientHost));
        Assert.Equal("work"u8.ToArray(), member.MemberAssignment);
        Assert.Equal(ErrorCode.None, fixture.Heartbeat("static18", member.MemberId, 1, "i1"));
        Assert.Equal((11, "m"), (fixture.Fetch("static18", "golden", 0).CommittedOffset, fixture.Fetch("static18", "golden", 0).Metadata));
        Assert.Equal([2, 77], new[] { 0, 1 }.Select(p => fixture.Fetch("simple23", "golden", p).CommittedOffset));
        Assert.Equal([100, 101, -1], new[] { 0, 1, 2 }.Select(p => fixture.Fetch("txn50", "golden", p).CommittedOffset));
        Assert.Equal(ErrorCode.UnstableOffsetCommit, fixture.Fetch("txn50", "golden", 2, stable: true).ErrorCode);
        Assert.Equal(ErrorCode.None, fixture.Fetch("txn50", "golden", 0, stable: true).ErrorCode);
    }

    [Fact]
    public void Records_are_rewritten_byte_for_byte_as_Kafka_wrote_them()
    {
        var compared = 0;
        ForEachRecord(
            (record, header, type) =>
            {
                var codec = new GroupRecordCodec();
                var known = type is null && !header.IsTransactional ? codec.Read(record, header) : null;
                if (known is not (OffsetRecord or GroupMetadataRecord or MembershipRecord))
                {
                    return;
                }

                using var bytes = new ByteWriter();
                using var batch = new RecordBatchBuilder(bytes);
                batch.Begin(new BatchOptions());
                codec.Write(known, 0, batch);
                batch.End();
                Assert.True(RecordBatchHeader.TryRead(bytes.Written, out var written));
                var reader = new RecordReader(bytes.Written, written);
                Assert.True(reader.TryRead(out var rewritten));
                Assert.Equal(Hex(record.Key), Hex(rewritten.Key));
                Assert.Equal(Hex(record.Value), Hex(rewritten.Value));
                compared++;
            }
        );
        Assert.Equal(16, compared);
    }

    private static string Hex(OptionalBytes bytes) => bytes.HasValue ? Convert.ToHexString(bytes.Span) : "null";

    private static void ForEachRecord(RecordAction action)
    {
        using var stream = typeof(KafkaOffsetsLogTests).Assembly.GetManifestResourceStream("kafka-4.3.1.offsets.log")!;
        var log = new byte[stream.Length];
        stream.ReadExactly(log);
        for (var at = 0; at < log.Length; )
        {
            Assert.True(RecordBatchHeader.TryRead(log.AsSpan(at), out var header));
            var reader = new RecordReader(log.AsSpan(at, (int)header.SizeBytes), header);
            while (reader.TryRead(out var record))
            {
                action(record, header, header.IsControl && ControlRecords.TryReadType(record.Key, out var type) ? type : null);
            }

            at += (int)header.SizeBytes;
        }
    }

    private delegate void RecordAction(Barnabas.Protocol.Records.Record record, RecordBatchHeader header, ControlRecordType? end);
}
