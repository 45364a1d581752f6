using System.Collections.Concurrent;
using System.Globalization;
using Barnabas.Base;
using Barnabas.Histories.Checks;
using Barnabas.Histories.Model;
using Barnabas.Messages;

namespace Barnabas.Client.Tests.Histories;

/// <summary>
/// Seeded histories of the client under faults: nothing is lost, duplicated, reordered, or committed before it was processed.
/// <c>BARNABAS_CLIENT_SEEDS</c> sets the number of seeds, and <c>BARNABAS_CLIENT_SEED</c> the first one.
/// </summary>
[Collection(nameof(RandomizedFaultTests))]
public sealed class RandomizedFaultTests(ITestOutputHelper output)
{
    private const int DefaultSeeds = 100,
        MaxPrintedProblems = 5;

    /// <summary>Seeds mostly wait, so several run concurrently. A cluster is replaced before its metadata and logs grow large.</summary>
    private const int Concurrency = 8,
        SeedsPerCluster = 250;

    private readonly ConcurrentQueue<string> _failures = new();
    private readonly ConcurrentQueue<Coverage> _coverage = new();
    private readonly ConcurrentDictionary<(ApiKey, ErrorCode), bool> _injected = new();

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Many_histories_have_no_anomalies()
    {
        var first = GetNumber("BARNABAS_CLIENT_SEED");
        var count = GetNumber("BARNABAS_CLIENT_SEEDS") ?? (first is null ? DefaultSeeds : 1);
        await RunAsync(first ?? 1, count);

        // The histories prove nothing unless they cover most errors and outcomes.
        if (count >= DefaultSeeds)
        {
            Assert.InRange(_injected.Count, ApiErrors.ByApi.Values.Sum(errors => errors.Length) * 3 / 4, int.MaxValue);
            Assert.InRange(_coverage.Count(coverage => coverage is { Commits: > 0, Aborts: > 0, Copies: > 10 }), count / 2, count);
        }
    }

    [Fact]
    public void Excerpt_has_the_lines_of_the_named_client_and_the_observer()
    {
        var log = new HistoryLog();
        log.Add(new() { Op = Operation.Poll, Who = "reader0/0" });
        log.Add(new() { Op = Operation.Poll, Who = "reader1/0" });
        log.Note("observer moves a leader");
        Assert.Equal("2 reader0/0 Poll Ok from=1\n5 observer moves a leader", log.GetExcerpt("reader0/0 received 0"));
        Assert.Equal($"{log}", log.GetExcerpt("a timeout"));
    }

    private static int? GetNumber(string variable) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;

    private async Task RunAsync(int first, int count)
    {
        foreach (var seeds in Enumerable.Range(first, count).Chunk(SeedsPerCluster).TakeWhile(_ => _failures.IsEmpty))
        {
            await using var cluster = await SharedCluster.StartAsync();
            await Parallel.ForEachAsync(
                seeds.TakeWhile(_ => _failures.Count < Concurrency),
                new ParallelOptions { MaxDegreeOfParallelism = Concurrency },
                async (seed, _) => await RunSeedAsync(cluster, seed)
            );
        }

        output.WriteLine(
            $"{_coverage.Count} histories: {_coverage.Sum(coverage => coverage.Acknowledged)} records, "
                + $"{_coverage.Sum(coverage => coverage.Commits)} "
                + $"commits, {_coverage.Sum(coverage => coverage.Aborts)} aborts, {_coverage.Sum(coverage => coverage.Clients)} clients, "
                + $"{_injected.Count} of "
                + $"{ApiErrors.ByApi.Values.Sum(errors => errors.Length)} error codes"
        );
        Assert.True(_failures.IsEmpty, string.Join('\n', _failures));
    }

    private async Task RunSeedAsync(SharedCluster cluster, int seed)
    {
        var scenario = new Scenario(cluster, seed);
        string[] problems;
        try
        {
            using (scenario)
            {
                var history = await scenario.RunAsync();
                problems = [.. Checker.Find(history).Select(anomaly => $"{anomaly}")];
                _coverage.Enqueue(new Coverage(history));
            }
        }
        catch (Exception error)
        {
            problems = [$"{error}"];
        }

        foreach (var injected in scenario.Faults.Injected)
        {
            _injected[injected] = true;
        }

        if (problems.Length > 0)
        {
            var path = Path.Join(Path.GetTempPath(), $"barnabas-client-history-{seed}-{Environment.ProcessId}.txt");
            await File.WriteAllTextAsync(path, $"{string.Join('\n', problems)}\nKafka {scenario.Release?.Name ?? "4"}\n{scenario.Log}\n");
            _failures.Enqueue(
                $"BARNABAS_CLIENT_SEED={seed} fails (history in {path}): {string.Join("; ", problems.Take(MaxPrintedProblems))}\n"
                    + scenario.Log.GetExcerpt(problems[0])
            );
        }
    }
}

/// <summary>The histories are CPU-heavy, so no other client test runs at the same time.</summary>
[CollectionDefinition(nameof(RandomizedFaultTests), DisableParallelization = true)]
public sealed class RandomizedFaultCollection;
