using Barnabas.Base.Seams;
using Barnabas.Conformance.Histories.Mixed;
using Barnabas.Conformance.Support;

namespace Barnabas.Conformance.Faults.PowerCuts;

/// <summary>
/// Cuts the power of some or all nodes under librdkafka clients with idempotence, transactions, offset commits, a share group and delayed
/// messages. With the default durability, nothing that was acknowledged may be lost or repeated.
/// </summary>
[Trait("Category", "Slow")]
public sealed class HistoryPowerCutTests(ITestOutputHelper output)
{
    /// <summary>Bounds the disk space, the memory and the time of the checks.</summary>
    private const int RoundsPerHistory = 20;

    /// <summary>Runs the short form, with one node for each file system in the list.</summary>
    [PowerCutTheory, InlineData("xfs"), InlineData("ext4 xfs ext4")]
    public void Two_power_cuts_lose_and_repeat_nothing(string fileSystems) => Run(fileSystems.Split(' '), rounds: 2);

    [PowerCutTheory(IsCampaign = true)]
    [InlineData(1, LoopFileSystem.Ext4)]
    [InlineData(1, LoopFileSystem.Xfs)]
    [InlineData(3, LoopFileSystem.Ext4)]
    [InlineData(3, LoopFileSystem.Xfs)]
    public void Campaign_of_power_cuts_loses_and_repeats_nothing(int nodeCount, string fileSystem)
    {
        // Each file system has half of the rounds.
        for (var remaining = (PowerCutCampaign.Rounds + 1) / 2; remaining > 0; remaining -= RoundsPerHistory)
        {
            Run([.. Enumerable.Repeat(fileSystem, nodeCount)], Math.Min(remaining, RoundsPerHistory));
        }
    }

    private void Run(string[] fileSystems, int rounds) => SeededTestFolder.Run("power-history", (folder, seed) =>
        {
            var monitor = new RunMonitor(Path.Combine(folder, "timeline.txt"));
            monitor.Note($"seed {seed}, {string.Join(' ', fileSystems)}");
            using var power = new PowerCutCluster(fileSystems, folder, monitor);
            try
            {
                var figures = new PowerCutHistory(power, monitor, new Randomness(seed)).Run(
                    rounds,
                    Path.Combine(folder, "operations.jsonl")
                );
                monitor.ThrowIfFailed();
                output.WriteLine($"seed {seed}, {monitor.Seconds:F0} s: {monitor.DescribeCounts()}\n  {figures}");
            }
            catch
            {
                output.WriteLine($"timeline:\n{monitor.DescribeTimeline()}");
                Array.ForEach(power.Nodes, node => output.WriteLine($"the log of {node.Name} ends with:\n{node.SaveLog()}"));
                throw;
            }
            finally
            {
                monitor.Fail(new OperationCanceledException("the run has ended"));
            }
        });
}
