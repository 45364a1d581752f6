using Barnabas.Broker.Peers;

namespace Barnabas.Simulation.Peers;

/// <summary>Tests peer connections over a network that delays, partitions and breaks them.</summary>
public sealed class PeerConnectionSimulationTests
{
    [Fact]
    [Trait("Category", "Slow")]
    public void Every_call_completes_once_with_its_own_response_or_an_error()
    {
        var seen = new Dictionary<PeerFailure, int>();
        for (var seed = 1UL; seed <= 300; seed++)
        {
            var world = new PeerConnectionWorld(seed);
            try
            {
                world.Run();
            }
            catch (Exception violation)
            {
                throw new InvalidOperationException($"seed {seed}: {violation.Message}", violation);
            }

            foreach (var (fault, count) in world.Outcomes)
            {
                seen[fault] = seen.GetValueOrDefault(fault) + count;
            }
        }

        // Runs without faults would prove little.
        Assert.True(seen[PeerFailure.None] > 10_000, $"{seen[PeerFailure.None]} responses");
        Assert.All([PeerFailure.Refused, PeerFailure.Disconnected, PeerFailure.TimedOut], fault =>
            Assert.True(seen[fault] > 100, $"{fault}")
        );
    }
}
