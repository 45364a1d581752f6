using Barnabas.Shared;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Runs;
using Xunit.Abstractions;

namespace Barnabas.Simulation;

/// <summary>Bugs of coordinators that are planted are found: see <see cref="PlantedBugTests"/>.</summary>
public sealed class CoordinatorBugTests(ITestOutputHelper output)
{
    // Some are found by one seed in some hundreds, and any change of the program deals the seeds anew.
    private const int SeedsMax = 3000;

    /// <summary>Each bug, the scenario that finds it, and a seed of it that does.</summary>
    private static readonly (CoordinatorBug Bug, string Scenario, int Seed)[] Table =
    [
        (CoordinatorBug.DecisionNotAwaited, "exactly-once", 16),
        (CoordinatorBug.CommitNotAwaited, "members", 18),
        (CoordinatorBug.MarkerSkipped, "exactly-once", 7),
        (CoordinatorBug.PreparedForgotten, "exactly-once", 17),
        (CoordinatorBug.EpochNotRaised, "exactly-once", 0),
        (CoordinatorBug.DeadlineKept, "exactly-once", 1374),
        (CoordinatorBug.EndTakenForDone, "exactly-once", 39),
        (CoordinatorBug.BeginNotLogged, "exactly-once", 0),
        (CoordinatorBug.PendingOffsetVisible, "exactly-once", 12),
        (CoordinatorBug.OldCommitTaken, "members", 335),
        (CoordinatorBug.AssignedBeforeRevoked, "members", 4),
        (CoordinatorBug.SessionsNotStarted, "members", 1),
        (CoordinatorBug.WorkLostInUpgrade, "migration", 16),
        (CoordinatorBug.ClassicMemberNotAwaited, "migration", 13),
        (CoordinatorBug.GenerationsBegunAnew, "migration", 0),
        (CoordinatorBug.ProducerIdKept, "exactly-once-epochs", 1),
    ];

    public static TheoryData<string> Bugs => [.. Table.Select(row => $"{row.Bug}")];

    /// <summary>By the seed that the page names; where the program has changed since, by one of those behind it.</summary>
    [Theory, MemberData(nameof(Bugs))]
    [Trait("Category", "Slow")]
    public void A_planted_bug_of_coordinators_is_found(string bug)
    {
        var row = Array.Find(Table, row => $"{row.Bug}" == bug);
        for (var seed = row.Seed; seed < row.Seed + SeedsMax; seed++)
        {
            if (Campaign.Run((ulong)seed, Scenario.Of(row.Scenario), PlantedBug.None, row.Bug).Error is { } error)
            {
                output.WriteLine($"{bug}: found by seed {seed} of {row.Scenario}, {row.Seed} is named: {error.Split('\n')[0]}");
                return;
            }
        }

        Assert.Fail($"{bug} was not found by {SeedsMax} seeds of {row.Scenario} from {row.Seed} on");
    }

    [Fact]
    public void The_page_names_every_planted_bug_of_coordinators_and_the_seed_that_finds_it()
    {
        var page = File.ReadAllLines(Checkout.At("docs/internals/simulation.md"));
        Assert.Equal(Enum.GetValues<CoordinatorBug>().Except([CoordinatorBug.None]).Order(), Table.Select(row => row.Bug).Order());
        foreach (var (bug, scenario, seed) in Table)
        {
            Assert.Single(page, line => line.EndsWith($"| `{bug}` | {scenario}, seed {seed} |", StringComparison.Ordinal));
        }
    }
}
