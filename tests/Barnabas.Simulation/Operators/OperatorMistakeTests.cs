using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Operators;

/// <summary>
/// After any <see cref="Mistake"/> and repeated restarts, no node has deleted or hidden acknowledged records or committed topics.
/// </summary>
public sealed class OperatorMistakeTests(ITestOutputHelper output)
{
    private static readonly SeedRange Range = new(nameof(OperatorMistakeTests), percent: 20, quickSeeds: 80);

    [Fact]
    [Trait("Category", "Slow")]
    public void Quick_seeds_keep_every_acknowledged_record() => RunSeeds(Range.Quick);

    [Fact]
    [Trait("Category", "Slow")]
    public void Remaining_seeds_keep_every_acknowledged_record() => RunSeeds(Range.Remaining);

    [Fact]
    [Trait("Category", "Slow")]
    public void Same_seed_gives_the_same_history() => Assert.Equal(Run(3).Hash, Run(3).Hash);

    // Every 32 seeds cover each mistake in each layout.
    private static SeedResult Run(ulong seed)
    {
        Check.OnFailure = _ => { };
        var (mistake, layout) = ((Mistake)(seed % 8), (ClusterLayout)((seed + (seed / 8)) % 4));
        var random = new Randomness(seed);
        var world = new OperatorWorld(
            seed,
            layout,
            hasClusterId: mistake == Mistake.ReusedClusterId || random.Chance(0.8),
            random.Chance(0.5),
            random.Chance(0.5)
        );
        string? error = null;
        try
        {
            new OperatorHistory(world, mistake).Run();
        }
        catch (Exception e)
        {
            error = $"{(e is ViolationException ? e.Message : e)}\n  {string.Join("\n  ", world.Trace.Lines)}";
        }

        var summary = $"{world.Steps} steps, {world.Acknowledged.Count} acknowledgements; {world.Faults}";
        var name = $"{mistake}, {layout}{(world.TakesSnapshots ? ", snapshots" : "")}, {world.Hosts[0].Directories.Length} directories";
        return new SeedResult(seed, name, error, summary, world.Trace.Hash, world.Steps, world.Faults.Kinds);
    }

    private void RunSeeds(IEnumerable<ulong> seeds) =>
        SeedRange.CheckCoverage(Range.Run(seeds, Run, output), minSteps: 1_000, [.. Enum.GetNames<Mistake>(), OperatorWorld.StartRejected]);
}
