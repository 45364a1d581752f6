using Barnabas.Broker.Platform.Disk;
using Barnabas.Log;
using Barnabas.Protocol.Records;

namespace Barnabas.Tests.Log.Compaction;

/// <summary>
/// A compaction crashes while it swaps files, and the new segment is corrupted before the restart. Recovery must restore the old segments.
/// </summary>
public sealed class CorruptSwapTests
{
    private static readonly Dictionary<string, Func<byte[], byte[]>> Corruptions = new()
    {
        ["a byte changed in its last batch"] = bytes => [.. bytes[..^20], (byte)(bytes[^20] ^ 1), .. bytes[^19..]],
        ["a byte changed in its first batch"] = bytes => [.. bytes[..70], (byte)(bytes[70] ^ 1), .. bytes[71..]],
        ["cut"] = bytes => bytes[..^7],
        ["cut in its first header"] = bytes => bytes[..30],
        ["longer than it was"] = bytes => [.. bytes, .. new byte[100]],
        ["zeros"] = bytes => new byte[bytes.Length],
        ["another file"] = _ => "not what a broker writes"u8.ToArray(),
        ["nothing"] = _ => [],
    };

    public static TheoryData<string> Kinds => [.. Corruptions.Keys];

    [Theory, MemberData(nameof(Kinds))]
    [Trait("Category", "Slow")]
    public void Corrupt_swap_file_never_replaces_valid_segments(string kind)
    {
        var (corrupted, maxRestored) = (0, 0);
        for (var at = 1; ; at++)
        {
            var disk = NewDisk();
            using var log = new CompactedLog(disk);
            Fill(log);
            var (records, latest) = (Records(log), CompactionFaultTests.Latest(log));
            if (!CrashAt(log, disk, at))
            {
                break;
            }

            if (Corrupt(log, kind) is not { } name)
            {
                continue;
            }

            corrupted++;
            maxRestored = Math.Max(maxRestored, Directory.GetFiles(log.Fixture.Directory, "*.log.deleted").Length);
            var isComplete = Directory.GetFiles(log.Fixture.Directory, "*.cleaned").Length == 0;
            var report = log.Fixture.Open(clean: false, recoveryPoint: 1000).Report;
            log.Log.Publish(log.Log.LogEndOffset);
            Assert.Equal(isComplete && kind != "nothing" ? [name] : [], report.CorruptSwaps);
            Assert.Empty(report.CorruptRanges);
            Assert.Equal(records, Records(log));
            Assert.Empty(CompactionFaultTests.Leftovers(log));
            log.CleanAll();
            Assert.Equal(latest, CompactionFaultTests.Latest(log));
        }

        Assert.True(corrupted > 8, $"the swap file was corrupted only {corrupted} times");
        Assert.True(maxRestored > 1, "no run restored several segments");
    }

    [Fact]
    public void Crash_while_restoring_the_old_segments_is_recovered_too()
    {
        for (var at = 1; ; at++)
        {
            var disk = NewDisk();
            using var log = new CompactedLog(disk);
            Fill(log);
            var records = CompactionFaultTests.Latest(log);
            var stop = 1;
            while (Directory.GetFiles(log.Fixture.Directory, "*.log.deleted").Length == 0)
            {
                Assert.True(CrashAt(log, disk, stop++));
            }

            Corrupt(log, "zeros");
            disk.FailAt = disk.Changes + at;
            try
            {
                log.Fixture.Open(clean: false, recoveryPoint: 1000);
                Assert.True(at > 5);
                break;
            }
            catch (IOException)
            {
                disk.FailAt = int.MaxValue;
            }

            log.Fixture.Open(clean: false, recoveryPoint: 1000);
            log.Log.Publish(log.Log.LogEndOffset);
            Assert.Equal(records, CompactionFaultTests.Latest(log));
            Assert.Empty(CompactionFaultTests.Leftovers(log));
        }
    }

    /// <summary>
    /// A file system that reorders directory operations could otherwise persist the removal of the swap file, but not the renames.
    /// </summary>
    [Fact]
    public void Restored_segment_names_are_synced_before_the_swap_file_is_deleted()
    {
        var disk = NewDisk();
        using var log = new CompactedLog(disk);
        Fill(log);
        for (var stop = 1; Directory.GetFiles(log.Fixture.Directory, "*.log.deleted").Length == 0; stop++)
        {
            Assert.True(CrashAt(log, disk, stop));
        }

        Corrupt(log, "zeros");
        var (unsynced, restored, deletedSwaps) = (0, 0, 0);
        disk.Before = (what, path) =>
        {
            if (what == "delete" && path.EndsWith(".log.swap", StringComparison.Ordinal))
            {
                Assert.Equal(0, unsynced);
                deletedSwaps++;
            }

            var isRestore = what == "rename" && path.EndsWith(".log.deleted", StringComparison.Ordinal);
            restored += isRestore ? 1 : 0;
            unsynced = what == "sync-directory" && path == log.Fixture.Directory ? 0 : unsynced + (isRestore ? 1 : 0);
        };
        log.Fixture.Open(clean: false, recoveryPoint: 1000);
        Assert.True(restored > 0);
        Assert.Equal(1, deletedSwaps);
    }

