using System.Globalization;
using Barnabas.Base.Seams;
using Barnabas.Conformance.Histories.Mixed;
using Barnabas.Conformance.Histories.Mixed.Actions;
using Barnabas.Conformance.Histories.Mixed.Nodes;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Histories;

/// <summary>
/// Runs all features together on three nodes and a standby cluster, with librdkafka clients, faults and administration.
/// BARNABAS_MIXED_SECONDS sets the duration (120). A longer run repeats rounds on the same nodes, and each round deletes its topics, which
/// bounds the disk space, the memory and the time of the checks.
/// </summary>
public sealed class MixedHistoryTests(ITestOutputHelper output)
{
    private const int RoundSeconds = 120;

    // As on a large server, nearly every message between loops crosses threads.
    private const int IoThreads = 16;

    private static readonly int Seconds = int.Parse(
        Environment.GetEnvironmentVariable("BARNABAS_MIXED_SECONDS") ?? $"{RoundSeconds}",
        CultureInfo.InvariantCulture
    );

    [ProgramFact]
    [Trait("Category", "Slow")]
    public void All_features_keep_their_guarantees_under_faults_and_administration()
    {
        Needs.Require(Need.Linux);
        SeededTestFolder.Run("mixed", Run);
    }

    private void Run(string folder, ulong seed)
    {
        var random = new Randomness(seed);
        var monitor = new RunMonitor(Path.Combine(folder, "timeline.txt"));
        var settings = MixedSettings.Create(random);
        Report($"seed {seed}");
        using var primary = new MixedCluster("primary", 3, folder, settings, monitor, IoThreads);
        using var standby = new MixedCluster("standby", 1, folder, settings, monitor, IoThreads);
        MixedNode[] nodes = [.. primary.Nodes, .. standby.Nodes];
        try
        {
            var faults = new FaultInjector(primary, standby, monitor, random, sparesFirstNode: Seconds > RoundSeconds);
            for (var number = 1; number == 1 || monitor.Seconds < Seconds; number++)
            {
                var round = new MixedRound(new RoundTopics(number), primary, standby, monitor, folder);
                Report($"round {number}: {round.Run(faults, random, Math.Min(Seconds, monitor.Seconds + RoundSeconds))}");
                Array.ForEach(nodes, node => node.AssertHealthy());
                Array.ForEach(nodes, node => node.AssertDescriptorsReleased());
                Report($"  idle at {monitor.Seconds:F0} s: {string.Join("; ", nodes.Select(node => node.DescribeUsage()))}");
            }

            monitor.ThrowIfFailed();
            output.WriteLine(monitor.DescribeCounts());
        }
        catch
        {
            output.WriteLine($"timeline:\n{monitor.DescribeTimeline()}");
            Array.ForEach(nodes, node => output.WriteLine($"the log of {node.Name} ends with:\n{node.SaveLog()}"));
            throw;
        }
        finally
        {
            monitor.Fail(new OperationCanceledException("the run has ended"));
            output.WriteLine("first/peak/last figures of each process:");
            Array.ForEach(nodes, node => output.WriteLine(node.DescribeLifetimes()));
        }

        void Report(string text)
        {
            output.WriteLine(text);
            monitor.Note(text);
        }
    }
}
