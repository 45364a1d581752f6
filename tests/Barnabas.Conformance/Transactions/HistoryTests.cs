using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Transactions;

/// <summary>
/// Runs the same seeded history against Barnabas and Apache Kafka: plain, idempotent and transactional writes, markers, retries, invalid
/// requests and deletions. A clean stop and a kill separate its three phases. After each phase, the fetches from every offset at both
/// isolation levels, and the listed offsets and producers, must match.
/// </summary>
[Trait("Category", "Slow")]
public sealed class HistoryTests
{
    private const int Phases = 3;
    private const int MinLines = 3000;

    private static readonly Dictionary<string, string> Settings = new()
    {
        ["transaction.partition.verification.enable"] = "false",

        // Disable timed tasks, so that neither retention nor a checkpoint of the log start offset depends on timing.
        ["log.initial.task.delay.ms"] = "3600000",
        ["log.flush.offset.checkpoint.interval.ms"] = "3600000",
        ["log.flush.start.offset.checkpoint.interval.ms"] = "3600000",
    };

    private static readonly int Seed = int.TryParse(Environment.GetEnvironmentVariable("BARNABAS_SEED"), out var seed) ? seed : 2;

    [BrokerFact(Need.Kafka, Need.LongRun)]
    public void Both_brokers_return_the_same_results_at_every_offset()
    {
        var now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        var kafka = Task.Run(() => RunHistory(BrokerKind.Kafka, now));
        var actual = RunHistory(Target.Kind, now);
        Assert.True(actual.Count >= MinLines, $"BARNABAS_SEED={Seed}: only {actual.Count} lines");
        Assert.Equal(kafka.Result.Count, actual.Count);
        var different = Enumerable.Range(0, actual.Count).Where(i => kafka.Result[i] != actual[i]).ToList();
        Assert.True(
            different.Count == 0,
            $"BARNABAS_SEED={Seed}: {different.Count} of {actual.Count} lines differ\n"
                + string.Join(
                    '\n',
                    different.Take(5).Select(i => $"{i}\n  Kafka    {Truncate(kafka.Result[i])}\n  Barnabas {Truncate(actual[i])}")
                )
        );
    }

    private static List<string> RunHistory(BrokerKind kind, long nowMs)
    {
        using var broker = BrokerProcess.Start(kind, Settings);
        var script = Checkout.At("tests/Barnabas.Conformance/clients/python/txn_history.py");
        var lines = new List<string>();
        for (var phase = 0; phase < Phases; phase++)
        {
            string[] arguments = [script, WireLab.Folder, broker.Bootstrap, $"{Seed}", $"{phase}", $"{nowMs}"];
            var output = Command.Run("/usr/bin/python3", arguments).Succeeded().Text;
            lines.AddRange(output.Split('\n', StringSplitOptions.RemoveEmptyEntries));
            if (phase == Phases - 1)
            {
                break;
            }

            if (phase == 0)
            {
                broker.Terminate();
            }
            else
            {
                broker.Kill();
            }

            broker.Start();
        }

        return lines;
    }

    private static string Truncate(string line) => line.Length <= 600 ? line : line[..600];
}
