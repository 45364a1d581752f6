using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Log;
using Barnabas.Log.Compaction;
using Barnabas.Log.Recovery;
using Barnabas.Protocol.Records;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Crashes;

/// <summary>
/// Injects a power loss after compaction has relied on a transaction marker in an unflushed segment. The record that the transaction
/// replaced was flushed earlier, so read_committed consumers must still see a value for its key.
/// </summary>
public sealed class LostMarkerTests
{
    private const string Root = "/ledger";
    private const long NowMs = 1_000_000;
    private static readonly BatchOptions Transaction = new()
    {
        ProducerId = 9,
        ProducerEpoch = 0,
        IsTransactional = true,
    };

    private static readonly LogConfig Config = LogConfig.Default with
    {
        Cleanup = CleanupPolicy.Compact,
        SegmentBytes = 1000,
        IndexIntervalBytes = 100,
        RetentionMs = -1,
    };

    [Fact]
    public void Replaced_record_is_compacted_only_after_the_commit_marker_is_durable()
    {
        var lost = 0;
        for (var seed = 0UL; seed < 20; seed++)
        {
            var disk = new SimDisk(new SimClock(), new Randomness(seed));
            disk.CreateDirectory(Root);
            var log = Open(disk, 0);
            disk.SyncAll();
            Fill(log);
            var recoveryPoint = log.RecoveryPoint;
            Clean(log);
            disk.Restart(isPowerLoss: true);
            log = Open(disk, recoveryPoint);
            Assert.Contains("key=new", ReadCommitted(log.View));
            lost += log.LogEndOffset < 6 ? 1 : 0;
        }

        Assert.True(lost > 0, "no power loss discarded the records after the marker, so the test proved nothing");
    }

    private static PartitionLog Open(SimDisk disk, long recoveryPoint)
    {
        var log = PartitionLog
            .Open(
                new LogOpenRequest
                {
                    Disk = disk,
                    DirectoryPath = $"{Root}/t-0",
                    Partition = new TopicPartition("t", 0),
                    Config = Config,
                    NowMs = NowMs,
                    RecoveryPoint = recoveryPoint,
                    RemovesHoles = true,
                }
            )
            .Log;
        log.Publish(log.LogEndOffset);
        return log;
    }

    // The old value and its replacement are in flushed segments. The marker is in the unflushed active segment.
    private static void Fill(PartitionLog log)
    {
        Append(log, CreateBatch(new BatchOptions(), "key", "old"));
        log.Roll(NowMs);
        Append(log, CreateBatch(Transaction with { BaseSequence = 0 }, "key", "new"));
        log.Roll(NowMs);
        var flush = log.BeginFlush(includeActive: false);
        flush.Run();
        log.CompleteFlush(flush);
        Append(log, CreateMarker());
    }

    private static void Clean(PartitionLog log)
    {
        var order = new CompactionOptions(Config, NowMs, new CleaningMemory(10_000, 0.9, 1000), new KeyHash(1, 2));
        using var job = log.Compaction.Begin(CompactionPlan.Create(log.View, Config, NowMs)!, order)!;
        Assert.Equal(CompactionStep.Cleaned, job.Step(10_000));
        Append(log, CreateBatch(new BatchOptions(), "other", "1"));
        var swap = log.Compaction.Swap(job)!;
        Append(log, CreateBatch(new BatchOptions(), "other", "2"));
        swap.Run();
        swap.Remove();
        Append(log, CreateBatch(new BatchOptions(), "other", "3"));
    }

    private static void Append(PartitionLog log, byte[] batch)
    {
        var lease = BufferPool.RentUnpooled(batch.Length);
        batch.CopyTo(lease.Span);
        Assert.Equal(ErrorCode.None, log.AppendAsLeader(lease.Piece(0, batch.Length), 0, NowMs).ErrorCode);
        log.WriteStaged();
        log.Publish(log.LogEndOffset);
        lease.Release();
    }

    private static byte[] CreateBatch(BatchOptions options, string key, string value) =>
        CreateBatch(options, Encoding.ASCII.GetBytes(key), Encoding.ASCII.GetBytes(value));

    private static byte[] CreateMarker() =>
        CreateBatch(Transaction with { IsControl = true }, [0, 0, 0, (byte)ControlRecordType.Commit], [0, 0, 0, 0, 0, 7]);

    private static byte[] CreateBatch(BatchOptions options, byte[] key, byte[] value)
    {
        using var output = new ByteWriter();
        using var builder = new RecordBatchBuilder(output);
        builder.Begin(options);
        builder.Append(NowMs, key, value);
        builder.End();
        return output.Written.ToArray();
    }

    private static List<string> ReadCommitted(LogView view)
    {
        var found = new List<string>();
        for (var offset = view.LogStartOffset; ; )
        {
            var slice = view.Slice(offset, 1 << 20, ReadLimit.LastStable, minOneBatch: true);
            Assert.Equal(ErrorCode.None, slice.ErrorCode);
            if (slice.Bytes.IsEmpty)
            {
                return found;
            }

            var bytes = new byte[slice.Bytes.Length];
            slice.Bytes.Data.Read(bytes, slice.Bytes.Position);
            slice.Bytes.Release();
            for (
                ReadOnlySpan<byte> remaining = bytes;
                remaining.Length > 0;
                remaining = remaining[(int)GetBatchSize(remaining, out offset)..]
            )
            {
                var records = new RecordReader(remaining, RecordBatchHeader.TryRead(remaining, out var header) ? header : default);
                while (!header.IsControl && records.TryRead(out var record))
                {
                    found.Add($"{Encoding.ASCII.GetString(record.Key.Span)}={Encoding.ASCII.GetString(record.Value.Span)}");
                }
            }
        }
    }

    private static long GetBatchSize(ReadOnlySpan<byte> batch, out long nextOffset)
    {
        Assert.True(RecordBatchHeader.TryRead(batch, out var header));
        nextOffset = header.NextOffset;
        return header.SizeBytes;
    }
}
