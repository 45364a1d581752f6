using System.Globalization;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Log;
using Barnabas.Log.Recovery;
using Barnabas.Log.Repair;
using Barnabas.Protocol.Records;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Healing;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Crashes;

/// <summary>
/// Repairs a log with interleaved transactions from an intact copy. Each segment has ten batches, and the last has the offsets from 50 on.
/// </summary>
public sealed class RebuildTests
{
    private const long NowMs = 1_000_000;
    private const int Batches = 55;

    // The position of the lowest byte of a marker's coordinator epoch.
    private const int CoordinatorEpochEndAt = RecordBatchHeader.HeaderBytes + 15;
    private static readonly LogConfig Config = LogConfig.Default with { IndexIntervalBytes = 100, RetentionMs = -1 };

    private readonly SimDisk _disk = new(new SimClock(), new Randomness(1));
    private Func<int, int, byte[]> _createBatch = CreateBatch;

    public static TheoryData<string> Damages => ["flip", "first", "shorten", "delete", "oldest", "several", "unmarked"];

    private SegmentFiles Files => new(_disk, "/damaged/t-0");

    [Theory, MemberData(nameof(Damages))]
    public void Power_failure_at_any_step_leaves_the_damage_known_or_repaired(string damage)
    {
        var source = Create("/source");
        for (var (operations, hasCrashed) = (1, true); hasCrashed; operations++)
        {
            Create("/damaged").Close();
            Damage(damage);
            var log = Open("/damaged", isClean: true);
            _disk.CrashAtOperation = _disk.Operations + operations;
            try
            {
                hasCrashed = false;
                Assert.True(TryRepair(log, source));
                AssertEqual(source, log);
            }
            catch (SimCrashException)
            {
                hasCrashed = true;
            }

            _disk.Restart(isPowerLoss: true);
            (source, log) = (Open("/source", isClean: false), Open("/damaged", isClean: false));
            Assert.True(hasCrashed || DamagedRange.List(log.View).Count == 0);
            Assert.True(TryRepair(log, source));
            AssertEqual(source, log);
            Assert.Equal(new SegmentFiles(_disk, "/source/t-0").Bytes, Files.Bytes);
        }
    }

    [Fact]
    public void Batches_of_another_leader_epoch_are_rejected()
    {
        Create("/damaged").Close();
        Damage("flip");
        var damaged = Files.Bytes;
        Assert.False(TryRepair(Open("/damaged", isClean: true), Create("/source", epoch: 1)));
        Assert.Equal(damaged, Files.Bytes);
        Assert.Empty(Files.List(".cleaned"));
    }

    [Fact]
    public void Corrupt_batch_of_a_source_is_not_copied()
    {
        Create("/damaged").Close();
        Damage("delete");
        var (log, source) = (Open("/damaged", isClean: true), Create("/source"));
        new SegmentFiles(_disk, "/source/t-0").Flip(23);
        Assert.False(TryRepair(log, source));
    }

    [Theory, InlineData("flip"), InlineData("delete"), InlineData("unmarked")]
    public void Source_that_lacks_a_batch_is_rejected(string damage)
    {
        Create("/damaged").Close();
        Damage(damage);
        Assert.False(TryRepair(Open("/damaged", isClean: true), Create("/source", omitted: 23)));
    }

    [Theory, InlineData("flip", 25), InlineData("delete", 25), InlineData("delete", 29)]
    public void Gap_that_both_logs_have_is_kept(string damage, int omitted)
    {
        Create("/damaged", omitted: omitted).Close();
        Damage(damage);
        var (log, source) = (Open("/damaged", isClean: true), Create("/source", omitted: omitted));
        Assert.True(TryRepair(log, source));
        Assert.Equal(new SegmentFiles(_disk, "/source/t-0").Bytes, Files.Bytes);
    }

