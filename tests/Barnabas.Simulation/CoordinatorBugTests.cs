using Barnabas.Shared;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation;

/// <summary>Proves that the simulation detects bugs planted in the group and transaction coordinators.</summary>
public sealed class CoordinatorBugTests(ITestOutputHelper output)
{
    private static readonly (CoordinatorBug Bug, string Scenario, Invariant Expected)[] Table =
    [
        (CoordinatorBug.DecisionNotAwaited, "exactly-once", Invariant.DecisionCommitted),
        (CoordinatorBug.CommitNotAwaited, "members", Invariant.AcknowledgedOffsetCommitted),
        (CoordinatorBug.MarkerSkipped, "exactly-once", Invariant.MarkersComplete),
        (CoordinatorBug.PreparedForgotten, "exactly-once", Invariant.Progress),
        (CoordinatorBug.EpochNotRaised, "exactly-once", Invariant.NodeHealthy),
        (CoordinatorBug.DeadlineKept, "transaction-timeouts", Invariant.Fencing),
        (CoordinatorBug.EndTxnOutcomeIgnored, "exactly-once", Invariant.Fencing),
        (CoordinatorBug.StartTimeNotLogged, "exactly-once", Invariant.CoordinatorMatchesLog),
        (CoordinatorBug.PendingOffsetVisible, "exactly-once", Invariant.FetchedOffsetValid),
        (CoordinatorBug.StaleCommitAccepted, "stale-members", Invariant.StaleCommitRejected),
        (CoordinatorBug.AssignedBeforeRevoked, "members", Invariant.SingleOwner),
        (CoordinatorBug.SessionsNotStarted, "members", Invariant.Progress),
        (CoordinatorBug.AssignmentLostInUpgrade, "migration", Invariant.SingleOwner),
        (CoordinatorBug.ClassicMemberNotAwaited, "migration", Invariant.SingleOwner),
        (CoordinatorBug.GenerationResetInDowngrade, "migration", Invariant.EpochsMonotonic),
        (CoordinatorBug.ProducerIdKept, "exactly-once-epochs", Invariant.DecisionCommitted),
    ];

    public static TheoryData<string> Bugs => [.. Table.Select(row => $"{row.Bug}")];

    [PeerTheory(Need.LongRun), MemberData(nameof(Bugs))]
    [Trait("Category", "Slow")]
    public void Planted_bug_violates_the_expected_invariant(string bug)
    {
        var row = Table.Single(row => $"{row.Bug}" == bug);
        BugSearch.AssertDetected(
            row.Expected,
            (seed, isPlanted) => Campaign.Run(seed, Scenario.Get(row.Scenario), coordinatorBug: isPlanted ? row.Bug : CoordinatorBug.None),
            output
        );
    }

    [Fact]
    public void Every_bug_is_tested_and_documented() => BugSearch.AssertDocumented(Table.Select(row => (row.Bug, row.Expected)));
}
