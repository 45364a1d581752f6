using Barnabas.Base;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Raft;
using Barnabas.Simulation.Replicas;
using Barnabas.Simulation.Runs;
using Xunit.Abstractions;

namespace Barnabas.Simulation;

/// <summary>Proves that the simulations detect bugs planted in replication and in the controller quorum.</summary>
public sealed class ClusterBugTests(ITestOutputHelper output)
{
    private static readonly (WholeClusterBug Bug, Invariant Expected)[] ClusterTable =
    [
        (WholeClusterBug.StaleEpochAnswered, Invariant.EpochsMonotonic),
        (WholeClusterBug.FormerStartJoins, Invariant.LeaderComplete),
        (WholeClusterBug.UncleanStartEligible, Invariant.LeaderComplete),
        (WholeClusterBug.LastEpochUnread, Invariant.ReplicasAgree),
        (WholeClusterBug.FollowersNotAwaited, Invariant.AcknowledgedRecordsPresent),
        (WholeClusterBug.FollowerCutsInBatch, Invariant.ReplicasAgree),
    ];

    private static readonly (ClusterBug Bug, Invariant Expected)[] ReplicationTable =
    [
        (ClusterBug.TruncatesToHighWatermark, Invariant.LeaderComplete),
        (ClusterBug.DivergenceNotChecked, Invariant.ReplicasAgree),
        (ClusterBug.LateAnswerTaken, Invariant.OffsetsMonotonic),
        (ClusterBug.JoinsUnseen, Invariant.LeaderComplete),
        (ClusterBug.MinimumNotAsked, Invariant.AcknowledgedRecordsReplicated),
        (ClusterBug.LatestTooEarly, Invariant.OffsetsMonotonic),
        (ClusterBug.LostWakeUp, Invariant.FetchWakeUp),
        (ClusterBug.AcknowledgedByLeaderAlone, Invariant.AcknowledgedRecordsPresent),
        (ClusterBug.EpochEndOneOff, Invariant.Progress),
        (ClusterBug.CutInBatch, Invariant.ViewReadable),
        (ClusterBug.DeposedLeaderAnswers, Invariant.OffsetsMonotonic),
        (ClusterBug.EpochNotRaised, Invariant.ReplicasAgree),
        (ClusterBug.PowerCutUnseen, Invariant.LeaderComplete),
        (ClusterBug.OutOfSyncElected, Invariant.LeaderComplete),
        (ClusterBug.LeavesUnseen, Invariant.LeaderComplete),
        (ClusterBug.FollowerNotFlushed, Invariant.LeaderComplete),
        (ClusterBug.OldProposalTaken, Invariant.LeaderComplete),
    ];

    private static readonly (QuorumBug Bug, Invariant Expected)[] QuorumTable =
    [
        (QuorumBug.VoteForgotten, Invariant.Restartable),
        (QuorumBug.ShorterLogElected, Invariant.LeaderComplete),
        (QuorumBug.OtherLogFollowed, Invariant.ReplicasAgree),
    ];

    public static TheoryData<string> ClusterBugs => [.. ClusterTable.Select(row => $"{row.Bug}")];

    public static TheoryData<string> ReplicationBugs => [.. ReplicationTable.Select(row => $"{row.Bug}")];

    public static TheoryData<string> ControllerBugs => [.. QuorumTable.Select(row => $"{row.Bug}")];

    [Theory, MemberData(nameof(ClusterBugs))]
    [Trait("Category", "Slow")]
    public void Cluster_bug_violates_the_expected_invariant(string bug)
    {
        var row = ClusterTable.Single(row => $"{row.Bug}" == bug);
        BugSearch.AssertDetected(row.Expected, (seed, isPlanted) => RunCluster(seed, row.Bug, isPlanted), output);
    }

    [Theory, MemberData(nameof(ReplicationBugs))]
    [Trait("Category", "Slow")]
    public void Replication_bug_violates_the_expected_invariant(string bug)
    {
        var row = ReplicationTable.Single(row => $"{row.Bug}" == bug);
        BugSearch.AssertDetected(
            row.Expected,
            (seed, isPlanted) => ClusterTests.Run(seed, isPlanted ? row.Bug : ClusterBug.None, GetDirectedScenario(row.Bug)),
            output);
    }

    [Theory, MemberData(nameof(ControllerBugs))]
    [Trait("Category", "Slow")]
    public void Quorum_bug_violates_the_expected_invariant(string bug)
    {
        var row = QuorumTable.Single(row => $"{row.Bug}" == bug);
        BugSearch.AssertDetected(row.Expected, (seed, isPlanted) => RunQuorum(seed, row.Bug, isPlanted), output);
    }

    [Fact]
    public void Every_bug_is_tested_and_documented()
    {
        BugSearch.AssertDocumented(ClusterTable);
        BugSearch.AssertDocumented(ReplicationTable);
        BugSearch.AssertDocumented(QuorumTable);
    }

    private static SeedResult RunCluster(ulong seed, WholeClusterBug bug, bool isPlanted)
    {
        var planted = isPlanted ? bug : WholeClusterBug.None;
        Action<ClusterStrikes>? directedFault = bug switch
        {
            WholeClusterBug.FormerStartJoins => faults => faults.HoldProposal(),
            WholeClusterBug.UncleanStartEligible => faults => faults.LoseLastOne(),
            _ => null,
        };
        return directedFault is null
            ? WholeClusterTests.Run(seed, bug: planted)
            : WholeClusterTests.Run(seed, new WholeClusterWorld(seed, cutsPowerOfAll: false, ClusterKind.Apart, bug: planted)
            {
                KeepsEligible = true,
                DirectedFault = directedFault,
            });
    }

    /// <summary>Returns the fault mix that exposes a rare bug, or null to let the seed choose the mix.</summary>
    private static ClusterScenario? GetDirectedScenario(ClusterBug bug) => bug switch
    {
        ClusterBug.DeposedLeaderAnswers => new() { ElectionMean = 1000, PauseMean = 400, WrongNodeChance = 0.3, ListOffsetsChance = 1 },
        ClusterBug.LatestTooEarly => new() { ElectionMean = 200, KillMean = 400, LateAnswerPercent = 15, ListOffsetsChance = 1 },
        ClusterBug.LeavesUnseen => new() { ElectionMean = 100, CutLinkMean = 100 },
        ClusterBug.FollowerNotFlushed => new() { FlushesOnAck = true, ElectionMean = 500, PowerCutMean = 100 },
        _ => null,
    };

    private static SeedResult RunQuorum(ulong seed, QuorumBug bug, bool isPlanted)
    {
        // A failed check must end the run, not the process.
        Check.OnFailure = _ => { };
        var result = new SeedResult(seed, "quorum", Error: null, Summary: "", Hash: 0, Steps: 0, new Dictionary<string, int>());
        try
        {
            var world = new QuorumWorld(seed, bug: isPlanted ? bug : QuorumBug.None);
            Action run = bug == QuorumBug.ShorterLogElected ? world.RunWithLaggingVoter : world.Run;
            run();
            return result;
        }
        catch (Exception exception)
        {
            return result with { Error = exception.Message, Violated = ViolationException.Classify(exception) };
        }
    }
}
