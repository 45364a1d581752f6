using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Log;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Crashes;

/// <summary>
/// Injects a crash or a power loss before each disk operation of a log directory: segment rolls, truncation, flushes, retention,
/// checkpoints, topic creation and deletion, clean shutdown, and recovery.
/// </summary>
public sealed class DirectoryCrashTests
{
    private const int PowerCutsPerOperation = 4;

    private static readonly Lazy<IReadOnlyCollection<string>> OfScript = new(() =>
    {
        var points = new HashSet<string>(CrashPoints.Count(new DirectoryScript(MortalDisk.New(0)).Run).Keys);
        EachCut(step: 1, (_, script) => points.UnionWith(CrashPoints.Count(script.Recover).Keys));
        var hollow = HollowLog.Make(MortalDisk.New(0));
        points.UnionWith(CrashPoints.Count(() => hollow.Open()).Keys);
        points.UnionWith(CrashPoints.Count(MovedLog.Make(MortalDisk.New(0)).Move).Keys);
        return points;
    });

    /// <summary>The fault points that the script passes. It crashes at each, because it crashes before every operation.</summary>
    internal static IReadOnlyCollection<string> Points => OfScript.Value;

    [Fact]
    public void Crash_before_any_operation_loses_nothing()
    {
        DieEverywhere(isPowerCut: false, seed: 1);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Power_loss_before_any_operation_loses_only_unflushed_data()
    {
        for (var seed = 1UL; seed <= PowerCutsPerOperation; seed++)
        {
            DieEverywhere(isPowerCut: true, seed);
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Recovery_succeeds_after_a_crash_during_recovery()
    {
        var again = 0;
        EachCut(step: 2, (at, script) =>
        {
            foreach (var point in CrashPoints.Count(script.Recover).Keys)
            {
                // Counting the points has already recovered that disk, so repeat the history and crash during its recovery.
                var disk = MortalDisk.New((ulong)at);
                var same = new DirectoryScript(disk);
                MortalDisk.Dies(disk, at, isPowerCut: true, same.Run);
                again += MortalDisk.Dies(disk, long.MaxValue, isPowerCut: true, () =>
                    CrashPoints.DieAt(point, 1, () => disk.Die(point), same.Recover)) ? 1 : 0;
                Judge(same, isPowerCut: true, $"operation {at}, and at {point} in recovery");
            }
        });
        Assert.True(again > 500, $"only {again} recoveries crashed");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Records_truncated_by_recovery_do_not_return_after_a_clean_shutdown()
    {
        for (var seed = 1UL; seed <= PowerCutsPerOperation; seed++)
        {
            var cuts = 0;
            for (var at = 1L; ; at++)
            {
                var disk = MortalDisk.New((seed << 32) + (ulong)at);
                var script = new DirectoryScript(disk);
                if (!MortalDisk.Dies(disk, at, isPowerCut: true, script.Run))
                {
                    break;
                }

                script.RecoverAndClose();
                disk.Restart(isPowerCut: true);
                Judge(script, isPowerCut: true, $"operation {at}, seed {seed}, and again after a clean shutdown");
                cuts++;
            }

            Assert.True(cuts > 250, $"only {cuts} operations");
        }
    }

    [Fact]
    public void Torn_tail_is_truncated_only_after_later_segments_are_removed()
    {
        // A compacted log may have offset gaps, so only the torn tail shows that the log ends there.
        var config = LogConfig.Default with { Cleanup = CleanupPolicy.Compact, SegmentBytes = 600 };
        foreach (var isPowerCut in new[] { false, true })
        {
            for (var seed = 0UL; seed < 20; seed++)
            {
                for (var at = 1L; ; at++)
                {
                    var disk = MortalDisk.New(seed);
                    var log = TornLog.Make(disk, config);
                    var died = MortalDisk.Dies(disk, disk.Operations + at, isPowerCut, () => log.Open(config));
                    Assert.Equal(log.End, log.Open(config).LogEndOffset);
                    if (!died)
                    {
                        Assert.True(at > 5);
                        break;
                    }
                }
            }
        }
    }

    [Fact]
    public void Crash_while_closing_a_hole_leaves_a_recoverable_log()
    {
        foreach (var isPowerCut in new[] { false, true })
        {
            for (var at = 1L; ; at++)
            {
                var disk = MortalDisk.New((ulong)at);
                var log = HollowLog.Make(disk);
                var died = MortalDisk.Dies(disk, disk.Operations + at, isPowerCut, () => log.Open());
                var view = log.Open().View;
                Assert.Equal(6, view.LogEndOffset);
                Assert.Equal(ErrorCode.None, view.Slice(2, 1 << 20, ReadLimit.LogEnd, minOneBatch: true).ErrorCode);
                if (!died)
                {
                    Assert.True(at > 5);
                    break;
                }
            }
        }
    }

    [Fact]
    public void Crash_during_a_move_leaves_the_complete_log_in_one_directory()
    {
        foreach (var isPowerCut in new[] { false, true })
        {
            var moved = 0;
            for (var at = 1L; ; at++)
            {
                var disk = MortalDisk.New((ulong)at);
                var log = MovedLog.Make(disk);
                var died = MortalDisk.Dies(disk, disk.Operations + at, isPowerCut, log.Move);
                disk.Restart(isPowerCut);
                log.CheckAfter(isPowerCut);
                moved += log.HasMoved ? 1 : 0;
                if (!died)
                {
                    Assert.True(at > 30 && moved > 3, $"{at} operations, {moved} of them after the move");
                    break;
                }
            }
        }
    }

    private static void EachCut(int step, Action<long, DirectoryScript> then)
    {
        for (var at = 1L; ; at += step)
        {
            var disk = MortalDisk.New((ulong)at);
            var script = new DirectoryScript(disk);
            if (!MortalDisk.Dies(disk, at, isPowerCut: true, script.Run))
            {
                return;
            }

            then(at, script);
        }
    }

    private static void DieEverywhere(bool isPowerCut, ulong seed)
    {
        Check.OnFailure = _ => { };
        var deaths = 0;
        for (var at = 1L; ; at++)
        {
            var disk = MortalDisk.New((seed << 32) + (ulong)at);
            var script = new DirectoryScript(disk);
            if (!MortalDisk.Dies(disk, at, isPowerCut, script.Run))
            {
                break;
            }

            deaths++;
            Judge(script, isPowerCut, $"operation {at}, seed {seed}");
        }

        Assert.True(deaths > 250, $"only {deaths} operations");
    }

    private static void Judge(DirectoryScript script, bool isPowerCut, string where)
    {
        try
        {
            script.CheckAfter(isPowerCut);
        }
        catch (Exception e)
        {
            Assert.Fail($"{(isPowerCut ? "power loss" : "crash")} before {where}: {e}");
        }
    }
}
