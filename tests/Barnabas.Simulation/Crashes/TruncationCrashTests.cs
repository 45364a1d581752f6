using Barnabas.Base;
using Barnabas.Log;
using Barnabas.Log.Recovery;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Crashes;

/// <summary>Crashes the process before each disk operation of a truncation, and cuts the power after the restart.</summary>
public sealed class TruncationCrashTests
{
    private const string Root = "/truncated";

    /// <summary>A follower that finds no divergence after the restart replaces those records, and checkpoints them as committed.</summary>
    [Fact]
    public void Records_that_are_gone_after_a_crash_do_not_return_after_a_power_loss()
    {
        var truncations = 0;
        for (var seed = 0UL; seed < 10; seed++)
        {
            for (var operation = 1; ; operation++)
            {
                var disk = CrashingDisk.Create(seed);
                disk.CreateDirectory(Root);
                var scripted = new ScriptedLog("truncated", new Uuid(1, 2)) { Log = Open(disk) };
                scripted.Append(0, 0);
                var offset = scripted.Log.LogEndOffset;
                scripted.Append(0, 0);
                disk.SyncAll();
                if (
                    !CrashingDisk.RunUntilCrash(disk, disk.Operations + operation, isPowerLoss: false, () =>
                        scripted.Log.TruncateTo(offset)
                    )
                )
                {
                    break;
                }

                var endOffset = Open(disk).LogEndOffset;
                truncations += endOffset == offset ? 1 : 0;
                disk.Restart(isPowerLoss: true);
                Assert.Equal(endOffset, Open(disk).LogEndOffset);
            }
        }

        Assert.True(truncations > 0, "no crash followed the truncation, so the test proved nothing");
    }

    private static PartitionLog Open(SimDisk disk) =>
        PartitionLog
            .Open(
                new LogOpenRequest
                {
                    Disk = disk,
                    DirectoryPath = Root,
                    Partition = new TopicPartition("truncated", 0),
                    Config = LogConfig.Default,
                    NowMs = 1,
                }
            )
            .Log;
}
