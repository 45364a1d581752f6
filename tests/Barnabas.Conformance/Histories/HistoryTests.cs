using System.Globalization;
using Barnabas.Conformance.Support;
using Barnabas.Histories.Checks;
using Barnabas.Histories.Model;
using Barnabas.Shared;

namespace Barnabas.Conformance.Histories;

/// <summary>
/// Records the operations and results of Kafka's clients while the broker is killed every few seconds, and checks the histories for
/// anomalies. BARNABAS_HISTORIES sets their number (default 3), BARNABAS_HISTORY_SECONDS their duration (25) and BARNABAS_HISTORIES_AT_ONCE
/// the concurrency (3). BARNABAS_CLUSTER_HISTORIES sets the number of three-node histories (6).
/// </summary>
public sealed class HistoryTests(HistoryClients clients, ITestOutputHelper output) : IClassFixture<HistoryClients>
{
    private const int VariantCount = 6;

    /// <summary>
    /// Known anomalies of Apache Kafka 4.3.1 after a kill. A transaction that has timed out when its coordinator restarts is reported as
    /// aborted although its partitions have no marker, which blocks read_committed consumers indefinitely.
    /// </summary>
    private static readonly string[] KnownAnomalies = Target.Kind == BrokerKind.Kafka ? ["HangingTransactions"] : [];

    private static readonly int Count = GetEnvironmentInt("BARNABAS_HISTORIES", 3);
    private static readonly int Seconds = GetEnvironmentInt("BARNABAS_HISTORY_SECONDS", 25);
    private static readonly int MaxConcurrency = GetEnvironmentInt("BARNABAS_HISTORIES_AT_ONCE", 3);

    private readonly List<(int Faults, Coverage Coverage)> totals = [];

    [BrokerFact(Need.Kafka)]
    [Trait("Category", "Slow")]
    public void Single_node_histories_contain_no_anomalies() =>
        RunHistories(Count, (folder, seed) => HistoryRun.Write(clients, folder, seed, Seconds, Target.Kind));

    /// <summary>
    /// Runs the same clients against three nodes, one of which is killed, frozen, partitioned, or has a full or stalled disk.
    /// </summary>
    [VirtualHostsFact(Need.Kafka)]
    [Trait("Category", "Slow")]
    public void Cluster_histories_contain_no_anomalies() =>
        RunHistories(
            GetEnvironmentInt("BARNABAS_CLUSTER_HISTORIES", 6),
            (folder, seed) => ClusterHistoryRun.Write(clients, folder, seed, Seconds),
            IsAllowedInClusters
        );

    // Frozen or partitioned nodes may act on stale state. See docs/internals/history.md.
    internal static bool IsAllowedInClusters(Anomaly anomaly) =>
        anomaly.Kind switch
        {
            nameof(OffsetRegressions) => anomaly.Text.StartsWith("the end of", StringComparison.Ordinal)
                || anomaly.Text.StartsWith("the committed offset of copiers for", StringComparison.Ordinal),
            nameof(TwoOwners) => anomaly.Text.Contains("was asked to revoke it only at", StringComparison.Ordinal),
            _ => false,
        };

    private void RunHistories(int count, Func<string, ulong, (string File, int Faults)> write, Func<Anomaly, bool>? isAllowed = null)
    {
        var failures = new System.Collections.Concurrent.ConcurrentBag<string>();
        Parallel.For(0, count, new ParallelOptions { MaxDegreeOfParallelism = MaxConcurrency }, number =>
        {
            try
            {
                SeededTestFolder.Run("history", (folder, seed) =>
                    RecordAndCheck(
                        write,
                        isAllowed ?? (_ => false),
                        folder,
                        (seed % uint.MaxValue * VariantCount) + (ulong)(number % VariantCount),
                        number
                    )
                );
            }
            catch (Exception error)
            {
                failures.Add($"history {number}: {error.Message}");
            }
        });
        Assert.True(failures.IsEmpty, string.Join("\n\n", failures));
        AssertSufficientCoverage(count);
    }

    private static int GetEnvironmentInt(string name, int defaultValue) =>
        int.Parse(Environment.GetEnvironmentVariable(name) ?? $"{defaultValue}", CultureInfo.InvariantCulture);

    private void RecordAndCheck(
        Func<string, ulong, (string File, int Faults)> write,
        Func<Anomaly, bool> isAllowed,
        string folder,
        ulong seed,
        int number
    )
    {
        var (file, faults) = write(folder, seed);
        var history = HistoryReader.Read(File.ReadLines(file));
        var coverage = new Coverage(history);
        lock (output)
        {
            output.WriteLine($"history {number}: {faults} faults; {coverage}");
        }

        var anomalies = Checker.Find(history).Where(anomaly => !KnownAnomalies.Contains(anomaly.Kind) && !isAllowed(anomaly)).ToList();
        Assert.True(anomalies.Count == 0, $"{anomalies.Count} anomalies\n{string.Join('\n', anomalies.Take(40))}\n{coverage}");
        lock (totals)
        {
            totals.Add((faults, coverage));
        }
    }

    /// <summary>Fails if the histories contain too few operations to be meaningful. Even a busy host far exceeds these minimums.</summary>
    private void AssertSufficientCoverage(int count)
    {
        double seconds = Seconds * count;
        void AtLeast(double perSecond, string description, Func<(int Faults, Coverage Coverage), int> count) =>
            Assert.True(
                totals.Sum(count) >= perSecond * seconds,
                $"insufficient coverage in {seconds} s: {totals.Sum(count)} {description}"
            );

        AtLeast(0.01, "faults", total => total.Faults);
        AtLeast(1, "records acknowledged", total => total.Coverage.Acknowledged);
        AtLeast(0.1, "commits", total => total.Coverage.Commits);
        AtLeast(0.02, "aborts", total => total.Coverage.Aborts);
        AtLeast(0.05, "copies", total => total.Coverage.Copies);
        AtLeast(2, "records read", total => total.Coverage.Read);
        AtLeast(0.03, "offset commits", total => total.Coverage.OffsetCommits);
        AtLeast(0.03, "holdings", total => total.Coverage.Ownerships);
        AtLeast(0.01, "ownerships in heartbeats", total => total.Coverage.GrantedOwnerships);
    }
}
