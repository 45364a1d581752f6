using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation;

/// <summary>Proves that the single-node simulation detects planted bugs. Otherwise a passing campaign would prove nothing.</summary>
public sealed class PlantedBugTests(ITestOutputHelper output)
{
    private static readonly (PlantedBug Bug, string Scenario, Invariant Expected)[] Table =
    [
        (PlantedBug.AcknowledgedBeforeHighWatermark, "leaders", Invariant.AcknowledgedRecordsReplicated),
        (PlantedBug.AcknowledgedBeforeFlush, "power", Invariant.LogDurable),
        (PlantedBug.LostWakeUp, "waits", Invariant.FetchWakeUp),
        (PlantedBug.SegmentSyncSkipped, "power", Invariant.LogDurable),
        (PlantedBug.DirectorySyncSkipped, "power", Invariant.LogDurable),
        (PlantedBug.ViewBeforeWrite, "waits", Invariant.ViewReadable),
        (PlantedBug.VoteNotSynced, "power", Invariant.Restartable),
        (PlantedBug.MetadataSyncSkipped, "power", Invariant.MetadataDurable),
        (PlantedBug.IndexOffByOne, "timestamp-lookups", Invariant.OffsetLookup),
        (PlantedBug.ProducerStateLostAtRoll, "stops", Invariant.ProducerState),
        (PlantedBug.TruncationMidBatch, "leaders", Invariant.RecordsUnchanged),
        (PlantedBug.CleanFlagEarly, "stops", Invariant.CleanShutdownMarker),
        (PlantedBug.CheckpointBeforeFlush, "power", Invariant.ViewReadable),
        (PlantedBug.SwapBeforeSync, "compaction", Invariant.ViewReadable),
        (PlantedBug.TombstoneDroppedEarly, "compaction", Invariant.TombstoneRetention),
        (PlantedBug.StableOffsetTooHigh, "transactions", Invariant.LastStableOffset),
        (PlantedBug.RetentionPastOpenTransaction, "open-transactions", Invariant.LastStableOffset),
    ];

    public static TheoryData<string> Bugs => [.. Table.Select(row => $"{row.Bug}")];

    [Theory, MemberData(nameof(Bugs))]
    [Trait("Category", "Slow")]
    public void Planted_bug_violates_the_expected_invariant(string bug)
    {
        var row = Table.Single(row => $"{row.Bug}" == bug);
        BugSearch.AssertDetected(
            row.Expected,
            (seed, isPlanted) => Campaign.Run(seed, Scenario.Get(row.Scenario), isPlanted ? row.Bug : PlantedBug.None),
            output
        );
    }

    [Fact]
    public void Every_bug_is_tested_and_documented() => BugSearch.AssertDocumented(Table.Select(row => (row.Bug, row.Expected)));
}
