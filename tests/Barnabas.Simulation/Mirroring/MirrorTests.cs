using Barnabas.Simulation.Checkers;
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

    private static readonly (MirrorBug Bug, Invariant Expected)[] Table =
    [
        (MirrorBug.BatchSkipped, Invariant.MirrorIdentical),
        (MirrorBug.OffsetsNotCopied, Invariant.PromotionComplete),
        (MirrorBug.OffsetBeyondEnd, Invariant.FetchedOffsetValid),
        (MirrorBug.PromotionDoesNotWait, Invariant.PromotionComplete),
        (MirrorBug.TailKept, Invariant.MirrorIdentical),
    ];

    public static TheoryData<string> Bugs => [.. Table.Select(row => $"{row.Bug}")];

    [Fact]
    public void Seeds_hold_all_invariants() => SeedRange.CheckCoverage(
        Range.Run(Range.Quick.Concat(Range.Remaining), seed => Run(seed), output), MinSteps, MirrorWorld.LinkCut, MirrorWorld.FailedBack,
        MirrorChecker.TransactionAborted, "PowerLoss", "ProcessCrash", "isolation");

    [Fact]
    public void Same_seed_gives_the_same_history() => Assert.Equal(Run(1).Hash, Run(1).Hash);

    [Theory, MemberData(nameof(Bugs))]
    public void Mirror_bug_violates_the_expected_invariant(string bug)
    {
        var row = Table.Single(row => $"{row.Bug}" == bug);
        BugSearch.AssertDetected(row.Expected, (seed, isPlanted) => Run(seed, isPlanted ? row.Bug : MirrorBug.None), output);
    }

    [Fact]
    public void Every_bug_is_tested_and_documented() => BugSearch.AssertDocumented(Table);

    private static SeedResult Run(ulong seed, MirrorBug bug = MirrorBug.None)
    {
        var world = new MirrorWorld(seed, bug);
        return WholeClusterTests.Run(seed, world.East, world.Run);
    }
}
