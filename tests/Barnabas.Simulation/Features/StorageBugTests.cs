using Barnabas.Shared;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Features.Logs;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Features;

/// <summary>Plants bugs in the writes and deletions of a <see cref="FeatureWorld"/>, to prove that its checks detect them.</summary>
[Trait("Category", "Slow")]
public sealed class StorageBugTests(ITestOutputHelper output)
{
    private static readonly (StorageBug Bug, Invariant Expected)[] Table =
    [
        (StorageBug.ShortWriteIgnored, Invariant.ViewReadable),
        (StorageBug.ShortageFailsDisk, Invariant.NodeHealthy),
        (StorageBug.RejectedBatchForgotten, Invariant.AcknowledgedRecordsPresent),
        (StorageBug.SizeLimitHalved, Invariant.DeletionRequested),
        (StorageBug.TimeLimitHalved, Invariant.DeletionRequested),
        (StorageBug.RemoteSizeLimitHalved, Invariant.RemoteRecordsRetained),
        (StorageBug.RemoteTimeLimitHalved, Invariant.RemoteRecordsRetained),
    ];

    public static TheoryData<string> Bugs => [.. Table.Select(row => $"{row.Bug}")];

    [PeerTheory(Need.LongRun), MemberData(nameof(Bugs))]
    public void Storage_bug_violates_the_expected_invariant(string bug)
    {
        var row = Table.Single(row => $"{row.Bug}" == bug);
        BugSearch.AssertDetected(row.Expected, (seed, isPlanted) => FeatureTests.Run(CreatePlan(seed, row.Bug, isPlanted)), output);
    }

    [Fact]
    public void Every_bug_is_tested_and_documented() => BugSearch.AssertDocumented(Table);

    private static FeaturePlan CreatePlan(ulong seed, StorageBug bug, bool isPlanted)
    {
        var plan = new FeaturePlan(seed) { Features = Feature.None, HasShortages = true };
        if (bug < StorageBug.SizeLimitHalved)
        {
            return plan with { StorageBug = isPlanted ? bug : StorageBug.None };
        }

        var isRemote = bug is StorageBug.RemoteSizeLimitHalved or StorageBug.RemoteTimeLimitHalved;
        var isSize = bug is StorageBug.SizeLimitHalved or StorageBug.RemoteSizeLimitHalved;
        plan = plan with
        {
            Features = Feature.Retention | (isRemote ? Feature.Tiering : Feature.None),
            Shape = plan.Shape with { SegmentBytes = 2_000 },
        };

        // The ledgers expect twice as much as the brokers with the bug keep.
        var halved = isSize ? new RetentionLimits(plan.RetentionBytes, -1) : new RetentionLimits(-1, FeaturePlan.MinRetentionMs);
        var expected = isSize ? halved with { Bytes = 2 * halved.Bytes } : halved with { Ms = 2 * halved.Ms };
        return plan with { Retention = isPlanted ? halved : expected, ExpectedRetention = expected };
    }
}
