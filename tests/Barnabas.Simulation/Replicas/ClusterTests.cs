using Barnabas.Base;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Replicas;

/// <summary>Runs one partition with three replicas over a range of seeds.</summary>
public sealed class ClusterTests(ITestOutputHelper output)
{
    private const int MinSteps = 10_000;
    private static readonly SeedRange Range = new(nameof(ClusterTests), percent: 25);

    private static readonly string[] FaultKinds =
    [
        "disk error",
        "election",
        "follower truncation",
        "link blocked",
        "pause",
        "power loss",
        "process crash",
        "records deleted",
        "slow sync",
    ];

    [Fact]
    public void Quick_seeds_hold_all_invariants() => RunSeeds(Range.Quick);

    [Fact]
    [Trait("Category", "Slow")]
    public void Remaining_seeds_hold_all_invariants() => RunSeeds(Range.Remaining);

    [Theory, InlineData(1), InlineData(2), InlineData(3)]
    [Trait("Category", "Slow")]
    public void Same_seed_gives_the_same_history(ulong seed)
    {
        var first = Run(seed);
        var second = Run(seed);
        Assert.Equal((first.Hash, first.Summary), (second.Hash, second.Summary));
    }

    private void RunSeeds(IEnumerable<ulong> seeds) =>
        SeedRange.CheckCoverage(Range.Run(seeds, seed => Run(seed), output), MinSteps, FaultKinds);

    internal static SeedResult Run(ulong seed, ReplicationBug bug = ReplicationBug.None, ReplicationScenario? scenario = null)
    {
        // A failed check must end the run, not the process.
        Check.OnFailure = _ => { };
        ReplicationWorld? world = null;
        string? error = null;
        Invariant? violated = null;
        try
        {
            world = new ReplicationWorld(seed, bug, scenario);
            world.Run();
            error = bug == ReplicationBug.None && !world.HasEnoughActivity ? "the run had too few faults or requests" : null;
        }
        catch (Exception e)
        {
            violated = ViolationException.Classify(e);
            error = e is ViolationException ? e.Message : $"{e.GetType().Name}: {e}";
        }

        var summary = world is null
            ? "nothing ran"
            : $"{world.Steps} steps, {world.Acknowledged} acknowledgements, {world.Fetched} fetches, "
                + $"{world.Controller.Elections} elections; {world.Faults.Counts}";
        var lines = error is null ? "" : $"\n  {string.Join("\n  ", world?.Trace.Lines ?? [])}";
        return new SeedResult(
            seed,
            "three replicas",
            error is null ? null : error + lines,
            summary,
            world?.Trace.Hash ?? 0,
            world?.Steps ?? 0,
            world?.Faults.Counts.Kinds ?? new Dictionary<string, int>()
        )
        {
            Violated = violated,
        };
    }
}