    [Fact]
    public void Read_in_a_gap_does_not_skip_the_corrupt_batch_after_it()
    {
        var view = Create("/damaged", omitted: 23).View;
        var slice = view.Slice(24, 1, ReadLimit.HighWatermark, minOneBatch: true);
        var segment = view.Segments[slice.SegmentIndex];
        segment.AddCorruptRange(new(segment.BaseOffset, slice.Bytes.Position, slice.Bytes.End, 24, 25));
        slice.Bytes.Release();
        Assert.Equal(ErrorCode.CorruptMessage, view.Slice(23, 1000, ReadLimit.HighWatermark, minOneBatch: true).ErrorCode);
    }

    [Fact]
    public void Older_view_does_not_skip_restored_records()
    {
        Create("/damaged").Close();
        Damage("delete");
        var log = Open("/damaged", isClean: true);
        var older = log.View;
        Assert.True(TryRepair(log, Create("/source")));
        Assert.Equal(ErrorCode.KafkaStorageError, older.Slice(22, 1000, ReadLimit.HighWatermark, minOneBatch: true).ErrorCode);
    }

    [Fact]
    public void Producer_state_that_was_derived_from_damage_needs_a_new_copy()
    {
        // The replay of the last segment misses the marker that ends a transaction.
        Create("/damaged").Close();
        Files.Flip(53);
        Assert.False(TryRepair(Open("/damaged", isClean: false), Create("/source")));
    }

    // Offsets 50 and 51 continue transactions, whose markers are at 52 and 53.
    [Theory]
    [InlineData(51, RecordBatchHeader.ProducerIdAt, 7, 53), InlineData(50, RecordBatchHeader.ProducerIdAt + 7, 2, 55)]
    [InlineData(51, RecordBatchHeader.ProducerEpochAt + 1, 0, 53), InlineData(51, RecordBatchHeader.BaseSequenceAt + 3, 0, 53)]
    [InlineData(52, CoordinatorEpochEndAt, 0, 55), InlineData(52, CoordinatorEpochEndAt - 3, 7, 55)]
    public void Truncation_that_replays_a_corrupt_producer_field_needs_a_new_copy(long offset, int at, int bit, long endOffset)
    {
        var (log, source) = (Create("/damaged"), Create("/source"));
        Append(log, CreateBatch(Batches, epoch: 0));
        Files.Flip(offset, at, bit);
        log.TruncateTo(endOffset);
        log.Publish(endOffset);
        Assert.False(TryRepair(log, source));
    }

    [Fact]
    public void Sequence_that_was_replayed_from_a_corrupt_header_without_a_snapshot_needs_a_new_copy()
    {
        _createBatch = CreateIdempotentBatch;
        Create("/damaged").Close();
        Files.Flip(24, RecordBatchHeader.BaseSequenceAt + 3, bit: 0);
        Files.List(".snapshot").ForEach(_disk.Delete);
        var (log, source) = (Open("/damaged", isClean: true), Create("/source"));
        Assert.NotEqual(source.DescribeProducers(), log.DescribeProducers());
        Assert.False(TryRepair(log, source));
    }

    [Fact]
    public void Replay_that_has_lost_all_producers_needs_a_new_copy()
    {
        _createBatch = (offset, epoch) => CreateBatch(offset, epoch, producer: offset == 52 ? 7 : -1, sequence: 0, isTransactional: false);
        var (log, source) = (Create("/damaged"), Create("/source"));
        Files.Flip(52, RecordBatchHeader.ProducerIdAt, bit: 7);
        log.TruncateTo(54);
        log.Publish(54);
        Assert.False(TryRepair(log, source));
    }

    [Fact]
    public void Evicted_producer_needs_no_new_copy()
    {
        _createBatch = CreateIdempotentBatch;
        var log = Create("/damaged", beforeAppend: (each, offset) =>
        {
            if (offset is 26 or 28)
            {
                each.Publish(offset);
                each.SweepProducers(nowUs: offset, minIdleUs: 1, evicts: true);
            }
        });
        Assert.Equal([1, 2], log.DescribeProducers().Select(producer => producer.ProducerId).Order());
        Files.Flip(27);
        Assert.True(TryRepair(log, Create("/source")));
    }

