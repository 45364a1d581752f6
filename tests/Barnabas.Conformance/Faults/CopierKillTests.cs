using System.Globalization;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults;

/// <summary>
/// Runs Kafka's transactional message copier for BARNABAS_COPY_SECONDS (default 40) while the broker is killed with SIGKILL every two
/// seconds. The committed output must be a prefix of the source, in order and without duplicates.
/// </summary>
[Trait("Category", "Slow")]
public sealed class CopierKillTests
{
    private const int RecordsPerSecond = 50_000; // exceeds the copier's throughput
    private static readonly int Seconds = int.Parse(
        Environment.GetEnvironmentVariable("BARNABAS_COPY_SECONDS") ?? "40",
        CultureInfo.InvariantCulture
    );

    [BrokerFact(Need.Kafka, Need.Kcat)]
    public void Committed_output_is_a_prefix_of_the_source()
    {
        using var broker = BrokerProcess.Start();
        var source = string.Concat(Enumerable.Range(0, Seconds * RecordsPerSecond).Select(i => $"{i}\n"));
        Kcat.Produce(broker, "source", System.Text.Encoding.ASCII.GetBytes(source)).Succeeded();
        using var copier = ChildProcess.Start(
            ApacheKafka.Launcher,
            [
                "transactional-message-copier",
                "--transactional-id",
                "copier",
                "--broker-list",
                broker.Bootstrap,
                "--input-topic",
                "source",
                "--input-partition",
                "0",
                "--output-topic",
                "target",
                "--consumer-group",
                "copiers",
                "--transaction-size",
                "50",
                "--enable-random-aborts",
            ]
        );
        var watch = System.Diagnostics.Stopwatch.StartNew();
        var kills = 0;
        while (watch.Elapsed < TimeSpan.FromSeconds(Seconds))
        {
            Assert.False(copier.HasExited, copier.Output + copier.Errors);
            Thread.Sleep(2000);
            broker.Kill();
            broker.Start();
            kills++;
        }

        // The copier's last transaction stays open, so read_committed consumers stop before it.
        copier.Signal(ChildProcess.SigKill);
        copier.WaitForExit();
        Assert.True(kills > Seconds / 6, $"only {kills} kills");
        var copy = Kcat.Consume(broker, "target", "-X", "isolation.level=read_committed").Succeeded().Text;
        Assert.True(copy.Length > 0 && copy[^1] == '\n', "nothing was copied");
        Assert.Equal(source[..copy.Length], copy);
        Assert.True(copy.Length < source.Length, "the copier finished before the time limit");
    }
}
