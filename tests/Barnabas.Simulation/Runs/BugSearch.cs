using Barnabas.Shared;
using Barnabas.Simulation.Checkers;

namespace Barnabas.Simulation.Runs;

/// <summary>Searches for a seed that exposes a planted bug. Stateless.</summary>
internal static class BugSearch
{
    // Any change to the program reshuffles the seeds. A bug that one seed in 50 exposes survives this many with a probability of
    // 2 in a billion. Give a rarer bug a directed scenario. The search stops at the first hit, so only a failure costs the full budget.
    private const ulong MaxSeeds = 1000;

    /// <summary>Asserts that some seed violates the expected invariant with the bug, and violates none without it.</summary>
    /// <param name="expected">The invariant that must detect the bug. Violations of other invariants do not count.</param>
    /// <param name="run">Runs a seed, with the bug if the second argument is true.</param>
    /// <param name="output">Receives the seed and the violation.</param>
    public static void AssertDetected(Invariant expected, Func<ulong, bool, SeedResult> run, ITestOutputHelper output)
    {
        var others = new SortedSet<Invariant>();
        for (var seed = 0UL; seed < MaxSeeds; seed++)
        {
            var result = run(seed, true);
            if (result.Violated == expected)
            {
                output.WriteLine($"seed {seed} ({result.Scenario}): {result.Error!.Split('\n')[0]}");
                var control = run(seed, false);
                Assert.True(control.Violated is null, $"Seed {seed} also fails without the bug: {control.Error}");
                return;
            }

            if (result.Violated is { } other)
            {
                others.Add(other);
            }
        }

        Assert.Fail($"None of {MaxSeeds} seeds violated {expected}. Other violated invariants: [{string.Join(", ", others)}]");
    }

    /// <summary>Asserts that the rows cover every bug of the enum, and that the documentation lists each bug with its invariant.</summary>
    public static void AssertDocumented<TBug>(IEnumerable<(TBug Bug, Invariant Expected)> rows)
        where TBug : struct, Enum
    {
        var page = File.ReadAllLines(Checkout.At("docs/internals/simulation.md"));
        Assert.Equal(Enum.GetValues<TBug>().Where(bug => $"{bug}" != "None"), rows.Select(row => row.Bug).Order());
        Assert.All(rows, row =>
            Assert.Contains(page, line =>
                line.StartsWith($"| `{row.Bug}` |", StringComparison.Ordinal)
                && line.EndsWith($"| `{row.Expected}` |", StringComparison.Ordinal)
            )
        );
    }
}
