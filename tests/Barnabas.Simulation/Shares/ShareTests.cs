using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Runs;
using Xunit.Abstractions;

namespace Barnabas.Simulation.Shares;

/// <summary>
/// Runs a share group on whole clusters under faults. Every record must be accepted or archived in the end, be held by one member at a
/// time, and not be delivered after its acknowledgement was confirmed.
/// </summary>
public sealed class ShareTests(ITestOutputHelper output)
{
    private const int MinSteps = 5_000;
    private static readonly SeedRange Range = new(nameof(ShareTests), percent: 3, quickSeeds: 0);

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

    [Fact]
    [Trait("Category", "Slow")]
    public void Seeds_hold_all_invariants()
    {
        var results = Range.Run(Range.Quick.Concat(Range.Remaining), seed => Run(seed), output);
        SeedRange.CheckCoverage(results, MinSteps, ShareWorld.Redelivery, ShareWorld.Trimmed, "PowerLoss", "ProcessCrash", "isolation");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Same_seed_gives_the_same_history() => Assert.Equal(Run(0).Hash, Run(0).Hash);

    [Theory, MemberData(nameof(Bugs))]
    [Trait("Category", "Slow")]
    public void Share_bug_violates_the_expected_invariant(string bug)
    {
        var row = Table.Single(row => $"{row.Bug}" == bug);
        BugSearch.AssertDetected(row.Expected, (seed, isPlanted) => Run(seed, isPlanted ? row.Bug : ShareBug.None), output);
    }

    [Fact]
    public void Every_bug_is_tested_and_documented() => BugSearch.AssertDocumented(Table);

    private static SeedResult Run(ulong seed, ShareBug bug = ShareBug.None)
    {
        var world = new ShareWorld(seed, bug);
        return WholeClusterTests.Run(seed, world.Cluster, world.Run);
    }
}
