using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation;

/// <summary>Runs the group and transaction coordinators over a range of seeds. See <see cref="SeedRange"/>.</summary>
public sealed class CoordinatorTests(ITestOutputHelper output)
{
    private const int MinSteps = 2_300;
    private static readonly SeedRange Range = new(nameof(CoordinatorTests), percent: 100, quickSeeds: 20);

    private static readonly string[] FaultKinds =
    [
        "clean stop",
        "clock jump",
        "connection broken",
        "leader change",
        "live group became classic",
        "live group became consumer",
        "power loss",
        "process crash",
        "producer epochs exhausted",
        "request delayed",
        "request repeated",
        "slow disk",
    ];

    [Fact]
    public void Quick_seeds_hold_all_invariants() => RunSeeds(Range.Quick);

    [Fact]
    [Trait("Category", "Slow")]
    public void Remaining_seeds_hold_all_invariants() => RunSeeds(Range.Remaining);

    [Theory, InlineData(1), InlineData(2), InlineData(3)]
    [Trait("Category", "Slow")]
    public void Same_seed_gives_the_same_history(ulong seed)
    {
        var first = Run(seed);
        var second = Run(seed);
        Assert.Equal((first.Hash, first.Summary), (second.Hash, second.Summary));
    }

    private static SeedResult Run(ulong seed) =>
        Campaign.Run(seed, Scenario.Coordinators[(int)(seed % (ulong)Scenario.Coordinators.Count)]);

    private void RunSeeds(IEnumerable<ulong> seeds) => SeedRange.CheckCoverage(Range.Run(seeds, Run, output), MinSteps, FaultKinds);
}