    [Fact]
    public void Transactional_producer_that_has_expired_and_returned_needs_no_new_copy()
    {
        const long EarlierMs = NowMs - 1_000;
        _createBatch = (offset, epoch) =>
            offset switch
            {
                21 or 22 => CreateBatch(offset, epoch, producer: 7, sequence: 21 - offset, isTransactional: true, timestampMs: EarlierMs),
                29 or 31 => CreateBatch(offset, epoch, producer: 7, sequence: 30 - offset, isTransactional: true),
                _ => CreateBatch(offset, epoch, producer: 1, sequence: offset, isTransactional: false),
            };
        var log = Create("/damaged", beforeAppend: (each, offset) =>
        {
            each.Publish(offset);
            each.ExpireProducers(offset == 25 ? EarlierMs + Config.ProducerIdExpirationMs : 0);
        });
        Files.Flip(27);
        Assert.True(TryRepair(log, Create("/source")));
    }

    [Fact]
    public void Rebuild_waits_for_the_flush_that_writes_the_next_producer_snapshot()
    {
        var log = Create("/damaged");
        Files.Flip(52);
        FindDamage(log);
        var damage = Assert.Single(DamagedRange.List(log.View));
        Assert.Null(log.Repair.Begin(damage, NowMs));
        log.Publish(Batches);
        var flush = log.BeginFlush(includeActive: false);
        Assert.Null(log.Repair.Begin(Assert.Single(DamagedRange.List(log.View)), NowMs));
        flush.Run();
        log.CompleteFlush(flush);
        Assert.True(TryRepair(log, Create("/source")));
    }

    [Theory, InlineData(30, 27), InlineData(31, 27), InlineData(45, 27), InlineData(45, 33)]
    public void Crash_between_a_roll_and_its_flush_causes_no_later_copy(int crashOffset, int damagedOffset)
    {
        var log = CrashBeforeFlush(crashOffset);
        AppendRange(log, crashOffset, Batches);
        log.Close();
        Files.Flip(damagedOffset);
        (log, var source) = (Open("/damaged", isClean: true), Create("/source"));
        Assert.True(TryRepair(log, source));
        AssertEqual(source, log);
        Assert.All([30, 40], offset =>
            Assert.Equal(
                SmallFile.Read(_disk, $"/source/t-0/{offset:D20}.snapshot"),
                SmallFile.Read(_disk, $"/damaged/t-0/{offset:D20}.snapshot")
            )
        );
    }

    [Theory, InlineData("flip"), InlineData("delete")]
    public void Recovery_writes_no_snapshot_after_damage(string damage)
    {
        Create("/damaged").Close();
        Damage(damage);
        Array.ForEach([".index", ".snapshot"], suffix => Files.List(suffix).ForEach(_disk.Delete));
        Flush(Open("/damaged", isClean: true));
        Assert.Equal(
            [10],
            Files
                .List(".snapshot")
                .Select(path => int.Parse(Path.GetFileNameWithoutExtension(path), CultureInfo.InvariantCulture))
                .Except([20])
        );
    }

    [Fact]
    public void Invalid_producer_snapshot_makes_the_replay_start_earlier()
    {
        Create("/damaged").Close();
        Files.Flip(25);
        Files.Flip($"/damaged/t-0/{20:D20}.snapshot", 12);
        var (log, source) = (Open("/damaged", isClean: true), Create("/source"));
        Assert.True(TryRepair(log, source));
        AssertEqual(source, log);
    }

