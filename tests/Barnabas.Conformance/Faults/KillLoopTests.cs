using System.Diagnostics;
using System.Globalization;
using Barnabas.Base.Seams;
using Barnabas.Conformance.Faults.Load;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults;

/// <summary>
/// Sends SIGKILL at random times under mixed load, including during recovery and clean shutdown. <c>BARNABAS_KILLS</c> sets the number of
/// rounds (default 10), and <c>BARNABAS_SEED</c> determines the timing.
/// </summary>
public sealed class KillLoopTests
{
    private const int MaxExtraRounds = 60;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    [BrokerTheory]
    [InlineData("off"), InlineData("on")]
    [Trait("Category", "Slow")]
    public void Random_kills_neither_lose_nor_duplicate_acknowledged_records(string journal)
    {
        var rounds = int.Parse(Environment.GetEnvironmentVariable("BARNABAS_KILLS") ?? "10", CultureInfo.InvariantCulture);
        SeededTestFolder.Run("kill", (folder, seed) =>
        {
            var random = new Randomness(seed);
            var load = new MixedLoad(random.Split());
            using var broker = BrokerProcess.Start(
                new Dictionary<string, string>(MixedLoad.BrokerSettings) { ["barnabas.log.journal"] = journal },
                folder
            );
            load.CreateTopics(broker.Port);

            // On a slow host, the rounds may write too few records for compaction and retention to show. More rounds follow then.
            for (var round = 1; round <= rounds || (round <= rounds + MaxExtraRounds && !load.HasSufficientCoverage); round++)
            {
                load.Start(broker.Port);
                var minResponses = 200 + random.Next(4_000);
                var (watch, minDurationMs) = (Stopwatch.StartNew(), random.Next(400)); // lets timer-driven work run too
                SpinWait.SpinUntil(
                    () => (load.ResponseCount >= minResponses && watch.ElapsedMilliseconds >= minDurationMs) || load.HasEnded,
                    Limit
                );
                var isCleanShutdown = KillBroker(broker, random);
                load.Stop();
                DataLossException.ThrowUnless(load.ResponseCount >= minResponses, $"round {round}: only {load.ResponseCount} responses");
                DataLossException.ThrowUnless(load.InFlightCount > 0, $"round {round}: no request was in flight");
                if (isCleanShutdown)
                {
                    load.OnCleanShutdownStarted();
                }

                broker.Start();
                load.Verify(broker.Port, DurabilityGuarantee.All, readAll: round >= rounds);
            }

            load.AssertSufficientCoverage();
        });
    }

    /// <summary>Kills the broker. Returns whether a clean shutdown was started first.</summary>
    private static bool KillBroker(BrokerProcess broker, Randomness random)
    {
        var isCleanShutdown = random.Chance(0.2);
        if (isCleanShutdown)
        {
            // Start a clean shutdown and interrupt it.
            broker.Process.Signal(ChildProcess.SigTerm);
            Thread.Sleep(random.Next(80));
        }

        broker.Kill();
        while (random.Chance(0.3))
        {
            broker.StartAndKill(TimeSpan.FromMilliseconds(random.Next(600)));
        }

        return isCleanShutdown;
    }
}
