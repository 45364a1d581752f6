using Barnabas.Base;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Faults;

namespace Barnabas.Simulation.Runs;

/// <summary>The result of one seed.</summary>
/// <param name="Seed">The seed, which determines the run together with the scenario.</param>
/// <param name="Scenario">The scenario's name.</param>
/// <param name="Error">The failure and its trace, or null.</param>
/// <param name="Summary">The counts of steps, requests and faults, as text.</param>
/// <param name="Hash">The hash of the whole trace.</param>
/// <param name="Steps">The number of steps.</param>
/// <param name="Faults">The number of faults of each kind.</param>
internal sealed record SeedResult(
    ulong Seed,
    string Scenario,
    string? Error,
    string Summary,
    ulong Hash,
    long Steps,
    IReadOnlyDictionary<string, int> Faults
)
{
    /// <summary>The invariant that was violated, or null.</summary>
    public Invariant? Violated { get; init; }
}

/// <summary>Runs single-node simulations. Stateless.</summary>
internal static class Campaign
{
    /// <summary>Runs one seed. The seed selects the scenario unless one is given.</summary>
    public static SeedResult Run(
        ulong seed,
        Scenario? scenario = null,
        PlantedBug bug = PlantedBug.None,
        CoordinatorBug coordinatorBug = CoordinatorBug.None
    )
    {
        // A failed check must end the run, not the process.
        Check.OnFailure = _ => { };
        scenario ??= Scenario.All[(int)(seed % (ulong)Scenario.All.Count)];
        SimWorld? world = null;
        try
        {
            world = new SimWorld(seed, scenario, bug, coordinatorBug);
            world.Run();
            var lacksActivity = bug == PlantedBug.None && coordinatorBug == CoordinatorBug.None && !world.HasEnoughActivity;
            return CreateResult(
                seed,
                world,
                scenario,
                lacksActivity ? $"the run had too few faults or requests\n  {string.Join("\n  ", world.Trace.Lines)}" : null
            );
        }
        catch (Exception e)
        {
            var trace = world is null ? [] : world.Trace.Lines;
            var message = e is ViolationException ? e.Message : $"{e.GetType().Name}: {e}";
            return CreateResult(seed, world, scenario, $"{message}\n  {string.Join("\n  ", trace)}") with
            {
                Violated = ViolationException.Classify(e),
            };
        }
    }

    private static SeedResult CreateResult(ulong seed, SimWorld? world, Scenario scenario, string? error)
    {
        var summary = world is null
            ? "nothing ran"
            : $"{world.Steps} steps, {world.Loops.Turns} turns, {world.Disk.Operations} disk operations, "
                + $"{world.Acknowledged} acknowledgements, {world.Fetched} fetches; {world.Faults}";
        return new SeedResult(
            seed,
            scenario.Name,
            error,
            summary,
            world?.Trace.Hash ?? 0,
            world?.Steps ?? 0,
            world?.Faults.Kinds ?? new Dictionary<string, int>()
        );
    }
}
