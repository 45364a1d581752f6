using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Runs;

namespace Barnabas.Simulation.Crashes;

/// <summary>
/// Injects a crash or a power loss into a whole node at each fault point of production code, with all invariants of the campaign checked. A
/// fault point that no seeded run and no script (<see cref="DirectoryCrashTests"/>, <see cref="CompactionCrashTests"/>) reaches fails the
/// test, so every new point must be covered.
/// </summary>
public sealed class NodeCrashTests
{
    private const int SeedsPerScenario = 4;

    private static readonly int CrashesPerPoint = Environment.GetEnvironmentVariable("BARNABAS_LONG") == "1" ? 3 : 1;
    private static readonly Lazy<IReadOnlyList<PointVisit>> Visits = new(CountAll);

    public static TheoryData<string> Points => new(CrashPoints.All);

    [Fact]
    [Trait("Category", "Slow")]
    public void Every_fault_point_is_reached()
    {
        var passed = Visits
            .Value.Select(visit => visit.Point)
            .Concat(DirectoryCrashTests.Points)
            .Concat(CompactionCrashTests.Points)
            .ToHashSet(StringComparer.Ordinal);
        var unreached = CrashPoints.All.Where(point => !passed.Contains(point)).ToList();
        Assert.True(CrashPoints.All.Count > 40);
        Assert.True(
            unreached.Count == 0,
            $"No test reaches {string.Join(", ", unreached)}. Extend a scenario, a workload or a crash script."
        );
    }

    [Theory, MemberData(nameof(Points))]
    [Trait("Category", "Slow")]
    public void Crash_at_a_fault_point_holds_all_invariants(string point)
    {
        var visits = Visits.Value.Where(visit => visit.Point == point).ToList();
        var random = new Randomness((ulong)point.Length);
        for (var i = 0; i < CrashesPerPoint && visits.Count > 0; i++)
        {
            var (seed, scenario, _, count) = visits[i * visits.Count / CrashesPerPoint];
            var pass = 1 + random.Next(count);
            foreach (var kind in new[] { StopKind.ProcessCrash, StopKind.PowerLoss })
            {
                Crash(seed, scenario, point, pass, kind);
            }
        }
    }

    private static void Crash(ulong seed, Scenario scenario, string point, int pass, StopKind kind)
    {
        SimWorld? world = null;
        var crashes = 0;
        try
        {
            var running = world = new SimWorld(seed, scenario);
            CrashPoints.CrashAt(
                point,
                pass,
                () =>
                {
                    crashes++;
                    running.CrashKindAtPoint = kind;
                    running.Disk.Crash(point);
                },
                running.Run
            );
            Assert.Equal(1, crashes);
        }
        catch (Exception e)
        {
            var trace = world is null ? "" : string.Join("\n  ", world.Trace.Lines);
            Assert.Fail($"{kind} at pass {pass} of {point}, seed {seed} of {scenario.Name}: {e}\n  {trace}");
        }
    }

    private static IReadOnlyList<PointVisit> CountAll()
    {
        Check.OnFailure = _ => { };
        var visits = new List<PointVisit>();
        foreach (var scenario in Scenario.All)
        {
            for (var seed = 0UL; seed < SeedsPerScenario; seed++)
            {
                var counts = CrashPoints.Count(new SimWorld(seed, scenario).Run);
                visits.AddRange(counts.Select(count => new PointVisit(seed, scenario, count.Key, count.Value)));
            }
        }

        return visits;
    }

    /// <summary>A seeded run and the number of times that it passes a fault point.</summary>
    private sealed record PointVisit(ulong Seed, Scenario Scenario, string Point, int Count);
}