    [Fact]
    public void Segments_replaced_by_an_earlier_swap_are_not_restored()
    {
        var corrupted = 0;
        for (var at = 1; ; at++)
        {
            var disk = NewDisk();
            using var log = new CompactedLog(disk);
            Fill(log);
            log.Clean(removesOld: false);
            Assert.NotEmpty(Directory.GetFiles(log.Fixture.Directory, "*.log.deleted"));
            log.Append("a=8", "b=8");
            log.Roll();
            log.Append("x=2");
            var records = Records(log);
            if (!CrashAt(log, disk, at, recovers: false))
            {
                break;
            }

            if (Corrupt(log, "zeros") is not null)
            {
                corrupted++;
                log.Fixture.Open(clean: false, recoveryPoint: 1000);
                log.Log.Publish(log.Log.LogEndOffset);
                Assert.Equal(records, Records(log));
            }
        }

        Assert.True(corrupted > 8, $"the swap file was corrupted only {corrupted} times");
    }

    [Fact]
    public void Unrelated_overlapping_segments_are_not_restored()
    {
        using var log = new CompactedLog(NewDisk());
        for (var i = 0; i < 3; i++)
        {
            log.Append($"a{i}={i}", $"b{i}={i}");
        }

        log.Roll();
        log.Append("x=1");
        var records = Records(log);
        log.Log.Abandon();
        File.Copy(log.Fixture.GetPath(0, ".log"), log.Fixture.GetPath(2, ".log.deleted"));
        File.WriteAllBytes(log.Fixture.GetPath(0, ".log.swap"), new byte[100]);
        Assert.Single(log.Fixture.Open(clean: false, recoveryPoint: 1000).Report.CorruptSwaps);
        log.Log.Publish(log.Log.LogEndOffset);
        Assert.Equal(records, Records(log));
    }

    [Fact]
    public void Swap_index_without_a_data_file_does_not_replace_a_valid_index()
    {
        using var log = new CompactedLog(NewDisk());
        Fill(log);
        log.Log.Close();
        var index = log.Fixture.GetPath(0, ".index");
        var before = File.ReadAllBytes(index);
        File.WriteAllBytes(index + ".swap", new byte[16]);
        log.Fixture.Open(clean: true, recoveryPoint: 1000);
        Assert.Equal(before, File.ReadAllBytes(index));
        Assert.False(File.Exists(index + ".swap"));
    }

    [Fact]
    public void Stale_index_is_not_used_for_the_swapped_segment()
    {
        using var log = new CompactedLog(NewDisk());
        Fill(log);
        log.Append("y=1");
        log.Roll();
        log.Append("x=2");
        log.Clean();
        var records = Records(log);
        log.Log.Close();
        File.Move(log.Fixture.GetPath(0, ".log"), log.Fixture.GetPath(0, ".log.swap"));
        File.WriteAllBytes(log.Fixture.GetPath(0, ".index"), [0, 0, 0, 1, 0, 0, 0, 60]);
        Assert.Empty(log.Fixture.Open(clean: false, recoveryPoint: 1000).Report.CorruptSwaps);
        log.Log.Publish(log.Log.LogEndOffset);
        foreach (var (offset, _, _) in records)
        {
            var slice = log.View.Slice(offset, 1, ReadLimit.LogEnd, minOneBatch: true);
            var batch = Assert.Single(LogFixture.ParseHeaders(LogFixture.ReadBytes(slice)));
            Assert.InRange(offset, batch.BaseOffset, batch.LastOffset);
        }
    }

    /// <summary>Writes superseded and aborted records in segments that are small enough to be merged.</summary>
    private static void Fill(CompactedLog log)
    {
        var transaction = new BatchOptions
        {
            ProducerId = 9,
            ProducerEpoch = 0,
            IsTransactional = true,
        };
        for (var i = 0; i < 8; i++)
        {
            log.Append($"a={i}", $"b={i}");
            if (i is 1 or 3)
            {
                log.Append(transaction with { BaseSequence = i / 2 }, "a=9");
                log.Marker(9, 0, isAbort: true);
            }

            log.Roll();
        }

        log.Append("x=1");
    }

    private static FailingDisk NewDisk() => new(new FileDisk()) { SkipsSyncs = true };

    private static List<(long Offset, string? Key, string? Value)> Records(CompactedLog log) =>
        [.. log.Read(committed: true).Select(r => (r.Offset, r.Key, r.Value))];

    /// <summary>
    /// Starts swapping the first group, and crashes before the given disk operation. Returns false if the swap needs fewer operations.
    /// </summary>
    private static bool CrashAt(CompactedLog log, FailingDisk disk, int change, bool recovers = true)
    {
        if (recovers)
        {
            log.Log.Abandon();
            log.Fixture.Open(clean: false, recoveryPoint: 1000);
            log.Log.Publish(log.Log.LogEndOffset);
            log.Flush();
        }

        using var job = log.Begin();
        CompactionFaultTests.Step(job);
        var swap = log.Log.Compaction.Swap(job)!;
        disk.FailAt = disk.Changes + change;
        try
        {
            swap.Run();
            return false;
        }
        catch (IOException)
        {
            log.Log.Abandon();
            return true;
        }
        finally
        {
            disk.FailAt = int.MaxValue;
        }
    }

    private static string? Corrupt(CompactedLog log, string kind)
    {
        if (Directory.GetFiles(log.Fixture.Directory, "*.log.swap") is not [var path])
        {
            return null;
        }

        File.WriteAllBytes(path, Corruptions[kind](File.ReadAllBytes(path)));
        return Path.GetFileName(path);
    }
}
