using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation;

/// <summary>Runs the single-node simulation over a range of seeds. See <see cref="SeedRange"/>.</summary>
public sealed class CampaignTests(ITestOutputHelper output)
{
    private const int MinSteps = 3_000;
    private static readonly SeedRange Range = new(nameof(CampaignTests), percent: 75);

    private static readonly string[] FaultKinds =
    [
        "clean stop",
        "clock jump",
        "connection broken",
        "disk error",
        "leader change",
        "power loss",
        "process crash",
        "slow disk",
    ];

    [Fact]
    public void Quick_seeds_hold_all_invariants() => RunSeeds(Range.Quick);

    [Fact]
    [Trait("Category", "Slow")]
    public void Remaining_seeds_hold_all_invariants() => RunSeeds(Range.Remaining);

    [Theory, InlineData(1), InlineData(2), InlineData(3), InlineData(4), InlineData(5), InlineData(6)]
    [Trait("Category", "Slow")]
    public void Same_seed_gives_the_same_history(ulong seed)
    {
        var first = Campaign.Run(seed);
        var second = Campaign.Run(seed);
        Assert.Equal((first.Hash, first.Summary), (second.Hash, second.Summary));
    }

    private void RunSeeds(IEnumerable<ulong> seeds) =>
        SeedRange.CheckCoverage(Range.Run(seeds, seed => Campaign.Run(seed), output), MinSteps, FaultKinds);
}
