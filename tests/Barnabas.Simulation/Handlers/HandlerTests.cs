using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Handlers;

/// <summary>Runs hosted consumers against a model of order, progress, memory, commits and shutdown.</summary>
public sealed class HandlerTests(ITestOutputHelper output)
{
    private static readonly SeedRange Seeds = new(nameof(HandlerTests), percent: 20, quickSeeds: 50);

    [Fact]
    [Trait("Category", "Slow")]
    public void First_seeds_keep_all_invariants_and_repeat_their_traces()
    {
        ulong[] seeds = [.. Seeds.Quick];
        var results = HandlerProcess.Run([.. seeds, .. seeds.Take(2)]);
        Report(results[..seeds.Length]);
        Assert.Equal(
            results.Take(results.Count - seeds.Length).Select(each => each.Hash),
            results[seeds.Length..].Select(each => each.Hash)
        );
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Remaining_seeds_keep_all_invariants()
    {
        var results = HandlerProcess.Run(Seeds.Remaining);
        Report(results);
        SeedRange.CheckCoverage(
            results,
            minSteps: 2000,
            HandlerScenario.Shutdown,
            HandlerScenario.ShortShutdown,
            HandlerScenario.Crash,
            HandlerScenario.SecondInstance,
            MemberModel.Retry,
            MemberModel.Gap
        );
    }

    private void Report(List<SeedResult> results) =>
        Seeds.Run(results.Select(result => result.Seed), seed => results.Find(result => result.Seed == seed)!, output);
}
