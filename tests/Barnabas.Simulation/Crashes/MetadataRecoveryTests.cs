using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.Raft.Replay;
using Barnabas.Log;
using Barnabas.Protocol.Records;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Crashes;

/// <summary>Checks the recovery of the metadata log on a disk that reorders writes and fails syncs.</summary>
public sealed class MetadataRecoveryTests
{
    private const string Root = "/data",
        Directory = $"{Root}/{MetadataLog.DirectoryName}",
        FirstSegment = $"{Directory}/00000000000000000000.log";
    private const int Committed = 3,
        ValueBytes = 700;

    [Theory, InlineData(false, 1 << 20), InlineData(true, 1 << 20), InlineData(false, 4_000), InlineData(true, 4_000)]
    public void Log_with_a_hole_after_its_committed_records_opens_with_what_is_on_disk(bool failsSync, int segmentBytes)
    {
        var savedTails = 0;
        for (var seed = 0UL; seed < 100; seed++)
        {
            var (disk, log) = Create(seed, segmentBytes);
            Append(log, batches: 8);
            if (failsSync)
            {
                disk.FailsWriteBack = path => path.EndsWith(".log", StringComparison.Ordinal);
                Assert.Throws<IOException>(log.BeginFlush().Run);
                disk.FailsWriteBack = _ => false;
            }

            disk.Restart(isPowerLoss: !failsSync);
            log = Open(disk, segmentBytes);
            Assert.InRange(log.EndOffset, Committed, Committed + 8);
            savedTails += log.SavedTailPath is { } saved && SmallFile.Read(disk, saved).Length > ValueBytes ? 1 : 0;
            Append(log, batches: 2);
            log.BeginFlush().Run();
            disk.Restart(isPowerLoss: true);
            Assert.Equal(log.EndOffset, Open(disk, segmentBytes).EndOffset);
        }

        Assert.InRange(savedTails, 10, 100);
    }

    [Theory]
    [InlineData("zeros in a committed batch"), InlineData("changed bits"), InlineData("no committed offset")]
    public void Damage_that_may_be_in_committed_records_is_not_truncated(string damage)
    {
        var (disk, log) = Create(seed: 0, segmentBytes: 1 << 20);
        Append(log, batches: 3);
        using var data = disk.Open(FirstSegment, FileOpen.ReadWrite);
        var (length, batchBytes) = (data.Length, (int)data.Length / (Committed + 3));
        var batch = damage == "zeros in a committed batch" ? Committed - 1 : Committed;
        data.Write(damage == "changed bits" ? [0xFF] : new byte[batchBytes - 100], (batch * batchBytes) + 100);
        if (damage == "no committed offset")
        {
            disk.Delete($"{Directory}/committed-offset");
        }

        disk.Restart(isPowerLoss: false);
        Assert.Throws<DamagedMetadataException>(() => Open(disk, segmentBytes: 1 << 20));
        Assert.Equal(length, data.Length);
    }

    [Fact]
    public void New_metadata_directory_and_the_files_that_a_killed_process_has_renamed_become_durable()
    {
        for (var seed = 0UL; seed < 20; seed++)
        {
            var disk = CreateDisk(seed);
            disk.CreateDirectory(Directory);
            disk.Open(FirstSegment, FileOpen.OpenOrCreate).Dispose();
            SmallFile.WriteAndRename(disk, $"{Directory}/quorum-state", "vote"u8);
            MetadataLoader.Load(new MetadataLocation(disk, Root, new(), _ => { }), new MetadataPublisher(), nowMs: 1);
            disk.Restart(isPowerLoss: true);
            Assert.True(disk.FileExists($"{Directory}/quorum-state"));
        }
    }

    private static SimDisk CreateDisk(ulong seed)
    {
        var disk = CrashingDisk.Create(seed);
        disk.ReordersWrites = true;
        disk.CreateDirectory(Root);
        disk.SyncAll();
        return disk;
    }

    private static (SimDisk Disk, MetadataLog Log) Create(ulong seed, int segmentBytes)
    {
        var disk = CreateDisk(seed);
        var log = Open(disk, segmentBytes);
        Append(log, Committed);
        log.BeginFlush().Run();
        new CommittedOffsetFile(disk, Directory).Store(Committed, epoch: 1);
        disk.SyncAll();
        return (disk, log);
    }

    private static MetadataLog Open(SimDisk disk, int segmentBytes) =>
        MetadataLog.Open(disk, Directory, new MetadataLogConfig(segmentBytes), snapshot: default, coveredOffset: 0, nowMs: 1);

    private static void Append(MetadataLog log, int batches)
    {
        for (var i = 0; i < batches; i++)
        {
            using var writer = new ByteWriter();
            using var builder = new RecordBatchBuilder(writer);
            builder.Begin(new BatchOptions { BaseOffset = log.EndOffset, PartitionLeaderEpoch = 1 });
            builder.Append(1, default, Enumerable.Repeat((byte)'v', ValueBytes).ToArray());
            builder.End();
            log.Append(writer.Written, nowMs: 1);
        }
    }
}
