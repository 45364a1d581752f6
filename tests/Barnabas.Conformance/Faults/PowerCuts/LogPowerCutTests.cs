using Barnabas.Base.Seams;
using Barnabas.Conformance.Faults.Load;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults.PowerCuts;

/// <summary>
/// Cuts the power of one broker under a saturating load, and compares its logs with a model after each cut. By default, no acknowledged
/// record may be lost. Without syncs, the metadata and the records below the recovery point must survive.
/// </summary>
[Trait("Category", "Slow")]
public sealed class LogPowerCutTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    [PowerCutTheory, InlineData(LoopFileSystem.Ext4), InlineData(LoopFileSystem.Xfs)]
    public void By_default_no_acknowledged_record_is_lost(string fileSystem) => RunWithoutLoss(fileSystem, MixedLoad.BrokerSettings);

    [PowerCutTheory(IsCampaign = true)]
    [InlineData(LoopFileSystem.Ext4, "off")]
    [InlineData(LoopFileSystem.Ext4, "on")]
    [InlineData(LoopFileSystem.Xfs, "off")]
    [InlineData(LoopFileSystem.Xfs, "on")]
    public void No_acknowledged_record_is_lost_with_or_without_the_journal(string fileSystem, string journal) =>
        RunWithoutLoss(fileSystem, new(MixedLoad.BrokerSettings) { ["barnabas.log.journal"] = journal });

    [PowerCutTheory(IsCampaign = true), InlineData(LoopFileSystem.Ext4), InlineData(LoopFileSystem.Xfs)]
    public void Flush_after_each_message_loses_no_acknowledged_record(string fileSystem) =>
        RunWithoutLoss(fileSystem, new(GetUnsyncedSettings("off")) { ["log.flush.interval.messages"] = "1" });

    [PowerCutTheory(IsCampaign = true), InlineData("off"), InlineData("on")]
    public void Without_syncs_only_records_above_the_recovery_point_are_lost(string journal)
    {
        using var writeback = new Writeback(centiseconds: 360_000);
        var lost = 0;
        var recoveryPoint = 0L;
        Run(
            LoopFileSystem.Ext4,
            GetUnsyncedSettings(journal),
            3000,
            broker => GetMaxRecoveryPoint(DurabilityGuarantee.FromCheckpoint(broker.DataFolder)) > recoveryPoint,
            (load, disk, broker) =>
            {
                CutPower(load, disk, broker);
                var promise = DurabilityGuarantee.FromCheckpoint(broker.DataFolder);
                broker.Start();
                load.Verify(broker.Port, promise, readAll: false);
                lost = load.LostBatchCount;
                recoveryPoint = Math.Max(recoveryPoint, GetMaxRecoveryPoint(promise));
            }
        );
        Assert.True(recoveryPoint > 0, "no recovery point was ever written");
        Assert.True(lost > 0, "no unflushed record was lost, so the simulated power loss had no effect");
    }

    private static void RunWithoutLoss(string fileSystem, Dictionary<string, string> settings) =>
        Run(
            fileSystem,
            settings,
            100,
            _ => true,
            (load, disk, broker) =>
            {
                CutPower(load, disk, broker);
                broker.Start();
                load.Verify(broker.Port, DurabilityGuarantee.All, readAll: false);
            }
        );

    private static Dictionary<string, string> GetUnsyncedSettings(string journal) =>
        new(MixedLoad.BrokerSettings) { ["barnabas.flush.on.ack"] = "false", ["barnabas.log.journal"] = journal };

    private static long GetMaxRecoveryPoint(DurabilityGuarantee promise) => promise.RecoveryPoints!.Values.DefaultIfEmpty().Max();

    // Each power loss happens after a random number of responses, once the broker meets the precondition.
    private static void Run(
        string fileSystem,
        Dictionary<string, string> settings,
        int minResponses,
        Func<BrokerProcess, bool> isReady,
        Action<MixedLoad, LoopFileSystem, BrokerProcess> round
    )
    {
        var rounds = Math.Max(4, PowerCutCampaign.Rounds / 20);
        SeededTestFolder.Run("power", (folder, seed) =>
        {
            var random = new Randomness(seed);
            var load = new MixedLoad(random.Split());
            using var disk = new LoopFileSystem(megabytes: 1024, fileSystem);
            using var broker = BrokerProcess.Start(settings, Path.Combine(disk.Path, "data"));
            try
            {
                load.CreateTopics(broker.Port);
                for (var i = 0; i < rounds; i++)
                {
                    load.Start(broker.Port);
                    var responses = minResponses + random.Next(minResponses * 2);
                    SpinWait.SpinUntil(() => (load.ResponseCount >= responses && isReady(broker)) || load.HasEnded, Limit);
                    DataLossException.ThrowUnless(
                        load.ResponseCount >= responses && isReady(broker),
                        $"round {i}: {load.ResponseCount} of {responses} responses, or nothing was flushed"
                    );
                    round(load, disk, broker);
                }
            }
            catch
            {
                broker.Kill();
                Command.Run("cp", ["-r", broker.DataFolder, folder]);
                throw;
            }

            broker.Kill();
        });
    }

    private static void CutPower(MixedLoad load, LoopFileSystem disk, BrokerProcess broker)
    {
        load.OnPowerLoss();
        disk.CutPower();
        broker.Kill();
        load.Stop();
        disk.Remount();
    }
}
