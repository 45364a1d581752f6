using Barnabas.Shared;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Features;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Shares;

/// <summary>Plants bugs in the share groups of a <see cref="FeatureWorld"/>, to prove that its checks detect them.</summary>
public sealed class ShareTests(ITestOutputHelper output)
{
    private static readonly (ShareBug Bug, Invariant Expected)[] Table =
    [
        (ShareBug.AcknowledgementNotStored, Invariant.NoDeliveryAfterAcknowledgement),
        (ShareBug.StartOffsetPassesHoles, Invariant.EveryRecordFinished),
        (ShareBug.ReleaseAccepts, Invariant.EveryRecordFinished),
        (ShareBug.LockEndsEarly, Invariant.SingleHolder),
        (ShareBug.IsolationIgnored, Invariant.TransactionAtomic),
        (ShareBug.DeadLetterSkipped, Invariant.DeadLetterWritten),
    ];

    public static TheoryData<string> Bugs => [.. Table.Select(row => $"{row.Bug}")];

    [PeerTheory(Need.LongRun), MemberData(nameof(Bugs))]
    [Trait("Category", "Slow")]
    public void Share_bug_violates_the_expected_invariant(string bug)
    {
        var row = Table.Single(row => $"{row.Bug}" == bug);
        BugSearch.AssertDetected(row.Expected, (seed, isPlanted) => Run(seed, isPlanted ? row.Bug : ShareBug.None), output);
    }

    [Fact]
    public void Every_bug_is_tested_and_documented() => BugSearch.AssertDocumented(Table);

    private static SeedResult Run(ulong seed, ShareBug bug) =>
        FeatureTests.Run(new FeaturePlan(seed) { Features = Feature.ShareGroups | Feature.Transactions, ShareBug = bug });
}
