using Barnabas.Simulation.Faults;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Raft;

/// <summary>
/// Runs three controllers over the real protocol. After any crash, another controller leads and no acknowledged change is lost.
/// </summary>
[Trait("Category", "Slow")]
public sealed class QuorumSimulationTests(ITestOutputHelper output)
{
    [Fact]
    public void Quorum_survives_voter_removal_and_disk_loss()
    {
        var removed = 0;
        for (var seed = 1UL; seed <= 30; seed++)
        {
            var world = new QuorumWorld(seed, changesVoters: true);
            try
            {
                world.Run();
            }
            catch (Exception violation)
            {
                throw new InvalidOperationException($"seed {seed}: {violation.Message}", violation);
            }

            removed += world.RemovedCount;
        }

        output.WriteLine($"{removed} controllers were removed and rejoined automatically");
        Assert.True(removed > 50);
    }

    [Fact]
    public void Controllers_wait_while_they_lack_disk_space_or_file_descriptors()
    {
        var counts = new FaultCounts();
        Assert.All(Enumerable.Range(1, 30), seed =>
        {
            var world = new QuorumWorld((ulong)seed, changesVoters: seed % 2 == 0) { HasShortages = true };
            world.Run();
            world.Faults.Kinds.Keys.ToList().ForEach(counts.Add);
        });
        output.WriteLine($"{counts}");
        Assert.All([DiskShortage.Full, DiskShortage.NoDescriptor, "cannot change the metadata log"], kind =>
            Assert.InRange(counts.Kinds.GetValueOrDefault(kind), 10, int.MaxValue)
        );
    }

    [Fact]
    public void Quorum_survives_the_crash_of_any_controller()
    {
        var (acknowledged, compared, leaderlessMs) = (0, 0, new List<long>());
        for (var seed = 1UL; seed <= 30; seed++)
        {
            var world = new QuorumWorld(seed);
            try
            {
                world.Run();
            }
            catch (Exception violation)
            {
                throw new InvalidOperationException($"seed {seed}: {violation.Message}", violation);
            }

            acknowledged += world.AcknowledgedCount;
            compared += world.ComparedCount;
            leaderlessMs.AddRange(world.LeaderlessMs);
        }

        leaderlessMs.Sort();
        output.WriteLine(
            $"{acknowledged} changes acknowledged; {leaderlessMs.Count} failovers, median {leaderlessMs[leaderlessMs.Count / 2]} ms, "
                + $"p90 {leaderlessMs[leaderlessMs.Count * 9 / 10]} ms, maximum {leaderlessMs[^1]} ms"
        );
        Assert.True(acknowledged > 1000);
        Assert.True(compared > 100, $"{compared} batches were compared");

        // The limit is two election timeouts.
        Assert.InRange(leaderlessMs[leaderlessMs.Count * 9 / 10], 0, 2000);
    }
}