    [Fact]
    public void Later_indexes_that_were_derived_across_the_damage_need_a_new_copy()
    {
        Create("/damaged").Close();
        Files.Flip(18);
        Array.ForEach([".index", ".timeindex", ".snapshot"], suffix => Files.List(suffix).ForEach(_disk.Delete));
        Assert.False(TryRepair(Open("/damaged", isClean: true), Create("/source")));
    }

    [Fact]
    public void Segment_is_restored_from_the_log_start_offset_on()
    {
        Create("/damaged").Close();
        Damage("flip");
        var (log, source) = (Open("/damaged", isClean: true), Create("/source"));
        Assert.All([log, source], each => Assert.Equal(ErrorCode.None, each.AdvanceLogStart(22)));
        Assert.True(TryRepair(log, source));
        Assert.Equal(Read(source, 22), Read(log, 22));
    }

    private static void FindDamage(PartitionLog log)
    {
        for (var offset = 0L; offset < log.LogEndOffset; )
        {
            var check = new SegmentCheck(log.View, offset);
            while (!check.IsDone)
            {
                check.Step(new byte[77]);
            }

            offset = check.EndOffset;
        }
    }

    private static bool TryRepair(PartitionLog log, PartitionLog source)
    {
        FindDamage(log);
        while (DamagedRange.List(log.View) is [var damage, ..])
        {
            Flush(log);
            using var rebuild = log.Repair.Begin(damage, NowMs);
            while (rebuild is { IsComplete: false })
            {
                if (
                    rebuild.Append(Read(log, rebuild.NextOffset)) + rebuild.Append(Read(source, rebuild.NextOffset)) == 0
                    && !rebuild.IsComplete
                )
                {
                    return false;
                }
            }

            if (rebuild?.TryFinish() == false)
            {
                return false;
            }

            (rebuild is null ? null : log.Repair.Install(rebuild))?.Run();
        }

        return true;
    }

    private static byte[] Read(PartitionLog log, long offset)
    {
        var slice = log.View.Slice(offset, 300, ReadLimit.HighWatermark, minOneBatch: true).Bytes;
        var bytes = new byte[slice.Length];
        if (!slice.IsEmpty)
        {
            slice.ReadExactly(bytes);
        }

        slice.Release();
        return bytes;
    }

    private static void AssertEqual(PartitionLog expected, PartitionLog actual)
    {
        Assert.Equal(expected.View.GetAbortedTransactions(0, Batches), actual.View.GetAbortedTransactions(0, Batches));
        Assert.Equal(expected.DescribeProducers(), actual.DescribeProducers());
        Assert.Equal((0, expected.View.LastStableOffset), (actual.View.LogStartOffset, actual.View.LastStableOffset));
        Assert.Null(actual.Missing);
    }

    private static void Append(PartitionLog log, byte[] batch)
    {
        var lease = BufferPool.RentUnpooled(batch.Length);
        batch.CopyTo(lease.Span);
        Assert.Equal(ErrorCode.None, log.AppendVerbatim(lease.Piece(0, batch.Length), NowMs).ErrorCode);
        log.WriteStaged();
        lease.Release();
    }

    private static void Flush(PartitionLog log)
    {
        var flush = log.BeginFlush(includeActive: true);
        flush.Run();
        log.CompleteFlush(flush);
    }

    // Two producers alternate. Each ends a transaction with every third batch, and aborts every second transaction.
    private static byte[] CreateBatch(int offset, int epoch)
    {
        var (producer, number) = (offset % 2, offset / 2);
        var sequence = number % 3 == 2 ? -1 : number - (number / 3);
        return CreateBatch(offset, epoch, producer, sequence, isTransactional: true, commits: ((number / 3) + producer) % 2 == 0);
    }

    // Each producer writes 25 batches in a row.
    private static byte[] CreateIdempotentBatch(int offset, int epoch) =>
        CreateBatch(offset, epoch, offset / 25, offset % 25, isTransactional: false);

