using Barnabas.Base.Seams;
using Barnabas.Log;
using Barnabas.Log.Tiering;
using Barnabas.Protocol.Records;
using Barnabas.Tests.Broker.Platform;
using Barnabas.Tests.Corruption;
using Barnabas.Tests.Log.Compaction;

namespace Barnabas.Tests.Log;

/// <summary>Tests which gaps count as missing records. The log has three sealed segments of two records each.</summary>
public sealed class SegmentInventoryTests : IDisposable
{
    private static readonly LogConfig Tiered = LogConfig.Default with { Tiering = new(), RemoteCleanup = RemoteCleanup.Expired };
    private readonly LogFixture _log = new() { IsReplicated = true };

    public SegmentInventoryTests()
    {
        _log.Log.MarkSegments();
        for (var i = 0; i < 3; i++)
        {
            _log.Append(2);
            _log.Log.Roll(_log.NowMs);
        }

        _log.Append();
        _log.Log.Close();
    }

    public void Dispose() => _log.Dispose();

    [Theory, InlineData(0, "sealed.*"), InlineData(2, "sealed.*"), InlineData(2, "sealed.2.*")]
    public void Loss_without_a_marker_is_found_and_outlasts_a_new_configuration(long segment, string markers)
    {
        Delete($"{segment:D20}.*", markers);
        Open().MarkSegments();
        _log.Config = Tiered;
        var log = _log.ReopenClean().Log;
        Assert.Equal((0, segment, segment + 2), (log.View.LogStartOffset, log.Missing?.FirstOffset, log.Missing?.NextOffset));
    }

    [Theory, InlineData(CleanupPolicy.Compact, true), InlineData(CleanupPolicy.Compact, false)]
    [InlineData(CleanupPolicy.Delete, true), InlineData(CleanupPolicy.Delete, false)]
    public void Previous_marker_proves_a_loss_until_it_is_accepted(CleanupPolicy policy, bool isClean)
    {
        Delete("*02.*", "sealed.2.*");
        (_log.Config, _log.TruncatesAtHole) = (LogConfig.Default with { Cleanup = policy }, true);
        var log = _log.Open(isClean, firstDirty: 6).Log;
        Assert.Equal((2, 4, 7), (log.Missing?.FirstOffset, log.Missing?.NextOffset, log.LogEndOffset));
        log.MarkSegments();
        Assert.Equal(2, _log.ReopenClean().Log.Missing?.FirstOffset);
        _log.Log.MarkSegments();
        _log.Log.AcceptMissing();
        Assert.Null(_log.ReopenClean().Log.Missing);
    }

    [Theory, InlineData(false, false), InlineData(true, false), InlineData(true, true)]
    public void Loss_of_the_oldest_files_is_found_with_and_without_the_epoch_file(bool wasTiered, bool isTiered)
    {
        _log.Config = wasTiered ? Tiered with { Tiering = isTiered ? new() : null } : LogConfig.Default;
        foreach (var files in (string[])["*00.*", "leader-epoch-checkpoint"])
        {
            Delete(files, "*02.snapshot", "sealed.0.*");
            var log = _log.Open().Log;
            Assert.Equal((0, 0, 2), (log.View.LogStartOffset, log.Missing?.FirstOffset, log.Missing?.NextOffset));
            log.Abandon();
        }
    }

    [Fact]
    public void Tiered_log_with_the_snapshot_of_its_local_start_needs_only_its_epoch_file()
    {
        Delete("*00.*", "sealed.*");
        _log.Config = Tiered;
        Assert.Null(Open().Missing);
        _log.Log.Close();
        var path = Path.Join(_log.Directory, "leader-epoch-checkpoint");
        var epochs = File.ReadAllBytes(path);
        File.Delete(path);
        Assert.Throws<CorruptLogException>(Open);
        File.WriteAllBytes(path, epochs);
        Assert.Null(Open().Missing);
    }

    [Fact]
    public void Merge_of_a_marked_and_an_unmarked_segment_is_no_loss()
    {
        using var log = new CompactedLog();
        log.Log.MarkSegments();
        log.Append("a=1");
        log.Roll();
        log.Fixture.ReopenClean();
        log.Append("a=2");
        log.Roll();
        Assert.True(log.Clean());
        Assert.Empty(Directory.GetFiles(log.Fixture.Directory, "sealed.0.1.*"));
        Assert.Null(log.Fixture.ReopenClean().Log.Missing);
    }

