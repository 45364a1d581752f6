using Barnabas.Base;
using Barnabas.Shared;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Raft;
using Barnabas.Simulation.Replicas;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation;

/// <summary>Proves that the simulations detect bugs planted in replication and in the controller quorum.</summary>
public sealed class ClusterBugTests(ITestOutputHelper output)
{
    private static readonly (WholeClusterBug Bug, Invariant Expected)[] ClusterTable =
    [
        (WholeClusterBug.StaleLeaderEpochServed, Invariant.EpochsMonotonic),
        (WholeClusterBug.StaleBrokerEpochJoinsIsr, Invariant.LeaderComplete),
        (WholeClusterBug.UncleanShutdownStaysEligible, Invariant.LeaderComplete),
        (WholeClusterBug.LastFetchedEpochIgnored, Invariant.ReplicasAgree),
        (WholeClusterBug.FollowersNotAwaited, Invariant.AcknowledgedRecordsPresent),
        (WholeClusterBug.FollowerTruncatesMidBatch, Invariant.ReplicasAgree),
    ];

    private static readonly (ReplicationBug Bug, Invariant Expected)[] ReplicationTable =
    [
        (ReplicationBug.TruncatesToHighWatermark, Invariant.LeaderComplete),
        (ReplicationBug.DivergenceNotChecked, Invariant.ReplicasAgree),
        (ReplicationBug.LateResponseApplied, Invariant.OffsetsMonotonic),
        (ReplicationBug.IsrExpansionUntracked, Invariant.LeaderComplete),
        (ReplicationBug.MinIsrIgnored, Invariant.AcknowledgedRecordsReplicated),
        (ReplicationBug.LatestOffsetTooEarly, Invariant.OffsetsMonotonic),
        (ReplicationBug.LostWakeUp, Invariant.FetchWakeUp),
        (ReplicationBug.AcknowledgedByLeaderAlone, Invariant.AcknowledgedRecordsPresent),
        (ReplicationBug.EpochEndOffByOne, Invariant.Progress),
        (ReplicationBug.TruncationMidBatch, Invariant.ViewReadable),
        (ReplicationBug.DeposedLeaderServes, Invariant.OffsetsMonotonic),
        (ReplicationBug.EpochNotRaised, Invariant.ReplicasAgree),
        (ReplicationBug.PowerLossKeepsIsr, Invariant.LeaderComplete),
        (ReplicationBug.OutOfSyncElected, Invariant.LeaderComplete),
        (ReplicationBug.IsrShrinkUnconfirmed, Invariant.LeaderComplete),
        (ReplicationBug.FollowerNotFlushed, Invariant.LogDurable),
        (ReplicationBug.StaleIsrChangeAccepted, Invariant.LeaderComplete),
    ];

    private static readonly (QuorumBug Bug, Invariant Expected)[] QuorumTable =
    [
        (QuorumBug.VoteForgotten, Invariant.Restartable),
        (QuorumBug.ShorterLogElected, Invariant.LeaderComplete),
        (QuorumBug.DivergedLogAccepted, Invariant.ReplicasAgree),
    ];

    public static TheoryData<string> ClusterBugs => [.. ClusterTable.Select(row => $"{row.Bug}")];

    public static TheoryData<string> ReplicationBugs => [.. ReplicationTable.Select(row => $"{row.Bug}")];

    public static TheoryData<string> ControllerBugs => [.. QuorumTable.Select(row => $"{row.Bug}")];

    [PeerTheory(Need.LongRun), MemberData(nameof(ClusterBugs))]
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
            (seed, isPlanted) => ClusterTests.Run(seed, isPlanted ? row.Bug : ReplicationBug.None, GetDirectedScenario(row.Bug)),
            output
        );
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
        Action<ClusterFaultInjector>? directedFault = bug switch
        {
            WholeClusterBug.StaleBrokerEpochJoinsIsr => faults => faults.DelayAlterPartition(),
            WholeClusterBug.UncleanShutdownStaysEligible => faults => faults.LoseLastIsrMember(),
            _ => null,
        };
        return directedFault is null
            ? WholeClusterTests.Run(seed, bug: planted)
            : WholeClusterTests.Run(
                seed,
                new WholeClusterWorld(seed, cutsPowerOfAll: false, ClusterKind.DedicatedControllers, bug: planted)
                {
                    IsElrEnabled = true,
                    DirectedFault = directedFault,
                }
            );
    }

    /// <summary>Returns the fault mix that exposes a rare bug, or null to let the seed choose the mix.</summary>
    private static ReplicationScenario? GetDirectedScenario(ReplicationBug bug) =>
        bug switch
        {
            ReplicationBug.DeposedLeaderServes => new()
            {
                ElectionMean = 1000,
                PauseMean = 400,
                WrongNodeChance = 0.3,
                ListOffsetsChance = 1,
            },
            ReplicationBug.LatestOffsetTooEarly => new()
            {
                ElectionMean = 200,
                KillMean = 400,
                LateResponsePercent = 15,
                ListOffsetsChance = 1,
            },
            ReplicationBug.IsrShrinkUnconfirmed => new() { ElectionMean = 100, BlockedLinkMean = 100 },
            ReplicationBug.FollowerNotFlushed => new()
            {
                FlushesOnAck = true,
                ElectionMean = 150,
                PowerLossMean = 400,
                SlowSyncMean = 200,
            },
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
