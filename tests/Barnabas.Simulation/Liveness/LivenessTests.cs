using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Features;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Liveness;

/// <summary>Loses notifications in a <see cref="FeatureWorld"/>, to prove that its checks detect that.</summary>
public sealed class LivenessTests(ITestOutputHelper output)
{
    private static readonly (LivenessBug Bug, Invariant Expected)[] Table =
    [
        (LivenessBug.SessionReportLost, Invariant.IdlePartitionReported),
        (LivenessBug.SessionNotWoken, Invariant.FetchWakeUp),
        (LivenessBug.ShareReportLost, Invariant.IdlePartitionReported),
        (LivenessBug.ShareGroupNotWoken, Invariant.FetchWakeUp),
        (LivenessBug.PositionNotQueued, Invariant.FollowerPositionSent),
    ];

    public static TheoryData<string> Bugs => [.. Table.Select(row => $"{row.Bug}")];

    [Theory, MemberData(nameof(Bugs))]
    [Trait("Category", "Slow")]
    public void Lost_notification_violates_the_expected_invariant(string bug)
    {
        var row = Table.Single(row => $"{row.Bug}" == bug);
        BugSearch.AssertDetected(row.Expected, (seed, isPlanted) => Run(seed, isPlanted ? row.Bug : LivenessBug.None), output);
    }

    [Fact]
    public void Every_bug_is_tested_and_documented() => BugSearch.AssertDocumented(Table);

    private static SeedResult Run(ulong seed, LivenessBug bug)
    {
        var world = new FeatureWorld(new FeaturePlan(seed) { Features = Feature.ShareGroups });
        LivenessBugs.Plant(bug, world.Cluster);
        return WholeClusterTests.Run(seed, world.Cluster, world.Run);
    }
}