    [Fact]
    public void Log_can_become_tiered_after_a_crash_that_follows_a_full_truncation()
    {
        Open().TruncateFully(20, _log.NowMs);
        _log.ReopenAfterCrash().Log.Close();
        _log.Config = Tiered;
        Assert.Equal(20, _log.Open().Log.View.LogStartOffset);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Restart_at_a_new_offset_needs_no_free_space(bool isAtStartup)
    {
        var disk = new FaultyDisk(new MemoryDisk());
        using var log = new LogFixture { Disk = disk, IsReplicated = true };
        log.Append();
        log.ReopenClean();
        disk.Before = (call, _) =>
        {
            if (call == "write")
            {
                throw new DiskFullException("no space left on device", 28);
            }
        };
        if (isAtStartup)
        {
            log.ReopenAfterCrash(logStart: 20);
        }
        else
        {
            log.Log.TruncateFully(20, log.NowMs);
        }

        Assert.Null(log.ReopenAfterCrash().Log.Missing);
        Assert.Equal(20, log.Log.View.LogStartOffset);
    }

    [Fact]
    public void Small_log_remembers_its_accepted_start()
    {
        Delete("*00.log", "*02.log", "*04.log", "*index", "sealed.*", "leader-epoch-checkpoint");
        Assert.Equal(0, Open().Missing?.FirstOffset);
        _log.Log.AcceptMissing();
        PartitionLog.CloseAll([_log.Log], omitsSmallIndexes: true);
        Assert.Null(Open().Missing);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Crash_after_a_restart_at_the_checkpointed_start_is_no_loss(bool isTiered)
    {
        _log.Config = isTiered ? Tiered : LogConfig.Default;
        _log.Open(logStart: 20);
        Assert.Null(_log.ReopenAfterCrash().Log.Missing);
    }

    [Fact]
    public void Crash_at_any_point_of_a_tiered_full_truncation_is_no_loss()
    {
        for (var (failingCall, isDone) = (1, false); !isDone; failingCall++)
        {
            var (disk, calls) = (new FaultyDisk(new MemoryDisk()), 0);
            using var log = new LogFixture
            {
                Disk = disk,
                Config = Tiered,
                IsReplicated = true,
            };
            log.Append();
            disk.Before = (_, _) =>
            {
                if (++calls == failingCall)
                {
                    throw new IOException("crash");
                }
            };
            isDone = Xunit.Record.Exception(() => log.Log.TruncateFully(20, log.NowMs)) is not IOException;
            disk.Before = null;
            Assert.Null(log.ReopenAfterCrash().Log.Missing);
        }
    }

    [Fact]
    public void Loss_includes_the_unmarked_segment_before_a_marked_one()
    {
        Delete("*00.log", "*02.log", "sealed.0.*");
        Assert.Equal(0, Open().Missing?.FirstOffset);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Change_of_tiering_keeps_the_start_of_missing_records(bool wasTiered)
    {
        Delete("*00.log");
        _log.Config = wasTiered ? Tiered : LogConfig.Default;
        var log = Open();
        log.Config = Tiered with { Tiering = wasTiered ? null : new() };
        Assert.Equal(0, log.Publish(7).LogStartOffset);
    }

    [Fact]
    public void Deletion_that_precedes_its_checkpoints_is_no_loss()
    {
        Delete("sealed.*");
        File.Move(_log.GetPath(0, ".log"), _log.GetPath(0, ".log.deleted"));
        Assert.Null(_log.Open(recoveryPoint: 6).Log.Missing);
    }

    [Fact]
    public void Crash_after_a_full_truncation_is_no_loss()
    {
        Open().TruncateFully(20, _log.NowMs);
        Assert.Null(_log.ReopenAfterCrash(recoveryPoint: 7).Log.Missing);
    }

    [Fact]
    public void Gap_in_a_formerly_compacted_log_is_no_loss()
    {
        Delete("*02.log", "sealed.*");
        Assert.Null(_log.Open(clean: true, firstDirty: 6).Log.Missing);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Copy_of_a_formerly_compacted_log_lacks_only_records_after_its_sparse_segments(bool losesSegment)
    {
        Open().Config = LogConfig.Default with { SegmentBytes = 200 };
        foreach (var offset in (long[])[7, 10, 11, 20, 25, 30, 31, 32, 33, 34])
        {
            _log.AppendVerbatim(LogFixture.Batch(1, new BatchOptions { BaseOffset = offset }));
        }

        _log.Log.Close();
        Delete(losesSegment ? ["sealed.*", "*32.log"] : ["sealed.*"]);
        Assert.Equal(losesSegment ? 32 : null, Open().Missing?.FirstOffset);
    }

    [Fact]
    public void Restored_segment_ends_a_suspicion_that_begins_inside_it()
    {
        var bytes = File.ReadAllBytes(_log.GetPath(0, ".log"));
        Delete("*00.log", "sealed.*");
        Assert.Equal(1, _log.Open(clean: true, logStart: 1).Log.Missing?.FirstOffset);
        _log.Log.Close();
        File.WriteAllBytes(_log.GetPath(0, ".log"), bytes);
        Assert.Null(_log.Open(clean: true, logStart: 1).Log.Missing);
    }

    [Fact]
    public void Replicated_gap_is_no_loss()
    {
        Open().MarkSegments();
        _log.Log.Config = LogConfig.Default with { SegmentBytes = 100 };
        _log.AppendVerbatim(LogFixture.Batch(1, new BatchOptions { BaseOffset = 20 }));
        Assert.Equal(20, _log.Log.View.ActiveSegmentOffset);
        Assert.Null(_log.ReopenClean().Log.Missing);
    }

    [Fact]
    public void Lost_end_is_remembered_until_a_replica_uses_the_log()
    {
        Delete("*04.log", "*06.log");
        Assert.True(Open().HasLostEnd);
        Assert.True(_log.ReopenClean().Log.HasLostEnd);
        _log.Log.MarkSegments();
        Assert.False(_log.ReopenClean().Log.HasLostEnd);
    }

    private PartitionLog Open() => _log.Open(clean: true, recoveryPoint: 7, highWatermark: 7).Log;

    private void Delete(params string[] patterns) =>
        Array.ForEach([.. patterns.SelectMany(pattern => Directory.GetFiles(_log.Directory, pattern))], File.Delete);
}
