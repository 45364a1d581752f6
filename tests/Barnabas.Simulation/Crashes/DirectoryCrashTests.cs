using Barnabas.Base;
using Barnabas.Log;

namespace Barnabas.Simulation.Crashes;

/// <summary>
/// Injects a crash or a power loss before each disk operation of a log directory: segment rolls, truncation, flushes, retention,
/// checkpoints, topic creation and deletion, clean shutdown, and recovery.
/// </summary>
public sealed class DirectoryCrashTests
{
    private const int PowerLossesPerOperation = 4;

    private static readonly Lazy<IReadOnlyCollection<string>> ScriptPoints = new(() =>
    {
        var points = new HashSet<string>(CrashPoints.Count(new DirectoryScript(CrashingDisk.Create(0)).Run).Keys);
        ForEachPowerLoss(step: 1, (_, script) => points.UnionWith(CrashPoints.Count(script.Recover).Keys));
        var logWithHole = LogWithHole.Create(CrashingDisk.Create(0));
        points.UnionWith(CrashPoints.Count(() => logWithHole.Open()).Keys);
        points.UnionWith(CrashPoints.Count(MovedLog.Create(CrashingDisk.Create(0)).Move).Keys);
        return points;
    });

    /// <summary>The fault points that the script passes. It crashes at each, because it crashes before every operation.</summary>
    internal static IReadOnlyCollection<string> Points => ScriptPoints.Value;

    [Fact]
    [Trait("Category", "Slow")]
    public void Crash_before_any_operation_loses_nothing()
    {
        CrashAtEveryOperation(isPowerLoss: false, seed: 1);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Power_loss_before_any_operation_loses_only_unflushed_data()
    {
        for (var seed = 1UL; seed <= PowerLossesPerOperation; seed++)
        {
            CrashAtEveryOperation(isPowerLoss: true, seed);
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Recovery_succeeds_after_a_crash_during_recovery()
    {
        var crashedRecoveries = 0;
        ForEachPowerLoss(step: 2, (operation, script) =>
        {
            foreach (var point in CrashPoints.Count(script.Recover).Keys)
            {
                // Counting the points has already recovered that disk, so repeat the history and crash during its recovery.
                var disk = CrashingDisk.Create((ulong)operation);
                var repeated = new DirectoryScript(disk);
                CrashingDisk.RunUntilCrash(disk, operation, isPowerLoss: true, repeated.Run);
                crashedRecoveries += CrashingDisk.RunUntilCrash(disk, long.MaxValue, isPowerLoss: true, () =>
                    CrashPoints.CrashAt(point, 1, () => disk.Crash(point), repeated.Recover)
                )
                    ? 1
                    : 0;
                Verify(repeated, isPowerLoss: true, $"operation {operation}, and at {point} in recovery");
            }
        });
        Assert.True(crashedRecoveries > 500, $"only {crashedRecoveries} recoveries crashed");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Records_truncated_by_recovery_do_not_return_after_a_clean_shutdown()
    {
        for (var seed = 1UL; seed <= PowerLossesPerOperation; seed++)
        {
            var powerLosses = 0;
            for (var operation = 1L; ; operation++)
            {
                var disk = CrashingDisk.Create((seed << 32) + (ulong)operation);
                var script = new DirectoryScript(disk);
                if (!CrashingDisk.RunUntilCrash(disk, operation, isPowerLoss: true, script.Run))
                {
                    break;
                }

                script.RecoverAndClose();
                disk.Restart(isPowerLoss: true);
                Verify(script, isPowerLoss: true, $"operation {operation}, seed {seed}, and again after a clean shutdown");
                powerLosses++;
            }

            Assert.True(powerLosses > 250, $"only {powerLosses} operations");
        }
    }

    [Fact]
    public void Torn_tail_is_truncated_only_after_later_segments_are_removed()
    {
        // A compacted log may have offset gaps, so only the torn tail shows that the log ends there.
        var config = LogConfig.Default with { Cleanup = CleanupPolicy.Compact, SegmentBytes = 600 };
        foreach (var isPowerLoss in new[] { false, true })
        {
            for (var seed = 0UL; seed < 20; seed++)
            {
                for (var operation = 1L; ; operation++)
                {
                    var disk = CrashingDisk.Create(seed);
                    var log = TornLog.Create(disk, config);
                    var crashed = CrashingDisk.RunUntilCrash(disk, disk.Operations + operation, isPowerLoss, () => log.Open(config));
                    Assert.Equal(log.End, log.Open(config).LogEndOffset);
                    if (!crashed)
                    {
                        Assert.True(operation > 5);
                        break;
                    }
                }
            }
        }
    }

    [Fact]
    public void Crash_while_closing_a_hole_leaves_a_recoverable_log()
    {
        foreach (var isPowerLoss in new[] { false, true })
        {
            for (var operation = 1L; ; operation++)
            {
                var disk = CrashingDisk.Create((ulong)operation);
                var log = LogWithHole.Create(disk);
                var crashed = CrashingDisk.RunUntilCrash(disk, disk.Operations + operation, isPowerLoss, () => log.Open());
                var view = log.Open().View;
                Assert.Equal(6, view.LogEndOffset);
                Assert.Equal(ErrorCode.None, view.Slice(2, 1 << 20, ReadLimit.LogEnd, minOneBatch: true).ErrorCode);
                if (!crashed)
                {
                    Assert.True(operation > 5);
                    break;
                }
            }
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Crash_during_a_move_leaves_the_complete_log_in_one_directory()
    {
        foreach (var isPowerLoss in new[] { false, true })
        {
            var moved = 0;
            for (var operation = 1L; ; operation++)
            {
                var disk = CrashingDisk.Create((ulong)operation);
                var log = MovedLog.Create(disk);
                var crashed = CrashingDisk.RunUntilCrash(disk, disk.Operations + operation, isPowerLoss, log.Move);
                disk.Restart(isPowerLoss);
                log.Verify(isPowerLoss);
                moved += log.HasMoved ? 1 : 0;
                if (!crashed)
                {
                    Assert.True(operation > 30 && moved > 3, $"{operation} operations, {moved} of them after the move");
                    break;
                }
            }
        }
    }

    private static void ForEachPowerLoss(int step, Action<long, DirectoryScript> action)
    {
        for (var operation = 1L; ; operation += step)
        {
            var disk = CrashingDisk.Create((ulong)operation);
            var script = new DirectoryScript(disk);
            if (!CrashingDisk.RunUntilCrash(disk, operation, isPowerLoss: true, script.Run))
            {
                return;
            }

            action(operation, script);
        }
    }

    private static void CrashAtEveryOperation(bool isPowerLoss, ulong seed)
    {
        Check.OnFailure = _ => { };
        var crashes = 0;
        for (var operation = 1L; ; operation++)
        {
            var disk = CrashingDisk.Create((seed << 32) + (ulong)operation);
            var script = new DirectoryScript(disk);
            if (!CrashingDisk.RunUntilCrash(disk, operation, isPowerLoss, script.Run))
            {
                break;
            }

            crashes++;
            Verify(script, isPowerLoss, $"operation {operation}, seed {seed}");
        }

        Assert.True(crashes > 250, $"only {crashes} operations");
    }

    private static void Verify(DirectoryScript script, bool isPowerLoss, string description)
    {
        try
        {
            script.Verify(isPowerLoss);
        }
        catch (Exception e)
        {
            Assert.Fail($"{(isPowerLoss ? "power loss" : "crash")} before {description}: {e}");
        }
    }
}
