using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Features.Logs;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Features;

/// <summary>A bug that deletes records early.</summary>
internal enum RetentionBug
{
    None,

    /// <summary>The brokers keep only half of <c>retention.bytes</c>.</summary>
    SizeLimitHalved,

    /// <summary>The brokers keep records for only half of <c>retention.ms</c>.</summary>
    TimeLimitHalved,

    /// <summary>Like <see cref="SizeLimitHalved"/>, for records that are only in tiered storage.</summary>
    RemoteSizeLimitHalved,

    /// <summary>Like <see cref="TimeLimitHalved"/>, for records that are only in tiered storage.</summary>
    RemoteTimeLimitHalved,
}

/// <summary>Plants early deletions in a <see cref="FeatureWorld"/>, to prove that its ledgers detect them.</summary>
[Trait("Category", "Slow")]
public sealed class RetentionTests(ITestOutputHelper output)
{
    private static readonly (RetentionBug Bug, Invariant Expected)[] Table =
    [
        (RetentionBug.SizeLimitHalved, Invariant.DeletionRequested),
        (RetentionBug.TimeLimitHalved, Invariant.DeletionRequested),
        (RetentionBug.RemoteSizeLimitHalved, Invariant.RemoteRecordsRetained),
        (RetentionBug.RemoteTimeLimitHalved, Invariant.RemoteRecordsRetained),
    ];

    public static TheoryData<string> Bugs => [.. Table.Select(row => $"{row.Bug}")];

    [Theory, MemberData(nameof(Bugs))]
    public void Early_deletion_violates_the_expected_invariant(string bug)
    {
        var row = Table.Single(row => $"{row.Bug}" == bug);
        BugSearch.AssertDetected(row.Expected, (seed, isPlanted) => Run(seed, row.Bug, isPlanted), output);
    }

    [Fact]
    public void Every_bug_is_tested_and_documented() => BugSearch.AssertDocumented(Table);

    private static SeedResult Run(ulong seed, RetentionBug bug, bool isPlanted)
    {
        var isRemote = bug is RetentionBug.RemoteSizeLimitHalved or RetentionBug.RemoteTimeLimitHalved;
        var isSize = bug is RetentionBug.SizeLimitHalved or RetentionBug.RemoteSizeLimitHalved;
        var plan = new FeaturePlan(seed) { Features = Feature.Retention | (isRemote ? Feature.Tiering : Feature.None) };
        var limits = isSize ? new RetentionLimits(plan.RetentionBytes, -1) : new RetentionLimits(-1, FeaturePlan.MinRetentionMs);

        // The brokers get the limits, while the ledgers expect twice as much.
        var expected = isSize ? limits with { Bytes = 2 * limits.Bytes } : limits with { Ms = 2 * limits.Ms };
        return FeatureTests.Run(plan with { Retention = isPlanted ? limits : expected, ExpectedRetention = expected });
    }
}
