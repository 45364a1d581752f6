using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Features.Clients;
using Barnabas.Simulation.Features.Logs;
using Barnabas.Simulation.Liveness;
using Barnabas.Simulation.Mirroring;
using Barnabas.Simulation.Runs;
using Barnabas.Simulation.Seams;
using Barnabas.Simulation.Shares;

namespace Barnabas.Simulation.Features;

/// <summary>Runs random combinations of all features with extreme settings, and checks every invariant in every run.</summary>
[Trait("Category", "Slow")]
public sealed class FeatureTests(ITestOutputHelper output)
{
    internal const int MinSteps = 5_000;
    private static readonly SeedRange Range = new(nameof(FeatureTests), percent: 30, quickSeeds: 0);

    [Fact]
    public void Seeds_hold_all_invariants_and_cover_every_permitted_pair_of_features()
    {
        var results = Range.Run(Range.Quick.Concat(Range.Remaining), seed => Run(new FeaturePlan(seed)), output);
        SeedRange.CheckCoverage(
            results,
            MinSteps,
            "PowerLoss",
            "ProcessCrash",
            "isolation",
            PowerFaults.Blackout,
            FeatureSite.ClocksCorrected,
            DiskShortage.Full,
            Healing.CorruptionInjector.Marked,
            DiskShortage.NoDescriptor,
            ClusterClient.Pipelined,
            SchemaWorkload.InvalidKey,
            PartitionLedger.DeletedBySize,
            PartitionLedger.DeletedByTime,
            FetchLiveness.IdleConsumer,
            FetchLiveness.IdleFollower,
            ShareLiveness.IdleMember,
            ShareWorkload.Redelivery,
            ShareWorkload.Trimmed,
            MirrorLinks.LinkCut,
            FeatureMirror.Planned,
            FeatureMirror.Forced,
            MirrorChecker.TransactionAborted
        );
        Assert.True(SeedRange.IsReduced || results.Exists(result => result.Faults.ContainsKey(FeatureMirror.Detached)), "No seed detached");
        var missing = FeaturePairs.Permitted.Where(pair => !results.Exists(result => result.Faults.ContainsKey(pair))).ToList();
        Assert.True(SeedRange.IsReduced || missing.Count == 0, $"These pairs never met on a partition: {string.Join(", ", missing)}");
    }

    [Fact]
    public void Same_seed_gives_the_same_history()
    {
        var plan = Enumerable
            .Range(0, int.MaxValue)
            .Select(seed => new FeaturePlan((ulong)seed))
            .First(plan =>
                plan.Has(Feature.Failback | Feature.ScheduleTopic | Feature.ShareGroups | Feature.DirectoryMoves | Feature.Tiering)
            );
        Assert.Equal(Run(plan).Hash, Run(plan).Hash);
    }

    internal static SeedResult Run(FeaturePlan plan)
    {
        var world = new FeatureWorld(plan);
        return WholeClusterTests.Run(plan.Seed, world.Cluster, world.Run) with { Scenario = $"{plan}" };
    }
}
