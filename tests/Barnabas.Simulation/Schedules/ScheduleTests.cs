using Barnabas.Shared;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Schedules;

/// <summary>
/// Runs a schedule topic on whole clusters under faults. Every committed record must be released once, in order and never early, unless it
/// is cancelled or parked.
/// </summary>
public sealed class ScheduleTests(ITestOutputHelper output)
{
    private const int MinSteps = 10_000;
    private static readonly SeedRange Range = new(nameof(ScheduleTests), percent: 5, quickSeeds: 0);

    private static readonly (ScheduleBug Bug, Invariant Expected)[] Table =
    [
        (ScheduleBug.SentBeforeReleaseCommitted, Invariant.ReleaseCommitted),
        (ScheduleBug.NewProducerIdOnResend, Invariant.ReleasedOnce),
        (ScheduleBug.FailedReleaseNotRetried, Invariant.ReleasedOnce),
        (ScheduleBug.UnsentCheckCounted, Invariant.ChecksCounted),
        (ScheduleBug.TrimmedBeforeCopiesCommitted, Invariant.ScheduledRecordsKept),
        (ScheduleBug.TrimmedBeforeCopiesFlushed, Invariant.LogDurable),
        (ScheduleBug.CarriedDespiteUncommittedAction, Invariant.ReplayMatchesModel),
        (ScheduleBug.ClockJumpTrusted, Invariant.NeverEarly),
        (ScheduleBug.AbortedRecordsReleased, Invariant.LogOrderDecides),
        (ScheduleBug.HorizonIgnored, Invariant.ReleaseOrder),
        (ScheduleBug.ReleasedDespiteUncommittedAction, Invariant.LogOrderDecides),
    ];

    public static TheoryData<string> Bugs => [.. Table.Select(row => $"{row.Bug}")];

    [Fact]
    [Trait("Category", "Slow")]
    public void Seeds_hold_all_invariants()
    {
        var results = Range.Run(Range.Quick.Concat(Range.Remaining), seed => Run(seed), output);
        SeedRange.CheckCoverage(results, MinSteps, [.. ScheduleEvents.All, "PowerLoss", "ProcessCrash", "isolation", "lost disk"]);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Same_seed_gives_the_same_history() => Assert.Equal(Run(0).Hash, Run(0).Hash);

    [PeerTheory(Need.LongRun), MemberData(nameof(Bugs))]
    [Trait("Category", "Slow")]
    public void Schedule_bug_violates_the_expected_invariant(string bug)
    {
        var row = Table.Single(row => $"{row.Bug}" == bug);
        BugSearch.AssertDetected(row.Expected, (seed, isPlanted) => Run(seed, isPlanted ? row.Bug : ScheduleBug.None), output);
    }

    [Fact]
    public void Every_bug_is_tested_and_documented() => BugSearch.AssertDocumented(Table);

    private static SeedResult Run(ulong seed, ScheduleBug bug = ScheduleBug.None)
    {
        var world = new ScheduleWorld(seed, bug);
        return WholeClusterTests.Run(seed, world.Cluster, world.Run);
    }
}
