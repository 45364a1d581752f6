using System.Globalization;
using Barnabas.Base.Seams;
using Barnabas.Conformance.Faults.Load;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults;

/// <summary>
/// Simulates power loss under mixed load: the file system stops accepting writes and discards unflushed data. With flush on
/// acknowledgement, no acknowledged record may be lost. With Kafka's defaults, metadata and records below the recovery point must survive.
/// <c>BARNABAS_POWER_CUTS</c> sets the number of rounds. The tests are skipped if it is unset.
/// </summary>
public sealed class PowerCutTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    [PowerCutTheory]
    [InlineData("log.flush.interval.messages", "1", "off")]
    [InlineData("barnabas.flush.on.ack", "true", "off")]
    [InlineData("barnabas.flush.on.ack", "true", "on")]
    [Trait("Category", "Slow")]
    public void Flush_before_acknowledgement_loses_no_acknowledged_record(string key, string value, string journal) =>
        Run(
            new Dictionary<string, string>(GetSettings(journal)) { [key] = value },
            100,
            _ => true,
            (load, disk, broker) =>
            {
                CutPower(load, disk, broker);
                broker.Start();
                load.Verify(broker.Port, DurabilityGuarantee.All, readAll: false);
            }
        );

    [PowerCutTheory, InlineData("off"), InlineData("on")]
    [Trait("Category", "Slow")]
    public void By_default_only_records_above_the_recovery_point_are_lost(string journal)
    {
        using var writeback = new Writeback(centiseconds: 360_000);
        var lost = 0;
        var recoveryPoint = 0L;
        Run(
            GetSettings(journal),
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

    private static Dictionary<string, string> GetSettings(string journal) =>
        new(MixedLoad.BrokerSettings) { ["barnabas.log.journal"] = journal };

    private static long GetMaxRecoveryPoint(DurabilityGuarantee promise) => promise.RecoveryPoints!.Values.DefaultIfEmpty().Max();

    // Each power loss happens after a random number of responses, once the broker meets the precondition.
    private static void Run(
        Dictionary<string, string> settings,
        int minResponses,
        Func<BrokerProcess, bool> isReady,
        Action<MixedLoad, LoopFileSystem, BrokerProcess> round
    )
    {
        var rounds = PowerCuts.Count;
        SeededTestFolder.Run("power", (folder, seed) =>
        {
            var random = new Randomness(seed);
            var load = new MixedLoad(random.Split());
            using var disk = new LoopFileSystem(megabytes: 512);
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

    /// <summary>Sets the kernel's writeback interval for dirty pages, and restores it when disposed.</summary>
    private sealed class Writeback : IDisposable
    {
        private const string Path = "/proc/sys/vm/dirty_writeback_centisecs";
        private readonly string before = File.ReadAllText(Path);

        public Writeback(int centiseconds) => File.WriteAllText(Path, centiseconds.ToString(CultureInfo.InvariantCulture));

        public void Dispose() => File.WriteAllText(Path, before);
    }
}