    // A transactional batch with the sequence -1 is a marker.
    private static byte[] CreateBatch(
        int offset,
        int epoch,
        long producer,
        int sequence,
        bool isTransactional,
        bool commits = true,
        long timestampMs = NowMs
    )
    {
        var isMarker = isTransactional && sequence < 0;
        using var writer = new ByteWriter();
        using var builder = new RecordBatchBuilder(writer);
        builder.Begin(
            new BatchOptions
            {
                BaseOffset = offset,
                PartitionLeaderEpoch = epoch,
                ProducerId = producer,
                ProducerEpoch = 0,
                BaseSequence = sequence,
                IsTransactional = isTransactional,
                IsControl = isMarker,
            }
        );
        if (isMarker)
        {
            ControlRecords.AppendMarker(builder, timestampMs, commits, coordinatorEpoch: 0);
        }
        else
        {
            builder.Append(timestampMs, default, new byte[20]);
        }

        builder.End();
        return writer.Written.ToArray();
    }

    private void Damage(string kind)
    {
        Action damage = kind switch
        {
            "flip" => () => Files.Flip(23),
            "first" => () => Files.Flip(20, RecordBatchHeader.MagicAt, bit: 5),
            "shorten" => () => Files.Shorten(27),
            "oldest" => () => Files.Delete(0),
            "several" => () =>
                Array.ForEach<Action>([() => Files.Delete(30), () => Files.Delete(20), () => Files.Shorten(10)], each => each()),
            _ => () => Files.Delete(20),
        };
        damage();
        if (kind == "unmarked")
        {
            Files.List(".deleted").ForEach(_disk.Delete);
        }

        _disk.SyncAll();
    }

    private PartitionLog Create(string root, int epoch = 0, int omitted = -1, Action<PartitionLog, int>? beforeAppend = null)
    {
        _disk.DeleteDirectory(root);
        _disk.CreateDirectory(root);
        var log = Open(root, isClean: false);
        AppendRange(log, 0, Batches, epoch, omitted, beforeAppend);
        log.Publish(Batches);
        Flush(log);
        _disk.SyncAll();
        return log;
    }

    private PartitionLog CrashBeforeFlush(int endOffset)
    {
        const int FlushedOffset = 25;
        _disk.CreateDirectory("/damaged");
        var log = Open("/damaged", isClean: false);
        AppendRange(log, 0, FlushedOffset);
        Flush(log);
        AppendRange(log, FlushedOffset, endOffset);
        if (endOffset % 10 == 0)
        {
            log.Roll(NowMs);
        }

        log.Abandon();
        return Open("/damaged", isClean: false, FlushedOffset);
    }

    private void AppendRange(
        PartitionLog log,
        int from,
        int end,
        int epoch = 0,
        int omitted = -1,
        Action<PartitionLog, int>? beforeAppend = null
    )
    {
        for (var offset = from; offset < end; offset++)
        {
            beforeAppend?.Invoke(log, offset);
            var batch = _createBatch(offset, epoch);
            log.Config = Config with { SegmentBytes = offset % 10 == 0 ? batch.Length : Config.SegmentBytes };
            if (offset != omitted)
            {
                Append(log, batch);
            }
        }
    }

    private PartitionLog Open(string root, bool isClean, long recoveryPoint = Batches)
    {
        var exists = _disk.DirectoryExists($"{root}/t-0");
        var request = new LogOpenRequest
        {
            Disk = _disk,
            DirectoryPath = $"{root}/t-0",
            Partition = new TopicPartition("t", 0),

            // A missing range of unknown size is restored in several segments.
            Config = Config with
            {
                SegmentBytes = 400,
            },
            NowMs = NowMs,
            IsClean = isClean,
            RecoveryPoint = exists ? recoveryPoint : 0,
            RemovesHoles = true,
            TruncatesAtHole = true,
            IsReplicated = true,
        };
        var log = PartitionLog.Open(request).Log;
        log.MarkSegments();
        log.Publish(log.LogEndOffset);
        return log;
    }
}
