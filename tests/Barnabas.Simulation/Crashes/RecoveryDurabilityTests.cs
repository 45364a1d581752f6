using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.LogManagement.FileCaching;
using Barnabas.Log;
using Barnabas.Log.Directories;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Crashes;

/// <summary>Checks that whatever a startup finds or creates in a log directory survives a power loss that follows immediately.</summary>
public sealed class RecoveryDurabilityTests
{
    private const string Root = "/srv/new/data";
    private const int Seeds = 20;
    private static readonly LogConfig Config = LogConfig.Default with { SegmentBytes = 1_500 };

    [Theory, InlineData(1), InlineData(8)]
    public void Unsynced_records_of_a_killed_process_are_kept_and_become_durable(int partitions) =>
        ForEachSeed(disk =>
        {
            var logs = Create(disk, partitions);
            logs.ForEach(log => Append(log, batches: 40));
            disk.Restart(isPowerLoss: false);
            Assert.All(Recover(disk), log => Assert.Equal(logs[0].End, log.LogEndOffset));
            disk.Restart(isPowerLoss: true);
            Assert.All(logs.Zip(Recover(disk)), pair => pair.First.Verify(pair.Second, isPowerLoss: false));
        });

    [Theory, InlineData(1), InlineData(8)]
    public void Recovery_after_a_failed_sync_keeps_only_what_is_on_disk(int partitions) =>
        ForEachSeed(disk =>
        {
            var log = Create(disk, partitions)[0];
            Append(log, batches: 3);
            log.Log.BeginFlush(includeActive: true).Run();
            var durableEnd = log.End;
            Append(log, batches: 10);
            disk.FailsWriteBack = path => path.EndsWith(".log", StringComparison.Ordinal);
            Assert.Throws<IOException>(log.Log.BeginFlush(includeActive: true).Run);
            disk.FailsWriteBack = _ => false;
            disk.Restart(isPowerLoss: false);
            var recoveredEnd = Recover(disk)[0].LogEndOffset;
            Assert.InRange(recoveredEnd, durableEnd, log.End - 1);
            disk.Restart(isPowerLoss: true);
            Assert.Equal(recoveredEnd, Recover(disk)[0].LogEndOffset);
        });

    [Fact]
    public void Number_of_syncs_in_a_recovery_does_not_depend_on_the_number_of_partitions()
    {
        Assert.Equal(CountSyncs(8), CountSyncs(100));

        static int CountSyncs(int partitions)
        {
            var (disk, syncs) = (CrashingDisk.Create(0), 0);
            Create(disk, partitions).ForEach(log => Append(log, batches: 1));
            disk.Restart(isPowerLoss: false);
            disk.GetLatencyUs = operation => syncs += operation == "fsync" ? 1 : 0;
            Recover(disk);
            return syncs;
        }
    }

    [Fact]
    public void Error_of_an_unrelated_file_in_the_shared_sync_does_not_fail_the_recovery() =>
        ForEachSeed(disk =>
        {
            var logs = Create(disk, partitions: 8);
            logs.ForEach(log => Append(log, batches: 3));
            disk.Open("/unrelated", FileOpen.OpenOrCreate).Write([1], 0);
            disk.FailsWriteBack = path => path == "/unrelated";
            disk.Restart(isPowerLoss: false);
            Assert.All(Recover(disk), log => Assert.Equal(logs[0].End, log.LogEndOffset));
            Assert.True(disk.HasFailedWriteBack);
        });

    [Theory, InlineData(1), InlineData(8)]
    public void New_log_directory_and_first_segments_survive_a_power_loss(int partitions) =>
        ForEachSeed(disk =>
        {
            var logs = Create(disk, partitions, syncsAll: false);
            disk.Restart(isPowerLoss: true);
            Assert.All(logs, log => Assert.True(disk.FileExists($"{Root}/{log.Partition}/{0:D20}.log")));
        });

    [Fact]
    public void Checkpoint_that_a_killed_process_has_renamed_becomes_durable() =>
        ForEachSeed(disk =>
        {
            var path = $"{Root}/{OffsetCheckpoint.LogStarts}";
            Create(disk, partitions: 1);
            SmallFile.WriteAndRename(disk, path, "0\n1\nt0 0 0\n"u8);
            disk.Restart(isPowerLoss: false);
            Recover(disk);
            disk.Restart(isPowerLoss: true);
            Assert.True(disk.FileExists(path));
        });

    private static void ForEachSeed(Action<SimDisk> test)
    {
        for (var seed = 0UL; seed < Seeds; seed++)
        {
            var disk = CrashingDisk.Create(seed);
            disk.ReordersWrites = true;
            test(disk);
        }
    }

    // From three partitions on, the syncs are shared.
    private static CachingDisk Start(SimDisk disk)
    {
        disk.CanSyncFileSystem = true;
        return new CachingDisk(disk, capacity: 1_000, minSharedSync: 6);
    }

    private static List<ScriptedLog> Create(SimDisk disk, int partitions, bool syncsAll = true)
    {
        var process = Start(disk);
        LogDirectory.Format(process, Root, new MetaProperties("cluster", 1, new Uuid(9, 9)));
        var logs = Enumerable.Range(0, partitions).Select(i => new ScriptedLog($"t{i}", new Uuid(1, (ulong)i))).ToList();
        var created = LogDirectory
            .Open(process, Root, new Uuid(9, 9))
            .CreateLogs([.. logs.Select(log => new NewLog(log.Partition, log.Id, Config))], nowMs: 1);
        foreach (var (log, opened) in logs.Zip(created))
        {
            log.Log = opened.Log;
        }

        if (syncsAll)
        {
            disk.SyncAll();
        }

        return logs;
    }

    private static void Append(ScriptedLog log, int batches)
    {
        for (var i = 0; i < batches; i++)
        {
            log.Append(nowMs: 1, epoch: 0);
        }
    }

    private static List<PartitionLog> Recover(SimDisk disk)
    {
        var directory = LogDirectory.Open(Start(disk), Root, new Uuid(9, 9));
        directory.SyncAfterCrash();
        return [.. directory.Partitions.Select(found => directory.OpenLog(found, Config, nowMs: 1, canRefetch: true).Log)];
    }
}
