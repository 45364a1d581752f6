using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Runs;
using Xunit.Abstractions;

namespace Barnabas.Simulation.Mirroring;

/// <summary>Mirrors a topic between two whole clusters under faults, promotes it at a random moment, and fails back.</summary>
[Trait("Category", "Slow")]
public sealed class MirrorTests(ITestOutputHelper output)
{
    private const int MinSteps = 5_000;
    private static readonly SeedRange Range = new(nameof(MirrorTests), percent: 2, quickSeeds: 0);

    [Fact]
    public void Seeds_hold_all_invariants() => SeedRange.CheckCoverage(
        Range.Run(Range.Quick.Concat(Range.Remaining), Run, output), MinSteps, MirrorWorld.LinkCut, MirrorWorld.FailedBack,
        MirrorChecker.TransactionAborted, "PowerLoss", "ProcessCrash", "isolation");

    [Fact]
    public void Same_seed_gives_the_same_history() => Assert.Equal(Run(1).Hash, Run(1).Hash);

    private static SeedResult Run(ulong seed)
    {
        var world = new MirrorWorld(seed);
        return WholeClusterTests.Run(seed, world.East, world.Run);
    }
}
