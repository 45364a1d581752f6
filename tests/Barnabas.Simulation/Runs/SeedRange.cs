using System.Globalization;

namespace Barnabas.Simulation.Runs;

/// <summary>
/// The seeds of one campaign, split into those of the quick run and the remaining ones. <c>BARNABAS_SIM_SEEDS</c> sets the total, and
/// <c>BARNABAS_SIM_SEED</c> selects a single seed. Stateless.
/// </summary>
/// <param name="test">The name of the test class, for the command that replays a seed.</param>
/// <param name="percent">The percentage of the total that this campaign runs.</param>
/// <param name="quickSeeds">The total for the quick run, to which the same percentage applies.</param>
internal sealed class SeedRange(string test, int percent, int quickSeeds = 20)
{
    private const int DefaultSeedCount = 300;

    /// <summary>The seeds of the quick run.</summary>
    public IEnumerable<ulong> Quick => SingleSeed is { } only ? [only] : Seeds(0, Math.Min(quickSeeds, SeedCount));

    /// <summary>The remaining seeds.</summary>
    public IEnumerable<ulong> Remaining => SingleSeed is not null ? [] : Seeds(quickSeeds, SeedCount);

    /// <summary>Whether the environment selects fewer seeds than a full run has, so that no coverage can be required.</summary>
    public static bool IsReduced => SingleSeed is not null || SeedCount < DefaultSeedCount;

    private static ulong? SingleSeed => ReadSetting("BARNABAS_SIM_SEED") is { } seed ? (ulong)seed : null;

    private static int SeedCount => (int)(ReadSetting("BARNABAS_SIM_SEEDS") ?? DefaultSeedCount);

    /// <summary>Runs the seeds, two at a time, and prints each result. Fails if any seed fails.</summary>
    public List<SeedResult> Run(IEnumerable<ulong> seeds, Func<ulong, SeedResult> run, ITestOutputHelper output)
    {
        var results = seeds.AsParallel().AsOrdered().WithDegreeOfParallelism(2).Select(run).ToList();
        results.ForEach(result => output.WriteLine($"seed {result.Seed} ({result.Scenario}): {result.Summary}"));
        var kinds = results
            .SelectMany(result => result.Faults)
            .GroupBy(fault => fault.Key)
            .OrderBy(kind => kind.Key, StringComparer.Ordinal);
        output.WriteLine(
            $"{results.Count} seeds, {results.Sum(result => result.Steps)} steps; "
                + string.Join(", ", kinds.Select(kind => $"{kind.Key} {kind.Sum(fault => fault.Value)}"))
        );
        var failed = results.FindAll(result => result.Error is not null);
        Assert.True(
            failed.Count == 0,
            $"{failed.Count} of {results.Count} seeds failed. Replay the first with: {GetReplayCommand(failed.FirstOrDefault()?.Seed)}\n"
                + string.Join("\n", failed.Take(30).Select(f => $"seed {f.Seed} ({f.Scenario}): {f.Error!.Split('\n')[0]}"))
                + "\n"
                + string.Join("\n", failed.Take(3).Select(f => $"seed {f.Seed} ({f.Scenario}): {f.Error}\n  {f.Summary}"))
                + $"\nall failed seeds: {string.Join(' ', failed.Select(f => f.Seed))}"
        );
        return results;
    }

    /// <summary>
    /// Fails if a run was too short, or if a kind of fault occurred less than once per ten seeds. Such a campaign would prove little.
    /// </summary>
    public static void CheckCoverage(List<SeedResult> results, int minSteps, params string[] kinds)
    {
        Assert.All(results, result => Assert.True(result.Steps >= minSteps, $"seed {result.Seed}: only {result.Steps} steps"));
        foreach (var kind in IsReduced ? [] : kinds)
        {
            var count = results.Sum(result => result.Faults.GetValueOrDefault(kind));
            Assert.True(count >= Math.Max(1, results.Count / 10), $"{kind} occurred only {count} times in {results.Count} seeds");
        }
    }

    private string GetReplayCommand(ulong? seed) =>
        $"BARNABAS_SIM_SEED={seed} ./test --only simulation --filter FullyQualifiedName~{test}.";

    private IEnumerable<ulong> Seeds(int from, int to) =>
        Enumerable.Range(from * percent / 100, Math.Max(0, (to * percent / 100) - (from * percent / 100))).Select(seed => (ulong)seed);

    private static long? ReadSetting(string name) =>
        long.TryParse(Environment.GetEnvironmentVariable(name), CultureInfo.InvariantCulture, out var value) ? value : null;
}
