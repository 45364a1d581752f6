using Barnabas.Base;
using Barnabas.Shared;
using Barnabas.Simulation.Clusters;
using Barnabas.Simulation.Raft;
using Barnabas.Simulation.Replicas;
using Xunit.Abstractions;

namespace Barnabas.Simulation;

/// <summary>Bugs of replication and of the quorum that are planted are found.</summary>
public sealed class ClusterBugTests(ITestOutputHelper output)
{
    // Some are found by one seed in forty, and every change of the program draws the seeds anew.
    private const int SeedsMax = 600;

    /// <summary>Each bug of production nodes, and the first seed of whole clusters that finds it.</summary>
    private static readonly (WholeClusterBug Bug, int Seed)[] Whole =
    [
        (WholeClusterBug.StaleEpochAnswered, 23),
        (WholeClusterBug.FormerStartJoins, 191),
        (WholeClusterBug.UncleanStartEligible, 91),
        (WholeClusterBug.LastEpochUnread, 1),
        (WholeClusterBug.FollowersNotAwaited, 0),
        (WholeClusterBug.FollowerCutsInBatch, 0),
    ];

    /// <summary>Each bug of replication, and the first seed that finds it.</summary>
    private static readonly (ClusterBug Bug, int Seed)[] Replication =
    [
        (ClusterBug.TruncatesToHighWatermark, 0),
        (ClusterBug.DivergenceNotChecked, 0),
        (ClusterBug.LateAnswerTaken, 10),
        (ClusterBug.JoinsUnseen, 4),
        (ClusterBug.MinimumNotAsked, 0),
        (ClusterBug.LatestTooEarly, 28),
        (ClusterBug.LostWakeUp, 1),
        (ClusterBug.AcknowledgedByLeaderAlone, 0),
        (ClusterBug.EpochEndOneOff, 0),
        (ClusterBug.CutInBatch, 0),
        (ClusterBug.DeposedLeaderAnswers, 100),
        (ClusterBug.EpochNotRaised, 0),
        (ClusterBug.PowerCutUnseen, 12),
        (ClusterBug.OutOfSyncElected, 4),
        (ClusterBug.LeavesUnseen, 76),
        (ClusterBug.FollowerNotFlushed, 79),
        (ClusterBug.OldProposalTaken, 25),
    ];

    /// <summary>Each bug of the quorum, and the first seed that finds it.</summary>
    private static readonly (QuorumBug Bug, int Seed)[] Quorum =
    [
        (QuorumBug.VoteForgotten, 0),
        (QuorumBug.ShorterLogElected, 150),
        (QuorumBug.OtherLogFollowed, 7),
    ];

    public static TheoryData<string> Bugs => [.. All.Select(row => row.Bug)];

    private static IEnumerable<(string Bug, int Seed, Func<ulong, string?> Run)> All =>
    [
        .. Whole.Select(row => Row(row.Bug, row.Seed, seed => WholeClusterTests.Run(seed, bug: row.Bug).Error)),
        .. Replication.Select(row => Row(row.Bug, row.Seed, seed => ClusterTests.Run(seed, row.Bug).Error)),
        .. Quorum.Select(row => Row(row.Bug, row.Seed, seed => RunQuorum(seed, row.Bug))),
    ];

    /// <summary>By the seed that the page names; where the program has changed since, by one of those behind it.</summary>
    [Theory, MemberData(nameof(Bugs))]
    public void A_planted_bug_is_found(string bug)
    {
        var (_, named, run) = All.Single(row => row.Bug == bug);
        for (var seed = named; seed < named + SeedsMax; seed++)
        {
            if (run((ulong)seed) is { } error)
            {
                output.WriteLine($"{bug}: found by seed {seed}, {named} is named: {error.Split('\n')[0]}");
                return;
            }
        }

        Assert.Fail($"{bug} was not found by {SeedsMax} seeds from {named} on");
    }

    [Fact]
    public void The_page_names_every_planted_bug_and_the_seed_that_finds_it()
    {
        var page = File.ReadAllLines(Checkout.At("docs/internals/simulation.md"));
        Assert.Equal(Enum.GetValues<ClusterBug>().Except([ClusterBug.None]).Order(), Replication.Select(row => row.Bug).Order());
        Assert.Equal(Enum.GetValues<QuorumBug>().Except([QuorumBug.None]).Order(), Quorum.Select(row => row.Bug).Order());
        Assert.Equal(Enum.GetValues<WholeClusterBug>().Except([WholeClusterBug.None]).Order(), Whole.Select(row => row.Bug).Order());
        foreach (var (bug, seed, _) in All)
        {
            Assert.Single(page, line => line.EndsWith($"| `{bug}` | {seed} |", StringComparison.Ordinal));
        }
    }

    private static (string, int, Func<ulong, string?>) Row(Enum bug, int seed, Func<ulong, string?> run) => ($"{bug}", seed, run);

    private static string? RunQuorum(ulong seed, QuorumBug bug)
    {
        // A failed check ends the history, not the process.
        Check.OnFailure = _ => { };
        try
        {
            new QuorumWorld(seed, bug: bug).Run();
            return null;
        }
        catch (Exception violation)
        {
            return violation.Message;
        }
    }
}
