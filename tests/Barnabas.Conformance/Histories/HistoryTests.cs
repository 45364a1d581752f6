using System.Globalization;
using Barnabas.Conformance.Support;
using Barnabas.Histories.Checks;
using Barnabas.Histories.Model;
using Barnabas.Shared;
using Xunit.Abstractions;

namespace Barnabas.Conformance.Histories;

/// <summary>A fact about nodes on machines of their own; skipped, with the reason, where none can be had.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ClusterHistoryFactAttribute : FactAttribute
{
    public ClusterHistoryFactAttribute() =>
        Skip = Target.Kind != BrokerKind.Barnabas ? "is about Barnabas" : Target.Missing([Need.Peer], []) ?? Machines.Missing;
}

/// <summary>
/// Kafka's clients write down what they do and are told while the broker is killed every few seconds: BARNABAS_HISTORIES histories (3) of
/// BARNABAS_HISTORY_SECONDS (60), BARNABAS_HISTORIES_AT_ONCE (3) at a time. Nothing in them is what the semantics do not allow. Of three nodes,
/// BARNABAS_CLUSTER_HISTORIES (6).
/// </summary>
public sealed class HistoryTests(HistoryClients clients, ITestOutputHelper output) : IClassFixture<HistoryClients>
{
    private const int Kinds = 6;

    /// <summary>
    /// What Apache Kafka 4.3.1 does when it is killed: a transaction whose time is up when its coordinator is there again is called aborted
    /// though its partitions got no marker, and holds readers of committed records back for ever.
    /// </summary>
    private static readonly string[] Known = Target.Kind == BrokerKind.Kafka ? ["HangingTransactions"] : [];

    private static readonly int Count = Option("BARNABAS_HISTORIES", 3);
    private static readonly int Seconds = Option("BARNABAS_HISTORY_SECONDS", 60);
    private static readonly int AtOnce = Option("BARNABAS_HISTORIES_AT_ONCE", 3);

    private readonly List<(int Faults, Coverage Of)> totals = [];

    [BrokerFact(Need.Peer, Apis = [Api.EndTxn, Api.TxnOffsetCommit, Api.ConsumerGroupHeartbeat])]
    [Trait("Category", "Slow")]
    public void Nothing_happens_that_the_semantics_do_not_allow() =>
        WriteAll(Count, (folder, seed) => HistoryRun.Write(clients, folder, seed, Seconds, Target.Kind));

    /// <summary>The same clients with three nodes, of which one is killed, stands still, is cut off, or has a full or a silent disk.</summary>
    [ClusterHistoryFact]
    [Trait("Category", "Slow")]
    public void Nothing_happens_in_a_cluster_that_the_semantics_do_not_allow() => WriteAll(
        Option("BARNABAS_CLUSTER_HISTORIES", 6),
        (folder, seed) => ClusterHistoryRun.Write(clients, folder, seed, Seconds),
        IsAllowedInClusters);

    // What nodes that stand still or are cut off do not hear in time: docs/internals/history.md.
    private static bool IsAllowedInClusters(Anomaly anomaly) => anomaly.Kind switch
    {
        nameof(OffsetRegressions) => anomaly.Text.StartsWith("the end of", StringComparison.Ordinal)
            || anomaly.Text.StartsWith("the committed offset of copiers for", StringComparison.Ordinal),
        nameof(TwoOwners) => anomaly.Text.Contains("was asked to revoke it only at", StringComparison.Ordinal),
        _ => false,
    };

    private void WriteAll(int count, Func<string, ulong, (string File, int Faults)> write, Func<Anomaly, bool>? isAllowed = null)
    {
        var failures = new System.Collections.Concurrent.ConcurrentBag<string>();
        Parallel.For(0, count, new ParallelOptions { MaxDegreeOfParallelism = AtOnce }, number =>
        {
            try
            {
                KeptFolder.Run("history", (folder, seed) =>
                    WriteAndJudge(write, isAllowed ?? (_ => false), folder, (seed % uint.MaxValue * Kinds) + (ulong)(number % Kinds), number));
            }
            catch (Exception error)
            {
                failures.Add($"history {number}: {error.Message}");
            }
        });
        Assert.True(failures.IsEmpty, string.Join("\n\n", failures));
        AssertEnough(count);
    }

    private static int Option(string name, int otherwise) =>
        int.Parse(Environment.GetEnvironmentVariable(name) ?? $"{otherwise}", CultureInfo.InvariantCulture);

    private void WriteAndJudge(Func<string, ulong, (string File, int Faults)> write, Func<Anomaly, bool> isAllowed, string folder, ulong seed, int number)
    {
        var (file, faults) = write(folder, seed);
        var history = HistoryReader.Read(File.ReadLines(file));
        var coverage = new Coverage(history);
        lock (output)
        {
            output.WriteLine($"history {number}: {faults} faults; {coverage}");
        }

        var anomalies = Checker.Find(history).Where(anomaly => !Known.Contains(anomaly.Kind) && !isAllowed(anomaly)).ToList();
        Assert.True(anomalies.Count == 0, $"{anomalies.Count} anomalies\n{string.Join('\n', anomalies.Take(40))}\n{coverage}");
        lock (totals)
        {
            totals.Add((faults, coverage));
        }
    }

    /// <summary>What proves nothing does not pass; a machine that is busy with other things reaches far more.</summary>
    private void AssertEnough(int count)
    {
        double seconds = Seconds * count;
        void AtLeast(double perSecond, string what, Func<(int Faults, Coverage Of), int> count) =>
            Assert.True(totals.Sum(count) >= perSecond * seconds, $"too little happened in {seconds} s: {totals.Sum(count)} {what}");

        AtLeast(0.01, "faults", total => total.Faults);
        AtLeast(1, "records acknowledged", total => total.Of.Acknowledged);
        AtLeast(0.1, "commits", total => total.Of.Commits);
        AtLeast(0.02, "aborts", total => total.Of.Aborts);
        AtLeast(0.05, "copies", total => total.Of.Copies);
        AtLeast(2, "records read", total => total.Of.Read);
        AtLeast(0.03, "commits of offsets", total => total.Of.OffsetCommits);
        AtLeast(0.03, "holdings", total => total.Of.Holdings);
    }
}
