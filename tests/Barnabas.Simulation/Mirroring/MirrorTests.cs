using Barnabas.Shared;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Features;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Mirroring;

/// <summary>Plants bugs in the mirror of a <see cref="FeatureWorld"/>, to prove that its checks detect them.</summary>
[Trait("Category", "Slow")]
public sealed class MirrorTests(ITestOutputHelper output)
{
    private static readonly (MirrorBug Bug, Invariant Expected)[] Table =
    [
        (MirrorBug.BatchSkipped, Invariant.MirrorIdentical),
        (MirrorBug.OffsetsNotCopied, Invariant.PromotionComplete),
        (MirrorBug.OffsetBeyondEnd, Invariant.FetchedOffsetValid),
        (MirrorBug.PromotionDoesNotWait, Invariant.PromotionComplete),
        (MirrorBug.TailKept, Invariant.MirrorIdentical),
    ];

    public static TheoryData<string> Bugs => [.. Table.Select(row => $"{row.Bug}")];

    [PeerTheory(Need.LongRun), MemberData(nameof(Bugs))]
    public void Mirror_bug_violates_the_expected_invariant(string bug)
    {
        var row = Table.Single(row => $"{row.Bug}" == bug);
        BugSearch.AssertDetected(row.Expected, (seed, isPlanted) => Run(seed, isPlanted ? row.Bug : MirrorBug.None), output);
    }

    [Fact]
    public void Every_bug_is_tested_and_documented() => BugSearch.AssertDocumented(Table);

    private static SeedResult Run(ulong seed, MirrorBug bug) =>
        FeatureTests.Run(new FeaturePlan(seed) { Features = Feature.Mirror | Feature.Failback | Feature.Transactions, MirrorBug = bug });
}
